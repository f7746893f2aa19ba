/** A test action that rolls back a change that Kubernetes cannot undo: a larger PersistentVolumeClaim. @module */
import { getField } from "../../../../shared/base/json_fields/mod.ts";
import { CLAIMS } from "../../../../shared/cluster/deletion/mod.ts";
import { ignoreNotFound, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import type { App, Content } from "../model/app.ts";
import { TARGET_NAMESPACE } from "../model/fixtures.ts";
import type { ReleaseModel } from "../model/release.ts";
import { listTrueConditions } from "../reporters.ts";
import type { World } from "../world.ts";
import { type Action, isWritable, onApp } from "./action.ts";
import { publishDraft } from "./changes.ts";
import { REQUESTS } from "./requests.ts";
import { SETS } from "./sets.ts";

const ROLLOUT_MS = 120_000;

function hasSucceeded(world: World, release: ReleaseModel): boolean {
  const conditions = listTrueConditions(world.readRelease(release));
  return ["RolloutSucceeded", "InSync"].every((type) => conditions.includes(type));
}

function runsNewest(world: World, release: ReleaseModel): boolean {
  const newest = world.findNewest(release.app);
  return newest !== undefined && release.contains(newest) && hasSucceeded(world, release);
}

/** Whether the Release is free to deploy a commit and to roll back. A pin, a pause or a fault can prevent that. */
function isUndisturbed(world: World, release: ReleaseModel): boolean {
  const { app } = release;
  const isFree = !app.has("set") || (world.getSet(app).pins.size === 0 && world.getSet(app).pausedStep === undefined);
  return app.has("stored") && isFree && !app.head.value.defect && world.isCalm(ROLLOUT_MS) && world.restoredStep < 0 &&
    isWritable(world, release) && !release.isHeld && !release.live.isDrifted && !world.mayBeDegraded(release) &&
    runsNewest(world, release);
}

async function readClaim(world: World, { app, cluster }: ReleaseModel): Promise<string> {
  const key = { namespace: TARGET_NAMESPACE, name: `${app.name}-data` };
  const claim = await ignoreNotFound(world.platform.clusters[cluster]!.client.get<Unstructured>(CLAIMS, key));
  return `${claim?.metadata.uid} of ${getField(claim?.spec, "resources", "requests", "storage")}`;
}

function commit(world: World, app: App, content: Content): Promise<void> {
  world.beginStep();
  return publishDraft(world, { contents: new Map([[app, content]]), values: new Map() }, false);
}

export const VOLUMES: Record<string, Action> = {
  /**
   * `enlarge APP` commits a new image and a larger PersistentVolumeClaim, and then rolls back. The old image must run
   * again, and the claim must keep its UID and its larger size.
   */
  enlarge: onApp({
    weight: 60,
    followers: ["commit", "unpin", "unpinstep", "review", "kill"],
    suits: (app, world) => world.listReleases(app).slice(0, 1).some((release) => isUndisturbed(world, release)),
    async run(world, app) {
      const release = world.listReleases(app)[0];
      if (!release || !isUndisturbed(world, release)) return;
      const before = release.live.objects["web"];
      await commit(world, app, { ...app.head.value, own: world.createToken(), size: (app.head.value.size ?? 1) + 1 });
      const hasPassed = (): boolean =>
        runsNewest(world, release) &&
        (!app.has("set") || listTrueConditions(world.readSet(app)).includes("RolloutSucceeded"));
      if (!await world.runUntil(hasPassed, ROLLOUT_MS)) return;
      const enlarged = await readClaim(world, release);
      world.beginStep();
      await (app.has("set")
        ? SETS["rollbackset"]!.run(world, [app.name])
        : REQUESTS["rollback"]!.run(world, [release.name]));
      const isBack = (): boolean => release.live.objects["web"] === before && hasSucceeded(world, release);
      const problem = !await world.runUntil(isBack, ROLLOUT_MS)
        ? "has not returned to its old Pods without a failure or drift"
        : await readClaim(world, release) !== enlarged && `no longer has the claim ${enlarged}`;
      if (problem) world.report({ rule: "command/rollback/claim", message: `${release.name} ${problem}`, release });
      else world.count("rollbacks across an enlarged claim verified");
    },
  }),
};
