/**
 * Renders the revision that a Release's ReleaseSet will roll out next, for `status.setPreview`. That Render is only a
 * preview, and is never applied. See docs/reference/diff.md.
 *
 * @module
 */
import {
  activeRender,
  API_VERSION,
  clusterKey,
  type Release,
  RELEASE_SET,
  RELEASES,
  SET_ITEM,
} from "../../shared/api/mod.ts";
import { readAwaitedRevision, type SetPreview } from "../../shared/api/preview/mod.ts";
import { pickRevisions } from "../../shared/api/state/mod.ts";
import { equalJson, type JsonValue, stringifyJson } from "../../shared/base/json/mod.ts";
import { changedFields } from "../../shared/cluster/diff/mod.ts";
import { keyOf, type Unstructured } from "../../shared/kube/client/mod.ts";
import type { Uses } from "./context.ts";
import { deleteUnreferenced, storeRender } from "./retention.ts";
import type { PreviewError, PreviewRequest } from "../../shared/release/render/preview_renderer.ts";

export type PreviewContext = Uses<"release" | "status" | "client" | "clusters" | "previews" | "setRevisions">;

const MAX_SETTINGS = 50;
const MAX_VALUE_LENGTH = 200;
const MAX_ERROR_LENGTH = 1024;

/**
 * Returns the new `status.setPreview`. The preview is rendered in the background, so this returns the stored value
 * until the result is ready. A finished render enqueues the Release.
 */
export async function reconcileSetPreview(ctx: PreviewContext): Promise<SetPreview | undefined> {
  const { release, status, client, previews } = ctx;
  const { setPreview: stored } = status;
  const key = keyOf(release);
  const awaited = readAwaitedRevision({ ...release, status });
  if (!awaited || awaited.preview?.renderRef) {
    previews.remove(key);
    return awaited ? stored : await replacePreview(ctx, undefined);
  }
  const baseRenderRef = activeRender(status)?.renderRef;
  const basis = {
    setRevision: awaited.revision,
    generation: release.metadata.generation ?? 0,
    ...baseRenderRef && { baseRenderRef },
  };
  const id = stringifyJson([release.metadata.uid ?? "", basis]);
  const result = previews.poll(key, id, () => loadRequest(ctx, awaited.revision));
  if (!result) return stored;
  if ("error" in result) {
    return await replacePreview(ctx, { ...basis, error: result.error.slice(0, MAX_ERROR_LENGTH), complete: false });
  }
  const { release: next, warning, action, chart } = result;
  const settings = listChangedSettings(release, next);
  const { renderRef, size } = await storeRender(client, { ...release, spec: next.spec }, result);
  const preview = await replacePreview(ctx, {
    ...basis,
    renderRef,
    ...pickRevisions(result),
    ...chart && { chart },
    ...action && { action },
    size,
    complete: !warning,
    ...warning && { warning },
    ...settings?.length && { settings },
  });
  previews.remove(key);
  return preview;
}

/** Returns the Release's objects at any revision of its set, or undefined if it cannot be rendered. Stores nothing. */
export async function renderSetRevision(
  ctx: PreviewContext & Uses<"signal">,
  id: string,
): Promise<readonly Unstructured[] | undefined> {
  const result = await ctx.previews.render(() => loadRequest(ctx, id), ctx.signal);
  return "error" in result ? undefined : result.objects;
}

/** Deletes the Render of the stored preview, unless something else refers to it. */
async function replacePreview(ctx: PreviewContext, preview: SetPreview | undefined): Promise<SetPreview | undefined> {
  if (equalJson(ctx.status.setPreview, preview)) return ctx.status.setPreview;
  await deleteUnreferenced(ctx, { setPreview: preview });
  return preview;
}

async function loadRequest(ctx: PreviewContext, id: string): Promise<PreviewRequest | PreviewError> {
  const { release, status, clusters, setRevisions } = ctx;
  const cluster = clusters.get(clusterKey(release));
  if (!cluster) return { error: `Cluster ${clusterKey(release)} not found` };
  const revision = await setRevisions.load(release, id);
  if (!revision) return { error: `the ReleaseSet does not retain revision ${id}` };
  const item = release.metadata.labels?.[SET_ITEM];
  const content = revision.resolveCluster(cluster).find((member) => member.item === item)?.content;
  if (!content) return { error: `revision ${id} of the ReleaseSet does not include this Release` };
  if (!("digest" in content)) return { error: content.message };
  return { current: { ...release, status }, content, followsSource: revision.inputs.pinKeys === undefined };
}

function listChangedSettings(current: Release, next: Release): SetPreview["settings"] {
  const format = (value: JsonValue): string => {
    const text = stringifyJson(value);
    return text.length > MAX_VALUE_LENGTH ? `${text.slice(0, MAX_VALUE_LENGTH)}...` : text;
  };
  return changedFields(selectSettings(current), selectSettings(next)).slice(0, MAX_SETTINGS).map((
    { path, from, to },
  ) => ({
    path,
    ...from !== undefined && { from: format(from) },
    ...to !== undefined && { to: format(to) },
  }));
}

/**
 * Returns the parts of a Release whose changes the preview lists as settings. It omits the source and the render
 * options, whose effect the diff of the objects shows, and the fields that the ReleaseSet uses for its bookkeeping.
 */
function selectSettings({ metadata: { name, labels, annotations }, spec }: Release): Unstructured {
  const {
    source: _source,
    render: _render,
    images: _images,
    pinnedInputs: _inputs,
    freezeOverride: _override,
    ...settings
  } = spec;
  const omitRecords = (map: Record<string, string> = {}): Record<string, string> =>
    Object.fromEntries(Object.entries(map).filter(([key]) => !key.startsWith(RELEASE_SET)));
  const metadata = { name, labels: omitRecords(labels), annotations: omitRecords(annotations) };
  return { apiVersion: API_VERSION, kind: RELEASES.kind, metadata, spec: settings } as Unstructured;
}
