/** The `releases/sync` subresource, which triggers a sync and confirms deletions blocked by `spec.maxPrune`. @module */
import { describeImages, findUnnamedImages, needsSync } from "../../../shared/api/state/mod.ts";
import {
  activeRender,
  addPruneRequest,
  hasPruneRequest,
  isRenderName,
  matchesRevision,
  PRUNE_CONFIRMED,
  PRUNE_REQUESTS,
  type PruneRequest,
  pruneToken,
  type Release,
  type ReleaseStatus,
} from "../../../shared/api/mod.ts";
import { getObject } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { failure } from "../../../shared/kube/client/mod.ts";
import type { ActionHandler } from "../../generic/mod.ts";
import { readActionBody } from "./body.ts";
import { requestSync, setChangeReason } from "./requested_at.ts";

/**
 * The optional body is `{reason?, fetch?, revision?, prune?: "confirm" | "held", renderRef?}`; `fetch` defaults to true. A confirmation
 * covers the deletions that `Applied` currently reports, and approves no new Render. With `renderRef`, it is rejected if a
 * newer Render exists. `revision` limits the approval of a manual sync to a revision or a Render.
 */
export const sync: ActionHandler = {
  methods: ["POST"],
  run(ctx) {
    const request = ctx.body === undefined ? undefined : readActionBody(ctx, (fields) => {
      const reason = fields.text("reason");
      const renderRef = fields.text("renderRef", { max: 253 });
      const confirms = fields.raw("prune") === undefined ? undefined : fields.enum("prune", PRUNE_REQUESTS);
      if (renderRef !== undefined && fields.raw("prune") === undefined) {
        fields.fail("renderRef", "FieldValueForbidden", "Forbidden: may only be set together with prune: confirm");
      }
      return {
        reason,
        confirms,
        renderRef,
        revision: fields.text("revision", { max: 253 }),
        fetch: fields.boolean("fetch"),
      };
    });
    return ctx.modify((release) => {
      const { fetch = true, revision, confirms } = request ?? {};
      if (revision === undefined) requestSync(release, ctx.now, fetch, confirms ? undefined : {});
      else approveRevision(release, revision, fetch, ctx.now);
      setChangeReason(release, request?.reason);
      if (request?.confirms) confirmPrune(release, request.confirms, request.renderRef, ctx.name);
    });
  },
};

/** Requests a sync that deploys no other revision. @throws StatusError 409 if it could not deploy this one */
function approveRevision(release: JsonObject, revision: string, fetch: boolean, now: number): void {
  const stored = release as unknown as Release;
  const { metadata: { name }, status } = stored;
  const next = status?.next;
  const conflict = (detail: string) =>
    failure(409, "Conflict", `Cannot sync Release "${name}" to ${revision}: ${detail}`, { name });
  if (!needsSync(stored) && !status?.freeze) {
    throw conflict(
      "the Release deploys every revision automatically; omit the revision, or set spec.syncPolicy: Manual",
    );
  }
  const matches = (row: typeof next) => row?.renderRef === revision || matchesRevision(row?.revision, revision);
  const images = describeImages(findUnnamedImages(stored, next?.images));
  if (images && matchesRevision(next!.revision, revision)) {
    throw conflict(
      `the revision does not identify ${images}; review the pending Render ${
        next!.renderRef
      } and pass its name as --revision`,
    );
  }
  // A fetch could only replace the reviewed Render.
  if (matches(next)) return requestSync(release, now, false, { target: next!.renderRef });
  if ((!fetch || isRenderName(revision)) && !matches(activeRender(status))) {
    throw conflict(
      next ? `the Render ${next.renderRef} of ${next.revision} is pending; review it` : "no Render is pending",
    );
  }
  requestSync(release, now, fetch, { target: revision });
}

/** Sets the prune confirmation annotation. @throws StatusError 409 if no matching deletions are blocked */
function confirmPrune(release: JsonObject, request: PruneRequest, renderRef: string | undefined, name: string): void {
  const status = getObject(release, "status") as ReleaseStatus;
  const annotations = (release["metadata"] as JsonObject)["annotations"] as JsonObject;
  const conflict = (detail: string) =>
    failure(409, "Conflict", `Cannot confirm deletions of Release "${name}": ${detail}`, { name });
  const token = pruneToken(status);
  const active = activeRender(status)?.renderRef;
  if (renderRef !== undefined && renderRef !== active) {
    throw conflict(`the active Render is ${active ?? "unset"}, not ${renderRef}; review the deletions again`);
  }
  const applied = status.conditions?.find((c) => c.type === "Applied");
  // Accept a repeated confirmation, because the controller may already have acted on the first one.
  const isRepeat = hasPruneRequest(release as unknown as Release, status, request);
  if (request === "held" && !status.heldBy && !isRepeat) throw conflict("no object waits for another Release");
  if (token === undefined || (request === "confirm" && applied?.reason !== "PruneBlocked" && !isRepeat)) {
    throw conflict(
      `pruning is not blocked; Applied is ${applied ? `${applied.status}, ${applied.reason}` : "not set"}`,
    );
  }
  annotations[PRUNE_CONFIRMED] = addPruneRequest(release as unknown as Release, request);
}
