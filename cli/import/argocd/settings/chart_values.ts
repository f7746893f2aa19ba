/** Finds Argo CD's settings in the values of its Helm chart. @module */
import { join, resolve } from "../../../../shared/base/paths/mod.ts";
import { asArray, asRecord, getField } from "../../../../shared/base/json_fields/mod.ts";
import type { JsonObject, JsonValue } from "../../../../shared/base/json/mod.ts";
import { mergePatch } from "../../../../shared/kube/patch/mod.ts";
import { describePath } from "../../disk_checkout.ts";
import { getNamespacedName, type InputObject } from "../../../../shared/convert/objects.ts";
import { Fields } from "../../../../shared/convert/fields.ts";
import { previewApplication } from "../local_sources.ts";
import { readYamlMap } from "../local_files.ts";
import { parseEmbedded } from "../../../../shared/convert/argocd/values.ts";
import type { LocalFolders } from "../local_folders.ts";
import { isSet } from "../../../../shared/convert/argocd/values.ts";
import { PARAMETERS, SETTINGS } from "../../../../shared/convert/argocd/kinds.ts";
import { readPolicyArgument, type SettingsSource } from "./source.ts";

const CHART = "argo-cd";
/** Values from which the chart creates further objects that matter to the import. */
const UNREAD = [
  "configs.repositories",
  "configs.credentialTemplates",
  "configs.clusterCredentials",
  "configs.cmp.plugins",
  "configs.tls.certificates",
  "server.additionalApplications",
  "server.additionalProjects",
  "extraObjects",
];

/** Values, or the name of an input that could not be read. */
type Layer = JsonObject | string;

function readFile(path: string): Layer {
  return readYamlMap(path) ?? describePath(path);
}

/** @param prefix the key of the values, if the chart is a dependency */
function readValues(location: string, layers: readonly Layer[], prefix?: string): SettingsSource[] {
  const merged = layers.reduce<JsonValue>((all, layer) => typeof layer === "string" ? all : mergePatch(all, layer), {});
  const values = prefix ? getField(merged, prefix) : merged;
  const { create: _, annotations: __, ...data } = {
    ...asRecord(getField(values, "server", "config")),
    ...asRecord(getField(values, "configs", "cm")),
  };
  const unread = [
    ...layers.filter((layer) => typeof layer === "string"),
    ...UNREAD.filter((path) => isSet(new Fields(getField(values, ...path.split("."))))),
  ];
  const notes = [
    "the defaults of Argo CD's chart are not read: newer versions exclude kinds such as Endpoints, which Convoy applies",
    ...unread.length > 0 ? [`cannot read ${unread.join(", ")} of Argo CD's chart values: import from the cluster`] : [],
  ];
  const parameters = {
    ...asRecord(getField(values, "configs", "params")),
    ...readPolicyArgument(getField(values, "applicationSet", "extraArgs")),
  };
  return [{ name: SETTINGS, location, data, notes }, { name: PARAMETERS, location, data: parameters }];
}

/** Returns the key of Argo CD's values in a chart that depends on Argo CD's. */
function findDependency(folder: string): string | undefined {
  const entry = asArray(readYamlMap(join(folder, "Chart.yaml"))?.dependencies).find((one) =>
    getField(one, "name") === CHART
  );
  return entry ? String(getField(entry, "alias") ?? CHART) : undefined;
}

export function readWrapperChart(folder: string): SettingsSource[] {
  const prefix = findDependency(folder);
  return prefix ? readValues(describePath(folder), [readFile(join(folder, "values.yaml"))], prefix) : [];
}

export function readHelmCharts(folder: string, kustomization: JsonObject): SettingsSource[] {
  return asArray(kustomization.helmCharts).map(asRecord).filter(({ name }) => name === CHART).flatMap((chart) => {
    const read = (paths: JsonValue[]): Layer[] => paths.map((path) => readFile(resolve(folder, String(path))));
    const own = chart.valuesMerge === "replace" && chart.valuesInline
      ? []
      : read(chart.valuesFile ? [chart.valuesFile] : []);
    const layers = [...own, asRecord(chart.valuesInline)];
    if (chart.valuesMerge === "merge") layers.reverse();
    return readValues(describePath(folder), [...layers, ...read(asArray(chart.additionalValuesFiles))]);
  });
}

export function readApplicationValues({ object, location }: InputObject, folders: LocalFolders): SettingsSource[] {
  return previewApplication(object, folders).flatMap(({ spec, folder }) => {
    const prefix = folder && findDependency(folder);
    const chart = folder ? readYamlMap(join(folder, "Chart.yaml"))?.name : getField(spec, "source", "chart", "name");
    if (!prefix && !isArgoChart(chart)) return [];
    const helm = asRecord(getField(spec, "render", "helm"));
    const files = [...folder ? ["values.yaml"] : [], ...asArray(helm.valuesFiles).map(String)].map((file) => {
      const path = file.replace(/^\$values\//, "");
      const root = path === file ? folder : folders.find(String(helm.valuesRepository), ".");
      return root ? readFile(join(root, path)) : path;
    });
    return readValues(location, [...files, asRecord(helm.values)], prefix);
  });
}

/** Reads a HelmRelease of Flux, or a HelmChart of K3s. */
export function readHelmRelease({ object, location }: InputObject, all: readonly InputObject[]): SettingsSource[] {
  const spec = asRecord(object.spec);
  const chart = getField(spec, "chart", "spec", "chart") ?? getField(spec, "chart", "spec", "url");
  if (!isArgoChart(chart ?? getField(spec, "chartRef", "name") ?? spec.chart)) return [];
  const referenced = asArray(spec.valuesFrom).map(asRecord).map(({ kind, name, valuesKey, targetPath }): Layer => {
    const found = all.find(({ object }) => object.kind === "ConfigMap" && getNamespacedName(object).name === name)
      ?.object;
    const text = kind === "ConfigMap" && !targetPath && getField(found, "data", String(valuesKey ?? "values.yaml"));
    return text ? asRecord(parseEmbedded(text)) : `${kind} ${name}`;
  });
  return readValues(location, [...referenced, asRecord(spec.values), asRecord(parseEmbedded(spec.valuesContent))]);
}

/** Reads a file that nothing in the input references, if it looks like values of the chart. */
export function readLooseValues(file: string): SettingsSource[] {
  const values = readYamlMap(file);
  const prefix = getField(values, CHART) ? CHART : undefined;
  if (!values || getField(prefix ? values[prefix] : values, "configs", "cm") === undefined) return [];
  const sources = readValues(describePath(file), [values], prefix);
  sources[0]!.notes!.push("this file is assumed to hold the values with which Argo CD is installed");
  return sources;
}

function isArgoChart(name: JsonValue | undefined): boolean {
  return typeof name === "string" && name.split("/").at(-1) === CHART;
}
