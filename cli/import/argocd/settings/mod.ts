/** Collects Argo CD's settings from every form in which it is installed. @module */
import { resolve } from "../../../../shared/base/paths/mod.ts";
import { asRecord, getField } from "../../../../shared/base/json_fields/mod.ts";
import { canonicalJson, equalJson } from "../../../../shared/base/json/mod.ts";
import { getGroupKind, getNamespacedName, type InputObject } from "../../../../shared/convert/objects.ts";
import type { Importer } from "../../importer.ts";
import type { Settings } from "../../../../shared/convert/argocd/context.ts";
import { findKustomizationPath, listFilesBelow, readText, readYamlMap } from "../local_files.ts";
import type { LocalFolders } from "../local_folders.ts";
import {
  readApplicationValues,
  readHelmCharts,
  readHelmRelease,
  readLooseValues,
  readWrapperChart,
} from "./chart_values.ts";
import { readKustomization } from "./kustomization.ts";
import { readOperatorResource } from "./operator.ts";
import { readParameter, readSetting } from "../../../../shared/convert/argocd/settings.ts";
import { SETTINGS } from "../../../../shared/convert/argocd/kinds.ts";
import type { SettingsSource } from "./source.ts";

/** Converts the settings, and reports what is assumed without them. */
export async function convertSettings(
  importer: Importer,
  folders: LocalFolders,
  configMaps: readonly InputObject[],
  applications: readonly InputObject[],
): Promise<Settings> {
  const settings: Settings = { ignore: [] };
  const found = findSources(importer, folders, configMaps, applications);
  const sources = found.filter((source, i) => !found.slice(i + 1).some((later) => isSame(source, later)))
    .filter(({ name, data }) => name === SETTINGS || Object.keys(data).length > 0);
  for (const source of sources) {
    const { name, location, data, notes = [] } = source;
    await importer.convert({ location, object: { kind: "ConfigMap", metadata: { name }, data } }, (conversion) => {
      for (const note of notes) conversion.note(note);
      conversion.fields.ignore("data");
      for (const [key, value] of Object.entries(data)) {
        const field = conversion.fields.at("data").key(key);
        const last = sources.findLast((other) => other.name === name && Object.hasOwn(other.data, key))!;
        if (!equalJson(last.data[key], value)) {
          conversion.note(
            `"${key}" is taken from ${last.location}: if that file belongs to another environment, pass the folder of one environment with -f`,
          );
        } else if (last === source && value !== null && value !== "") {
          (name === SETTINGS ? readSetting : readParameter)(key, field, settings);
        }
      }
    });
  }
  if (!sources.some(({ name }) => name === SETTINGS) && applications.length > 0) {
    importer.report.addReminder(
      "found no argocd-cm, so no global ignoreDifferences, exclusions or health checks are assumed, and sync waves wait " +
        "only until the previous wave is applied, not healthy. Pass that ConfigMap or the chart's values with -f, or import from the cluster",
    );
  }
  return settings;
}

function isSame(a: SettingsSource, b: SettingsSource): boolean {
  return canonicalJson([a.name, a.data, a.notes ?? []]) === canonicalJson([b.name, b.data, b.notes ?? []]);
}

/** Later sources take precedence. */
function findSources(
  { input, options }: Importer,
  folders: LocalFolders,
  configMaps: readonly InputObject[],
  applications: readonly InputObject[],
): SettingsSource[] {
  const toSource = ({ object, location }: InputObject): SettingsSource => ({
    name: getNamespacedName(object).name,
    location,
    data: asRecord(object.data),
  });
  // A ConfigMap from a cluster is the result of all other sources.
  const stored = configMaps.filter(({ object }) => getField(object, "metadata", "uid"));
  if (input.isLive) return configMaps.map(toSource);
  const paths = (options.filename ?? []).filter((path) => path !== "-").map((path) => resolve(path));
  const buildable = [...new Set(paths.flatMap((path) => folders.listBuildable(path)))];
  const kustomizations = buildable.filter(findKustomizationPath)
    .sort((a, b) => folders.readReferences(a).resources.size - folders.readReferences(b).resources.size)
    .map((folder) => [folder, readYamlMap(findKustomizationPath(folder)!) ?? {}] as const);
  const select = (...kinds: string[]): InputObject[] =>
    input.objects.filter(({ object }) => kinds.includes(getGroupKind(object)));
  const sources = [
    ...buildable.flatMap(readWrapperChart),
    ...applications.flatMap((item) => readApplicationValues(item, folders)),
    ...select("helm.toolkit.fluxcd.io/HelmRelease", "helm.cattle.io/HelmChart")
      .flatMap((item) => readHelmRelease(item, input.objects)),
    ...select("argoproj.io/ArgoCD").flatMap(readOperatorResource),
    ...kustomizations.flatMap(([folder, content]) => readHelmCharts(folder, content)),
    ...configMaps.map(toSource),
    ...kustomizations.flatMap(([folder, content]) => readKustomization(folder, content)),
  ];
  if (!sources.some(({ name, data }) => name === SETTINGS && Object.keys(data).length > 0)) {
    const files = paths.flatMap(listFilesBelow).filter((file) =>
      /\.ya?ml$/i.test(file) && /\bconfigs\b/.test(readText(file))
    );
    sources.push(...files.flatMap(readLooseValues));
  }
  return [
    ...sources.filter(({ name }) => !stored.some(({ object }) => getNamespacedName(object).name === name)),
    ...stored.map(toSource),
  ];
}
