/** Keeps users from requesting a preview, whose Render can contain Secrets that only the ReleaseSet's author may read. @module */
import { RELEASE_SET, SET_ITEM, SET_NEXT } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { objectField } from "../../generic/mod.ts";

/**
 * Undoes a change of the annotation `SET_NEXT` in a write that is not the set controller's. A Release that is moved to
 * another set or item loses the annotation.
 */
export function protectSetNext(release: JsonObject, old: JsonObject | undefined): void {
  const metadata = objectField(release, "metadata");
  const before = objectField(old ?? {}, "metadata");
  const isMoved = [RELEASE_SET, SET_ITEM].some((label) =>
    objectField(metadata, "labels")[label] !== objectField(before, "labels")[label]
  );
  const allowed = isMoved ? undefined : objectField(before, "annotations")[SET_NEXT];
  const { [SET_NEXT]: sent, ...others } = objectField(metadata, "annotations");
  if (sent === allowed) return;
  // Parts of the object may be shared with a cache, so they are copied instead of changed.
  release["metadata"] = {
    ...metadata,
    annotations: allowed === undefined ? others : { ...others, [SET_NEXT]: allowed },
  };
}
