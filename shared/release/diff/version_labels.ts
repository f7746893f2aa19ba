/** Separates the labels that a chart upgrade changes on every object from the changes that need a review. @module */
import type { ChangedVersion, VersionLabels } from "../../api/plan/mod.ts";
import { parseChart } from "../../api/state/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import type { ObjectChange } from "../../cluster/diff/mod.ts";
import { entryKey } from "../../status/inventory/mod.ts";
import type { ComparedRenders } from "./compare_renders.ts";

const APP_VERSION = "app.kubernetes.io/version";
/** Their values are `NAME-VERSION`. Charts from the time of Helm 2 use the second. */
const CHART_LABELS = ["helm.sh/chart", "chart"];
const LABELS = [...CHART_LABELS, APP_VERSION];
/** Selectors and claim templates are not among these places, because a change there can make the apply fail. */
const LOCATIONS = [[], ["spec", "template"], ["spec", "jobTemplate"], ["spec", "jobTemplate", "spec", "template"]];

interface LabelChange {
  name: string;
  from: string;
  to: string;
  location: string[];
}

/** Returns the other changes, whose old sides have the new labels. A label that a selector uses counts as another change. */
export function foldVersionLabels(content: ComparedRenders): { changes: ObjectChange[]; labels?: VersionLabels } {
  const specs = content.to.objects.filter(({ kind }) => kind !== "CustomResourceDefinition").map(({ spec }) => spec);
  const names = LABELS.filter((name) => !isSelected(name, specs, false));
  const distinct = new Map<string, ChangedVersion>();
  const reach: Omit<VersionLabels, "changes"> = { objects: 0, workloads: [] };
  const changes = content.changes.flatMap((change) => {
    const found = listLabelChanges(change, names);
    if (found.length === 0) return change;
    const from = structuredClone(change.from!);
    for (const { location, ...label } of found) {
      Object(getField(from, ...location, "metadata", "labels"))[label.name] = label.to;
      distinct.set(JSON.stringify(label), label);
    }
    reach.objects++;
    if (found.some(({ location }) => location.at(-1) === "template")) reach.workloads.push(entryKey(change));
    return equalJson(from, change.to) ? [] : { ...change, from };
  });
  return { changes, ...distinct.size > 0 && { labels: { changes: [...distinct.values()], ...reach } } };
}

/** Returns the chart versions that the labels show, which include subcharts and the charts of a kustomization. */
export function listLabeledCharts(changes: readonly ObjectChange[]): ChangedVersion[] {
  const charts = changes.flatMap((change) => listLabelChanges(change, CHART_LABELS)).flatMap(toChartChange);
  return [...new Map(charts.map((chart) => [JSON.stringify(chart), chart])).values()];
}

/** A label that is added or removed, or that names another chart, is no change of a version. */
function listLabelChanges(change: ObjectChange, names: readonly string[]): LabelChange[] {
  return LOCATIONS.flatMap((location) =>
    names.flatMap((name) => {
      const [from, to] = [change.from, change.to].map((side) =>
        getField(side, ...location, "metadata", "labels", name)
      );
      if (typeof from !== "string" || typeof to !== "string" || from === to) return [];
      const label = { name, from, to, location };
      return name === APP_VERSION || toChartChange(label).length > 0 ? label : [];
    })
  );
}

function toChartChange(label: LabelChange): ChangedVersion[] {
  const [from, to] = [label.from, label.to].map(parseChart);
  return from && from.name === to?.name ? [{ name: to.name, from: from.version, to: to.version }] : [];
}

function isSelected(label: string, value: unknown, isInSelector: boolean): boolean {
  if (typeof value !== "object" || value === null) return false;
  return Object.entries(value).some(([key, child]) => {
    if (isInSelector && (key === label || child === label)) return true;
    return isSelected(label, child, isInSelector || /selector|matchLabel|^subsets$/i.test(key));
  });
}
