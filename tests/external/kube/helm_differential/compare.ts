/** Compares what Helm and Convoy did in one step. @module */
import type { Observation } from "./observer.ts";

/** A value that differs between the two clusters. */
export interface Difference {
  /** `KIND/NAME`, or `hooks` for the order in which hooks ran. */
  object: string;
  /** Dotted path of the field; `exists` when only one cluster has the object. */
  path: string;
  helm: string | undefined;
  convoy: string | undefined;
}

/** Lists all differences, the intended ones included. */
export function compareObservations(helm: Observation, convoy: Observation, hooks: Set<string>): Difference[] {
  const differences: Difference[] = [];
  const compare = (object: string, path: string, helm: string | undefined, convoy: string | undefined) => {
    if (helm !== convoy) differences.push({ object, path, helm, convoy });
  };
  compare("hooks", "order", hookOrder(helm, convoy, hooks), hookOrder(convoy, helm, hooks));
  for (const id of new Set([...helm.objects.keys(), ...convoy.objects.keys()].sort())) {
    const left = helm.objects.get(id);
    const right = convoy.objects.get(id);
    compare(id, "exists", String(left !== undefined), String(right !== undefined));
    if (!left || !right) continue;
    for (const path of new Set([...left.keys(), ...right.keys()])) compare(id, path, left.get(path), right.get(path));
  }
  return differences;
}

/** The hooks that ran, with `...` where both installers created other objects. */
function hookOrder({ created }: Observation, other: Observation, hooks: Set<string>): string {
  return created.filter((id) => hooks.has(id) || other.created.includes(id)).map((id) => hooks.has(id) ? id : "...")
    .filter((id, index, all) => id !== "..." || all[index - 1] !== id).join(" ");
}
