/** Counts the clusters of each step by the revision that their Releases have rolled out. @module */
import { activeRender, SET_REVISION, type StepStatus } from "../../../shared/api/mod.ts";
import type { ObservedMember } from "../../../shared/releaseset/members/members.ts";
import type { Plan } from "../../../shared/releaseset/steps/mod.ts";
import type { Fleet } from "../fleet.ts";

const MAX_OTHERS = 3;

/** Sets `deployed` in the steps of which a cluster lacks the step's revision. */
export function withDeployedRevisions(steps: readonly StepStatus[], fleet: Fleet, plan: Plan): StepStatus[] {
  const byStep = Map.groupBy(plan.assignments, ([, { step }]) => step);
  return steps.map(({ deployed: _, ...status }) => {
    const { step, revision } = status;
    if (!revision) return status;
    const clusters = (byStep.get(step) ?? []).map(([cluster]) => fleet.find(revision, cluster)!.members)
      .filter((members) => members.length > 0);
    // Many revisions can give a cluster the same content. It keeps the name under which the step has shown it last.
    const entries = plan.progress.history.filter((entry) => entry.step === step).reverse();
    const earlier = [...new Set(entries.map((entry) => entry.revision))];
    const found = clusters.map((members) => members.filter(isDeployed)).filter((members) => members.length > 0)
      .map((members) => {
        const behind = members.find((member) => !hasRevision(member));
        return behind ? findRevision(behind, earlier, fleet) : revision;
      });
    const count = found.filter((one) => one === revision).length;
    if (count === clusters.length) return status;
    const others = [...Map.groupBy(found.filter((one) => one && one !== revision), (one) => one!)]
      .map(([revision, { length }]) => ({ revision, clusters: length }))
      .sort((a, b) => b.clusters - a.clusters);
    const listed = [{ revision, clusters: count }, ...others.slice(0, MAX_OTHERS)];
    const rest = listed.reduce((left, { clusters }) => left - clusters, found.length);
    const revisions = rest > 0 ? [...listed, { clusters: rest }] : listed;
    return { ...status, deployed: { clusters: clusters.length, revisions } };
  });
}

function isDeployed({ live }: ObservedMember): boolean {
  return live !== undefined && (live.spec.observeOnly === true || activeRender(live.status) !== undefined);
}

/** Returns the digest of the set's content from which the Release's latest rollout was rendered. */
function readDeployedContent({ live }: ObservedMember): string | undefined {
  // The Renders that earlier versions of Convoy stored can lack it, and an observing Release rolls out nothing.
  const rendered = live!.spec.observeOnly ? undefined : activeRender(live!.status)?.setContent;
  return rendered ?? live!.metadata.annotations?.[SET_REVISION];
}

/** The spec alone proves nothing, because the Release may wait, fail to render it, or have rolled back. */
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
