/** An Argo CD repository with a manifest for each Application in `root/`, and a folder with its ConfigMap. @module */
import { versioned } from "../../harness/simulated_fleet.ts";
import { application, documents, REPO_URL } from "../import/argocd.ts";
import type { Files, Followed } from "./root.ts";

export const FINALIZED = { finalizers: ["resources-finalizer.argocd.argoproj.io"] };
const AUTOMATED = { syncPolicy: { automated: { prune: true, selfHeal: true } } };

export function argoApp(name: string, path: string = name, metadata: object = FINALIZED, spec: object = {}): Files {
  const destination = { name: "in-cluster", namespace: "default" };
  return {
    [`root/${name}.yaml`]: documents(application(name, { path }, { destination, ...AUTOMATED, ...spec }, metadata)),
  };
}

export function argoFolders(...names: string[]): Followed {
  const files = names.map((name) => ({ ...argoApp(name), [`${name}/app.yaml`]: versioned(name, "1") }));
  return {
    tool: "ArgoCD",
    url: REPO_URL,
    objects: [application("root", {}, { destination: { name: "in-cluster", namespace: "argocd" }, ...AUTOMATED })],
    files: Object.assign({}, ...files),
  };
}
