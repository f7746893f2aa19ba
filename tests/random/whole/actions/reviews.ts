/** A preview, followed by the request that it describes. @module */
import { SET_ROLLOUT } from "../../../../shared/api/mod.ts";
import { checkPreview, ROLLOUT_MS, runPreview } from "../checks/previews.ts";
import type { ReleaseModel } from "../model/release.ts";
import { listMembers, listSteps } from "../model/steps.ts";
import { readAppliedReason } from "../reporters.ts";
import type { World } from "../world.ts";
import { type Action, isSteady, onRelease, request } from "./action.ts";
import { chooseMutation, mutate, prepareMutation } from "./mutations.ts";
import { sync } from "./requests.ts";
import { approve, awaitsApproval, onSet } from "./sets.ts";

function findPending(world: World, release: ReleaseModel): string | undefined {
  const { next, setPreview } = world.readRelease(release)!.status ?? {};
  return (next ?? setPreview)?.renderRef;
}

/** Runs `convoy diff` for a step that has yet to create the Release, and then approves the step. */
async function reviewInstall(world: World, release: ReleaseModel, step: number, isAlone: boolean): Promise<void> {
  const { app } = release;
  const { revision } = world.readSet(app)?.status?.steps?.[step - 1]?.pending ?? {};
  // The diff shows every object as added, also one that an earlier Release has left on the cluster.
  const isComparable = isAlone && release.deploying.length === 0 && !release.hasOrphans;
  const preview = await runPreview(world, release, ["diff", "--step", String(step)], `releaseset/${app.name}`);
  await approve(world, app);
  const readRenderRef = (): string | undefined => {
    const { metadata, status } = world.readRelease(release) ?? {};
    return metadata?.annotations?.[SET_ROLLOUT] === `${revision}/${step}` ? status?.renderRef : undefined;
  };
  if (!isComparable || !preview || !await world.runUntil(() => readRenderRef() !== undefined, ROLLOUT_MS)) return;
  await checkPreview(world, release, preview, readRenderRef());
}

const RELEASE_COMMANDS = [
  "sync",
  "pin",
  "unpin",
  "unpause",
  "rollback",
  "restart",
  "suspend",
  "resume",
  "retire",
  "delete",
];
const SET_COMMANDS = ["sync", "pin", "unpin", "unpause", "rollback", "approve"];

export const REVIEWS: Record<string, Action> = {
  /** `dryrun RELEASE COMMAND [set|cluster]` records no request, so the oracle reports any effect of the command. */
  dryrun: onRelease({
    weight: 5,
    vary: (random, { app }) =>
      app.has("set") && random.chance(0.4)
        ? [random.pick(SET_COMMANDS), "set"]
        : random.chance(0.1)
        ? ["unpause", "cluster"]
        : [random.pick(RELEASE_COMMANDS)],
    async run(world, release, [command = "sync", kind]) {
      const target = { set: `releaseset/${release.app.name}`, cluster: `cluster/${release.cluster}` }[kind ?? ""];
      const flags = command === "delete" ? ["--yes"] : ["--reason", "trial"];
      await runPreview(world, release, [command, "--dry-run", ...flags], target);
    },
  }),

  /** Compacts the store, after which only etcd holds the Renders. It then previews a rollback with `convoy diff`. */
  compact: onRelease({
    weight: 0,
    async run(world, { name, app }) {
      const { storage } = world.convoy;
      await storage.compact(await storage.currentRevision());
      const { out } = await world.run(["diff", name, "--namespace", app.namespace, "--revision", "previous"]);
      const own = /^\+ +own: (\w+)$/m.exec(out)?.[1];
      if (own && own === app.revisions.at(-2)?.value.own) world.count("diffs verified after a compaction");
    },
  }),

  /** `preview RELEASE [config|image|env [SECONDS]]` runs `convoy mutate` with `--dry-run`, and then without. */
  preview: onRelease({
    weight: 3,
    group: "mutate",
    vary: chooseMutation,
    async run(world, release, args) {
      const mutation = await prepareMutation(world, release, args);
      const renderRef = world.readRelease(release)!.status?.history?.at(-1)?.renderRef;
      const preview = await runPreview(world, release, ["mutate", "--dry-run", ...mutation.flags]);
      await mutate(world, release, mutation);
      // A freeze rejects the request, but not its preview.
      if (release.requests[mutation.patch]?.token !== mutation.token) return;
      await checkPreview(world, release, preview, renderRef);
    },
  }),

  /** Runs `convoy diff` and the approval's dry run for a set's step that has one cluster, and then approves the step. */
  reviewset: onSet({
    weight: 6,
    suits: (app, world) => awaitsApproval(world, app),
    async run(world, app) {
      const step = listSteps(app).find(({ needsApproval }) => needsApproval);
      const [release, ...others] = step ? listMembers(world, app, step, world.step) : [];
      if (!release) return;
      if (!world.readRelease(release)) return await reviewInstall(world, release, step!.number, others.length === 0);
      const renderRef = world.readRelease(release)!.status?.setPreview?.renderRef;
      // The command compares Renders, so it shows neither drift nor the rest of an unfinished rollout.
      const isComparable = others.length === 0 && !release.isHeld && release.lastMutatedStep < 0 &&
        !release.live.isDrifted && !app.has("keep") && !release.hasOrphans && isSteady(world, release);
      const preview = await runPreview(
        world,
        release,
        ["diff", "--step", String(step!.number)],
        `releaseset/${app.name}`,
      );
      const words = ["approve", "--dry-run", "--step", String(step!.number)];
      const report = preview && await runPreview(world, release, words, `releaseset/${app.name}`);
      await approve(world, app);
      if (!isComparable || !renderRef) return;
      for (const shown of [preview, report]) await checkPreview(world, release, shown, renderRef);
    },
  }),

  /** Runs `convoy diff` or, with the word `dry`, the request's dry run. It then deploys the Render that waits for a sync, an approval, or the end of a pause or pin. */
  review: onRelease({
    weight: 6,
    suits: (release, world) => findPending(world, release) !== undefined,
    vary: (random) => random.chance(0.5) ? ["dry"] : [],
    async run(world, release, [dry]) {
      const stored = world.readRelease(release)!;
      const renderRef = findPending(world, release);
      const awaitsSync = readAppliedReason(stored) === "WaitingForSync";
      const { paused, pin } = release.requests;
      const command = awaitsSync ? "sync" : paused !== undefined ? "unpause" : pin && "unpin";
      // A dry run does not show what the Release's set does afterwards.
      const words = dry && command && !release.app.has("set")
        ? [command, "--dry-run", ...awaitsSync && renderRef ? ["--revision", renderRef] : []]
        : ["diff", ...awaitsSync ? [] : ["--from", "live", "--revision", "next"]];
      const preview = await runPreview(world, release, words);
      if (awaitsSync) await sync(world, release, ["pending"]);
      else if (release.requests.paused !== undefined) {
        await request(world, release, ["unpause"], () => release.requests.paused = undefined);
      } else if (release.requests.pin) {
        await request(world, release, ["unpin"], () => release.setRequests({ pin: undefined }));
      } else if (awaitsApproval(world, release.app)) await approve(world, release.app);
      await checkPreview(world, release, preview, renderRef);
    },
  }),
};
