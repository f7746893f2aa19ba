/** The `releasesets/sync` subresource, which fetches a set's sources and retries what has failed. @module */
import {
  FETCH_ONLY_REQUEST,
  FETCH_REQUESTED_AT,
  isRetryPending,
  pendingSetFetch,
  type ReleaseSet,
  SYNC_REQUESTED_AT,
} from "../../../shared/api/mod.ts";
import type { ActionHandler } from "../../generic/mod.ts";
import { readActionBody } from "./body.ts";
import { nextRequestTime, setChangeReason } from "./requested_at.ts";

/** The optional body is `{fetch?, retry?, reason?}`. `fetch` and `retry` default to true. `status.lastSyncRequest` acknowledges the request. */
export const setSync: ActionHandler = {
  methods: ["POST"],
  run(ctx) {
    const { fetch = true, retry = true, reason } = readActionBody(
      { ...ctx, body: ctx.body ?? {} },
      (fields) => ({ fetch: fields.boolean("fetch"), retry: fields.boolean("retry"), reason: fields.text("reason") }),
      "ReleaseSet",
    );
    return ctx.modify((object) => {
      const set = object as unknown as ReleaseSet;
      const { annotations } = set.metadata;
      const request = nextRequestTime(ctx.now, annotations?.[SYNC_REQUESTED_AT]);
      // A request that replaces an unhandled one inherits its fetch and its retry.
      const fetches = fetch || pendingSetFetch(set) !== undefined;
      const retries = retry || isRetryPending(set);
      set.metadata.annotations = {
        ...annotations,
        [SYNC_REQUESTED_AT]: request,
        ...fetches && { [FETCH_REQUESTED_AT]: request },
        ...!retries && { [FETCH_ONLY_REQUEST]: request },
      };
      setChangeReason(object, reason);
    });
  },
};
