/**
 * Finds the clusters that lack a revision, using only the status of a Release or ReleaseSet.
 *
 * gaps.ts normally finds them in the commit report that `convoy status --revision` prints. This module is the fallback
 * for two cases without a report: the revision is a chart version or an OCI digest, or the user may not read every
 * object in the report.
 *
 * @module
 */
import {
  getSourceRef,
  matchesRevision,
  type Release,
  RELEASE_SETS,
  type ReleaseSet,
  type SetRevisionStatus,
} from "../../api/mod.ts";
import {
  explainHolds,
  findRecord,
  findRevisions,
  formatNamespaceFlag,
  formatShortHeadline,
  getRevision,
  isHeldFromSet,
  listSteps,
  readReleaseState,
} from "../../api/state/mod.ts";
import { formatNames } from "../../base/format/mod.ts";
import { ignoreForbidden, type KubeClient } from "../../kube/client/mod.ts";
import { listReadSources } from "../../releaseset/order/mod.ts";
import { deploysCommits } from "../branch_inputs.ts";
import type { RevisionQuery } from "../queries.ts";
import { StoredHub } from "../stored_view.ts";
import { type Application, formatApplication, isSet, type RelationView } from "../view.ts";

export interface CommitGap {
  /** The kind, namespace and name, such as `Release default/web`. */
  application: string;
  /**
   * `Held` means that the cluster will not get the revision until a user unpauses or unpins the application. The state
   * is read from the application's status, which can be outdated.
   */
  state: "Waiting" | "Held" | "Failed";
  /** Names the application and the clusters. */
  summary: string;
  cause: string;
  /**
   * Set if the commit needs an approval. `step` is the first step of the ReleaseSet that needs one. `earlierStepFlags`
   * selects the step before it, such as `--step staging`, and is unset if there is none. The CLI uses these flags to
   * suggest a `convoy wait` that ends without the approval.
   */
  approval?: { step: string; earlierStepFlags: string | undefined } | undefined;
}

/**
 * Finds the first step or cluster of the ReleaseSet that lacks `revision`. Returns a list with that one entry, or an
 * empty list. If the set's status does not list `revision`, it checks the set's newest revision instead.
 */
export async function readRecordedGaps(
  client: KubeClient,
  { metadata }: ReleaseSet,
  { revision = "", signal }: RevisionQuery,
): Promise<CommitGap[]> {
  const set = await client.get<ReleaseSet>(RELEASE_SETS, metadata, { signal });
  const hub = new StoredHub(client, metadata.namespace!, signal);
  await ignoreForbidden(hub.loadMembers(set));
  const awaited = findRevisions(set, revision)[0] ?? set.status?.revisions?.[0];
  const gap = awaited && findRecordedGap(set, awaited, [...hub.releases.values()]);
  return gap ? [gap] : [];
}

/**
 * Finds a step or cluster on which a Release or ReleaseSet has yet to deploy the revision. Use it for a revision
 * without a commit report, such as a chart version. It can find one only in these cases:
 * - The application's status names the revision.
 * - The application is a ReleaseSet that shares a GitRepository with `root`, and has not read the revision yet.
 * @param root the Release that applies the application, directly or through other Releases
 */
export function findUnreportedGap(
  view: RelationView,
  root: Release,
  application: Application,
  revision: string,
): CommitGap | undefined {
  const title = formatApplication(application);
  if (isSet(application)) {
    const [awaited] = findRevisions(application, revision);
    if (awaited) return findRecordedGap(application, awaited, view.listMembers(application));
    // The set's status does not name the revision. Check whether the set has yet to read it, because `root` can read a
    // commit before the ReleaseSets that it applies do.
    const { namespace, name } = getSourceRef(root);
    const isBehind = !application.spec.suspend && root.spec.source.git &&
      listReadSources(application).some((source) =>
        source.kind === "GitRepository" && source.namespace === namespace && source.name === name &&
        !matchesRevision(source.revision, revision) && source.revision !== root.status?.attemptedRevision
      );
    return isBehind
      ? { application: title, state: "Waiting", summary: `${title} has not read ${revision}`, cause: "" }
      : undefined;
  }
  if (!deploysCommits(application) || !matchesRevision(application.status?.next?.revision, revision)) return undefined;
  const summary = `${title}: not deployed on cluster ${application.spec.cluster.name}`;
  const hold = explainHold(application);
  const cause = hold ?? readReleaseState(application).conditions.Applied.current?.message ?? "";
  return { application: title, state: hold ? "Held" : "Waiting", summary, cause };
}

const HOLD_WORDS: Record<string, string> = { Paused: "paused", Pinned: "pinned", Stopped: "scaled to zero" };

/**
 * Returns a message if a hold, such as a pause or a pin, blocks all new revisions of the Release. The message names the
 * hold and the command that lifts it.
 */
export function explainHold(release: Release): string | undefined {
  const { metadata: { name, namespace }, spec: { cluster } } = release;
  const state = readReleaseState(release);
  const own = isHeldFromSet(state) && explainHolds(state).find(({ hold }) => HOLD_WORDS[hold]);
  if (own) {
    return `Release ${name} on cluster ${cluster.name} is ${HOLD_WORDS[own.hold]}; run "${
      own.end!.command
    } -n ${namespace}"`;
  }
  if (state.conditions.Applied.current?.reason !== "Suspended") return undefined;
  return `Cluster ${cluster.name} is paused; run "convoy unpause cluster/${cluster.name} -n ${
    cluster.namespace ?? namespace
  }"`;
}

/**
 * Finds the first part of the set that lacks the revision: a step, a cluster or some Releases. Returns undefined if the
 * revision is deployed everywhere.
 * @param members the set's Releases, or an empty list if the user may not list them
 */
function findRecordedGap(
  set: ReleaseSet,
  { sequence = 0 }: SetRevisionStatus,
  members: readonly Release[],
): CommitGap | undefined {
  const { problems = [], clusters } = set.status ?? {};
  const application = formatApplication(set);
  const toGap = (state: CommitGap["state"], place: string, cause: string): CommitGap => ({
    application,
    state,
    summary: `${application}: not deployed ${place}`,
    cause,
  });
  if (members.length > 0 && !members.some(deploysCommits)) return undefined;
  const open = listSteps(set).find(({ ownClusters, passedRevision }) =>
    ownClusters !== 0 && (getRevision(set, passedRevision)?.sequence ?? 0) < sequence
  );
  if (open) {
    const place = `on cluster ${formatNames(open.clusterNames ?? [], undefined, open.ownClusters)}`;
    return toGap(
      set.spec.suspend || open.state === "Pinned" ? "Held" : "Waiting",
      place,
      formatShortHeadline(set, open.step),
    );
  }
  const lacks = (cluster: string): boolean => (findRecord(set, cluster)?.passed?.[0]?.last ?? 0) < sequence;
  const outage = problems.find(({ cluster, reason }) =>
    ["ClusterUnreachable", "ClusterSuspended"].includes(reason) && lacks(cluster)
  );
  const state = outage?.reason === "ClusterSuspended" ? "Held" : "Waiting";
  if (outage) return toGap(state, `on cluster ${outage.cluster}`, outage.message);
  const exempt = members.filter((one) => !deploysCommits(one) || !lacks(one.spec.cluster.name));
  const names = listSteps(set).flatMap(({ outdated }) => outdated?.releases ?? [])
    .filter((name) => !exempt.some(({ metadata }) => metadata.name === name));
  if (names.length === 0) return undefined;
  const hold = members.length > 0
    ? members.filter(({ metadata }) => names.includes(metadata.name)).map(explainHold).find(Boolean)
    : clusters?.held &&
      `the set does not update a Release that is paused, pinned or stopped; see "convoy status ${names[0]}${
        formatNamespaceFlag(set)
      }"`;
  return toGap(hold ? "Held" : "Waiting", `by Release ${formatNames(names)}`, hold || "");
}
