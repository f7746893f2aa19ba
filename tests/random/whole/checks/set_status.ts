/** What a ReleaseSet reports about its steps and its history is true of the clusters. @module */
import type { SetTree } from "../../../../cli/explain/set_tree.ts";
import type { ReleaseSet, StepStatus } from "../../../../shared/api/mod.ts";
import type { App } from "../model/app.ts";
import { DRIFTED } from "../model/cluster_reader.ts";
import type { Version } from "../model/expected.ts";
import type { ReleaseModel } from "../model/release.ts";
import { findSteps, listMembers, listSteps, wasDisturbed } from "../model/steps.ts";
import { readState } from "../reporters.ts";
import type { World } from "../world.ts";
import { checkClaims } from "./claims.ts";
import { findFirstStep, findMissingEvidence, hasFailedCheck } from "./evidence.ts";

/** Checks a report that one of the versions has passed the steps with these numbers. */
export function checkPassed(
  world: World,
  app: App,
  reporter: string,
  versions: readonly Version[],
  numbers: readonly number[],
): void {
  world.reporters.add(reporter);
  const since = versions.length > 0 ? Math.min(...versions.map(({ step }) => step)) : 0;
  // A step passes without evidence if no cluster from there on deploys anything.
  if (versions.some(({ settings }) => settings.observeOnly)) return;
  if (world.listReleases(app).some(({ lastObservedStep }) => lastObservedStep >= since)) return;
  for (const step of listSteps(app).filter(({ number }) => numbers.includes(number))) {
    const first = Math.min(since, findFirstStep(world, app, versions, step));
    const members = listMembers(world, app, step, first);
    if (members.every((release) => release.cluster === "c2" && app.hasLostCluster)) continue;
    // A mutated Release proves nothing for later clusters, but it can finish the last step.
    const isLast = listSteps(app).slice(step.number).every((later) =>
      listMembers(world, app, later, first).length === 0
    );
    const isMutatedRun = (release: ReleaseModel): boolean =>
      release.lastMutatedStep >= first && versions.some((version) => release.hasRun(version));
    if (
      isLast &&
      world.listReleases(app).some((release) =>
        findSteps(world, release, since).some(({ number }) => number === step.number) && isMutatedRun(release)
      )
    ) continue;
    const reasons = versions.map((version) => findMissingEvidence(world, app, version, step));
    if (reasons.includes(undefined)) continue;
    // A revision that does not render can be skipped too.
    if (versions.length === 0 && world.getSet(app).skippedSteps.has(step.number)) continue;
    world.report({
      rule: `claim/${reporter}/passed`,
      message: `${reporter} reports that the revision of step ${
        versions.at(-1)?.revision.step
      } has passed step ${step.number} of ${app.name}, but ${reasons.at(-1) ?? "it does not render"}`,
    });
  }
}

/** Checks a report that the check during the soak has failed for one of the versions. */
function checkFailed(world: World, app: App, reporter: string, versions: readonly Version[]): void {
  if (hasFailedCheck(world, app, findFirstStep(world, app, versions, listSteps(app)[0]!))) return;
  const message = `${reporter} reports that the check of ${app.name} has failed, but too few samples have failed`;
  world.report({ rule: `claim/${reporter}/checkFailed`, message });
}

/** Checks that the tree lists each Release once and under a step that it has had, and what it reports about both. */
function checkTree(world: World, app: App, { steps }: SetTree): void {
  const set = world.getSet(app);
  const nodes = steps.flatMap(({ title, state, revision, releases }) => {
    const number = Number(/^Step (\d+)/.exec(title)?.[1]);
    if (state === "Done" && revision && set.isNewReport("tree", revision, number)) {
      checkPassed(world, app, "tree", set.listVersions(revision), [number]);
    }
    return releases.map((node) => ({ ...node, number }));
  });
  if (steps.length === 0 || world.platform.lagMs > 0) return;
  for (const release of world.listReleases(app).filter((release) => world.readRelease(release))) {
    const [node, ...others] = nodes.filter(({ name }) => name === release.name);
    // No step selects a cluster that has left the set, as it does when the Grant is revoked.
    const mayHaveLeft = release.isUnmatched || (app.has("tenant") || app.hasLostCluster) && release.lastHeldStep >= 0;
    const isPlaced = !node?.number || mayHaveLeft ||
      findSteps(world, release, 0).some(({ number }) => number === node.number);
    if (node?.cluster !== release.cluster || others.length > 0 || !isPlaced) {
      const message = `convoy tree does not list ${release.name} once in its step: ${JSON.stringify(steps)}`;
      world.report({ rule: "command/tree", message, release });
    } else checkClaims(world, readState("tree", release, node.revision, node.state.split(",")));
  }
}

/** Checks the output of `convoy status`, `convoy history` and `convoy tree` for a set. */
export async function probeSet(world: World, app: App): Promise<void> {
  const read = async (command: string): Promise<string | undefined> => {
    const { out } = await world.run([command, `releaseset/${app.name}`, "--namespace", app.namespace, "-o", "json"]);
    return out || undefined;
  };
  const { pipeline } = JSON.parse(await read("status") ?? "{}");
  const history = JSON.parse(await read("history") ?? "[]");
  const set = world.getSet(app);
  const isDone = ({ state }: StepStatus): boolean => state === "Done";
  for (const { step, revision } of (pipeline?.steps as StepStatus[] | undefined)?.filter(isDone) ?? []) {
    if (revision && set.isNewReport("status", revision, step)) {
      checkPassed(world, app, "status releaseset", set.listVersions(revision), [step]);
    }
  }
  checkSetStatus(world, app, { status: { history } }, "convoy");
  checkTree(world, app, JSON.parse(await read("tree") ?? '{"steps":[]}'));
}

/** Checks each report once, when it appears. */
export function checkSetStatus(
  world: World,
  app: App,
  { status }: Pick<ReleaseSet, "status">,
  reporter = "ReleaseSet",
): void {
  const set = world.getSet(app);
  const isNew = (...parts: unknown[]): boolean => set.isNewReport(reporter, ...parts);
  for (const { revision, passedSteps } of status?.revisions ?? []) {
    const numbers = Array.from({ length: passedSteps }, (_, index) => index + 1).filter((number) =>
      isNew(revision, number)
    );
    if (numbers.length > 0) checkPassed(world, app, reporter, set.listVersions(revision), numbers);
  }
  for (const image of status?.steps?.flatMap(({ versions }) => versions?.running ?? []) ?? []) {
    if (!image.startsWith("web:") || !isNew("running", image)) continue;
    const snapshots = world.listReleases(app).flatMap(({ snapshots }) => snapshots);
    if (snapshots.some(({ objects }) => objects["web"]?.split(" ")[0] === image)) continue;
    // An observe-only Release reports the live image, regardless of who set it. So accept the image that the test sets
    // to cause drift, if a Release has had that drift and has been observe-only.
    const hasObservedDrift = world.listReleases(app).some(({ lastObservedStep, snapshots }) =>
      lastObservedStep >= 0 && snapshots.some(({ drifted }) => drifted.includes("web"))
    );
    if (image === `web:${DRIFTED}` && hasObservedDrift) continue;
    world.report({
      rule: "claim/images",
      message: `${app.name} reports that ${image} runs, but no cluster has had it`,
    });
  }
  for (const { name, revision, state } of status?.steps?.[0]?.checks ?? []) {
    if (name === "errors" && state === "Failed" && isNew(revision, name)) {
      checkFailed(world, app, reporter, set.listVersions(revision));
    }
  }
  for (const { step: number, revision, result, startedAt, message: cause, otherRevisions } of status?.history ?? []) {
    const step = listSteps(app)[number - 1];
    if (!step || !isNew(revision, number, result, startedAt)) continue;
    const versions = set.listVersions(revision);
    if (result === "Passed") checkPassed(world, app, `${reporter} history`, versions, [number]);
    // A rollback replaces the result of the check in the same write.
    if (reporter === "ReleaseSet" && cause?.includes("errors is Failed")) checkFailed(world, app, reporter, versions);
    const omitted = result === "Deployed" &&
      listMembers(world, app, step, 0).find((release) =>
        !wasDisturbed(world, release, 0) &&
        !set.listVersions(otherRevisions?.[release.cluster] ?? revision).some((version) => release.hasRun(version))
      );
    if (!omitted) continue;
    const message =
      `${reporter} reports that step ${number} has deployed ${revision}, but ${omitted.cluster} has never run it`;
    world.report({ rule: `claim/${reporter} history/deployed`, message });
  }
}
