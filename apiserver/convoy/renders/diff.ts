/** Builds the response that compares two Renders of a Release. @module */
import {
  type Cluster,
  CLUSTERS,
  getClusterRef,
  GROUP,
  isHubOnly,
  type Release,
  type ReleaseInventory,
  RELEASES,
  type ReleaseVersion,
  VERSION,
} from "../../../shared/api/mod.ts";
import { listImageChanges, readAwaitedRevision } from "../../../shared/api/preview/mod.ts";
import { type DiffRemarks, type DiffSide, formatDiff, toDiffSide } from "../../../shared/cluster/diff/mod.ts";
import { hasReason, ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import type { StoredRender } from "../../../shared/render/pipeline/mod.ts";
import {
  compareRenders,
  explainChanges,
  previewHooks,
  type RetainedRender,
  reviewRollout,
} from "../../../shared/release/diff/mod.ts";
import {
  authorize,
  type Authorizer,
  badRequest,
  type ReadContext,
  type ServerResponse,
  type UserInfo,
} from "../../generic/mod.ts";
import { type OutputFormat, streamResponse } from "./output_format.ts";
import { findMoves } from "./moves.ts";
import { entryId } from "../../../shared/status/inventory/mod.ts";
import { stringifyJson } from "../../../shared/base/json/mod.ts";

export type RenderSide = RetainedRender & StoredRender & Pick<ReleaseVersion, "chart">;

export const NO_RENDER: RenderSide = { renderRef: "none", objects: [], release: "", revision: "", secretInputs: false };

interface DiffOptions {
  client: KubeClient;
  authorizer: Authorizer;
  format: OutputFormat;
  remarks: DiffRemarks;
  /** Whether the old side is deployed, so that the diff predicts a rollout. */
  isPreview: boolean;
}

/** Responds with a ReleaseDiff object, a unified diff for the text format, or the review that `?review` asks for. */
export async function respondWithDiff(
  { query, user }: ReadContext,
  release: Release,
  [from, to]: readonly [RenderSide, RenderSide],
  { client, authorizer, format, remarks, isPreview }: DiffOptions,
): Promise<ServerResponse> {
  const detail = query.get("review");
  if (detail !== null && (!["true", "summary"].includes(detail) || format !== "json")) {
    throw badRequest('review: must be "true" or "summary", and can be used only when the diff is requested as JSON');
  }
  const describe = (side: RenderSide): RenderSide & DiffSide => ({ ...side, ...toDiffSide(side) });
  const content = compareRenders(release, describe(from), describe(to));
  const check = createDiffCheck(authorizer, user);
  const mayDiff = ({ metadata }: Release) => check(RELEASES.plural, metadata.namespace, metadata.name);
  const moves = isPreview ? await findMoves({ client, release, content, mayDiff }) : [];
  const notes = moves.map(({ note }) => note);
  const moved = new Set(notes.map(entryId));
  const others = remarks.notes?.filter((note) => !note.effect || !moved.has(entryId(note))) ?? [];
  content.remarks = { ...remarks, notes: [...others, ...notes] };
  if (detail) {
    const takeovers = new Map(moves.flatMap(({ takeover }) => takeover ? [[entryId(takeover.object), takeover]] : []));
    const options = { renderRef: to.renderRef, chart: to.chart, takeovers, withDiff: detail === "true" };
    const review = reviewRollout(release, content, { ...options, comparedWith: "Render", now: Date.now() });
    return await streamResponse(format, [stringifyJson({ review })]);
  }
  const images = listImageChanges(content.changes);
  return await streamResponse(format, formatDiff(release, content, format, images.length > 0 ? { images } : {}));
}

/** Returns what the rollout of `to` does in addition to the differences between the Renders, or instead of them. */
export async function explainRollout(
  client: KubeClient,
  release: Release,
  inventory: ReleaseInventory | undefined,
  from: RenderSide,
  to: RenderSide,
  isPinned?: boolean,
): Promise<DiffRemarks> {
  const now = Date.now();
  const cluster = isHubOnly(release)
    ? undefined
    : await ignoreNotFound(client.get<Cluster>(CLUSTERS, getClusterRef(release)));
  const notes = explainChanges(from.objects, to.objects, { release, ignoreRules: cluster?.spec.drift?.ignore, now });
  const { hooks, skipped } = previewHooks(release, inventory, to.objects, { renderRef: to.renderRef, isPinned }, now);
  return { notes: [...notes, ...skipped], hooks };
}

/** Returns the Release with the settings for pruning that its set gives it together with this Render. */
export function withAwaitedSettings(release: Release, renderRef: string): Release {
  const preview = readAwaitedRevision(release)?.preview;
  if (preview?.renderRef !== renderRef) return release;
  const edits = ["prune", "pruneHandover"].flatMap((field) => {
    const value = preview.settings?.find(({ path }) => path === `/spec/${field}`)?.to;
    return value ? [[field, JSON.parse(value)]] : [];
  });
  return { ...release, spec: { ...release.spec, ...Object.fromEntries(edits) } };
}

/** Returns whether the user may get the subresource `diff` of an object, or of all in a scope. It caches each decision. */
export function createDiffCheck(
  authorizer: Authorizer,
  user: UserInfo,
): (resource: string, namespace?: string, name?: string) => Promise<boolean> {
  const request = {
    isResourceRequest: true,
    path: "",
    verb: "get",
    group: GROUP,
    version: VERSION,
    subresource: "diff",
  };
  const decisions = new Map<string, Promise<boolean>>();
  return (resource, namespace = "", name = "") => {
    const key = `${resource}/${namespace}/${name}`;
    return decisions.getOrInsertComputed(
      key,
      () =>
        authorize(authorizer, user, { ...request, resource, namespace, name })
          .then(() => true, (error) => hasReason(error, "Forbidden") ? false : Promise.reject(error)),
    );
  };
}
