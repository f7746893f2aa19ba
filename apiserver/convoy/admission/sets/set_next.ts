/** Keeps users from requesting a preview, whose Render can contain Secrets that only the ReleaseSet's author may read. @module */
import { RELEASE_SET, SET_ITEM, SET_NEXT } from "../../../../shared/api/mod.ts";
import { getObject } from "../../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../../shared/base/json/mod.ts";

/**
 * Undoes a change of the annotation `SET_NEXT` in a write that is not the set controller's. A Release that is moved to
 * another set or item loses the annotation.
 */
export function protectSetNext(release: JsonObject, old: JsonObject | undefined): void {
  const metadata = getObject(release, "metadata");
  const before = getObject(old ?? {}, "metadata");
  const isMoved = [RELEASE_SET, SET_ITEM].some((label) =>
    getObject(metadata, "labels")[label] !== getObject(before, "labels")[label]
  );
  const allowed = isMoved ? undefined : getObject(before, "annotations")[SET_NEXT];
  const { [SET_NEXT]: sent, ...others } = getObject(metadata, "annotations");
  if (sent === allowed) return;
  // Parts of the object may be shared with a cache, so they are copied instead of changed.
  release["metadata"] = {
    ...metadata,
    annotations: allowed === undefined ? others : { ...others, [SET_NEXT]: allowed },
  };
}
