/** Extends the wait for a commit to the Releases that apply values from it. @module */
import {
  matchesRevision,
  ORIGINAL_REPOSITORY_ANNOTATION,
  parseCommit,
  type Release,
  RELEASES,
} from "../../shared/api/mod.ts";
import {
  findRollout,
  followsSource,
  type Input,
  listFetchedRevisions,
  listFileInputs,
  listTargetSuppliers,
  readReleaseState,
} from "../../shared/api/state/mod.ts";
import { parseReleaseKey } from "../../shared/hub/mod.ts";
import { ifReadable, keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import {
  addEarlierCommits,
  addUnrecordedCommits,
  areTwins,
  readSources,
  type Sources,
  type SourceState,
} from "./sources.ts";

/** Why a supplier does not have the values of the commit. `Held` lasts until a user or the supplier's set acts. */
export interface SupplierLag {
  state: "Waiting" | "Held" | "Superseded";
  message: string;
}

/**
 * Checks the suppliers on the target cluster. The controller itself waits for those in the hub. Read the Release
 * afterward, so that it reflects what they have applied.
 */
export async function listSupplierLags(
  client: KubeClient,
  release: Release,
  { states }: Sources,
  revision: string,
  signal: AbortSignal,
): Promise<SupplierLag[]> {
  const lags: SupplierLag[] = [];
  for (const key of listTargetSuppliers(release).flatMap((text) => parseReleaseKey(text) ?? [])) {
    const stored = await ifReadable(client.get<Release>(RELEASES, key, { signal }));
    if (!stored) continue;
    const sources = await readSources(client, stored, signal);
    const carried = await addUnrecordedCommits(client, stored, sources, { signal });
    const supplier = await addEarlierCommits(client, carried, sources, { signal });
    for (const input of listFileInputs(supplier).filter(({ use }) => use.spec.source.git)) {
      const source = sources.states.get(input.label);
      const lag = source && findLag(supplier, input, source, [...states.values()], revision);
      if (lag) lags.push(lag);
    }
  }
  return lags;
}

/** @param own the sources of the Release that reads the values */
function findLag(
  supplier: Release,
  input: Input,
  source: SourceState,
  own: readonly SourceState[],
  revision: string,
): SupplierLag | undefined {
  const describe = (state: SupplierLag["state"], text: string): SupplierLag => ({
    state,
    message: `Release ${keyOf(supplier)} supplies values and ${text}`,
  });
  const isFetched = [...listFetchedRevisions(source.object), source.equivalentRevision].some((one) =>
    matchesRevision(one, revision)
  );
  const shared = isFetched ? source : own.find((one) => areTwins(one, source));
  if (!shared) {
    const isPromoted = getFollowedName(source) !== source.ref.name &&
      own.some((one) => getFollowedName(one) === getFollowedName(source));
    return isPromoted ? describe("Held", `its ReleaseSet may not have given it those of ${revision}`) : undefined;
  }
  const { history = [] } = supplier.status ?? {};
  const rollout = findRollout(history, input.read, revision);
  const superseded = describe("Superseded", `has changed since ${revision}, so their result is unknown`);
  if (rollout && rollout !== history.at(-1)) return superseded;
  const state = readReleaseState(supplier);
  const applied = state.conditions.Applied.current;
  if (applied?.status === "True" && parseCommit(input.applied) === parseCommit(shared.revision)) {
    const isNewest = [source.revision, source.equivalentRevision].some((one) => matchesRevision(one, revision));
    return isFetched && !isNewest && !rollout ? superseded : undefined;
  }
  const cause = applied && applied.status !== "True" ? ` (${applied.reason})` : "";
  const isHeld = !followsSource(state) || source.object.spec.suspend;
  return describe(isHeld ? "Held" : "Waiting", `has not applied ${shared.revision}${cause}`);
}

/** The Release of a set reads a copy of the GitRepository. */
function getFollowedName({ object, ref }: SourceState): string {
  return object.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] ?? ref.name;
}
