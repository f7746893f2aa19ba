/** The `releasesets/sync` subresource, which fetches a set's sources and retries what has failed. @module */
import { pendingSetFetch } from "../../../shared/api/fetch_request.ts";
import { FETCH_REQUESTED_AT, type ReleaseSet, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import type { ActionHandler } from "../../generic/mod.ts";
import { readBody } from "./body.ts";
import { nextRequestTime } from "./requested_at.ts";

/** The optional body is `{fetch?}`, which defaults to true. `status.lastSyncRequest` acknowledges the request. */
export const setSync: ActionHandler = {
  methods: ["POST"],
  run(ctx) {
    const fetch = readBody({ ...ctx, body: ctx.body ?? {} }, (fields) => fields.boolean("fetch"), "ReleaseSet") ?? true;
    return ctx.modify((object) => {
      const set = object as unknown as ReleaseSet;
      const { annotations } = set.metadata;
      const request = nextRequestTime(ctx.now, annotations?.[SYNC_REQUESTED_AT]);
      // A request that replaces an unhandled one inherits its fetch.
      const fetches = fetch || pendingSetFetch(set) !== undefined;
      set.metadata.annotations = {
        ...annotations,
        [SYNC_REQUESTED_AT]: request,
        ...fetches && { [FETCH_REQUESTED_AT]: request },
      };
    });
  },
};
