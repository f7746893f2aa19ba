/** The trigger for the preview of a ReleaseSet's next revision. @module */
import { SET_NEXT } from "../../../shared/api/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import type { Trigger } from "./types.ts";

export const onSetPreview: Trigger = ({ releases, previews }, enqueue) => {
  previews.onResult = (key) => enqueue.add(key);
  return [releases.addHandler({
    onUpdate(old, release) {
      if (old.metadata.annotations?.[SET_NEXT] !== release.metadata.annotations?.[SET_NEXT]) {
        enqueue.add(keyOf(release));
      }
    },
    onDelete: (release) => previews.remove(keyOf(release)),
  })];
};
