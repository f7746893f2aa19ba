/** Extends the wait for a commit to the Releases that apply values from it. @module */
import { matchesRevision, parseCommit, type Release, RELEASES } from "../../shared/api/mod.ts";
import { parseReleaseKey } from "../../shared/hub/mod.ts";
import {
  followsSource,
  listFetchedRevisions,
  listFileInputs,
  listTargetSuppliers,
  readReleaseState,
} from "../../shared/api/state/mod.ts";
import { ifReadable, type KubeClient } from "../../shared/kube/client/mod.ts";
import { addUnrecordedCommits, areTwins, readSources, type Sources } from "./sources.ts";

export interface SupplierLag {
  message: string;
  /** Whether the supplier deploys no commit until a user acts. */
  isHeld: boolean;
}

/**
 * Lists the suppliers on the target cluster that have yet to apply the awaited commit.
 * The controller itself waits for those in the hub. Read the Release afterward, so that it reflects what they have applied.
 */
export async function listSupplierLags(
  client: KubeClient,
  release: Release,
  { states }: Sources,
  revision: string,
  signal: AbortSignal,
): Promise<SupplierLag[]> {
  const lags: SupplierLag[] = [];
  for (const key of listTargetSuppliers(release)) {
    const parsed = parseReleaseKey(key);
    const stored = parsed && await ifReadable(client.get<Release>(RELEASES, parsed, { signal }));
    if (!stored) continue;
    const sources = await readSources(client, stored, signal);
    const state = readReleaseState(await addUnrecordedCommits(client, stored, sources, { signal }));
    const applied = state.conditions.Applied.current;
    for (const input of listFileInputs(state.release).filter(({ use }) => use.spec.source.git)) {
      const theirs = sources.states.get(input.label);
      if (!theirs) continue;
      const hasRevision = listFetchedRevisions(theirs.object).some((one) => matchesRevision(one, revision));
      const shared = hasRevision ? theirs : states.values().find((own) => areTwins(own, theirs));
      if (!shared || (applied?.status === "True" && parseCommit(input.applied) === parseCommit(shared.revision))) {
        continue;
      }
      const cause = applied && applied.status !== "True" ? ` (${applied.reason})` : "";
      const message = `Release ${key} supplies values and has not applied ${shared.revision}${cause}`;
      lags.push({ message, isHeld: !followsSource(state) || theirs.object.spec.suspend });
    }
  }
  return lags;
}
