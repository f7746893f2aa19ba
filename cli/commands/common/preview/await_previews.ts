/** Waits for the Renders that the controllers are about to make, so that a review need not be repeated. @module */
import { type Release, RELEASE_SETS, RELEASES, type ReleaseSet } from "../../../../shared/api/mod.ts";
import {
  type DiffReader,
  type DiffRequest,
  listSetPreviews,
  makesPreviews,
  readAwaitedRevision,
  type SetDiffOptions,
} from "../../../../shared/api/preview/mod.ts";
import { findReleaseStep, isCurrent, listSteps } from "../../../../shared/api/state/mod.ts";
import { type Clock, sleep } from "../../../../shared/base/runtime/mod.ts";
import { ifReadable } from "../../../../shared/kube/client/mod.ts";
import type { ApiConnection } from "../../../common/connect.ts";
import { findOwningSet, listMembers, setPath } from "../../../set/client.ts";
import { releasePath } from "../shared.ts";

const POLL_MS = 500;
/** A wait ends after this time without progress. The caller then reports what is missing. */
const STALL_MS = 30_000;

export function createDiffReader(api: ApiConnection, { namespace = "" }: { namespace?: string }): DiffReader {
  const path = ({ resource, name, query }: DiffRequest): string => {
    const object = resource === "releases" ? releasePath(namespace, name) : setPath({ namespace, name });
    return `${object}/diff?${new URLSearchParams(query)}`;
  };
  return {
    json: (request) => api.client.raw({ method: "GET", path: path(request) }),
    text: (request) => api.text(path(request)),
  };
}

/** Returns the set and its Releases once the selected steps have their previews. */
export function awaitSetPreviews(
  api: ApiConnection,
  key: { namespace?: string; name: string },
  select: (set: ReleaseSet) => SetDiffOptions,
  stallMs?: number,
): Promise<{ set: ReleaseSet; releases: Release[] }> {
  return repeatWhileUnfinished(api.clock, async () => {
    const set = await api.client.get<ReleaseSet>(RELEASE_SETS, key);
    const releases = await listMembers(api.client, set);
    const { unfinished } = await listSetPreviews(set, releases, createDiffReader(api, key), select(set));
    return { set, releases, unfinished };
  }, stallMs);
}

/** Waits until a Release has rendered its newest spec, and the revision that its set holds back. */
export async function awaitReleasePreview(api: ApiConnection, name: string): Promise<void> {
  await repeatWhileUnfinished(api.clock, async () => {
    const release = await ifReadable(api.client.get<Release>(RELEASES, { namespace: api.namespace, name }));
    return { unfinished: release && await isUnrendered(api, release) ? 1 : 0 };
  });
}

async function isUnrendered({ client }: ApiConnection, release: Release): Promise<boolean> {
  const awaited = readAwaitedRevision(release);
  if (!isCurrent(release.status, release) || (awaited && !awaited.preview)) return true;
  const set = await ifReadable(findOwningSet(client, release));
  if (!set) return false;
  if (!isCurrent(set.status, set)) return true;
  const status = listSteps(set)[(findReleaseStep(set, release) ?? 0) - 1];
  if (!status?.pending || status.pending.revision === awaited?.revision || !makesPreviews(set, status)) return false;
  // The set writes its status first, and then announces the revision to the Releases that it changes.
  const { revision, updates } = status.pending;
  const announced = (await ifReadable(listMembers(client, set)))?.filter((member) => {
    const other = readAwaitedRevision(member);
    return member.metadata.uid !== release.metadata.uid && other?.revision === revision && other.step === status.step;
  });
  return announced !== undefined && announced.length < updates;
}

async function repeatWhileUnfinished<T extends { unfinished: number }>(
  clock: Clock,
  read: () => Promise<T>,
  stallMs = STALL_MS,
): Promise<T> {
  const seen = new Set<number>();
  let deadline = 0;
  while (true) {
    const result = await read();
    if (!seen.has(result.unfinished)) deadline = clock.monotonic() + stallMs;
    seen.add(result.unfinished);
    if (result.unfinished === 0 || clock.monotonic() >= deadline) return result;
    await sleep(clock, POLL_MS);
  }
}
