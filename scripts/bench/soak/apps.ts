/** Generates the applications of the soak. Each version updates a Deployment and replaces a ConfigMap. @module */
import { helmHook, job } from "../../../tests/support/release/hooks.ts";
import { configMap, deployment } from "../../../tests/harness/manifests.ts";

/** The applications' namespace on the target clusters. */
export const NAMESPACE = "soak";

/** The first word of a name selects the form of the source. Charts and `hooked` applications have a hook. */
export const APPS = ["plain-a", "plain-b", "hooked-a", "kustomize-a", "kustomize-b", "kustomize-c", "helm-a", "helm-b"];

const hasHook = (app: string): boolean => /^(helm|hooked)-/.test(app);

/** Returns the files of one version of an application, by path. */
export function appFiles(app: string, version: number): Record<string, string> {
  const isChart = app.startsWith("helm-");
  const tag = isChart ? "{{ .Values.version }}" : version;
  const options = { image: `img:${tag}`, namespace: NAMESPACE };
  const manifests = [
    deployment(app, options),
    configMap(`${app}-${tag}`, { filler: "x".repeat(2000) }, NAMESPACE).replace(/name: (.*?),/, 'name: "$1",'),
    ...hasHook(app)
      ? [job(`${app}-hook`, helmHook("pre-install,pre-upgrade", "hook-succeeded,before-hook-creation"), options)]
      : [],
  ].join("---\n");
  if (isChart) {
    return {
      [`${app}/Chart.yaml`]: `{apiVersion: v2, name: ${app}, version: 1.0.${version}}`,
      [`${app}/values.yaml`]: `version: ${version}`,
      [`${app}/templates/app.yaml`]: manifests,
    };
  }
  const kustomization = { [`${app}/kustomization.yaml`]: "{resources: [app.yaml], labels: [{pairs: {team: soak}}]}" };
  return { [`${app}/app.yaml`]: manifests, ...app.startsWith("kustomize-") && kustomization };
}

/** Returns the objects that one version leaves on a cluster, as `KIND NAME` followed by a Deployment's image. */
export function expectedObjects(app: string, version: number): string[] {
  return [`Deployment ${app} img:${version}`, `ConfigMap ${app}-${version}`];
}
