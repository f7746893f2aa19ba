/** Fills an API server's storage with copies of a Release that the real controllers have rolled out. @module */
import { toStored } from "../../../apiserver/generic/stored.ts";
import type { Storage } from "../../../apiserver/storage/mod.ts";
import { GROUP, type Release, type ReleaseInventory } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { deployment, namespace } from "../../../tests/harness/manifests.ts";
import { startSystem } from "../../../tests/harness/system.ts";

const APPLICATIONS = 10;

/** The Release with the large inventory. */
export const LARGE_RELEASE = "app-0-cluster-0";

async function rollOutSample(): Promise<[Release, ReleaseInventory]> {
  await using system = await startSystem();
  await system.repository.commit({ "web/namespace.yaml": namespace(), "web/web.yaml": deployment("web") });
  await system.addRepository();
  await system.addRelease("web");
  return [await system.untilRolledOut("web"), await system.inventory("web")];
}

/** Stores the Releases app-N-cluster-N, of which the last is unhealthy. Returns the size of one in bytes. */
export async function seed(storage: Storage, releases: number, objects: number): Promise<number> {
  const [sample, inventory] = await rollOutSample();
  function store(plural: string, object: KubeObject, name: string): Promise<unknown> {
    Object.assign(object.metadata, { name, uid: crypto.randomUUID(), ownerReferences: undefined });
    return storage.create(`/${GROUP}/${plural}/default/${name}`, toStored(object as unknown as JsonObject));
  }
  await Promise.all(Array.from({ length: releases }, (_, i) => {
    const release = structuredClone(sample);
    const cluster = `cluster-${Math.floor(i / APPLICATIONS)}`;
    release.spec.cluster.name = cluster;
    const healthy = release.status!.conditions!.find(({ type }) => type === "Healthy")!;
    if (i === releases - 1) Object.assign(healthy, { status: "False", reason: "Degraded", message: "It crashed" });
    return store("releases", release, `app-${i % APPLICATIONS}-${cluster}`);
  }));
  const entry = inventory.inventory!.find(({ kind }) => kind === "Deployment")!;
  inventory.inventory = Array.from({ length: objects }, (_, i) => ({ ...entry, name: `object-${i}` }));
  await store("releaseinventories", inventory, LARGE_RELEASE);
  return JSON.stringify(sample).length;
}
