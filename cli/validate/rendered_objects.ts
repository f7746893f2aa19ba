import type { Clock } from "../../shared/base/runtime/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import type { LocatedObject, RenderProblem } from "../../shared/render/pipeline/mod.ts";
import { describeObject, isMeantForConvoy } from "./object_type.ts";
import type { Validator } from "./validator.ts";

/**
 * Returns the problems of the Convoy objects in a render.
 * @param mayHaveSecrets omits the messages that can quote a value
 */
export async function checkRenderedObjects(
  objects: readonly LocatedObject[],
  mayHaveSecrets: boolean,
  clock: Clock,
): Promise<RenderProblem[]> {
  const problems: RenderProblem[] = [];
  let validator: Validator | undefined;
  try {
    for (const { file, line, object: rendered } of objects) {
      const object = rendered as unknown as JsonObject;
      if (!isMeantForConvoy(object)) continue;
      // The validator loads the API server, which most renders do not need.
      validator ??= new (await import("./validator.ts")).Validator(clock);
      for (const { field, message, isUnknown } of await validator.listProblems(object)) {
        const cause = mayHaveSecrets && !isUnknown
          ? 'to see the cause, pass the output to "convoy validate -"'
          : message;
        const parts = [`${describeObject(object)} is invalid`, field, cause];
        problems.push({ file, line, column: 0, message: parts.filter(Boolean).join(": ") });
      }
    }
    return problems;
  } finally {
    await validator?.close();
  }
}
