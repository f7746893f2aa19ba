/** An application's files in Git, and what a cluster must have because of them. @module */
import { buildRelease } from "../../../cli/create/objects.ts";
import { buildTemplate, describeSet } from "../../../cli/pipeline/set_files.ts";
import { CONFIG_MAPS, type ConfigMap } from "../../../shared/api/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";

/** The name of the root Release and of its GitRepository. */
export const ROOT = "apps";
export const FORMATS = ["kustomization", "chart", "plain"] as const;
const CRON_JOBS = { ...DEPLOYMENTS, group: "batch", kind: "CronJob", plural: "cronjobs" };

export interface Application {
  /** Also its folder and its target namespace. */
  name: string;
  team: string;
  format: typeof FORMATS[number];
  /** With one cluster, it is a single Release. */
  clusters: string[];
  workload: string;
  image: string;
  setting: string;
  /** The tag of a second Deployment that no commit changes. */
  worker?: string;
  cronJobs: string[];
  /** ConfigMaps in the namespace `default`, which can move between applications. */
  movable: string[];
  mistake?: "files" | "manifest" | undefined;
  /** A file that no Release reads. */
  notes?: string;
  isRemoved?: boolean;
}

export function createApplication(name: string, team: string, format: Application["format"]): Application {
  const content = { workload: name, image: "1", setting: "1", cronJobs: [], movable: [] };
  return { name, team, format, clusters: ["staging", "prod"], ...content };
}

/** Returns the folder of the application, and the manifest that `convoy create` writes for it. */
export async function listFiles(app: Application): Promise<Record<string, string | undefined>> {
  const { name, format, setting, mistake } = app;
  const objects = [
    deployment(app.workload, { image: `img:${app.image}`, namespace: name }).replace(
      "name: c,",
      "name: c, envFrom: [{configMapRef: {name: settings}}],",
    ),
    ...format === "kustomization" ? [] : [configMap("settings", { setting }, name)],
    ...app.worker ? [deployment("worker", { image: `img:${app.worker}`, namespace: name })] : [],
    ...app.cronJobs.map(formatCronJob),
    ...app.movable.map((name) => configMap(name, {}, "default")),
    ...mistake === "files" ? ["kind: ["] : [],
  ].join("\n---\n");
  const configMapGenerator = [{ name: "settings", literals: [`setting=${setting}`] }];
  const folder = {
    plain: { "all.yaml": objects },
    chart: { "Chart.yaml": `{apiVersion: v2, name: ${name}, version: 1.0.0}`, "templates/all.yaml": objects },
    kustomization: {
      "kustomization.yaml": JSON.stringify({ resources: ["all.yaml"], configMapGenerator }),
      "all.yaml": objects,
    },
  }[format];
  const files = Object.entries(folder).map(([path, text]) => [`apps/${name}/${path}`, text]);
  files.push([`hub/${name}.yaml`, mistake === "manifest" ? "kind: [" : JSON.stringify(await buildManifest(app))]);
  if (app.notes) files.push([`docs/${name}.md`, app.notes]);
  return Object.fromEntries(files.map(([path, text]) => [path, app.isRemoved ? undefined : text]));
}

async function buildManifest({ name, clusters, format }: Application): Promise<object> {
  const flags = { cluster: clusters, path: `apps/${name}`, values: [], createNamespace: true, targetNamespace: name };
  if (clusters.length === 1) {
    return await buildRelease(name, flags, {
      namespace: undefined,
      cluster: { name: clusters[0]! },
      source: { name: ROOT },
    });
  }
  const files = { ...flags, isChart: format === "chart" };
  const template = await buildTemplate(name, flags, files, { repository: ROOT, registry: undefined });
  return describeSet(name, flags, template).objects[0]!;
}

function formatCronJob(name: string): string {
  const template = { spec: { restartPolicy: "Never", containers: [{ name, image: "job:1" }] } };
  const spec = { schedule: "0 0 29 2 *", jobTemplate: { spec: { template } } };
  return JSON.stringify({ apiVersion: "batch/v1", kind: "CronJob", metadata: { name }, spec });
}

/** Describes the objects in the application's namespace, as {@link readObjects} must find them. */
export function describeObjects({ workload, image, setting, cronJobs, isRemoved }: Application): string {
  if (isRemoved) return "";
  return [`${workload} img:${image}`, `setting ${setting}`, ...cronJobs].sort().join(", ");
}

export async function readObjects(client: KubeClient, namespace: string): Promise<string> {
  const workloads = await client.list(DEPLOYMENTS, { namespace });
  const maps = await client.list<ConfigMap>(CONFIG_MAPS, { namespace });
  const cronJobs = await client.list(CRON_JOBS, { namespace });
  return [
    ...workloads.items.filter(({ metadata }) => metadata.name !== "worker").map((one) =>
      `${one.metadata.name} ${/img:[\w-]+/.exec(JSON.stringify(one))}`
    ),
    ...maps.items.flatMap(({ data }) => data?.["setting"] ? `setting ${data["setting"]}` : []),
    ...cronJobs.items.map(({ metadata }) => metadata.name),
  ].sort().join(", ");
}
