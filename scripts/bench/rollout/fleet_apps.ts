/** The applications of the part `real-fleet`: plain manifests, and releases of a chart of a realistic size. @module */
import { join } from "node:path";
import type { Resource } from "../../../shared/kube/client/mod.ts";
import { appFiles, appName, NAMESPACE } from "./apps.ts";
import { APP_RESOURCES } from "./kustomizations.ts";
import { folderSpec, type ReleaseSpecOf } from "./scenario.ts";

/** One application in this many is a release of the chart. */
const CHART_INTERVAL = 3;
const CHART = "fleet_chart";
const RBAC = "rbac.authorization.k8s.io";

/** The resources of all objects that the applications contain. The chart has each of them. */
export const FLEET_RESOURCES: readonly Resource[] = [
  ...APP_RESOURCES,
  { group: "", version: "v1", plural: "configmaps", kind: "ConfigMap", namespaced: true },
  { group: "", version: "v1", plural: "secrets", kind: "Secret", namespaced: true },
  { group: RBAC, version: "v1", plural: "roles", kind: "Role", namespaced: true },
  { group: RBAC, version: "v1", plural: "rolebindings", kind: "RoleBinding", namespaced: true },
  { group: "networking.k8s.io", version: "v1", plural: "networkpolicies", kind: "NetworkPolicy", namespaced: true },
];

const isChart = (app: number): boolean => app % CHART_INTERVAL === 0;

/** Returns the files to commit, by path. */
export function fleetFiles(apps: number): Record<string, string> {
  const files = appFiles(apps);
  for (let app = 0; app < apps; app++) if (isChart(app)) delete files[`${appName(app)}/app.yaml`];
  for (const [path, text] of readFleetChart()) files[`${CHART}/${path}`] = text;
  return files;
}

export function readFleetChart(): [path: string, text: string][] {
  const dir = join(import.meta.dirname!, CHART);
  const templates = [...Deno.readDirSync(join(dir, "templates"))].map(({ name }) => `templates/${name}`);
  return ["Chart.yaml", "values.yaml", ...templates].map((path) => [path, Deno.readTextFileSync(join(dir, path))]);
}

/** Each Release of the chart has its own values, so that no two share a render. */
export const fleetSpec: ReleaseSpecOf = (app, cluster) => {
  if (!isChart(app)) return folderSpec(app, cluster);
  return {
    source: { git: { repository: "apps", path: CHART } },
    render: { targetNamespace: NAMESPACE, helm: { releaseName: appName(app), values: { env: { CLUSTER: cluster } } } },
  };
};

/** Returns `KIND/NAME` of each object that a cluster must have, without using Convoy's renders. */
export function expectedObjects(apps: number): string[] {
  return Array.from({ length: apps }, (_, app) => app).flatMap((app) =>
    (isChart(app) ? FLEET_RESOURCES : APP_RESOURCES).flatMap(({ kind }) => {
      const suffixes = isChart(app) && ["Deployment", "Service"].includes(kind) ? ["-web", "-worker"] : [""];
      return suffixes.map((suffix) => `${kind}/${appName(app)}${suffix}`);
    })
  );
}
