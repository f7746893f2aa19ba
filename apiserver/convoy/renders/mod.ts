/** The read-only `releases/render`, `releases/values`, `releases/diff`, `releasesets/diff` and `plans/diff` subresources. @module */
import {
  API_VERSION,
  GROUP,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  VERSION,
} from "../../../shared/api/mod.ts";
import { assessBase, findRender, isDeployedRender, readRender } from "../../../shared/release/diff/mod.ts";
import { withClusterValues } from "../../../shared/release/desired/mod.ts";
import { createKubeClient, failure, ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { type ApiHandler, type Authorizer, inProcessTransport, type ReadHandler } from "../../generic/mod.ts";
import { LOOPBACK_USER } from "../../serving/mod.ts";
import { explainRollout, NO_RENDER, respondWithDiff, withAwaitedSettings } from "./diff.ts";
import { negotiateFormat, respondWithRender, streamResponse } from "./output_format.ts";
import { respondWithLiveDiff } from "./live_diff.ts";
import { createPlanDiffRead } from "./plan_diff.ts";
import { compareForRollback, previewReleaseRollback, respondWithRollback } from "./rollback.ts";
import { createSetDiffRead } from "./set_diff.ts";
import { stringifyJson } from "../../../shared/base/json/mod.ts";
import { toYaml } from "../../../shared/base/yaml/mod.ts";
import type { ChartInfo } from "../../../shared/masking/mod.ts";
import { MAX_CHART_RECORD_LENGTH, readChartRecord } from "../../../shared/render/pipeline/mod.ts";
import { formatNamespaceFlag } from "../../../shared/api/state/mod.ts";

export { findRender } from "../../../shared/release/diff/mod.ts";

/** Like {@link releaseReads}, for a ReleaseSet. */
export function releaseSetReads(api: () => ApiHandler, authorizer: Authorizer): Record<"diff", ReadHandler> {
  return { diff: createSetDiffRead(connectLazily(api), authorizer) };
}

/** Like {@link releaseReads}, for a Plan. */
export function planReads(api: () => ApiHandler, authorizer: Authorizer): Record<"diff", ReadHandler> {
  return { diff: createPlanDiffRead(connectLazily(api), authorizer) };
}

export function connectLazily(api: () => ApiHandler): () => KubeClient {
  let cached: KubeClient | undefined;
  return () => cached ??= createKubeClient(inProcessTransport(api(), LOOPBACK_USER));
}

/** Returns the read handlers by subresource name. `api` is not called until the first request. */
export function releaseReads(
  api: () => ApiHandler,
  authorizer: Authorizer,
  describeStaleDrift?: (release: Release) => string | undefined,
): Record<"render" | "values" | "diff", ReadHandler> {
  const client = connectLazily(api);
  return {
    render: {
      kind: { group: "", version: "v1", kind: "List" },
      async run(ctx) {
        const release = ctx.object as unknown as Release;
        const format = negotiateFormat(ctx, ["json", "yaml"]);
        const render = findRender(release, ctx.query.get("ref") ?? "");
        const { objects, lookedUpSecrets, secretInputs, hiddenSpans, clusterValues, generatedSecrets } =
          await withClusterValues(
            client(),
            release,
            render.renderRef,
            await readRender(client(), release, render),
          );
        // Clients use these fields to compute and mask diffs. The objects already contain the values.
        const facts = {
          lookedUpSecrets: lookedUpSecrets ?? [],
          secretInputs: lookedUpSecrets ? true : secretInputs,
          hiddenSpans,
          clusterValues,
          generatedSecrets,
        };
        return respondWithRender(objects, format, ctx.query.get("lookedUpSecrets") === "true" ? facts : {});
      },
    },
    values: {
      kind: { group: GROUP, version: VERSION, kind: "ReleaseValues" },
      async run(ctx) {
        const format = negotiateFormat(ctx, ["json", "yaml"]);
        const found = await readChartValues(client(), ctx.object as unknown as Release, ctx.query.get("ref") ?? "");
        const body = { apiVersion: API_VERSION, kind: "ReleaseValues", ...found };
        return await streamResponse(format, [format === "json" ? stringifyJson(body) : toYaml(body)]);
      },
    },
    diff: {
      kind: { group: GROUP, version: API_VERSION.split("/")[1]!, kind: "ReleaseDiff" },
      async run(ctx) {
        const release = ctx.object as unknown as Release;
        const format = negotiateFormat(ctx, ["json", "yaml", "text"]);
        // `none` stands for no objects, so that the first Render has a diff too.
        const isFirst = ctx.query.get("from") === "none";
        const from = isFirst ? NO_RENDER : findRender(release, ctx.query.get("from") ?? "");
        const to = ctx.query.get("to") ?? (ctx.query.get("from") ? "applied" : "live");
        if (ctx.query.get("rollback") === "true") {
          const preview = await previewReleaseRollback(
            client(),
            release,
            from.renderRef,
            findRender(release, to).renderRef,
          );
          return await respondWithRollback(ctx, [preview]);
        }
        if (to === "live") {
          const outage = describeStaleDrift?.(release);
          const inventory = await getInventory(client(), release);
          return await respondWithLiveDiff(client(), release, from, inventory, format, outage);
        }
        const [before, after] = await Promise.all([from, findRender(release, to)].map(async (render) => ({
          ...isFirst && render === from ? NO_RENDER : await readRender(client(), release, render),
          renderRef: render.renderRef,
          revision: render.revision,
        })));
        const isPreview = (isFirst || isDeployedRender(release, from.renderRef)) && from.renderRef !== after!.renderRef;
        const isPinned = ctx.query.get("pin") === "true" || undefined;
        const planned = withAwaitedSettings(release, after!.renderRef);
        const remarks = isPreview
          ? await explainRollout(client(), planned, await getInventory(client(), release), before!, after!, isPinned)
          : {};
        const base = assessBase(release, from.renderRef, after!.renderRef);
        const options = { client: client(), authorizer, format, remarks: { ...remarks, ...base }, isPreview };
        const isReturn = isPreview && !isFirst &&
          release.status?.renders?.some((row) => row.renderRef === after!.renderRef);
        const sides = isReturn
          ? await compareForRollback(client(), release, [before!, after!])
          : [before!, after!] as const;
        return respondWithDiff(ctx, planned, sides, options);
      },
    },
  };
}

function getInventory(client: KubeClient, { metadata }: Release): Promise<ReleaseInventory | undefined> {
  return ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, metadata));
}

/** @throws StatusError 404 with the reason why the Render has no values */
async function readChartValues(
  client: KubeClient,
  release: Release,
  ref: string,
): Promise<ChartInfo & { renderRef: string }> {
  const { namespace = "", name } = release.metadata;
  const { renderRef } = findRender(release, ref);
  const fail = (cause: string): Error =>
    failure(404, "NotFound", `Cannot show the values and notes of Release "${name}": ${cause}`, { name });
  const row = release.status?.renders?.find((row) => row.renderRef === renderRef);
  if (!row) throw fail("the rollout of this Render has not started");
  if (!row.inputs) throw fail("its source path is not a Helm chart");
  const info = await readChartRecord(client, { namespace, name: renderRef }, name, row.inputs.source);
  if (info === "TooLarge") {
    throw fail(`they exceed the limit of ${MAX_CHART_RECORD_LENGTH / 1024} KiB after compression`);
  }
  if (info === "Missing") {
    throw fail(
      `this Render was stored without them; "convoy sync ${name}${
        formatNamespaceFlag(release)
      }" adds them to the Render of the newest revision`,
    );
  }
  return { renderRef, ...info };
}
