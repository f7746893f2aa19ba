/** A chart of 48 objects, with four subcharts and a CRD. @module */
import { minimalCrd } from "../../../../tests/external/switch/flux_resources.ts";
import { type AppKind, ONE_CHART } from "../app_kinds.ts";
import { appName, NAMESPACE } from "../apps.ts";
import { FLEET_RESOURCES, readFleetChart } from "../fleet_apps.ts";

const SUBCHARTS = ["accounts", "catalog", "orders", "search"];
const ROUTES = { group: "bench.example", version: "v1", plural: "routes", kind: "Route", namespaced: true };
/** Public charts ask for capabilities, and mention revisions that their templates do not read. */
const MONITOR = `{{/* The Revision of the release is not part of the name. */}}
{{- if .Capabilities.APIVersions.Has "monitoring.coreos.com/v1" }}
{apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor, metadata: {name: {{ .Release.Name }}}}
{{- end }}
`;

/** Gives each alias its own object names, and each object the label that commits change. */
function toSubchart(text: string): string {
  return text.replaceAll(/\$?\.Release\.Name\b/g, () => '(printf "%s-%s" $.Release.Name $.Chart.Name)')
    .replace("helm.sh/chart:", "version: {{ .Values.global.version }}\n$&");
}

export const LARGE_CHART: AppKind = {
  contents: { resources: FLEET_RESOURCES, objects: 48, deployments: 9 },
  changedFiles: (change) => ({
    ...ONE_CHART.changedFiles(change),
    ...Object.fromEntries(readFleetChart().map(([path, text]) => [`chart/charts/shop/${path}`, toSubchart(text)])),
    "chart/Chart.yaml": JSON.stringify({
      apiVersion: "v2",
      name: "app",
      version: "1.0.0",
      dependencies: SUBCHARTS.map((alias) => ({ name: "shop", version: "1.0.0", alias })),
    }),
    "chart/values.yaml": JSON.stringify({ version: change.version, global: { version: change.version } }),
    "chart/templates/monitor.yaml": MONITOR,
    "chart/crds/routes.yaml": JSON.stringify(minimalCrd(ROUTES)),
  }),
  releaseSpec: (app, cluster) => ({
    ...ONE_CHART.releaseSpec(app, cluster),
    render: { targetNamespace: NAMESPACE, helm: { releaseName: appName(app) } },
  }),
};
