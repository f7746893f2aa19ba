/**
 * The only writer of a Release's `status.toolObject`, which holds the state of the application's Argo CD or Flux
 * object. The observer calls it.
 * @module
 */
import { type Release, RELEASES, type ReleaseStatus } from "../../api/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import { rfc3339 } from "../../base/runtime/mod.ts";
import { type Ownership, patchHeader, sendOwned, skipWrite, type WriterDeps, type WriteResult } from "./writer.ts";

const MANAGER = "convoy-tool-object";

export const OWNERSHIP: Ownership = { manager: MANAGER, fields: { status: ["toolObject"] } };

export type ToolObjectResult = Omit<NonNullable<ReleaseStatus["toolObject"]>, "since">;

/**
 * Writes `toolObject` if it has changed.
 * @param result undefined removes the field
 * @param now the current time in milliseconds
 */
export async function writeToolObject(
  deps: WriterDeps,
  cached: Release,
  result: ToolObjectResult | undefined,
  now: number,
): Promise<WriteResult> {
  const { metadata, status } = deps.writeCache.newest(cached);
  const { since, ...previous } = status?.toolObject ?? {};
  if (equalJson(previous, result ?? {})) return skipWrite(deps, MANAGER);
  const isSameState = since && equalJson({ ...previous, unpruned: [] }, { ...result, unpruned: [] });
  const toolObject = result && { ...result, since: isSameState ? since : rfc3339(now) };
  const body = { ...patchHeader(RELEASES, metadata), status: { ...toolObject && { toolObject } } };
  return await sendOwned(deps, { manager: MANAGER, resource: RELEASES, subresource: "status", body });
}
