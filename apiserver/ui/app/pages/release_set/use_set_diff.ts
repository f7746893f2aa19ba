/** Loads what an approval would change on the waiting clusters. @module */
import { useEffect, useState } from "preact/hooks";
import type { Release, ReleaseSet } from "../../../../../shared/api/mod.ts";
import {
  collectSetDiff,
  type DiffReader,
  type DiffRequest,
  listApprovedSteps,
  readAwaitedRevision,
  type SetDiff,
} from "../../../../../shared/api/preview/mod.ts";
import { listSteps } from "../../../../../shared/api/state/mod.ts";
import { request, requestJson, toApiError } from "../../api/client.ts";
import { type Loaded, useList } from "../../api/hooks.ts";
import { apiPath, GROUP, RELEASE_SETS, RELEASES } from "../../api/resources.ts";

/** Loads again as previews arrive. A complete result is final, so a newer revision cannot replace what is reviewed. */
export function useSetDiff(set: ReleaseSet, step: number, revision: string): Loaded<SetDiff> {
  const [diff, setDiff] = useState<Loaded<SetDiff>>({});
  const isFinal = diff.data !== undefined && diff.data.result !== "Unknown";
  const { namespace, name, generation } = set.metadata;
  const list = useList<Release>(RELEASES, { namespace, labelSelector: `${GROUP}/release-set=${name}`, skip: isFinal });
  const releases = list.isPartial ? undefined : list.data;
  const inputs = JSON.stringify([
    generation,
    set.status?.observedGeneration,
    listSteps(set).map(({ pending }) => pending),
    releases?.map(readAwaitedRevision),
  ]);
  useEffect(() => {
    if (isFinal || !releases) return;
    const abort = new AbortController();
    const options = { steps: listApprovedSteps(set, step), revisions: [revision] };
    collectSetDiff(set, releases, createReader(namespace, abort.signal), options)
      .then((data) => ({ data }), (error) => ({ error: toApiError(error) }))
      .then((result) => abort.signal.aborted || setDiff(result));
    return () => abort.abort();
  }, [inputs, isFinal]);
  return { data: diff.data, error: diff.error ?? list.error };
}

/** The server masks Secret data, so it never reaches the browser. */
function createReader(namespace: string | undefined, signal: AbortSignal): DiffReader {
  const getPath = ({ resource, name, query }: DiffRequest): string => {
    const path = apiPath(resource === "releases" ? RELEASES : RELEASE_SETS, namespace, name, "diff");
    return `${path}?${new URLSearchParams({ ...query, mask: "strict" })}`;
  };
  return {
    json: (diff) => requestJson(getPath(diff), { signal }),
    text: async (diff) => await (await request(`${getPath(diff)}&output=text`, { signal })).text(),
  };
}
