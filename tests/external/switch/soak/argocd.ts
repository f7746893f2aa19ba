/**
 * Sets up the soak test for Argo CD, as an app of apps with self-heal. For an even-numbered application, each commit
 * changes `spec.source.path` of the Application. For an odd-numbered one, it changes only the files in that path.
 * @module
 */
import { join } from "node:path";
import { APPLICATIONS } from "../../../../cli/switch/argocd/application.ts";
import { getField } from "../../../../shared/base/json_fields/mod.ts";
import { argoObject, documents } from "../../../support/import/argocd.ts";
import { AUTOMATED, CASCADE, create, LOCAL } from "../../../support/switch/argocd.ts";
import { startArgoCd } from "../argocd/controllers.ts";
import { buildConfigMap, NAMESPACE, ROOT, type Tool } from "./tool.ts";

function buildSpec(repoURL: string, path: string): object {
  return {
    project: "default",
    source: { repoURL, path, targetRevision: "main" },
    destination: { server: LOCAL, namespace: NAMESPACE },
    syncPolicy: { automated: AUTOMATED },
  };
}

export const ARGO_CD: Tool = {
  title: "Argo CD",
  from: "argocd",
  count: 100,
  buildCommon: () => ({}),
  build({ name, isEven }, version, url) {
    const path = isEven ? `${name}/${version}` : name;
    return {
      [`root/${name}.yaml`]: documents(
        argoObject("Application", name, buildSpec(url, path), { finalizers: [CASCADE] }),
      ),
      [`${path}/map.yaml`]: buildConfigMap(name, version),
    };
  },
  async start({ plane, client, url }, stack) {
    stack.use(await startArgoCd(client, plane.kubeconfig, join(plane.dir, "argocd")));
    await create(client, APPLICATIONS, { namespace: "argocd", name: "root" }, { spec: buildSpec(url, "root") });
  },
  async announce({ client }, changed) {
    const body = { metadata: { annotations: { "argocd.argoproj.io/refresh": "normal" } } };
    for (const name of new Set(changed.map(({ name, isEven }) => isEven ? "root" : name))) {
      await client.patch(APPLICATIONS, { namespace: "argocd", name }, { type: "merge", body });
    }
  },
  locate: ({ name }) => ({ resource: APPLICATIONS, namespace: "argocd", release: `${name}.${ROOT}` }),
  isActive: (object) =>
    getField(object, "spec", "syncPolicy", "automated") !== undefined &&
    getField(object, "spec", "destination", "name") === undefined &&
    !object.metadata.annotations?.["argocd.argoproj.io/skip-reconcile"],
  isUpdated: () => true,
};
