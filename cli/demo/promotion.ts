/** Gives the demo a new version that has passed staging and waits for the user's approval in production. @module */
import { join } from "node:path";
import { RELEASE_SETS, type ReleaseSet } from "../../shared/api/mod.ts";
import { describeRevision, summarizeRevision } from "../../shared/api/state/mod.ts";
import { collectionPath, type KubeClient } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { applyDemoObjects, commitFile, hasCommit, PROMOTED_PATH, readManifests } from "./objects.ts";
import { formatConvoyCommand } from "../common/self.ts";
import { poll } from "../wait/poll.ts";
import { systemClock } from "../../shared/base/runtime/mod.ts";

const SET = { namespace: "payments", name: "checkout" };
const MANIFEST = join(PROMOTED_PATH, "deployment.yaml");
const FIRST_IMAGE = "checkout:1.0.0";
const SECOND_IMAGE = "checkout:1.1.0";
const SUBJECT = "Update checkout to 1.1.0";

export interface PromotionOptions {
  /** The directory of the demo's Git repository. */
  repository: string;
  /** The signed-in link to the web UI. */
  uiUrl: string;
  /** The time limit for each of the two versions. */
  timeoutMs: number;
  signal: AbortSignal;
}

/**
 * Rolls the first version out everywhere, commits the second, and waits until that needs an approval. It continues
 * where an earlier run stopped, and never approves a version after the first.
 * @returns the instructions for the user
 */
export async function preparePromotion(client: KubeClient, options: PromotionOptions): Promise<string> {
  const { repository, timeoutMs } = options;
  function waitForSet(isDone: (set: ReleaseSet) => boolean): Promise<ReleaseSet> {
    return poll(async (signal) => {
      options.signal.throwIfAborted();
      const set = await client.get<ReleaseSet>(RELEASE_SETS, SET, { signal });
      return isDone(set) ? { done: set } : { pending: getRollout(set).message };
    }, {
      clock: systemClock,
      timeoutMs,
      timeoutMessage: `ReleaseSet ${SET.namespace}/${SET.name} did not reach production`,
    });
  }

  await applyDemoObjects(client, readManifests("examples/release-set/checkout.yaml"));
  let set = await waitForSet(isSettled);
  if (!await hasCommit(repository, SUBJECT)) {
    const revision = findWaitingRevision(set);
    if (revision !== undefined && !hasNewVersion(set)) {
      const path = `${collectionPath(RELEASE_SETS, SET.namespace)}/${SET.name}/approve`;
      await client.raw({ method: "POST", path, body: { revision, reason: "The demo installs the first version" } });
      set = await waitForSet((set) => isSettled(set) && findWaitingRevision(set) !== revision);
    }
    const text = await Deno.readTextFile(join(repository, MANIFEST));
    // The user may have edited the manifest.
    if (!text.includes(FIRST_IMAGE)) return formatInstructions(set, options);
    await commitFile(repository, MANIFEST, text.replace(FIRST_IMAGE, SECOND_IMAGE), SUBJECT);
  }
  return formatInstructions(await waitForSet((set) => hasNewVersion(set) && isSettled(set)), options);
}

function getRollout({ status }: ReleaseSet): { status: string; reason: string; message: string } {
  return findCondition(status?.conditions, "RolloutSucceeded") ??
    { status: "Unknown", reason: "Pending", message: "it has no status yet" };
}

/** Whether the set changes no further without a user. */
function isSettled(set: ReleaseSet): boolean {
  const { status, reason } = getRollout(set);
  return status !== "Unknown" || ["WaitingForApproval", "Pinned", "Suspended", "Frozen"].includes(reason);
}

function hasNewVersion({ status }: ReleaseSet): boolean {
  return (status?.revisions?.length ?? 0) > 1;
}

function findWaitingRevision({ status }: ReleaseSet): string | undefined {
  return status?.steps?.find(({ state }) => state === "WaitingForApproval")?.nextRevision;
}

function formatInstructions(set: ReleaseSet, { repository, uiUrl }: PromotionOptions): string {
  const convoy = formatConvoyCommand();
  const target = `releaseset/${SET.name} -n ${SET.namespace}`;
  const page = new URL(uiUrl);
  page.pathname += `releasesets/${SET.namespace}/${SET.name}`;
  const revision = findWaitingRevision(set);
  if (revision === undefined) {
    return `
Promotion: ${SET.name} is in the state ${getRollout(set).reason}. Show it, then promote another version:
  ${convoy} status ${target}
  Commit another tag in ${join(repository, MANIFEST)}
  ${page}`;
  }
  const commit = summarizeRevision(set, revision).version;
  const commitPage = new URL(uiUrl);
  commitPage.pathname += `commits/${commit}`;
  return `
Where is your commit? Ask for it, or open its page:
  ${convoy} status --revision ${commit}
  ${commitPage}

Promotion: revision ${describeRevision(set, revision)}
has passed staging and waits for your approval in production. Review it, then approve it:
  ${convoy} status ${target}
  ${convoy} diff ${target}
  ${convoy} approve ${target} --revision ${revision}
Or review and approve it in the web UI:
  ${page}`;
}
