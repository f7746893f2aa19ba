/** The state of a switch, which is kept on the other tool's object so that any run can continue or undo it. @module */
import { SWITCH_RECORD } from "../../shared/api/mod.ts";
import { keyOf, type KubeObject } from "../../shared/kube/client/mod.ts";

/**
 * The field manager of `convoy switch`. kustomize-controller keeps this manager's fields, whereas it removes the fields
 * that kubectl has set.
 */
export const SWITCH_MANAGER = "convoy-switch";

export interface SwitchRecord<T> {
  /** The Releases that replace the object, as `NAMESPACE/NAME`. */
  releases: string[];
  /** The adapter's settings from before the switch, which `--back` restores. */
  restore: T;
  /**
   * Set if Convoy's conversion of the repository starts at this object, such as the root Application of an app of apps.
   * No parent applies such an object, even if its labels name one.
   */
  isEntryPoint?: true | undefined;
  /** While this time is in the future, a command is working on the object. */
  until?: string | undefined;
}

/** @throws Error if the annotation is not a record */
export function readRecord<T>(object: KubeObject): SwitchRecord<T> | undefined {
  const text = object.metadata.annotations?.[SWITCH_RECORD];
  if (text === undefined) return undefined;
  try {
    const record: SwitchRecord<T> = JSON.parse(text);
    if (record.restore && record.releases.every((key) => typeof key === "string")) return record;
  } catch {
    // Reported below, like valid JSON of another shape.
  }
  throw new Error(
    `Cannot read the annotation ${SWITCH_RECORD} of ${object.kind} ${keyOf(object)}: restore or remove it`,
  );
}
