/** The repository that Argo CD deploys in the scenarios. @module */
import { AUTOMATED, CASCADE, LOCAL } from "../../../support/switch/argocd.ts";
import { deployment } from "../../../harness/manifests.ts";

function hook(phase: string): string {
  return `apiVersion: batch/v1
kind: Job
metadata: {name: ${phase}, annotations: {helm.sh/hook: ${phase}}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: hook}]}}}
`;
}

/** Returns a chart with a workload, a generated password and delete hooks, in the folder `name`. */
export function chart(name: string): Record<string, string> {
  return {
    [`${name}/Chart.yaml`]: `{apiVersion: v2, name: ${name}, version: 1.0.0}`,
    [`${name}/templates/web.yaml`]: deployment("web", { namespace: name }),
    [`${name}/templates/secret.yaml`]: `apiVersion: v1
kind: Secret
metadata: {name: db}
data:
  password: {{ randAlphaNum 16 | b64enc }}
`,
    [`${name}/templates/pre-delete.yaml`]: hook("pre-delete"),
    [`${name}/templates/post-delete.yaml`]: hook("post-delete"),
  };
}

/** Returns an Application of the folder `name`. By default it has self-heal and the resources finalizer. */
export function application(repoURL: string, name: string, isAutomated = true): { metadata: object; spec: object } {
  const manifest = {
    apiVersion: "argoproj.io/v1alpha1",
    kind: "Application",
    metadata: { namespace: "argocd", name, ...isAutomated && { finalizers: [CASCADE] } },
    spec: {
      project: "default",
      source: { repoURL, path: name, targetRevision: "main" },
      destination: { server: LOCAL, namespace: name },
      ignoreDifferences: [{ kind: "Secret", jsonPointers: ["/data"] }],
      syncPolicy: {
        ...isAutomated && { automated: AUTOMATED },
        syncOptions: ["CreateNamespace=true", "RespectIgnoreDifferences=true"],
      },
    },
  };
  return manifest;
}
