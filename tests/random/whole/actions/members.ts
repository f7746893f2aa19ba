/** Direct changes to a Release that belongs to a set. @module */
import { RELEASES } from "../../../../shared/api/mod.ts";
import type { ReleaseModel } from "../model/release.ts";
import type { World } from "../world.ts";
import { type Action, allowDeletion, finishEach, isWritable, onRelease } from "./action.ts";

function onMember(action: Parameters<typeof onRelease>[0]): Action {
  const suits = (release: ReleaseModel, world: World): boolean =>
    release.app.has("set") && (action.suits?.(release, world) ?? true);
  return onRelease({
    ...action,
    group: "members",
    suits,
    run: async (world, release, args) => void (suits(release, world) && await action.run(world, release, args)),
  });
}

async function patchSpec(world: World, release: ReleaseModel, spec: object): Promise<void> {
  const key = { namespace: release.app.namespace, name: release.name };
  release.lastRequestStep = release.lastMutatedStep = world.step;
  await world.convoy.client.patch(RELEASES, key, { type: "merge", body: { spec } }, { fieldManager: "other" });
}

/** Whether a content has passed on the cluster, and nothing delays the uninstall or the set's next write. */
function mustRecreate(world: World, release: ReleaseModel): boolean {
  const { app } = release;
  const set = world.getSet(app);
  const isLimited = (["window", "serial", "half", "item", "follow"] as const).some((trait) => app.has(trait));
  return release.passed.size > 0 && isWritable(world, release) && world.apps.length === 1 && !isLimited &&
    set.pausedStep === undefined && !app.hasLostCluster && (set.pins.size === 0 || app.layoutEdits.length === 0);
}

export const MEMBERS: Record<string, Action> = {
  /** `edit RELEASE [owned]` adds a patch to the render or removes it. With `owned`, it changes a field of the template. */
  edit: onMember({
    weight: 4,
    followers: ["commit", "edit"],
    vary: (random) => random.chance(0.25) ? ["owned"] : [],
    async run(world, release, [owned]) {
      if (owned) return await patchSpec(world, release, { timeout: "19s" });
      const { requests, app } = release;
      const target = { kind: "ConfigMap", name: `${app.name}-config` };
      const patches = [{ target, patch: JSON.stringify([{ op: "add", path: "/data/edited", value: "manually" }]) }];
      const removal = world.readRelease(release)!.spec.render?.kustomize?.images ? { patches: null } : null;
      requests.edited = requests.edited === undefined ? world.step : undefined;
      await patchSpec(world, release, { render: { kustomize: requests.edited ? { patches } : removal } });
    },
    finish: finishEach("edit", ({ requests }) => requests.edited),
  }),

  /** Adds or removes a dependency that does not exist. The Release then gets each update, but does not apply it. */
  block: onMember({
    weight: 4,
    followers: ["commit"],
    suits: ({ app }) => !app.dependency,
    async run(world, release) {
      const { requests } = release;
      requests.blocked = requests.blocked === undefined ? world.step : undefined;
      await patchSpec(world, release, { dependsOn: requests.blocked ? [{ name: "missing" }] : null });
    },
    finish: finishEach("block", ({ requests }) => requests.blocked),
  }),

  /** Deletes the Release, which its set must recreate. */
  drop: onMember({
    weight: 3,
    followers: ["commit", "rollbackset", "waitset"],
    run: (world, release) => drop(world, release, false),
  }),

  /** Like `drop`, with orphan propagation. */
  disown: onMember({
    weight: 1,
    followers: ["commit", "rollbackset", "waitset"],
    run: (world, release) => drop(world, release, true),
  }),
};

async function drop(world: World, release: ReleaseModel, isOrphaned: boolean): Promise<void> {
  const { metadata: { uid }, spec } = world.readRelease(release)!;
  if (mustRecreate(world, release)) {
    const isMet = (): boolean => (world.readRelease(release)?.metadata.uid ?? uid) !== uid;
    world.expect(release, "delete/recreate", "its set has recreated it", isMet);
  }
  allowDeletion(world, release, isOrphaned);
  release.requests.dropped = world.step;
  release.wasDropped = true;
  release.deletableAt = -Infinity;
  // The Release may not have got the template's `observeOnly` yet.
  release.mayUninstall ||= !isOrphaned && !release.app.has("orphan") && !spec.observeOnly;
  const key = { namespace: release.app.namespace, name: release.name };
  await world.convoy.client.delete(RELEASES, key, isOrphaned ? { propagationPolicy: "Orphan" } : {});
}
