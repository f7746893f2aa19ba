/** Renders the Releases that a ReleaseSet has yet to create, in the same way as its existing ones. @module */
import {
  type Cluster,
  CLUSTERS,
  createGrantLister,
  GIT_REPOSITORIES,
  type GitRepository,
  type Grant,
  GRANTS,
  HELM_REGISTRIES,
  type HelmRegistry,
  OCI_REGISTRIES,
  type OCIRegistry,
  type Release,
  RELEASE_SET,
  type ReleaseSet,
  SET_ITEM,
} from "../../api/mod.ts";
import { keyOf, StatusError } from "../../kube/client/mod.ts";
import { MissingDependencyCache } from "../../render/pipeline/mod.ts";
import { SopsProgram } from "../../render/sops/mod.ts";
import { QUOTA_CAUSE, type RoleContext } from "../../role/mod.ts";
import { setLabel } from "../../hub/mod.ts";
import { PreviewQueue, type PreviewResult } from "../render/preview_queue.ts";
import { type Rendered, Renderer } from "../render/renderer.ts";
import type { SetPreview } from "../../api/preview/mod.ts";
import type { ReleaseContent } from "../../api/releaseset/mod.ts";
import { requireGrant } from "../../cluster/target/mod.ts";
import { ArtifactPendingError } from "../../render/artifact/mod.ts";
import { previewUpdate } from "../render/preview_update.ts";
import { getSourceObject, type SourceDeps } from "../../hub/source_use/mod.ts";
import { Blocked, catchTargetErrors } from "../common/blocked.ts";
import type { Uses } from "../context.ts";
import { addContentDigest, currentArtifact } from "../render/source.ts";
import { getTarget, type TargetDeps } from "../common/access.ts";
import { resolveDependencies } from "../render/charts.ts";
import type { InstallRender } from "../diff/mod.ts";

export function createInstallRenderer(ctx: RoleContext, onResult: (setKey: string) => void): InstallRenderer {
  const { artifacts, client, clock, informers, logger, options, targets } = ctx;
  const sops = new SopsProgram({ allowlist: options.credentialPlugins, clock, logger });
  const deps = {
    artifacts,
    client,
    targets,
    clusters: informers.for<Cluster>(CLUSTERS),
    repositories: informers.for<GitRepository>(GIT_REPOSITORIES),
    registries: {
      HelmRegistry: informers.for<HelmRegistry | OCIRegistry>(HELM_REGISTRIES),
      OCIRegistry: informers.for<HelmRegistry | OCIRegistry>(OCI_REGISTRIES),
    },
    listGrants: createGrantLister(informers.for<Grant>(GRANTS)),
    missingDependencies: new MissingDependencyCache(artifacts),
    renderer: new Renderer({ artifacts, client, clock, sops }),
  };
  const queue = new PreviewQueue<Omit<RenderedPreview, "settings">>({ clock, logger });
  queue.enqueue = (key) => onResult(key.slice(0, key.lastIndexOf("/")));
  return {
    poll({ set, name, id = name, item, content }) {
      const { namespace = "" } = set.metadata;
      const labels = { [RELEASE_SET]: setLabel(set.metadata.name), ...item !== undefined && { [SET_ITEM]: item } };
      const result = queue.poll(`${keyOf(set)}/${id}`, content.digest, (signal) => {
        const followsSource = set.spec.strategy.commits === "Follow";
        return renderContent(deps, { metadata: { namespace, name, labels } }, content, followsSource, signal);
      });
      if (!result || "error" in result) return result;
      const { release, rendered: { objects, revision, lookedUpSecrets }, warning } = result.value;
      return { value: { release, objects, revision, warning, ...lookedUpSecrets && { lookedUpSecrets } } };
    },
    remove: (setKey, id) => queue.remove(`${setKey}/${id}`),
    close() {
      queue.close();
      deps.renderer.close();
      sops.close();
    },
  };
}

export interface RenderedPreview extends Pick<SetPreview, "settings" | "warning"> {
  /** The Release as its set would write it. */
  release: Release;
  rendered: Rendered;
}

type RenderDeps =
  & TargetDeps
  & SourceDeps
  & Uses<"client" | "artifacts" | "missingDependencies" | "renderer">;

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
export function describeError(error: unknown): { error: string } {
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

export interface InstallRequest {
  set: ReleaseSet;
  /** The name of the Release. */
  name: string;
  /** Identifies the request within the set. The default is `name`. */
  id?: string;
  item: string | undefined;
  content: ReleaseContent;
}

export type InstallResult = { value: InstallRender & { warning?: string | undefined } } | { error: string };

/** Renders Releases that do not exist yet, in the background. It writes nothing. */
export interface InstallRenderer {
  /** Returns the latest result, and starts the render if the request is new. A failed one is retried until it is removed. */
  poll(request: InstallRequest): InstallResult | undefined;
  remove(setKey: string, id: string): void;
  close(): void;
}
