/** Defines the kinds, generators and comparison options of each differential suite. @module */
import { BUILTIN } from "../differential_builtin/compare.ts";
import { type BuiltinKind, builtinTestKinds } from "../differential_builtin/kinds.ts";
import { builtinSequences } from "../differential_builtin/sequences.ts";
import { customKinds, type TestKind } from "./kinds.ts";
import type { RunOptions } from "./run.ts";
import type { StepOptions } from "./steps.ts";

/** Generates both valid and malformed requests. */
export const HOSTILE: StepOptions = { hostile: true, edgeCaseOneIn: 30, fields: 4, steps: 7 };

/** Generates only well-formed values and options. */
export const PLAIN: StepOptions = {
  hostile: false,
  verbs: ["create", "update", "apply", "apply", "merge"],
  edgeCaseOneIn: 0,
  fields: 4,
  steps: 7,
};

/** The run options that a suite determines. */
export type Suite = Pick<RunOptions, "kinds" | "sequences" | "suite">;

/** The names that `--suite` accepts. */
export const SUITES = ["custom", "builtin"];

/** Returns the suite with the given name, which must be in `SUITES`. */
export function getSuite(name: string): Suite {
  switch (name) {
    case "custom":
      return { kinds: customKinds() };
    case "builtin":
      return {
        kinds: builtinTestKinds(),
        sequences: (kind: TestKind, options) => builtinSequences(kind as BuiltinKind, options),
        suite: BUILTIN,
      };
  }
  throw new Error(`Unknown suite "${name}": choose from ${SUITES.join(", ")}`);
}
