/** Translates everything in Convoy that can report a success into claims. Only this file knows their formats. @module */
import type { FinishedSpan } from "../../../shared/base/tracing/mod.ts";
import { createTableFormat } from "../../../apiserver/ui/app/fleet/model.ts";
import { API_VERSION, type Release } from "../../../shared/api/mod.ts";
import type { Condition } from "../../../shared/kube/client/mod.ts";
import type { CommandResult } from "../../harness/run_convoy.ts";
import type { Claim, Statement } from "./checks/claims.ts";
import type { ReleaseModel } from "./model/release.ts";
import type { World } from "./world.ts";

const READY: Statement[] = ["applied", "current", "rolledOut", "running", "healthy", "inSync"];
const CONDITIONS: Record<string, Statement[]> = {
  Applied: ["applied", "promoted", "current"],
  RolloutSucceeded: ["applied", "rolledOut"],
  Healthy: ["healthy"],
  InSync: ["inSync"],
};

/** Returns the types of the conditions that are True for the object's current generation. */
export function listTrueConditions(
  object: { metadata: { generation?: number }; status?: { conditions?: unknown } | undefined } | undefined,
): string[] {
  return (object?.status?.conditions as Condition[] | undefined ?? [])
    .filter(({ status, observedGeneration }) => status === "True" && observedGeneration === object!.metadata.generation)
    .map(({ type }) => type);
}

export function readAppliedReason(release: Release | undefined): string | undefined {
  return release?.status?.conditions?.find(({ type }) => type === "Applied")?.reason;
}

/** Reads the stored conditions of Releases and ReleaseSets, as `kubectl wait` does. */
export function readConditions(world: World): Claim[] {
  return world.releases.flatMap((release): Claim[] => {
    const stored = world.readRelease(release);
    const set = world.readSet(release.app);
    // The manual says that the conditions of a restored Release describe the backup until it has caught up.
    const isOutdated = stored?.metadata.deletionTimestamp ||
      stored?.metadata.annotations?.["convoy.kumodo.io/restored"];
    const revision = stored?.status?.source?.revision;
    const claims = (isOutdated ? [] : listTrueConditions(stored)).filter((type) => type in CONDITIONS)
      .map((type): Claim => ({ reporter: type, release, revision, says: CONDITIONS[type]!, isStored: true }));
    const health = stored?.status?.conditions?.find(({ type }) => type === "Healthy");
    if (claims.some(({ reporter }) => reporter === "Healthy") && !health!.message.includes("1 unverified")) {
      claims.push({ reporter: "Healthy", release, revision, says: ["verified"], isStored: true });
    }
    const setRevision = set?.status?.sources?.find(({ kind }) => release.app.isInGit || kind !== "GitRepository")
      ?.revision;
    if (setRevision && !release.isUnmatched && listTrueConditions(set).includes("RolloutSucceeded")) {
      claims.push({ reporter: "ReleaseSet", release, revision: setRevision, says: ["hasRunUnlessSkipped"] });
    }
    return claims;
  });
}

/** Reads the output of `convoy wait` and `convoy sync --wait`. */
export function readWait(reporter: string, release: ReleaseModel, result: CommandResult, expected?: string): Claim[] {
  if (result.code !== 0) return [];
  const says: Statement[] = ["applied", "rolledOut"];
  // With a revision, the wait accepts a deployed Render while a newer one needs a sync.
  if (!expected || !release.app.currentSettings.isManual) says.push("current");
  if (reporter === "wait") says.push("running");
  const printed = /^revision: (.*)$/m.exec(result.out)?.[1];
  return [...new Set([printed, expected ?? printed])].map((revision) => ({ reporter, release, revision, says }));
}

/** Reads an overall state, followed by its flags. */
export function readState(
  reporter: string,
  release: ReleaseModel,
  revision: string,
  words: readonly string[],
  unverified?: number,
): Claim[] {
  if (words[0] !== "Ready") return [];
  // For an observe-only Release, `Ready` only means that the live objects match the rendered manifests. Such a Release
  // neither rolls out nor prunes.
  const isObserving = words.includes("Observed");
  const says = READY.filter((statement) => !isObserving || statement !== "rolledOut");
  if (!words.includes("Pinned")) says.push("unpinned");
  if (!words.includes("Mutated")) says.push("unmutated");
  if (!words.includes("Unpruned") && !isObserving) says.push("pruned");
  if (unverified === 0) says.push("verified");
  return [{ reporter, release, revision, says }];
}

/** Runs the commands and the UI's model once for a Release, without letting time pass in a simulation. */
export async function probeRelease(world: World, release: ReleaseModel): Promise<Claim[]> {
  const target = [release.name, "--namespace", release.app.namespace];
  const head = release.app.head.id;
  const claims: Claim[] = [];
  const start = (args: string[], read: (result: CommandResult) => Claim[]): Promise<void> =>
    world.cli(args).then((result) => void claims.push(...read(result)));
  const commands = [
    start(["status", ...target, "-o", "json"], ({ code, out }) => {
      const { state, flags = [], revision, unverified = 0 } = JSON.parse(code === 0 ? out : "{}");
      return readState("status", release, revision, [state, ...flags], unverified);
    }),
  ];
  const timeout = ["--timeout", world.platform.lagMs > 0 ? "0.5" : "0.2"];
  const revision = world.step % 2 === 0 ? undefined : release.app.has("oci") ? `sha256:${head}` : head;
  const args = ["wait", ...target, ...timeout, ...revision ? ["--revision", revision] : []];
  commands.push(start(args, (result) => readWait("wait", release, result, revision)));
  await (world.platform.lagMs > 0 ? Promise.all(commands) : world.platform.settle());
  const recorded = world.readRelease(release)?.status?.source?.revision;
  if (
    claims.some(({ reporter, revision }) => reporter === "wait" && revision?.includes("@") && revision !== recorded)
  ) {
    world.count("waits that preceded the status");
  }
  // A wait that is still running fails when time passes.
  return [...claims];
}

/** Reads the Fleet page's model from the table that the UI requests. */
export async function probeFleet(world: World): Promise<Claim[]> {
  const format = createTableFormat();
  const request = { method: "GET", path: `/apis/${API_VERSION}/releases`, headers: { accept: format.accept } } as const;
  const response = await world.convoy.viewer.request(request);
  if (response.status !== 200) return [];
  return format.decode(JSON.parse(await response.text())).flatMap(({ metadata, words, revision }) => {
    const release = world.releases.find(({ name }) => name === metadata.name);
    return release ? readState("UI", release, revision, words) : [];
  });
}

interface Message {
  state?: string;
  data?: {
    groups: { event: string; recovered: boolean; releases: { name: string; revision?: string; step?: number }[] }[];
  };
}

/** Reads a request of the notifier: a commit status at `/NAMESPACE/…/COMMIT`, or a webhook. */
export function readNotification(world: World, { path, text }: { path: string; text: string }): Claim[] {
  const { state, data } = JSON.parse(text) as Message;
  if (state === "success") {
    const [, namespace, ...rest] = path.split("/");
    const revision = rest.at(-1);
    const commit = world.commits.find(({ id }) => id === revision);
    // No Release can have run a commit that is not on the branch.
    return (commit?.affected ?? world.releases).filter(({ app }) => app.namespace === namespace)
      .map((release) => ({
        reporter: "commit status",
        release,
        revision,
        commit,
        mayBeCarried: true,
        says: ["hasRunUnlessExcluded"],
      }));
  }
  const successes = data?.groups.filter(({ event, recovered }) =>
    event === "Succeeded" || event === "Failed" && recovered
  );
  return (successes ?? []).flatMap(({ releases }) => releases).flatMap(({ name, revision, step }): Claim[] => {
    const release = world.releases.find((release) => release.name === name);
    // A step can pass without the Release that stands for it.
    return release && revision && !step ? [{ reporter: "webhook", release, revision, says: ["hasRun"] }] : [];
  });
}

/** Returns the success that a span with the status OK reports. */
export function readSpan(world: World, { name, result, attributes }: FinishedSpan): Claim[] {
  const release = world.releases.find(({ app, name }) => attributes["convoy.release"] === `${app.namespace}/${name}`);
  if (!release) return [];
  const claim = { reporter: `${name} span`, release, revision: attributes["convoy.revision"] as string };
  if (name === "rollout" && result === "Succeeded") return [{ ...claim, says: ["hasRun"] }];
  return name === "health" && result === "Healthy" ? [{ ...claim, says: ["healthy"], isStored: true }] : [];
}
