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
import type { ReleaseContent } from "../../shared/api/releaseset/mod.ts";
import { readAwaitedRevision, type SetPreview } from "../../shared/api/preview/mod.ts";
import { pickRevisions } from "../../shared/api/state/mod.ts";
import { equalJson, type JsonValue, stringifyJson } from "../../shared/base/json/mod.ts";
import { changedFields } from "../../shared/cluster/diff/mod.ts";
import { requireGrant } from "../../shared/cluster/target/mod.ts";
import { keyOf, StatusError, type Unstructured } from "../../shared/kube/client/mod.ts";
import { ArtifactPendingError } from "../../shared/render/artifact/mod.ts";
import { deleteRender, putRender } from "../../shared/render/pipeline/mod.ts";
import { QUOTA_CAUSE } from "../../shared/role/mod.ts";
import { previewUpdate } from "../common/plan/mod.ts";
import { getSourceObject, type SourceDeps } from "../common/source_use/mod.ts";
import { Blocked, catchTargetErrors } from "./common/blocked.ts";
import type { TargetDeps, Uses } from "./context.ts";
import { type CandidateContext, currentArtifact } from "./desired/candidates.ts";
import { getTarget } from "./preconditions.ts";
import { resolveDependencies } from "./render/charts.ts";
import type { PreviewResult } from "./render/preview_queue.ts";
import type { Rendered } from "./render/renderer.ts";
import type { RenderedPreview } from "./render/set_previews.ts";
import { addContentDigest } from "./render/source.ts";

type PreviewContext = CandidateContext & Uses<"client" | "setPreviews">;
type RenderDeps =
  & TargetDeps
  & SourceDeps
  & Uses<"client" | "artifacts" | "missingDependencies" | "renderer">;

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

/** Renders the content that a set would write to a Release. The Release need not exist. */
export async function renderContent(
  deps: RenderDeps,
  current: Pick<Release, "metadata" | "status">,
  content: ReleaseContent,
  followsSource: boolean,
  signal: AbortSignal,
): Promise<PreviewResult<Omit<RenderedPreview, "settings">>> {
  try {
    const release = await previewUpdate(deps, current, content, signal);
    const rendered = await catchTargetErrors(release, () => render({ ...deps, release, signal }));
    if (rendered instanceof Blocked) return { error: rendered.message };
    return { value: { release, rendered, warning: describeUnfixedInputs(release, followsSource) } };
  } catch (error) {
    return describeError(error);
  }
}

/**
 * Converts a rejected request or a pending artifact into the preview's error message.
 * @throws any other error
 */
function describeError(error: unknown): { error: string } {
  // The message of a rejected request may quote Secret data.
  if (error instanceof StatusError) {
    const quota = error.status.details?.causes?.find(({ reason }) => reason === QUOTA_CAUSE);
    return { error: quota?.message ?? `a request failed with status ${error.code}` };
  }
  if (error instanceof ArtifactPendingError) return { error: error.message };
  throw error;
}

/**
 * Renders the Release for a preview. Unlike `sourceCandidate`, this does not wait for a parent Release, and does not
 * report the result to the other Releases on the cluster.
 */
async function render(ctx: RenderDeps & Uses<"release" | "signal">): Promise<Rendered | Blocked> {
  const { release, artifacts, missingDependencies, renderer } = ctx;
  const found = currentArtifact(ctx);
  const digested = found instanceof Blocked ? found : await addContentDigest(found, release, artifacts);
  if (digested instanceof Blocked) return digested;
  const source = await resolveDependencies(digested, release, {
    missingDependencies,
    grant: requireGrant(ctx, release),
    getSourceObject: () => getSourceObject(ctx, release),
  });
  if (source instanceof Blocked) return source;
  const target = () => getTarget(ctx);
  const inputs = await renderer.readInputs(release, false, target, true);
  return inputs instanceof Blocked
    ? inputs
    : await renderer.render(release, source, inputs, target, false, false, ctx.signal);
}

function describeUnfixedInputs({ spec: { render } }: Release, followsSource: boolean): string | undefined {
  if (followsSource) {
    return "the source and the referenced values can change before the update, because of commits: Follow";
  }
  const references = [...render.helm?.valuesFrom ?? [], ...render.substitute?.variablesFrom ?? []];
  return references.some(({ clusterNamespace }) => clusterNamespace)
    ? "the rollout reads the ConfigMaps and Secrets on the target cluster again"
    : undefined;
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
