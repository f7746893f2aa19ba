/** Records which versions the Releases of each step have rolled out. @module */
import {
  activeRender,
  parseCommit,
  SET_REVISION,
  type SetHistoryEntry,
  type StepStatus,
} from "../../../shared/api/mod.ts";
import { findVersion, listNamingSources, type NamedVersion } from "../../../shared/api/state/mod.ts";
import type { ObservedMember } from "../../../shared/releaseset/members/members.ts";
import type { Plan } from "../../../shared/releaseset/steps/mod.ts";
import type { Fleet } from "../fleet.ts";

const MAX_OTHERS = 3;

/**
 * Returns the steps with the field `deployed`, which counts how many of a step's clusters run each revision.
 *
 * If all clusters run the step's current revision, `deployed` stays unset. This function then records the commit that
 * last changed the step's Releases, as `madeBy` in the step's latest history entry in `plan`.
 */
export function withDeployedRevisions(steps: readonly StepStatus[], fleet: Fleet, plan: Plan): StepStatus[] {
  const byStep = Map.groupBy(plan.assignments, ([, { step }]) => step);
  return steps.map(({ deployed: _, ...status }) => {
    const { step, revision } = status;
    if (!revision) return status;
    const clusters = (byStep.get(step) ?? []).map(([cluster]) => fleet.find(revision, cluster)!.members)
      .filter((members) => members.length > 0);
    // Several revisions can give a cluster the same Release specs. The cluster is then counted under the revision that
    // comes last in the step's history.
    const entries = plan.progress.history.filter((entry) => entry.step === step).reverse();
    const earlier = [...new Set(entries.map((entry) => entry.revision))];
    const found = clusters.map((members) => members.filter(isDeployed)).filter((members) => members.length > 0)
      .map((members) => {
        const behind = members.find((member) => !hasRevision(member));
        return behind ? findRevision(behind, earlier, fleet) : revision;
      });
    const count = found.filter((one) => one === revision).length;
    if (count === clusters.length) {
      if (entries[0]?.revision === revision) entries[0].madeBy = findMakingCommit(plan, revision, clusters.flat());
      return status;
    }
    const others = [...Map.groupBy(found.filter((one) => one && one !== revision), (one) => one!)]
      .map(([revision, { length }]) => ({ revision, clusters: length }))
      .sort((a, b) => b.clusters - a.clusters);
    const listed = [{ revision, clusters: count }, ...others.slice(0, MAX_OTHERS)];
    const rest = listed.reduce((left, { clusters }) => left - clusters, found.length);
    const revisions = rest > 0 ? [...listed, { clusters: rest }] : listed;
    return { ...status, deployed: { clusters: clusters.length, revisions } };
  });
}

/**
 * Returns the commit that a step's Releases actually run, if it differs from the commit of revision `id`. For example,
 * commit B changes only staging. Production then reaches B's revision, but still runs commit A. If the Releases run
 * several commits, the most recent rollout decides.
 *
 * Returns undefined if any Release runs the revision's commit, or if the revision does not have exactly one Git source.
 */
function findMakingCommit(
  { progress }: Plan,
  id: string,
  members: readonly ObservedMember[],
): SetHistoryEntry["madeBy"] {
  const own = progress.revisions.find(({ revision }) => revision === id);
  const [source, ...others] = own?.sources?.filter(({ kind }) => kind === "GitRepository") ?? [];
  if (!source || others.length > 0) return undefined;
  const named = listNamingSources({ status: { revisions: [own!] } }, id, "Deployed");
  const followed = parseCommit(named.findLast(({ kind }) => kind === "GitRepository")?.revision);
  let latest: (NamedVersion & { startedAt: string }) | undefined;
  for (const { live } of members) {
    const rollout = live?.spec.source.git && !live.spec.observeOnly ? live.status?.history?.at(-1) : undefined;
    const version = rollout && findVersion(live!, rollout);
    if (!version || parseCommit(version.revision) === followed) return undefined;
    if (!latest || rollout.startedAt > latest.startedAt) latest = { ...version, startedAt: rollout.startedAt };
  }
  const { kind, name, namespace } = source;
  return latest && { kind, name, namespace, revision: latest.revision, commit: latest.commit };
}

function isDeployed({ live }: ObservedMember): boolean {
  return live !== undefined && (live.spec.observeOnly === true || activeRender(live.status) !== undefined);
}

/**
 * Returns the digest of the spec that the Release last rolled out. The digest covers the spec as the ReleaseSet
 * generated it.
 */
function readDeployedContent({ live }: ObservedMember): string | undefined {
  // `setContent` can be missing: earlier versions of Convoy did not record it, and a Release with `spec.observeOnly`
  // has no rollouts. In that case, use the annotation `SET_REVISION`, the digest of the spec that the set last wrote.
  const rendered = live!.spec.observeOnly ? undefined : activeRender(live!.status)?.setContent;
  return rendered ?? live!.metadata.annotations?.[SET_REVISION];
}

/**
 * Whether the Release has rolled out the revision. Having the revision's spec is not enough, because the Release may be
 * waiting, may have failed to render it, or may have rolled back.
 */
function hasRevision(member: ObservedMember): boolean {
  return member.digest !== undefined && readDeployedContent(member) === member.digest ||
    member.current && (member.renderRef !== undefined || member.live!.spec.observeOnly === true);
}

function findRevision(member: ObservedMember, earlier: readonly string[], fleet: Fleet): string | undefined {
  const digest = readDeployedContent(member);
  const ids = fleet.listContents(member).get(digest ?? "") ?? [];
  const isOfSpec = digest === member.live!.metadata.annotations?.[SET_REVISION];
  return earlier.find((id) => ids.includes(id)) ?? (isOfSpec ? member.lastUpdate?.revision : undefined) ?? ids.at(-1);
}
