/** Keeps a Release from rendering a commit before the Release that manages it has applied that commit's spec. @module */
import { listSourceUses, type Release } from "../../../shared/api/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { type Child, findParentWait, type ParentDeps } from "../../common/parent/mod.ts";
import { Blocked } from "../common/blocked.ts";
import { FAST_POLL_MS, SLOW_POLL_MS } from "../common/requeue.ts";
import type { Uses } from "../context.ts";
import type { FoundSource } from "../render/source.ts";

export type ParentContext = ParentDeps & Uses<"release" | "status">;

/** The wait for a parent that is about to read the commit, which a settled child need not report. */
export class ParentPending extends Blocked {}

/** Returns `Blocked` unless the Release's spec is known to be the one that belongs to these files. */
export async function checkParent(ctx: ParentContext, found: FoundSource): Promise<Blocked | undefined> {
  const { release, releases } = ctx;
  if (!getOwner(release)) return undefined;
  const references = listReferences(release);
  if (references.length === 0 && isDeployed(ctx, found)) return undefined;
  const revisions = [found.artifact.revision, found.values?.revision];
  const reads = listSourceUses(release).map((use, index) => ({ use, revision: revisions[index] }));
  const wait = await findParentWait(ctx, { kind: "Release", object: release, reads, references });
  if (!wait) return undefined;
  // A change of a parent in another shard enqueues nothing.
  const requeueAfter = releases.get(keyOf(wait.parent)) ? SLOW_POLL_MS : FAST_POLL_MS;
  return new (wait.isBrief ? ParentPending : Blocked)("WaitingForDependency", wait.message, requeueAfter);
}

/** Whether these files are applied with the current spec already. */
function isDeployed({ release, status }: ParentContext, { artifact, values }: FoundSource): boolean {
  return status.source?.digest === artifact.digest && status.source.revision === artifact.revision &&
    status.source.valuesRevision === values?.revision && status.appliedGeneration === release.metadata.generation;
}

/** Returns the ConfigMaps and Secrets in the hub from which the Release reads values or variables. */
function listReferences({ spec: { render } }: Release): Child["references"] {
  return [...render.helm?.valuesFrom ?? [], ...render.substitute?.variablesFrom ?? []]
    .filter((reference) => reference.clusterNamespace === undefined);
}
