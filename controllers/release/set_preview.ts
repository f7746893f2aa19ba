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
  type ReleaseStatus,
  SET_ITEM,
} from "../../shared/api/mod.ts";
import { readAwaitedRevision, type SetPreview } from "../../shared/api/preview/mod.ts";
import { pickRevisions } from "../../shared/api/state/mod.ts";
import { equalJson, type JsonValue, stringifyJson } from "../../shared/base/json/mod.ts";
import { changedFields } from "../../shared/cluster/diff/mod.ts";
import { keyOf, type Unstructured } from "../../shared/kube/client/mod.ts";
import { deleteRender, putRender } from "../../shared/render/pipeline/mod.ts";
import type { Uses } from "./context.ts";
import type { CandidateContext } from "./desired/candidates.ts";
import type { PreviewResult } from "../../shared/release/render/preview_queue.ts";
import { describeError, renderContent, type RenderedPreview } from "../../shared/release/preview/install_renderer.ts";

type PreviewContext = CandidateContext & Uses<"client" | "setPreviews">;

const MAX_SETTINGS = 50;
const MAX_VALUE_LENGTH = 200;
const MAX_ERROR_LENGTH = 1024;

/**
 * Returns the new `status.setPreview`. The preview is rendered in the background, so this returns the stored value
 * until the result is ready. A finished render enqueues the Release.
 */
export async function reconcileSetPreview(ctx: PreviewContext): Promise<ReleaseStatus["setPreview"]> {
  const { release, status, client, setPreviews: { queue } } = ctx;
  const { setPreview: stored } = status;
  const key = keyOf(release);
  const awaited = readAwaitedRevision({ ...release, status });
  if (!awaited || awaited.preview?.renderRef) {
    queue.remove(key);
    return awaited ? stored : await replacePreview(ctx, undefined);
  }
  const baseRenderRef = activeRender(status)?.renderRef;
  const basis = {
    setRevision: awaited.revision,
    generation: release.metadata.generation ?? 0,
    ...baseRenderRef && { baseRenderRef },
  };
  const id = stringifyJson([release.metadata.uid ?? "", basis]);
  const result = queue.poll(key, id, (signal) => renderPreview(ctx, awaited.revision, signal));
  if (!result) return stored;
  if ("error" in result) {
    return await replacePreview(ctx, { ...basis, error: result.error.slice(0, MAX_ERROR_LENGTH), complete: false });
  }
  const { release: next, rendered, settings, warning } = result.value;
  const { revision, objects, inputs, lookedUpSecrets } = rendered;
  const { renderRef, size } = await putRender(
    client,
    { ...release, spec: next.spec },
    revision,
    objects,
    inputs,
    lookedUpSecrets,
  );
  const preview = await replacePreview(ctx, {
    ...basis,
    renderRef,
    ...pickRevisions(rendered),
    size,
    complete: !warning,
    ...warning && { warning },
    ...settings?.length && { settings },
  });
  queue.remove(key);
  return preview;
}

/** Deletes the Render of the stored preview, unless something else refers to it. */
async function replacePreview(
  { release, status, client }: PreviewContext,
  preview: SetPreview | undefined,
): Promise<SetPreview | undefined> {
  const { setPreview: stored, next, renders = [] } = status;
  if (equalJson(stored, preview)) return stored;
  const { renderRef, size = 0 } = stored ?? {};
  if (renderRef && ![preview, next, ...renders].some((row) => row?.renderRef === renderRef)) {
    await deleteRender(client, release.metadata.namespace ?? "", { renderRef, size });
  }
  return preview;
}

async function renderPreview(
  ctx: PreviewContext,
  id: string,
  signal: AbortSignal,
): Promise<PreviewResult<RenderedPreview>> {
  const { release, status, clusters, setPreviews } = ctx;
  const cluster = clusters.get(clusterKey(release));
  if (!cluster) return { error: `Cluster ${clusterKey(release)} not found` };
  const revision = await setPreviews.loadRevision(release, id).catch(describeError);
  if (revision && "error" in revision) return revision;
  const item = release.metadata.labels?.[SET_ITEM];
  const content = revision?.resolveCluster(cluster).find((member) => member.item === item)?.content;
  if (!content) return { error: "the ReleaseSet does not retain that revision, or it does not have this Release" };
  if (!("digest" in content)) return { error: content.message };
  const deps = { ...ctx, renderer: setPreviews.renderer };
  const followsSource = revision!.inputs.pinKeys === undefined;
  const result = await renderContent(deps, { ...release, status }, content, followsSource, signal);
  if ("error" in result) return result;
  return { value: { ...result.value, settings: listChangedSettings(release, result.value.release) } };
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
