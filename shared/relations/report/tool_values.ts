/**
 * Finds the Releases that a commit changes indirectly, because they read values from a ConfigMap or Secret that Argo CD
 * or Flux still applies. The *supplier* is the Release that renders that object and compares it with the cluster.
 * @module
 */
import { type ChangedValues, type HistoryEntry, isFailedResult, isRollback } from "../../api/history/mod.ts";
import { clusterKey, type Release, RELEASE_INVENTORIES, type ReleaseInventory } from "../../api/mod.ts";
import {
  type CommitApplication,
  type CommitClusters,
  formatReference,
  formatVersionChange,
  hasDrifted,
  listReferences,
  readReleaseState,
  shortenCause,
  summarizeVersion,
  TOOL_NAMES,
} from "../../api/state/mod.ts";
import { ignoreForbidden, ignoreNotFound } from "../../kube/client/mod.ts";
import { entryId, type EntryKey, monitoredEntries } from "../../status/inventory/mod.ts";
import { findLastAge, findNewestAge, listLoggedAttempts } from "../attempts.ts";
import { deploysCommits } from "../branch_inputs.ts";
import { hasChangeBetween } from "../results/carrier.ts";
import { readPresence } from "../results/presence.ts";
import type { CommitScope } from "../scope.ts";
import { toCommitInfo } from "./commit_range.ts";

interface Change extends ChangedValues {
  supplier: Release;
  /** The next commit that changes the same ConfigMap or Secret, if any. */
  later: { age: number; since: number } | undefined;
  /** Whether the live ConfigMap or Secret matches the manifest that `supplier` has last rendered. */
  isApplied: boolean;
  /** Whether `supplier` no longer renders the ConfigMap or Secret. */
  isRemoved: boolean;
}

/**
 * The commit's result for a Release that reads the changed ConfigMap or Secret. If the cause of a delay is in that
 * Release itself, `message` is unset, and the caller takes it from the Release's status.
 */
type Result = Pick<CommitClusters, "state" | "since" | "laterCommit" | "laterSince"> & { message?: string };

/**
 * Returns the commit's result in each Release that reads a ConfigMap or Secret which the commit changes.
 * @param explain returns why a Release does not roll out
 */
export async function listValueReaders(
  scope: CommitScope,
  releases: readonly Release[],
  explain: (release: Release) => Pick<CommitApplication, "message" | "next"> | undefined,
): Promise<CommitApplication[]> {
  const changes: Change[] = [];
  for (const supplier of releases) changes.push(...await listChanges(scope, supplier));
  return changes.length === 0 ? [] : releases.filter(deploysCommits).flatMap((reader) => {
    const references = listReferences(reader.status).map(formatReference);
    const own = changes.filter(({ supplier, reference }) =>
      supplier !== reader && clusterKey(supplier) === clusterKey(reader) && references.includes(reference)
    );
    // Skip the removal of a ConfigMap or Secret if another Release now renders it. The object has only moved, although
    // it also appears as removed from the Release that rendered it before.
    const change = own.find(({ reference, isRemoved }) =>
      !isRemoved || own.every((one) => one.reference !== reference || one.isRemoved)
    );
    if (!change) return [];
    const { message, ...place } = readResult(scope, reader, change);
    const { namespace = "", name } = reader.metadata;
    const version = formatVersionChange(summarizeVersion(reader), ", ");
    return {
      kind: "Release",
      namespace,
      name,
      state: place.state as CommitApplication["state"],
      message: message ?? "",
      ...message === undefined && explain(reader),
      clusters: [{ ...place, names: [reader.spec.cluster.name], count: 1, version }],
    };
  });
}

async function listChanges(scope: CommitScope, supplier: Release): Promise<Change[]> {
  const { branch } = scope.changes!;
  const attempts = listLoggedAttempts(supplier);
  if (!attempts.some(({ values }) => values) || !scope.concerns(supplier)) return [];
  const [own, ...rest] = attempts.filter((one) =>
    one.results[0] === "Observed" && findLastAge(branch, one) <= scope.age!
  );
  if (!own?.values || findNewestAge(branch, own.first) > scope.age!) return [];
  const request = scope.view.client.get<ReleaseInventory>(RELEASE_INVENTORIES, supplier.metadata);
  const inventory = await ignoreForbidden(ignoreNotFound(request));
  const entries = monitoredEntries(inventory);
  return own.values.map(({ reference, since }) => {
    const [kind = "", name = "", namespace = ""] = reference.split("/");
    const isSame = (one: EntryKey): boolean => entryId(one) === entryId({ kind, namespace, name });
    const entry = entries.find(isSame);
    const [later] = rest.flatMap(({ values = [], first }) =>
      values.filter((one) => one.reference === reference).map(({ since }) => ({
        since,
        age: findNewestAge(branch, first),
      }))
    );
    // The drift loop has no `entry` for an object that was removed from Git. The ReleaseInventory lists such an object
    // until it is deleted from the cluster. So the removal is applied once the ReleaseInventory no longer lists it.
    const isApplied = entry
      ? entry.drift?.checkedRenderRef === entry.renderRef && !hasDrifted(entry)
      : !inventory?.inventory?.some(isSame);
    return { reference, since, supplier, later, isApplied, isRemoved: inventory !== undefined && !entry };
  });
}

function readResult(scope: CommitScope, reader: Release, change: Change): Result {
  const { supplier, reference, since, later, isRemoved } = change;
  const isMissing = listReferences(reader.status).some((one) =>
    formatReference(one) === reference && one.version === "Missing"
  );
  const isApplied = change.isApplied || (isRemoved && isMissing);
  const { branch } = scope.changes!;
  const [kind, name, namespace] = reference.split("/");
  const title = `${kind} ${namespace}/${name}`;
  const isSince = (time: string, ms: number): boolean => Date.parse(time) >= ms - ms % 1000;
  const isLater = ({ startedAt }: HistoryEntry): boolean => later !== undefined && isSince(startedAt, later.since);
  const rollouts = (reader.status!.history ?? []).filter(({ startedAt }) => isSince(startedAt, since));
  const attempts = rollouts.filter((one) => !isRollback(one) && one.result !== "Superseded");
  const own = attempts.find((one) => one.trigger === "InputChange" && !isLater(one));
  const revert = branch.findRevert(scope.age!, 0);
  if (revert !== undefined && later && isApplied) {
    return { state: "Reverted", laterCommit: toCommitInfo(branch, revert), message: "" };
  }
  if (!isApplied && !(later && own)) {
    const tool = TOOL_NAMES[supplier.spec.convertedFrom!.tool];
    // Do not report this commit as waiting if a later one has changed the same ConfigMap or Secret. The live object is
    // compared only with the later version, so a mismatch does not show whether this commit was ever applied.
    if (later) {
      return {
        state: "Observed",
        message:
          `It reads values from ${title}. A later commit changed them again, and ${tool} has yet to apply that commit`,
      };
    }
    const step = isRemoved ? `which ${tool} has yet to delete` : `whose change ${tool} has yet to apply`;
    return { state: "Waiting", message: `It reads values from ${title}, ${step}` };
  }
  const { renders = [], next } = reader.status!;
  const isUnaffected = [...renders, next ?? []].flat().some(({ time, unchangedBy }) =>
    !isSince(time, since) && isSince(unchangedBy?.[reference] ?? "", since)
  );
  if (isUnaffected && !own) return { state: "Unchanged", message: "" };
  const rollout = own ?? attempts[0];
  const applied = readReleaseState(reader).conditions.Applied.current;
  const isLastChange = !later && !hasChangeBetween(scope, reader, scope.age!, 0);
  const fail = (cause = ""): Result => ({
    state: "Failed",
    message: shortenCause(`It has failed with the values of ${title}: ${cause}`),
  });
  if (isRemoved && isLastChange && applied?.reason === "RenderFailed") return fail(applied.message);
  if (isFailedResult(rollout?.result) && (own || isLastChange)) return fail(rollout!.message ?? rollout!.result);
  const succeeded = attempts.slice(attempts.indexOf(rollout!)).find(({ result }) => result === "Succeeded");
  if (succeeded) {
    const renders = attempts.slice(attempts.indexOf(rollout!)).map(({ renderRef }) => renderRef);
    const presence = readPresence(reader, ({ renderRef }) => renders.includes(renderRef));
    if (presence.state) return { state: presence.state, since: presence.since, message: "" };
    const laterCommit = isLater(succeeded) && later!.age < Infinity ? toCommitInfo(branch, later!.age) : undefined;
    const state = succeeded.isSettling ? "RollingOut" : "Deployed";
    return {
      state,
      since: succeeded.finishedAt,
      laterCommit,
      laterSince: laterCommit && succeeded.finishedAt,
      message: "",
    };
  }
  if (applied?.status === "False" && isLastChange) return fail(applied.message);
  if (rollout?.result === "Progressing") return { state: "RollingOut", since: rollout.startedAt };
  return !rollout && applied?.status === "True" ? { state: "Unchanged", message: "" } : { state: "Waiting" };
}
