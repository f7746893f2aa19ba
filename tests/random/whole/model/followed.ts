/** The files of an Argo CD or Flux repository that a root follows. Each of its applications is a ConfigMap. @module */
import type { KubeObject } from "../../../../shared/kube/client/mod.ts";
import { application, documents, REPO_URL } from "../../../support/import/argocd.ts";
import { flux, helmRelease, kustomization } from "../../../support/import/flux_repository.ts";

/** The part of an application of the test that these files depend on. */
interface App {
  name: string;
  clusters: string[];
  has(trait: "kustomize"): boolean;
}

export interface Followed {
  /** The value of each application. */
  tags: Readonly<Record<string, string>>;
  /** Whether the folder that holds the applications cannot be built. */
  isBroken?: boolean;
}

export const FOLLOWED_NAMES = ["cart", "pay", "ship"];
export const FIRST_FOLLOWED: Followed = { tags: { cart: "f0", pay: "f0" } };

export function nameRoot({ name }: App): string {
  return `follow${name}`;
}

export function usesFlux(app: App): boolean {
  return app.has("kustomize");
}

/** Returns the name of an application's object in the other tool, and of its ConfigMap. */
export function nameObject(app: App, name: string): string {
  return `${name}${app.name}`;
}

export function nameRelease(app: App, name: string): string {
  return [nameObject(app, name), ...usesFlux(app) ? ["default"] : [], nameRoot(app)].join(".");
}

/** Returns the GitRepository and the Kustomization from which Flux starts. */
export function buildFluxEntry(app: App): [KubeObject, KubeObject] {
  return [
    flux("source", "GitRepository", "git", { url: REPO_URL, ref: { branch: "main" } }),
    kustomization(nameRoot(app), { path: `followed/${app.name}/apps` }),
  ];
}

/** Returns the root's `render.convert`. */
export function buildConvert(app: App): Record<string, unknown> & { objects: object[] } {
  const path = `followed/${app.name}/apps`;
  const objects = usesFlux(app)
    ? buildFluxEntry(app)
    : [application(nameRoot(app), { path }, { destination: { name: "in-cluster", namespace: "argocd" } })];
  const tool = usesFlux(app) ? "Flux" : "ArgoCD";
  return { tool, cluster: { name: app.clusters[0] }, urls: [REPO_URL], revisions: ["HEAD", "main"], objects };
}

export function buildToolObject(app: App, name: string, tag: string): object {
  const path = `followed/${app.name}/chart`;
  if (!usesFlux(app)) {
    const destination = { name: "in-cluster", namespace: "default" };
    const spec = { destination, syncPolicy: { automated: { prune: true } } };
    return application(nameObject(app, name), { path, helm: { valuesObject: { tag } } }, spec);
  }
  const sourceRef = { kind: "GitRepository", namespace: "flux-system", name: "git" };
  const spec = { chart: { spec: { chart: path, reconcileStrategy: "Revision", sourceRef } }, values: { tag } };
  const rest = { apiVersion: "helm.toolkit.fluxcd.io/v2", metadata: { namespace: "default" } };
  return helmRelease(nameObject(app, name), spec, rest);
}

export function buildFollowed(app: App, { tags, isBroken }: Followed = FIRST_FOLLOWED): Record<string, string> {
  const files = {
    "chart/Chart.yaml": "{apiVersion: v2, name: followed, version: 1.0.0}",
    "chart/templates/map.yaml":
      "{apiVersion: v1, kind: ConfigMap, metadata: {name: {{ .Release.Name }} }, data: {tag: {{ .Values.tag }} }}",
    "apps/all.yaml": documents(...Object.entries(tags).map(([name, tag]) => buildToolObject(app, name, tag))),
    "apps/kustomization.yaml": `resources: [all.yaml${isBroken ? ", missing.yaml" : ""}]`,
  };
  return Object.fromEntries(Object.entries(files).map(([path, text]) => [`followed/${app.name}/${path}`, text]));
}
