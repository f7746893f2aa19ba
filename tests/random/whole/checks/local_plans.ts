/** Compares `convoy plan --local` with what a commit to an Argo CD or Flux repository changes. @module */
import { LocalClone, toDocuments } from "../../../harness/fixtures/local_plans.ts";
import type { App } from "../model/app.ts";
import { buildConvert, buildFollowed, type Followed, FOLLOWED_NAMES, nameObject, usesFlux } from "../model/followed.ts";
import type { World } from "../world.ts";

/**
 * Checks that a local plan lists the changes from the commit `before` to the commit `after`. `checks/following.ts`
 * checks that the commit really has those effects. Simulated time does not advance.
 */
export async function checkLocalPlan(world: World, app: App, before: Followed, after: Followed): Promise<void> {
  // Skip the check if `before` is broken. A running Convoy then stays at the last valid commit, which a local plan does
  // not know.
  if (before.isBroken) return;
  await using clone = await LocalClone.open(buildFollowed(app, before));
  await clone.write(buildFollowed(app, after));
  const entry = await clone.writeOutside("entry.yaml", toDocuments(...buildConvert(app).objects));
  const { verdict, releases, diffs } = await clone.report("--with", entry);
  const changes = releases.flatMap(({ action, origin, diff }) => {
    const tags = diffs[diff ?? -1]?.text.match(/^[-+] {2}tag: .*/gm) ?? [];
    return origin?.object ? [[action, origin.object.name, ...tags].join(" ")] : [];
  });
  // If `after` is broken, only the verdict `Failed` is checked, and not the listed changes.
  const planned = [verdict.replace("WithNotes", ""), ...after.isBroken ? [] : changes.sort()].join(", ");
  const expected = after.isBroken ? "Failed" : ["Passed", ...listChanges(app, before, after).sort()].join(", ");
  if (planned !== expected) {
    world.report({ rule: "plan/local", message: `convoy plan --local says "${planned}" instead of "${expected}"` });
  }
  world.count("local plans");
}

function listChanges(app: App, before: Followed, after: Followed): string[] {
  return FOLLOWED_NAMES.flatMap((name) => {
    const [from, to] = [before.tags[name], after.tags[name]];
    if (from === to) return [];
    const action = !from ? "Install" : to ? "Update" : "Uninstall";
    // When an Argo CD Application is deleted, expect no `-  tag:` line in the diff. These Applications have no
    // finalizer, so Argo CD leaves their objects on the cluster.
    const lost = to || usesFlux(app) ? from : undefined;
    return [action, nameObject(app, name), lost && `-  tag: ${lost}`, to && `+  tag: ${to}`].filter(Boolean).join(" ");
  });
}
