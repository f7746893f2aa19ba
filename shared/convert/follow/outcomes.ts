/** Records what became of each of the other tool's objects in one conversion. @module */
import type { ConvertedFrom, SwitchBlocker } from "../../api/mod.ts";
import { type JsonValue, stringifyJson } from "../../base/json/mod.ts";
import { getObject } from "../../base/json_fields/mod.ts";
import type { Findings } from "../collector.ts";
import type { Conversion, OutputObject, SecretOrigin } from "../conversion.ts";
import { REDACTED } from "../credentials.ts";
import type { Impact } from "../fields.ts";
import { getObjectKey, type InputObject } from "../objects.ts";
import { type ComputedField, replaceComputedFields } from "./computed_values.ts";
import { hasUnusableEntryValue } from "./entry_values.ts";

const LACKS_CREDENTIAL =
  `it has ${REDACTED} in place of a credential of the entry point, which the root does not store: ` +
  "move that value to a Secret, or to Git if it is no credential, and run convoy bootstrap again";

export interface Outcome {
  from: InputObject;
  outputs: readonly OutputObject[];
  differences: string[];
  blockers?: readonly SwitchBlocker[];
  keptWithout?: readonly string[];
  privateConfigMaps?: string[];
  applying?: Conversion["applying"];
  argocd?: ConvertedFrom["argocd"];
  /** Set if the object was not converted. */
  error?: string;
}

export class Outcomes implements Findings {
  /** By `KIND NAMESPACE/NAME`. */
  readonly all = new Map<string, Outcome>();
  /** The Secrets that the output needs, by the name of their copy. */
  readonly secrets = new Map<string, SecretOrigin & { kind?: "ConfigMap" }>();
  /** What concerns none of the objects. */
  readonly general: string[] = [];
  readonly #notes = new Map<string, string[]>();

  /**
   * @param lacksEntryValue the message to report if an object needs a hidden value and so cannot be converted
   * correctly. A hidden value is one that was moved from the top Argo CD or Flux objects to a Secret
   */
  constructor(readonly lacksEntryValue: string, private readonly computed: readonly ComputedField[] = []) {}

  addConversion(from: InputObject, conversion: Conversion): void {
    const { fields, notes, outputs, secretOrigins, blockers, keptWithout, applying, argocd } = conversion;
    const differences = this.#listDifferences(from);
    for (const { path, reason, impact } of [...fields.listDropped(), ...fields.notes, ...notes]) {
      if (impact !== "Minor") differences.push(path ? `${path}: ${reason}` : reason);
    }
    for (const output of outputs) this.#hideComputedFields(from, output);
    const lack = stringifyJson(outputs).includes(REDACTED)
      ? LACKS_CREDENTIAL
      : hasUnusableEntryValue(outputs as unknown as JsonValue) && this.lacksEntryValue;
    if (lack) {
      differences.push(lack);
      blockers.push({ reason: "Unsupported", message: lack });
    }
    this.all.set(getObjectKey(from.object), { from, outputs, differences, blockers, keptWithout, applying, argocd });
    for (const [name, origin] of secretOrigins) this.secrets.set(name, origin);
  }

  addFailure(from: InputObject, error: string): void {
    this.all.set(getObjectKey(from.object), { from, outputs: [], differences: [], error });
  }

  /**
   * Keeps Convoy from deploying an object. Call it if the object needs a hidden value, but was converted with only a
   * reference to that value. If the object has a Release or a ReleaseSet, `convoy switch` then refuses it. Otherwise
   * its conversion counts as failed.
   */
  hold(from: InputObject): void {
    const message = this.lacksEntryValue;
    const outcome = this.all.get(getObjectKey(from.object));
    if (!outcome?.outputs.some(({ kind }) => kind.startsWith("Release"))) return this.addFailure(from, message);
    outcome.differences.push(message);
    const others = outcome.blockers?.filter((one) => one.message !== message) ?? [];
    outcome.blockers = [{ reason: "Unsupported", message }, ...others];
  }

  addNote(from: InputObject, text: string, _cluster?: string, impact: Impact = "Deployment"): void {
    if (impact !== "Minor") this.#listDifferences(from).push(text);
  }

  /** The other tool keeps running, and so do its webhooks and notifications. */
  addOutOfScope(): void {}

  /** What holds for every application is in the manual. */
  addReminder(): void {}

  #hideComputedFields({ object }: InputObject, output: OutputObject): void {
    const spec = getObject(output, "spec", ...output.kind === "ReleaseSet" ? ["template", "spec"] : []);
    if (this.computed.length === 0 || !spec["render"]) return;
    spec["render"] = replaceComputedFields(getObjectKey(object), spec["render"], this.computed);
  }

  #listDifferences({ object }: InputObject): string[] {
    return this.#notes.getOrInsert(getObjectKey(object), []);
  }
}
