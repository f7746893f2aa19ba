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
  RELEASE_SET,
  SET_ITEM,
} from "../../shared/api/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import { MissingDependencyCache } from "../../shared/render/pipeline/mod.ts";
import { SopsProgram } from "../../shared/render/sops/mod.ts";
import type { RoleContext } from "../../shared/role/mod.ts";
import { setLabel } from "../common/mod.ts";
import type { InstallRenderer } from "../common/release_set/mod.ts";
import { PreviewQueue } from "./render/preview_queue.ts";
import { Renderer } from "./render/renderer.ts";
import type { RenderedPreview } from "./render/set_previews.ts";
import { renderContent } from "./set_preview.ts";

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
