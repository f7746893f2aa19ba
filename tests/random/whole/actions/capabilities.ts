/** Charts that depend on their cluster, through `.Capabilities.APIVersions.Has` or `lookup`. @module */
import { CONFIG_MAPS, NAMESPACES } from "../../../../shared/api/mod.ts";
import { buildDefinition, DEFINITIONS } from "../model/fixtures.ts";
import type { ReleaseModel } from "../model/release.ts";
import { listTrueConditions } from "../reporters.ts";
import type { World } from "../world.ts";
import { type Action, isWritable, onRelease } from "./action.ts";
import { sync } from "./requests.ts";
import { draftCommit, publishDraft } from "./changes.ts";

/** Enough for the rollouts of a Release and of those before it. */
const ROLLOUTS_MS = 60_000;
/** Longer than a Release's default `interval`, at which Convoy reads the capabilities again. */
const INTERVAL_MS = 690_000;

function isRolledOut(world: World, release: ReleaseModel): boolean {
  const newest = world.findNewest(release.app);
  return newest !== undefined && release.contains(newest) &&
    listTrueConditions(world.readRelease(release)).includes("RolloutSucceeded");
}

/** Whether the Release runs its newest version, and nothing can hold back the next one. */
export function isFree(world: World, release: ReleaseModel): boolean {
  const { app, live } = release;
  if (app.has("set") || app.has("sibling") || app.currentSettings.isManual || app.head.value.defect) return false;
  if (release.isHeld || release.lastMutatedStep >= 0 || live.isDrifted || world.mayBeDegraded(release)) return false;
  return isWritable(world, release) && world.isResponsive(release) && isRolledOut(world, release);
}

/** The oracle assumes that a chart sees its CRD, which is not yet true of the preview of a held Release. */
function isFreeChart(release: ReleaseModel, world: World): boolean {
  const { app } = release;
  const isOrdered = app.dependency !== undefined || app.clusterWave > 0;
  const earlier = isOrdered ? app.previous.flatMap((other) => world.listReleases(other)) : [];
  const involved = app.has("child") || isOrdered && world.hasRoot ? world.releases : [...earlier, release];
  return app.has("helm") && world.isCalm(120_000) && involved.every((other) => isFree(world, other));
}

/** Whether the Release waits for its dependency to apply the same commit to the same cluster. */
function mayGetFromDependency({ app, cluster }: ReleaseModel): boolean {
  const { dependency } = app;
  return dependency?.clusters[0] === cluster &&
    [app, dependency].every((each) => each.isInGit && !each.has("twin") && !each.has("tenant") && !each.has("child"));
}

async function installDefinition(world: World, { cluster }: ReleaseModel, token: string): Promise<void> {
  await world.platform.clusters[cluster]!.client.apply(DEFINITIONS, buildDefinition(token), { fieldManager: "user" });
  await world.platform.settle();
}

export const CAPABILITIES: Record<string, Action> = {
  /**
   * `crd RELEASE user|dependency [lib]` publishes a chart whose change depends on a new CRD. A user installs the CRD just
   * before, or the dependency does with the same commit. With `lib`, an object also changes without the CRD.
   */
  crd: onRelease({
    weight: 30,
    followers: ["rollback", "plan", "kill"],
    suits: isFreeChart,
    vary: (random, release) => [mayGetFromDependency(release) ? "dependency" : "user", ...random.pick([[], ["lib"]])],
    async run(world, release, [installer, ...edits]) {
      if (!isFreeChart(release, world)) return;
      const { app } = release;
      const provider = installer === "dependency" && mayGetFromDependency(release) ? app.dependency : undefined;
      const words = ["own", ...edits].map((edit) => `${app.name}:${edit}`);
      const draft = draftCommit(world, provider ? [...words, `${provider.name}:own`] : words);
      const { own } = draft.contents.get(app)!;
      app.fallbacks.set(own, app.head.value.own);
      if (provider) provider.definitions.push(own);
      else await installDefinition(world, release, own);
      await publishDraft(world, draft, false);
      if (!await world.runUntil(() => isRolledOut(world, release), ROLLOUTS_MS)) {
        world.report({ rule: "progress/crd", message: `${release.name} does not reflect its new CRD`, release });
      }
      world.count(`CRDs of a ${provider ? "dependency" : "user"} detected`);
    },
  }),

  /** Publishes a chart that looks up a Namespace, which a user creates after the rollout. A sync must notice it. */
  lookup: onRelease({
    weight: 10,
    followers: ["rollback", "plan", "kill"],
    suits: isFreeChart,
    async run(world, release) {
      const { app } = release;
      // A tenant's Grant does not let it read Namespaces.
      if (!isFreeChart(release, world) || app.has("tenant")) return;
      const { client } = world.platform.clusters[release.cluster]!;
      const expectFound = async (expected: string): Promise<void> => {
        await world.runUntil(() => false, ROLLOUTS_MS);
        const { items } = await client.list(CONFIG_MAPS, { fieldSelector: `metadata.name=${app.name}-config` });
        if (items[0]?.metadata.annotations?.["found"] === expected) return;
        world.report({ rule: "progress/lookup", message: `The lookup of ${release.name} is not ${expected}`, release });
      };
      const draft = draftCommit(world, [`${app.name}:own`]);
      const { own: name } = draft.contents.get(app)!;
      app.lookups.add(name);
      await publishDraft(world, draft, false);
      await expectFound("false");
      await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name } });
      await sync(world, release, []);
      await expectFound("true");
      world.count("lookups repeated");
    },
  }),

  /** A user installs a CRD that no chart asks for. That must start no rollout. */
  othercrd: onRelease({
    weight: 4,
    suits: isFreeChart,
    async run(world, release) {
      if (!isFreeChart(release, world)) return;
      const describeHistory = (): string =>
        world.readRelease(release)!.status!.history!.map(({ renderRef }) => renderRef).join();
      const before = describeHistory();
      await installDefinition(world, release, world.createToken());
      if (await world.runUntil(() => describeHistory() !== before, INTERVAL_MS)) {
        const message = `An unrelated CRD has started a rollout of ${release.name}`;
        world.report({ rule: "hold/unrelatedCrd", message, release });
      }
      world.count("unrelated CRDs ignored");
    },
  }),
};
