/** Finds the other commits that have the result of a Release's last rollout. @module */
import { parseCommit, type Release, sourceObjectKey } from "../../api/mod.ts";
import { findRollout, listFileInputs, type Revisions, withEqualRevisions } from "../../api/state/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { sharesRevisions } from "../source_use/mod.ts";
import { listUnchangedRevisions } from "./changed_paths.ts";
import { type CommitLookup, isTrue, listGitInputs, listManagers, NO_REGISTRIES } from "./release_inputs.ts";

/**
 * Returns the Release with `equalRevisions` in its last history entry, or the same object if there are none. The
 * controller stores them only when the rollout or the files change, because readers can derive them until then.
 */
export function addEqualRevisions(hub: CommitLookup, release: Release): Release {
  const { history = [], source } = release.status ?? {};
  const last = history.at(-1);
  // Whether the fetched commit has that result depends on more than its files, so `carryRevisions` decides.
  const isUnhandled = (other: Revisions): boolean =>
    listFileInputs(release).some(({ use, read }) =>
      read(other) !== read(source) &&
      read(other) === hub.repositories.get(sourceObjectKey(use))?.status?.artifact?.revision
    );
  const equalRevisions = listEqualRevisions(hub, release, [])
    .filter((other) => other.revision !== last!.revision || other.valuesRevision !== last!.valuesRevision)
    .filter((other) => !isUnhandled(other));
  if (equalRevisions.length === 0) return release;
  return { ...release, status: { ...release.status, history: withEqualRevisions(history, equalRevisions) } };
}

/** @param dependents the keys of the Releases whose decision needs this one */
function listEqualRevisions(hub: CommitLookup, release: Release, dependents: readonly string[]): Revisions[] {
  if (!hasAppliedLastRollout(release)) return [];
  const { repositories, releases } = hub;
  const { revision, valuesRevision } = release.status!.source!;
  const applied: Revisions = { revision, ...valuesRevision && { valuesRevision } };
  const isSameBranch = (a: Release, b: Release): boolean =>
    sharesRevisions(a, b, { repositories, registries: NO_REGISTRIES });
  // A later commit may have changed the spec, unless the current one is rolled out.
  const includesLater = isTrue(release, "RolloutSucceeded");
  const inputs = listGitInputs(release).map((input) => {
    const repository = repositories.get(sourceObjectKey(input.use));
    return { ...input, unchanged: listUnchangedRevisions(repository, input.paths, input, includesLater) };
  });
  const stored = release.status!.history!.at(-1)!.equalRevisions ?? [];
  const equal = new Map<string, Revisions>();
  const add = (other: Revisions): unknown => equal.set(`${other.revision} ${other.valuesRevision}`, other);
  add(applied);

  const path = [...dependents, keyOf(release)];
  const candidates = inputs.filter(({ unchanged }) => unchanged.length > 1);
  const keys = candidates.length > 0 ? listManagers(release, false).filter(({ key }) => !path.includes(key)) : [];
  const managers = keys.map(({ key, suppliesValues }) => {
    const manager = releases.get(key);
    return { manager, suppliesValues, equal: manager ? listEqualRevisions(hub, manager, path) : [] };
  });
  for (const own of candidates) {
    for (const commit of own.unchanged.map((one) => parseCommit(one)!)) {
      const other = { ...applied };
      const hasSameFiles = inputs.filter(({ use }) => isSameBranch(use, own.use)).every(({ field, unchanged }) => {
        const found = unchanged.find((one) => parseCommit(one) === commit);
        if (found) other[field] = found;
        return found !== undefined;
      });
      // New values do not show in the generation, so their supplier must be the same at both commits.
      const hasSameManagers = managers.every(({ manager, equal, suppliesValues }) => {
        const commits = suppliesValues ? [commit, parseCommit(own.revision)!] : [commit];
        return manager && listFileInputs(manager).filter(({ use }) => isSameBranch(use, own.use))
          .every((input) => commits.every((one) => isDeployed(manager, equal, input.read, one)));
      });
      if (hasSameFiles && hasSameManagers) add(other);
    }
  }
  stored.forEach(add);
  return [...equal.values()];
}

/** A pin or an automatic rollback deploys a Render that does not follow from `status.source` and the current spec. */
function hasAppliedLastRollout({ status = {} }: Release): boolean {
  const { source, renderRef, history, pin, remediation, observedSince } = status;
  return source !== undefined && renderRef !== undefined && renderRef === history?.at(-1)?.renderRef && !pin &&
    !remediation && !observedSince;
}

/** Whether the objects that the manager has applied are those of the commit. */
function isDeployed(
  manager: Release,
  equalRevisions: Revisions[],
  read: (record: Revisions) => string | undefined,
  commit: string,
): boolean {
  if (equalRevisions.length === 0) return false;
  const history = withEqualRevisions(manager.status!.history!, equalRevisions);
  return findRollout(history, read, commit) === history.at(-1);
}
