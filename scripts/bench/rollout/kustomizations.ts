/** The versioned kustomizations of the `commits` benchmark, and a target cluster that reports their arrival. @module */
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import type { KubeClient, KubeObject, Resource } from "../../../shared/kube/client/mod.ts";
import { appManifests, appName, NAMESPACE, OBJECTS } from "./apps.ts";
import { type BenchTargets, realTarget, simulatedTargets } from "./targets.ts";
import { Watches } from "./watches.ts";

export const APP_RESOURCES: readonly Resource[] = [
  { group: "", version: "v1", plural: "serviceaccounts", kind: "ServiceAccount", namespaced: true },
  { group: "apps", version: "v1", plural: "deployments", kind: "Deployment", namespaced: true },
  { group: "", version: "v1", plural: "services", kind: "Service", namespaced: true },
  { group: "networking.k8s.io", version: "v1", plural: "ingresses", kind: "Ingress", namespaced: true },
];

/** Sets the label `version` on all objects of some applications. */
export interface Change {
  apps: readonly number[];
  version: string;
}

/** Returns one application per round. They are spread over the list, so that no position in a queue favors the result. */
export function spreadApps(count: number, rounds: number): number[] {
  return Array.from({ length: rounds }, (_, round) => Math.ceil(count * (round + 1) / rounds) - 1);
}

const manifests = (app: number, version: string): string =>
  appManifests(appName(app), `app: ${appName(app)}, version: ${version}`);

/** Returns the files to commit, by path. */
export function changedFiles({ apps, version }: Change): Record<string, string> {
  return Object.fromEntries(apps.flatMap((app) => [
    [`${appName(app)}/kustomization.yaml`, "resources: [app.yaml]\n"],
    [`${appName(app)}/app.yaml`, manifests(app, version)],
  ]));
}

export function changedObjects({ apps, version }: Change): KubeObject[] {
  return apps.flatMap((app) =>
    parseDocuments(manifests(app, version)).map(({ value }) => value as unknown as KubeObject)
  );
}

/** The objects of one application. */
export interface AppContents {
  resources: readonly Resource[];
  objects: number;
  deployments: number;
}

export interface WatchedTarget extends Pick<BenchTargets, "kubeconfigs" | "cpu">, AsyncDisposable {
  client: KubeClient;
  /** Resolves with `performance.now()` when the cluster has the change. */
  waitFor(change: Change): Promise<number>;
  /** Calls `start`, and returns the seconds until the cluster has the change. */
  time(change: Change, start: () => Promise<unknown>): Promise<number>;
  /** Waits until the cluster's controllers have processed the Deployments of `count` applications. */
  waitForControllers(count: number): Promise<unknown>;
}

type AppObject = KubeObject & { status?: { observedGeneration?: number } };

export async function startTarget(
  kind: "real" | "simulated",
  { resources, objects, deployments }: AppContents = { resources: APP_RESOURCES, objects: OBJECTS, deployments: 1 },
): Promise<WatchedTarget> {
  await using cleanup = new AsyncDisposableStack();
  const targets = cleanup.adopt(kind === "real" ? await realTarget() : await simulatedTargets(1), (t) => t.stop());
  const client = cleanup.adopt(await targets.connect([...targets.kubeconfigs.keys()][0]!), (c) => c.close());
  const watches = cleanup.adopt(new Watches<AppObject>(client, resources, NAMESPACE), (w) => w.stop());
  await watches.start();
  const waitFor = ({ apps, version }: Change): Promise<number> =>
    watches.waitFor("objects have changed", apps.length * objects, (o) => o.metadata.labels?.version === version);
  const owned = cleanup.move();
  return {
    ...targets,
    client,
    waitFor,
    async time(change, start) {
      const arrival = waitFor(change);
      const startedAt = performance.now();
      const [arrivedAt] = await Promise.all([arrival, start()]);
      return (arrivedAt - startedAt) / 1000;
    },
    waitForControllers: (count) =>
      watches.waitFor("Deployments are processed", count * deployments, (o) => !!o.status?.observedGeneration),
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

/** Runs `task` with a new target cluster. */
export async function withTarget<T>(
  kind: "real" | "simulated",
  task: (target: WatchedTarget) => Promise<T>,
  contents?: AppContents,
): Promise<T> {
  await using target = await startTarget(kind, contents);
  return await task(target);
}
