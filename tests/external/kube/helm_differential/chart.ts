/** A working copy of any chart, which can be upgraded, reconfigured and broken. @module */
import { existsSync } from "node:fs";
import { cp } from "node:fs/promises";
import { basename, join } from "node:path";
import type { JsonObject, JsonValue } from "../../../../shared/base/json/mod.ts";
import { parseDocuments } from "../../../../shared/base/yaml/mod.ts";
import { TestRepository } from "../../../support/sources/repository.ts";
import type { Variant } from "./sequence.ts";

const FAULTS = {
  // kwok completes every pod that is scheduled, so this Job fails on its deadline instead.
  hook: `apiVersion: batch/v1
kind: Job
metadata: {name: fault, annotations: {helm.sh/hook: "pre-install,pre-upgrade", helm.sh/hook-weight: "100"}}
spec:
  activeDeadlineSeconds: 1
  template:
    spec: {restartPolicy: Never, nodeSelector: {missing: node}, containers: [{name: c, image: "job:1"}]}
`,
  // Helm stops at the first error and applies kinds that it does not know last.
  object:
    "apiVersion: coordination.k8s.io/v1\nkind: Lease\nmetadata: {name: fault}\nspec: {leaseDurationSeconds: -1}\n",
};

/** Renamed in every chart version, so that each upgrade prunes an object. It also shows what the chart was given. */
const probe = (version: number): string =>
  `apiVersion: v1
kind: ConfigMap
metadata: {name: probe-${version}}
data:
  install: {{ .Release.IsInstall | quote }}
  upgrade: {{ .Release.IsUpgrade | quote }}
  revision: {{ .Release.Revision | quote }}
  kubernetes: {{ .Capabilities.KubeVersion.Version }}
`;

/** A chart in a Git repository of its own. */
export class WorkingChart {
  readonly name: string;
  /** Folder of the copy: `chart` in the repository. */
  readonly folder: string;
  /** Commit of the current variant. */
  commit = "";
  /** Values of the current variant. */
  values: JsonObject = {};
  #version: number | undefined;

  private constructor(readonly source: string, readonly repository: TestRepository) {
    this.name = basename(source);
    this.folder = join(repository.folder, "chart");
  }

  /** Copies the chart in `source` to a new repository below `parent`. `SOURCE.values.yaml` holds optional values. */
  static async create(source: string, parent: string): Promise<WorkingChart> {
    const chart = new WorkingChart(source, await TestRepository.create(parent));
    await cp(source, chart.folder, {
      recursive: true,
      dereference: true,
      filter: (path) => !basename(path).startsWith(".git"),
    });
    return chart;
  }

  /** Changes the files and the values to `variant`. */
  async select({ chart, values, fault }: Variant): Promise<void> {
    this.values = readYaml(`${this.source}.values.yaml`);
    const defaultsFile = join(this.source, "values.yaml");
    const defaults = readYaml(defaultsFile);
    // Some charts document the setting in a comment only.
    if (/^# ?podAnnotations:/m.test(await Deno.readTextFile(defaultsFile))) defaults["podAnnotations"] = {};
    if (values > 0 && !annotatePods(this.values, defaults, `change-${values}`)) {
      throw new Error(`Cannot change the values of ${this.source}: values.yaml has no podAnnotations or annotations`);
    }
    if (chart === this.#version) return;
    this.#version = chart;
    const metadata = await Deno.readTextFile(join(this.source, "Chart.yaml"));
    this.commit = await this.repository.commit({
      "chart/Chart.yaml": metadata.replace(/(?<=^version: *["']?v?\d+\.\d+\.)\d+/m, (n) => `${Number(n) + chart}`),
      "chart/templates/differential.yaml": `${probe(chart)}---\n${fault ? FAULTS[fault] : ""}`,
    });
  }
}

/** Reads a YAML map; a missing file is an empty map. */
export function readYaml(file: string): JsonObject {
  if (!existsSync(file)) return {};
  return (parseDocuments(Deno.readTextFileSync(file), { duplicates: "report" })[0]?.value ?? {}) as JsonObject;
}

const isMap = (value: JsonValue | undefined): value is JsonObject =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** Adds the annotation `key` to `values` wherever the defaults offer pod annotations. Returns whether they do. */
function annotatePods(values: JsonObject, defaults: JsonObject, key: string): boolean {
  // Without podAnnotations, a map that also has tolerations describes a workload.
  const field = "podAnnotations" in defaults || !("tolerations" in defaults) ? "podAnnotations" : "annotations";
  let found = field in defaults;
  if (found) values[field] = { [key]: "true" };
  for (const [name, child] of Object.entries(defaults)) {
    const nested = isMap(values[name]) ? values[name] : {};
    if (!isMap(child) || !annotatePods(nested, child, key)) continue;
    values[name] = nested;
    found = true;
  }
  return found;
}
