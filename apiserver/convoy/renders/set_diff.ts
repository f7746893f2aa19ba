/** The read-only `releasesets/diff` subresource, which shows the Releases that a step is going to create, or that a rollback changes. @module */
import { API_VERSION, GROUP, type ReleaseSet, VERSION } from "../../../shared/api/mod.ts";
import { findStep, listSteps } from "../../../shared/api/state/mod.ts";
import { stringifyJson } from "../../../shared/base/json/mod.ts";
import { failure, type KubeClient, type StatusError } from "../../../shared/kube/client/mod.ts";
import { getInstallPreviews, getInstallRender } from "../../../shared/relations/mod.ts";
import { RenderStoreError } from "../../../shared/render/pipeline/mod.ts";
import {
  type Authorizer,
  badRequest,
  type ReadContext,
  type ReadHandler,
  type ServerResponse,
} from "../../generic/mod.ts";
import { explainRollout, NO_RENDER, respondWithDiff } from "./diff.ts";
import { negotiateFormat, streamResponse } from "./output_format.ts";
import { previewSetRollback, respondWithRollback } from "./rollback.ts";

/** Lists the previews of `?step` for `?revision`. With `?release`, it responds with the diff of one of them. */
export function createSetDiffRead(client: () => KubeClient, authorizer: Authorizer): ReadHandler {
  return {
    kind: { group: GROUP, version: VERSION, kind: "ReleaseDiff" },
    run: (ctx) =>
      respond(client(), authorizer, ctx).catch((error) => {
        if (!(error instanceof RenderStoreError)) throw error;
        throw notFound(ctx, "it is no longer stored. Try again");
      }),
  };
}

async function respond(client: KubeClient, authorizer: Authorizer, ctx: ReadContext): Promise<ServerResponse> {
  const set = ctx.object as unknown as ReleaseSet;
  const step = ctx.query.get("step");
  const revision = ctx.query.get("revision");
  const name = ctx.query.get("release");
  if (ctx.query.get("rollback") === "true") {
    const number = step === null ? undefined : findStep(set, step);
    if (typeof number === "string") throw badRequest(`The ReleaseSet ${number}`);
    return await respondWithRollback(ctx, await previewSetRollback(client, set, number, revision ?? undefined));
  }
  if (!step || !revision) {
    throw badRequest("step and revision are required: pass the step's number and pending.revision");
  }
  const { pending } = listSteps(set).find((status) => `${status.step}` === step) ?? {};
  if (pending?.revision !== revision) {
    throw notFound(ctx, "the step does not wait for that revision; pass the step's current pending.revision");
  }
  const items = pending.previewRef ? await getInstallPreviews(client, set, pending.previewRef) : [];
  if (name === null) {
    const list = { apiVersion: API_VERSION, kind: "InstallPreviewList", items };
    return await streamResponse(negotiateFormat(ctx, ["json"]), [stringifyJson(list)]);
  }
  const format = negotiateFormat(ctx, ["json", "yaml", "text"]);
  const { renderRef, error } = items.find((item) => item.name === name) ?? {};
  if (!renderRef) throw notFound(ctx, error ?? "the step does not create that Release, or it is not rendered yet");
  const { release, render } = await getInstallRender(client, set, renderRef);
  const to = { ...render, renderRef };
  const remarks = await explainRollout(client, release, undefined, NO_RENDER, to);
  return await respondWithDiff(ctx, release, [NO_RENDER, to], { client, authorizer, format, remarks, isPreview: true });
}

function notFound({ object }: ReadContext, cause: string): StatusError {
  const { name } = (object as unknown as ReleaseSet).metadata;
  const details = { name, group: GROUP, kind: "releasesets" };
  return failure(404, "NotFound", `ReleaseSet "${name}" has no such preview: ${cause}`, details);
}
