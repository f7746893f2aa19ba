/**
 * Uses an earlier version of Convoy to create the state of a `-refused` upgrade fixture: a rollback and a Git revert
 * that the cluster has rejected, because they would shrink storage.
 * @module
 */
import assert from "node:assert/strict";
import * as api from "../../shared/api/mod.ts";
import { RECREATE, storageApp } from "../harness/fixtures/one_way_changes.ts";
import { NS } from "../harness/system.ts";
import { eventually } from "../support/base/mod.ts";
import type { Recorder } from "./deploy_holds.ts";
import { applyObject } from "./deploy_steps.ts";

/**
 * The names of the two Releases. One returns to version 1 with `convoy rollback`, and the other with a Git revert. Each
 * has a directory and a namespace of the same name.
 */
export const REFUSED = ["rollback", "revert"] as const;

export function storageFiles(name: string, ...args: Parameters<typeof storageApp>): Record<string, string> {
  return Object.fromEntries(Object.entries(storageApp(...args)).map(([path, text]) => [`${name}/${path}`, text]));
}

export async function deployRefused({ client, sim, repository, url, convoy }: Recorder): Promise<void> {
  const apply = applyObject.bind(undefined, client);
  const ship = async (...args: Parameters<typeof storageApp>): Promise<void> => {
    const commit = await repository.commit(Object.assign({}, ...REFUSED.map((name) => storageFiles(name, ...args))));
    await Promise.all(REFUSED.map((name) => convoy("wait", name, `--revision=${commit}`)));
  };
  await repository.commit({ "README.md": "" });
  await apply(api.SECRETS, "c1", { stringData: { kubeconfig: sim.cluster("c1").kubeconfig() } });
  await apply(api.CLUSTERS, "c1", { spec: { kubeconfigSecretRef: { name: "c1" } } });
  await apply(api.GIT_REPOSITORIES, "apps", { spec: { url, ref: { branch: "main" }, interval: "1s" } });
  for (const name of REFUSED) {
    const source = { git: { repository: "apps", path: `${name}/web` } };
    const spec = { cluster: { name: "c1" }, source, render: { targetNamespace: name }, createNamespace: {} };
    await apply(api.RELEASES, name, { spec });
  }
  await ship("app:1", "1Gi");
  await ship("app:2", "9Gi", { annotations: RECREATE });
  await convoy("rollback", "rollback");
  await repository.commit(storageFiles("revert", "app:1", "1Gi"));
  await eventually(async () => {
    const { items } = await client.list<api.Release>(api.RELEASES, { namespace: NS });
    assert.ok(items.every(({ status }) => status?.conditions?.some(({ reason }) => reason === "ApplyFailed")));
    return true;
  });
}
