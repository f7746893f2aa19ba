/**
 * Uses an earlier version of Convoy to create the state of a `-pinned` upgrade fixture: Releases and ReleaseSets that
 * were rolled back, and are still pinned to the rollback's target.
 * @module
 */
import * as api from "../../shared/api/mod.ts";
import type { Recorder } from "./deploy_holds.ts";
import { setFiles } from "./deploy_sets.ts";
import { applyObject } from "./deploy_steps.ts";
import { allIn, waitForSet, waitForStates } from "./state.ts";

/**
 * The fixture rolls back each of `PINNED_RELEASES` and `PINNED_SETS` from version 3 to 2. It rolls back `twice` and
 * `twice-set` again, to version 1. `busy` and `busy-set` get another commit after the rollback.
 */
export const PINNED_RELEASES = ["quiet", "busy", "twice"];
export const PINNED_SETS = ["quiet-set", "busy-set", "twice-set"];

export async function deployPinned({ client, sim, repository, url, convoy }: Recorder): Promise<void> {
  const apply = applyObject.bind(undefined, client);
  const names = [...PINNED_RELEASES, ...PINNED_SETS];
  await repository.commit({ "README.md": "" });
  await apply(api.SECRETS, "c1", { stringData: { kubeconfig: sim.cluster("c1").kubeconfig() } });
  await apply(api.CLUSTERS, "c1", { spec: { kubeconfigSecretRef: { name: "c1" } } });
  await apply(api.GIT_REPOSITORIES, "apps", { spec: { url, ref: { branch: "main" }, interval: "1s" } });
  const inGit = (path: string): object => ({ source: { git: { repository: "apps", path } } });
  for (const name of PINNED_RELEASES) {
    await apply(api.RELEASES, name, { spec: { cluster: { name: "c1" }, ...inGit(name) } });
  }
  for (const name of PINNED_SETS) {
    await apply(api.RELEASE_SETS, name, { spec: { clusters: { names: ["c1"] }, template: { spec: inGit(name) } } });
  }
  for (const version of ["1", "2", "3"]) {
    const commit = await repository.commit(Object.assign({}, ...names.map((name) => setFiles(name, version))));
    for (const name of PINNED_SETS) await waitForSet(client, name, commit);
    await waitForStates(client, allIn(PINNED_RELEASES, { at: commit }));
  }
  for (const name of [...names, "twice", "twice-set"]) {
    await convoy("rollback", PINNED_SETS.includes(name) ? `releaseset/${name}` : name, "--wait");
  }
  const added = (namespace: string) => ({
    [`${namespace}/added.yaml`]: JSON.stringify({
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "added", namespace },
    }),
  });
  const commit = await repository.commit({ ...added("busy"), ...added("busy-set") });
  await waitForSet(client, "busy-set", commit, "Pinned");
  await waitForStates(client, { busy: { next: commit } });
}
