/** Asks the API server for the recent commits that match a search. @module */
import { useEffect, useState } from "preact/hooks";
import type { CommitInfo } from "../../../../shared/api/state/mod.ts";
import { type Loaded, useGet } from "./hooks.ts";
import { apiPath, type KubeObject, RELEASES } from "./resources.ts";

const TYPING_PAUSE_MS = 200;

/**
 * Returns the recent commits that match `text`, once the user has paused typing.
 * @param release any Release that the user may read, because the search is a subresource of Releases
 */
export function useCommitSearch(text: string, release: KubeObject | undefined): Loaded<CommitInfo[]> {
  const [settled, setSettled] = useState("");
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  const { namespace, name } = release?.metadata ?? {};
  const query = new URLSearchParams({ part: "commits", search: text });
  const { data, error } = useGet<{ commits: CommitInfo[] }>(
    name && text && settled === text ? `${apiPath(RELEASES, namespace, name, "source")}?${query}` : undefined,
  );
  return { data: name && text ? data?.commits : [], error };
}
