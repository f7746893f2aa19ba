/** Deploys the objects that the observer benchmark watches, with no observer running. @module */
import { join } from "node:path";
import { startSimClusters } from "../../../apiserver/simcluster/mod.ts";
import { storageKey } from "../../../apiserver/simcluster/store.ts";
import { MemoryStorage, type Storage } from "../../../apiserver/storage/mod.ts";
import { NAMESPACES } from "../../../shared/api/mod.ts";
import { CRDS } from "../../../shared/cluster/deletion/reader.ts";
import { createKubeClient, type KubeClient, kubeconfigTransport } from "../../../shared/kube/client/mod.ts";
import { TestRepository } from "../../../tests/support/sources/repository.ts";
import { type ConvoyProcess, startConvoy } from "../convoy_process.ts";
import { appManifests, appName, NAMESPACE } from "../rollout/apps.ts";
import { createObjects, waitUntilApplied } from "../rollout/scenario.ts";
import { DATABASES, WATCHED } from "./resources.ts";

const COMPONENTS = ["web", "api", "worker", "cache"];
export const OBJECTS_PER_RELEASE = COMPONENTS.length * WATCHED.length;

export interface Fleet {
  dir: string;
  hub: ConvoyProcess;
  target: KubeClient;
  /** The target cluster's storage. */
  storage: Storage;
  /** Paths of kubeconfig files. */
  kubeconfigs: { observer: string; target: string };
  /** The source folder of each Release. Its objects are named `APP-COMPONENT`. */
  apps: string[];
}

/** Returns when all Releases are Applied. Disposing of `stack` stops the processes. */
export async function startFleet(
  stack: AsyncDisposableStack,
  releases: number,
  progress: (line: string) => void,
): Promise<Fleet> {
  const dir = await Deno.makeTempDir({ prefix: "convoy-bench-" });
  stack.defer(() => Deno.remove(dir, { recursive: true }));
  const storage = new MemoryStorage();
  const cluster = "sim";
  const sim = stack.adopt(
    await startSimClusters({ names: [cluster], children: false, delays: { ready: 50 }, createStorage: () => storage }),
    (sim) => sim.close(),
  );
  const text = sim.cluster(cluster).kubeconfig();
  const target = stack.adopt(createKubeClient(kubeconfigTransport(text, { label: cluster })), (c) => c.close());
  const kubeconfigs = { observer: join(dir, "observer.kubeconfig"), target: join(dir, "target.kubeconfig") };
  await Deno.writeTextFile(kubeconfigs.target, text);
  await target.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE } });
  await createCrd(target);

  const apps = Array.from({ length: releases }, (_, i) => appName(i));
  const repository = await TestRepository.create(dir);
  await repository.commit(
    Object.fromEntries(apps.map((app) => [`${app}/app.yaml`, objectNames(app).map(manifests).join("---\n")])),
  );
  const flags = ["--role=apiserver,controller-manager", `--issue=observer=${kubeconfigs.observer}`];
  const hub = stack.adopt(await startConvoy(dir, undefined, {}, flags), (hub) => hub.stop());
  await createObjects(hub.client, repository.url, [[cluster, text]], releases);
  await waitUntilApplied({ name: "setup", progress }, hub, new Set([cluster]), releases);
  for (const name of apps.flatMap(objectNames)) await setReady(storage, name, true, "accepting connections");
  return { dir, hub, target, storage, kubeconfigs, apps };
}

export function objectNames(app: string): string[] {
  return COMPONENTS.map((component) => `${app}-${component}`);
}

/** Writes the status of a Database directly, because 1,000 API requests a second would need a core of their own. */
export async function setReady(storage: Storage, name: string, isReady: boolean, message: string): Promise<void> {
  const state = isReady ? { status: "True", reason: "Running" } : { status: "False", reason: "Failed" };
  const status = { conditions: [{ type: "Ready", ...state, message }] };
  const { key, value, revision } = (await storage.get(storageKey(DATABASES, NAMESPACE, name)))!;
  await storage.update(key, JSON.stringify({ ...JSON.parse(value), status }), revision);
}

async function createCrd(target: KubeClient): Promise<void> {
  const { group, version, plural, kind } = DATABASES;
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  const versions = [{ name: version, served: true, storage: true, schema, subresources: { status: {} } }];
  await target.create(CRDS, {
    apiVersion: `${CRDS.group}/v1`,
    kind: CRDS.kind,
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: "Namespaced", names: { plural, kind }, versions },
  });
}

function manifests(name: string): string {
  const env = Array.from({ length: 8 }, (_, i) => ({ name: `UPSTREAM_${i}`, value: `http://${name}-${i}.bench.svc` }));
  const container = `
        env: ${JSON.stringify(env)}
        readinessProbe: {httpGet: {path: /readyz, port: http}}
        livenessProbe: {httpGet: {path: /healthz, port: http}}
        securityContext: {runAsNonRoot: true, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}`;
  const labels = `app: ${name}, app.kubernetes.io/instance: ${name}, app.kubernetes.io/version: 1.0.0`;
  return `${appManifests(name, labels, container)}---
apiVersion: ${DATABASES.group}/${DATABASES.version}
kind: ${DATABASES.kind}
metadata: {name: ${name}, namespace: ${NAMESPACE}, labels: {${labels}}}
spec: {version: "17", storage: {size: 10Gi}, credentials: {secretName: ${name}}, backup: {schedule: "0 3 * * *"}}
`;
}
