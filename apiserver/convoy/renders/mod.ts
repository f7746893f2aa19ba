/** The read-only `releases/render`, `releases/diff`, `releasesets/diff` and `plans/diff` subresources. @module */
import {
  API_VERSION,
  GROUP,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
} from "../../../shared/api/mod.ts";
import { assessBase, isDeployedRender } from "../../../shared/release/diff/mod.ts";
import type { EntryKey } from "../../../shared/status/inventory/mod.ts";
import { createKubeClient, hasReason, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { type ApiHandler, type Authorizer, inProcessTransport, type ReadHandler } from "../../generic/mod.ts";
import { LOOPBACK_USER } from "../../serving/mod.ts";
import { explainRollout, NO_RENDER, readMask, respondWithDiff } from "./diff.ts";
import { negotiateFormat } from "./output_format.ts";
import { respondWithLiveDiff } from "./live_diff.ts";
import { findRender, readRender } from "./refs.ts";
import { respondWithRender } from "./render.ts";
import { findOverriddenPaths } from "./overrides.ts";
import { createPlanDiffRead } from "./plan_diff.ts";
import { createSetDiffRead } from "./set_diff.ts";

export { findRender } from "./refs.ts";

/** Like {@link releaseReads}, for a ReleaseSet. */
export function releaseSetReads(api: () => ApiHandler): Readonly<Record<string, ReadHandler>> {
  return { diff: createSetDiffRead(connectLazily(api)) };
}

/** Like {@link releaseReads}, for a Plan. */
export function planReads(api: () => ApiHandler, authorizer: Authorizer): Readonly<Record<string, ReadHandler>> {
  return { diff: createPlanDiffRead(connectLazily(api), authorizer) };
}

function connectLazily(api: () => ApiHandler): () => KubeClient {
  let cached: KubeClient | undefined;
  return () => cached ??= createKubeClient(inProcessTransport(api(), LOOPBACK_USER));
}

/** Returns the read handlers by subresource name. `api` is not called until the first request. */
export function releaseReads(
  api: () => ApiHandler,
  describeStaleDrift?: (release: Release) => string | undefined,
): Readonly<Record<string, ReadHandler>> {
  const client = connectLazily(api);
  return {
    render: {
      kind: { group: "", version: "v1", kind: "List" },
      async run(ctx) {
        const release = ctx.object as unknown as Release;
        const format = negotiateFormat(ctx, ["json", "yaml"]);
        const render = findRender(release, ctx.query.get("ref") ?? "");
        const { objects, lookedUpSecrets = [] } = await readRender(client(), release, render);
        // Clients use lookedUpSecrets to redact diffs. The objects already contain these values.
        const metadata = ctx.query.get("lookedUpSecrets") === "true" ? { lookedUpSecrets } : {};
        return respondWithRender(objects, format, metadata);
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
        const isStrict = readMask(ctx);
        if (to === "live") {
          const findOverrides = (keys: readonly EntryKey[]) =>
            findOverriddenPaths(client(), release, from, keys, Date.now());
          const outage = describeStaleDrift?.(release);
          const inventory = await getInventory(client(), release);
          return await respondWithLiveDiff(release, from, inventory, format, findOverrides, outage);
        }
        const [before, after] = await Promise.all([from, findRender(release, to)].map(async (render) => ({
          ...isFirst && render === from ? NO_RENDER : await readRender(client(), release, render),
          renderRef: render.renderRef,
          revision: render.revision,
        })));
        const isPreview = (isFirst || isDeployedRender(release, from.renderRef)) && from.renderRef !== after!.renderRef;
        const isPinned = ctx.query.get("pin") === "true" || undefined;
        const remarks = isPreview
          ? await explainRollout(client(), release, await getInventory(client(), release), before!, after!, isPinned)
          : {};
        const base = assessBase(release, from.renderRef, after!.renderRef);
        return respondWithDiff(release, before!, after!, format, isStrict, { ...remarks, ...base });
      },
    },
  };
}

async function getInventory(client: KubeClient, { metadata }: Release): Promise<ReleaseInventory | undefined> {
  const key = { namespace: metadata.namespace ?? "", name: metadata.name };
  try {
    return await client.get<ReleaseInventory>(RELEASE_INVENTORIES, key);
  } catch (error) {
    if (hasReason(error, "NotFound")) return undefined;
    throw error;
  }
}
