/** Records what became of each of the other tool's objects in one conversion. @module */
import type { ConvertedFrom, SwitchBlocker } from "../../api/mod.ts";
import { type JsonValue, stringifyJson } from "../../base/json/mod.ts";
import type { Findings } from "../collector.ts";
import type { Conversion, OutputObject, SecretOrigin } from "../conversion.ts";
import { REDACTED } from "../credentials.ts";
import type { Impact } from "../fields.ts";
import { getObjectKey, type InputObject } from "../objects.ts";
import { hasUnusableEntryValue } from "./entry_values.ts";

const LACKS_CREDENTIAL =
  `it has ${REDACTED} in place of a credential of the entry point, which the root does not store: ` +
  "move that value to a Secret, or to Git if it is no credential, and run convoy bootstrap again";
const LACKS_ENTRY_VALUE =
  "a name, a setting or a template function needs a value of the entry point that the root keeps in a Secret: " +
  "run convoy bootstrap again, or move that value to Git";

export interface Outcome {
  from: InputObject;
  outputs: readonly OutputObject[];
  differences: string[];
  blockers?: readonly SwitchBlocker[];
  keptWithout?: readonly string[];
  argocd?: ConvertedFrom["argocd"];
  /** Set if the object was not converted. */
  error?: string;
}

export class Outcomes implements Findings {
  /** By `KIND NAMESPACE/NAME`. */
  readonly all = new Map<string, Outcome>();
  /** The Secrets that the output needs, by the name of their copy. */
  readonly secrets = new Map<string, SecretOrigin>();
  /** What concerns none of the objects. */
  readonly general: string[] = [];
  readonly #notes = new Map<string, string[]>();

  addConversion(from: InputObject, conversion: Conversion): void {
    const { fields, notes, outputs, secretOrigins, blockers, keptWithout, argocd } = conversion;
    const differences = this.#listDifferences(from);
    for (const { path, reason, impact } of [...fields.listDropped(), ...fields.notes, ...notes]) {
      if (impact !== "Minor") differences.push(path ? `${path}: ${reason}` : reason);
    }
    const lack = stringifyJson(outputs).includes(REDACTED)
      ? LACKS_CREDENTIAL
      : hasUnusableEntryValue(outputs as unknown as JsonValue) && LACKS_ENTRY_VALUE;
    if (lack) {
      differences.push(lack);
      blockers.push({ reason: "Unsupported", message: lack });
    }
    this.all.set(getObjectKey(from.object), { from, outputs, differences, blockers, keptWithout, argocd });
    for (const [name, origin] of secretOrigins) this.secrets.set(name, origin);
  }

  addFailure(from: InputObject, error: string): void {
    this.all.set(getObjectKey(from.object), { from, outputs: [], differences: [], error });
  }

  addNote(from: InputObject, text: string, _cluster?: string, impact: Impact = "Deployment"): void {
    if (impact !== "Minor") this.#listDifferences(from).push(text);
  }

  /** The other tool keeps running, and so do its webhooks and notifications. */
  addOutOfScope(): void {}

  /** What holds for every application is in the manual. */
  addReminder(): void {}

  #listDifferences({ object }: InputObject): string[] {
    return this.#notes.getOrInsert(getObjectKey(object), []);
  }
}
