/** Reads the subresource `diff` of Releases and ReleaseSets. @module */
import type { DiffReader, DiffRequest } from "../../../../../shared/api/preview/mod.ts";
import { request, requestJson } from "../../api/client.ts";
import { apiPath, RELEASE_SETS, RELEASES } from "../../api/resources.ts";

/** The server masks Secret data, so it never reaches the browser. */
export function createReader(namespace: string | undefined, signal: AbortSignal): DiffReader {
  const getPath = ({ resource, name, query }: DiffRequest): string => {
    const path = apiPath(resource === "releases" ? RELEASES : RELEASE_SETS, namespace, name, "diff");
    return `${path}?${new URLSearchParams({ ...query, mask: "strict" })}`;
  };
  return {
    json: (diff) => requestJson(getPath(diff), { signal }),
    text: async (diff) => await (await request(`${getPath(diff)}&output=text`, { signal })).text(),
  };
}
