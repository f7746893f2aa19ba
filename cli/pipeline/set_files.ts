/** Builds the manifests of `convoy create releaseset`. @module */
import { existsSync, statSync } from "node:fs";
import { join, relative } from "../../shared/base/paths/mod.ts";
import { parseDuration } from "../../shared/api/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { UsageError } from "../common/output.ts";
import { buildRelease, type NewObject, type ReleaseFlags, toObject } from "../create/objects.ts";
import { hasKustomization, type Manifest, type RootDirectory } from "./directory.ts";
import { isInside, requireNotIgnored, resolveCheckoutPath } from "./workspace.ts";

export interface SetFlags extends Omit<ReleaseFlags, "createNamespace"> {
  /** In the order of promotion. */
  cluster: string[];
  soak?: string;
  createNamespace: boolean;
  decryptionSecret?: string;
}

export const DEFAULT_SOAK = "1m";
const CLUSTER_NAME = /\$\{\{\s*cluster\.name\s*\}\}/g;

/** The files of an application, relative to the top of the checkout. */
interface ApplicationFiles {
  /** Unset for a published chart. */
  path: string | undefined;
  values: string[];
  isChart: boolean;
}

/** @throws UsageError */
export function checkSetFlags({ cluster, path, chart, soak, secret }: SetFlags): void {
  if (cluster.includes("") || new Set(cluster).size < cluster.length) {
    throw new UsageError("--cluster takes each Cluster once, in the order of promotion, such as staging,prod");
  }
  if (!path && !chart) throw new UsageError("Cannot create a ReleaseSet without a source: pass --path or --chart");
  if (secret && !chart) throw new UsageError("Cannot use --secret without --chart");
  if (soak !== undefined && parseDuration(soak) === undefined) {
    throw new UsageError(`Cannot use "${soak}": --soak takes a duration such as 10m`);
  }
}

/** Values files are referenced and never copied, so that no password gets into Git this way. @throws Error */
export async function locateFiles(
  { checkout, path: hub }: RootDirectory,
  flags: SetFlags,
  report: (text: string) => void,
): Promise<ApplicationFiles> {
  const path = flags.path && resolveCheckoutPath(checkout, "--path", flags.path);
  const values = flags.values.map((file) => resolveCheckoutPath(checkout, "--values", file));
  const expand = (
    path: string,
  ): string[] => [...new Set(flags.cluster.map((name) => path.replace(CLUSTER_NAME, name)))];
  const locate = (...parts: string[]): string => join(checkout.root, ...parts);
  const folders = path ? expand(path) : [];
  const files = values.flatMap(expand);
  const isChart = folders.every((folder) => existsSync(locate(folder, "Chart.yaml")));
  for (const used of [...folders, ...files]) {
    if (isInside(hub, used) && !hasKustomization(locate(hub))) {
      throw new UsageError(
        `Cannot use ${used}: all files in ${hub} are applied to the hub. Move it out of that directory`,
      );
    }
    const stats = statSync(locate(used), { throwIfNoEntry: false });
    if (!stats) report(`warning: ${used} does not exist. Add it before you push`);
    else if (stats.isDirectory() !== folders.includes(used)) {
      throw new UsageError(`Cannot use ${used}: --path takes a directory, and --values a file`);
    }
  }
  for (const folder of isChart ? [] : folders) {
    if (files.length > 0) throw new UsageError(`Cannot use --values: ${folder} has no Chart.yaml`);
    if (isInside(folder, hub) && !hasKustomization(locate(folder))) {
      throw new UsageError(`Cannot deploy "${folder}": it contains ${hub}. Give the application its own directory`);
    }
  }
  await requireNotIgnored(checkout, [...folders, ...files]);
  return { path, values, isChart };
}

/**
 * Returns the spec of the set's Releases.
 * @param isShared whether two of the Clusters are one cluster
 * @throws UsageError
 */
export async function buildTemplate(
  name: string,
  flags: SetFlags,
  { path, values, isChart }: ApplicationFiles,
  sources: { repository: string; registry: string | undefined },
  isShared = false,
): Promise<JsonObject> {
  const { targetNamespace = name, decryptionSecret } = flags;
  const origin = path ? { path } : { chartVersion: flags.chartVersion ?? "*" };
  const release = await buildRelease(name, { ...flags, ...origin, targetNamespace, values: [] }, {
    namespace: undefined,
    cluster: { name: flags.cluster[0]! },
    source: { name: sources.registry ?? sources.repository },
  });
  const { cluster: _, ...spec } = release.spec;
  const references = path
    ? { valuesFiles: values.map((file) => relative(path, file)) }
    : { valuesRepository: sources.repository, valuesFiles: values.map((file) => `$values/${file}`) };
  // Most charts name their cluster-scoped objects after the Helm release.
  const suffix = flags.cluster.some((one) => one.includes("."))
    ? "-${{ cluster.name.split('.').join('-') }}"
    : "-${{ cluster.name }}";
  const separate = (text: string): string => isShared && !text.includes("${{") ? text + suffix : text;
  const render = {
    targetNamespace: separate(targetNamespace),
    ...isChart && { helm: { releaseName: separate(name), ...values.length > 0 && references } },
    ...decryptionSecret && { decryption: { secretRef: { name: decryptionSecret } } },
  };
  return { ...spec, render };
}

export function describeSet(name: string, flags: SetFlags, template: JsonObject): Manifest {
  const { cluster: names, soak = DEFAULT_SOAK } = flags;
  const steps = names.map((cluster, index) => ({
    // The name of a step must not look like its number.
    name: cluster.replaceAll(".", "-").replace(/^\d/, "cluster-$&"),
    clusters: { names: [cluster] },
    ...index > 0 && { approval: "Required" },
    ...index < names.length - 1 && parseDuration(soak)! > 0 && { soak },
  }));
  const spec = {
    clusters: { names },
    ...JSON.stringify(template).includes("${{") && { variables: {} },
    template: { spec: template },
    strategy: {
      onChange: "Queue",
      onFailure: "Rollback",
      ...names.length > 1 && { maxUnavailable: names.length },
      steps,
    },
  };
  const requested = [
    ...["source.git.path", "source.chart.registry", "source.chart.name", "serviceAccountName"],
    ...["render.helm.valuesFiles", "render.decryption"],
    ...flags.chartVersion ? ["source.chart.version"] : [],
    ...flags.targetNamespace ? ["render.targetNamespace"] : [],
  ].map((field) => `.spec.template.spec.${field}`);
  return {
    file: `${name}.yaml`,
    header: [`Deploys each change of ${name} to ${names.join(", and then to ")}.`],
    objects: [toObject("ReleaseSet", name, undefined, spec)],
    comments: {
      ".spec.template.spec.source.chart.version": "with a range, each new version is promoted",
      ".spec.strategy.onChange": "a new commit does not restart a soak or void a review",
      ".spec.strategy.onFailure": "a step that fails returns to its last good revision",
      ".spec.strategy.maxUnavailable": "one cluster for each step, so that a slow step delays no other",
      ".spec.strategy.steps.0.soak": "how long it must stay healthy",
      ".spec.strategy.steps.1.approval": `in the web UI, or with "convoy approve ${name} --revision COMMIT"`,
    },
    requested: [".spec.clusters.names", ...requested, ...flags.soak ? [".spec.strategy.steps"] : []],
  };
}

export function describeRegistry(registry: NewObject): Manifest {
  return {
    file: `${registry.metadata.name}.yaml`,
    header: ["A source of published charts, which applications share."],
    objects: [registry],
    requested: [".spec.url"],
  };
}
