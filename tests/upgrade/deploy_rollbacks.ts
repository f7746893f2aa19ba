/** Brings a released version into the state that a `-rollbacks` fixture records: revisions that wait after a rollback. @module */
import assert from "node:assert/strict";
import * as api from "../../shared/api/mod.ts";
import { NS } from "../harness/system.ts";
import { eventually } from "../support/base/mod.ts";
import type { Recorder } from "./deploy_holds.ts";
import { setFiles } from "./deploy_sets.ts";
import { applyObject } from "./deploy_steps.ts";
import { allIn, waitForSet, waitForStates } from "./state.ts";

/**
 * The reason of each set's `RolloutSucceeded` in the fixture. `pinned` has an approval of a waiting revision. `image` and
 * `password` are unpinned, and are named after what they have rolled back. So is the Release `single`, with an image.
 */
export const ROLLBACK_REASONS: Readonly<Record<string, string>> = {
  pinned: "Pinned",
  image: "WaitingForApproval",
  password: "WaitingForApproval",
};
const SETS = Object.keys(ROLLBACK_REASONS);
const NAMES = [...SETS, "single"];

function formatObject(kind: string, namespace: string, value: string): Record<string, string> {
  const object = { apiVersion: "v1", kind, metadata: { name: "web", namespace }, data: { value: btoa(value) } };
  return { [`${namespace}/${kind}.yaml`]: JSON.stringify(object) };
}

export async function deployRollbacks({ client, sim, repository, url, convoy }: Recorder): Promise<void> {
  const apply = applyObject.bind(undefined, client);
  const push = (list: (name: string) => object): Promise<string> =>
    repository.commit(Object.assign({}, ...NAMES.map(list)));
  const ship = async (version: string): Promise<void> => {
    const commit = await push((name) =>
      name === "password"
        ? { ...setFiles(name, "1"), ...formatObject("Secret", name, version) }
        : setFiles(name, version)
    );
    for (const name of SETS) await waitForSet(client, name, commit);
    await waitForStates(client, allIn(["single"], { at: commit }));
  };

  await repository.commit({ "README.md": "" });
  for (const cluster of sim.clusters.values()) {
    await apply(api.SECRETS, cluster.name, { stringData: { kubeconfig: cluster.kubeconfig() } });
    await apply(api.CLUSTERS, cluster.name, { spec: { kubeconfigSecretRef: { name: cluster.name } } });
  }
  await apply(api.GIT_REPOSITORIES, "apps", { spec: { url, ref: { branch: "main" }, interval: "1s" } });
  const inGit = (path: string): object => ({ source: { git: { repository: "apps", path } } });
  const steps = [{ name: "canary", clusters: { names: ["c1"] }, soak: "1s" }, { name: "prod", soak: "1s" }];
  for (const name of SETS) {
    const spec = {
      clusters: { selector: {} },
      template: { spec: inGit(name) },
      strategy: { steps, onChange: "Queue" },
    };
    await apply(api.RELEASE_SETS, name, { spec });
  }
  await apply(api.RELEASES, "single", { spec: { cluster: { name: "c2" }, ...inGit("single") } });
  await ship("1");
  await ship("2");
  for (const name of SETS) await convoy("rollback", `releaseset/${name}`, "--step=prod", "--wait");
  await convoy("rollback", "single", "--wait");

  const commits: string[] = [];
  for (const value of ["a", "b"]) {
    const commit = await push((name) => formatObject("ConfigMap", name, value));
    for (const name of SETS) await convoy("wait", `releaseset/${name}`, "--step=canary", `--revision=${commit}`);
    commits.push(commit);
  }
  await convoy("approve", "pinned", "--step=prod", `--revision=${commits[0]}`);
  for (const target of ["releaseset/image", "releaseset/password", "single"]) await convoy("unpin", target);
  for (const name of SETS) await waitForSet(client, name, commits[1]!, ROLLBACK_REASONS[name]);
  await eventually(async () => {
    const { status } = await client.get<api.Release>(api.RELEASES, { namespace: NS, name: "single" });
    assert.ok(status?.conditions?.some(({ reason }) => reason === "WaitingForSync"));
    return true;
  });
}
