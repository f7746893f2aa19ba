/** Decides whether an object that a Release may not apply rejects the whole Render, or only itself. @module */
import type { Release } from "../../api/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { isHook, isPrerequisite } from "../../render/pipeline/mod.ts";
import { Blocked } from "../common/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../desired/mod.ts";
import { findUngrantedObjects } from "./granted_objects.ts";
import { findOutOfScope } from "./hub_objects.ts";

/** The message for each refused object. */
export type Refusals = ReadonlyMap<Unstructured, string>;

/** The Release has rendered its source, but must not roll that Render out. */
export class RefusedRender extends Blocked {}

/**
 * Returns the hold for the first refusal that rejects the Render. A parent only withholds a refused manifest. It cannot
 * withhold a hook or a chart's `crds/`, because the rollout and the uninstall depend on them.
 */
export function checkRefusals({ spec }: Release, refusals: Refusals): Blocked | undefined {
  const withholds = spec.hub && !spec.observeOnly;
  const found = refusals.entries().find(([object]) => !withholds || isHook(object) || isPrerequisite(object));
  return found && new RefusedRender("NotGranted", found[1]);
}

/** Returns the message for each item that a parent may not apply, by entry ID. */
export async function findRefusedItems(
  { release, target, objects }: Uses<"release" | "target" | "objects">,
  items: readonly ApplyItem[],
): Promise<Map<string, string>> {
  if (!release.spec.hub) return new Map();
  const refusals = new Map([
    ...findOutOfScope(objects, release, target.grant !== undefined),
    ...await findUngrantedObjects(objects, release, target),
  ]);
  return new Map(items.flatMap(({ id, object }) => refusals.has(object) ? [[id, refusals.get(object)!]] : []));
}
