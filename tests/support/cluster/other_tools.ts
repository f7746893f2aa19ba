/** Creates objects with the field managers and the metadata that Flux and Argo CD give them. @module */
import { type KubeClient, parseApiVersion, type Resource, type Unstructured } from "../../../shared/kube/client/mod.ts";

export interface Tool {
  manager: string;
  /** Whether the tool uses server-side apply. Otherwise its manager also owns the fields that the server defaults. */
  applies: boolean;
  metadata(object: Unstructured): { labels?: Record<string, string>; annotations?: Record<string, string> };
}

const helm = ({ metadata: { namespace = "" } }: Unstructured) => ({
  labels: {
    "app.kubernetes.io/managed-by": "Helm",
    "helm.toolkit.fluxcd.io/name": "app",
    "helm.toolkit.fluxcd.io/namespace": namespace,
  },
  annotations: { "meta.helm.sh/release-name": "app", "meta.helm.sh/release-namespace": namespace },
});
const trackingId = ({ apiVersion, kind, metadata: { namespace, name } }: Unstructured) => ({
  "argocd.argoproj.io/tracking-id": `app:${parseApiVersion(apiVersion).group}/${kind}:${namespace}/${name}`,
});

export const TOOLS = {
  "flux-kustomize": {
    manager: "kustomize-controller",
    applies: true,
    metadata: () => ({
      labels: { "kustomize.toolkit.fluxcd.io/name": "app", "kustomize.toolkit.fluxcd.io/namespace": "flux-system" },
    }),
  },
  "flux-helm": { manager: "helm-controller", applies: false, metadata: helm },
  "argocd-client-side": {
    manager: "argocd-controller",
    applies: false,
    metadata: (object) => ({
      labels: { "app.kubernetes.io/instance": "app" },
      annotations: { "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify(object) },
    }),
  },
  "argocd-server-side": {
    manager: "argocd-controller",
    applies: true,
    metadata: (object) => ({ annotations: trackingId(object) }),
  },
} satisfies Record<string, Tool>;

/** Returns the resource of a namespaced object whose plural is regular. */
export function resourceOf({ apiVersion, kind }: Unstructured): Resource {
  return { ...parseApiVersion(apiVersion), kind, plural: `${kind.toLowerCase()}s`, namespaced: true };
}

export function createAs(tool: Tool, client: KubeClient, object: Unstructured): Promise<Unstructured> {
  const { labels, annotations } = tool.metadata(object);
  const { metadata } = object;
  const fieldManager = tool.manager;
  const tracked = {
    ...object,
    metadata: {
      ...metadata,
      ...(labels && { labels: { ...metadata.labels, ...labels } }),
      ...(annotations && { annotations: { ...metadata.annotations, ...annotations } }),
    },
  };
  return tool.applies
    ? client.apply<Unstructured>(resourceOf(object), tracked, { fieldManager })
    : client.create<Unstructured>(resourceOf(object), tracked, { fieldManager });
}
