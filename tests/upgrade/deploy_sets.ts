/** Brings a released version into the state that a `-sets` fixture records: ReleaseSets with a history. @module */
import * as api from "../../shared/api/mod.ts";
import { deployment, namespace } from "../harness/manifests.ts";
import { NS } from "../harness/system.ts";
import { eventually } from "../support/base/mod.ts";
import type { Recorder } from "./deploy_holds.ts";
import { applyObject } from "./deploy_steps.ts";
import { allIn, waitForSet, waitForStates } from "./state.ts";

/** The reason of each set's `RolloutSucceeded` in the fixture. */
export const SET_REASONS: Readonly<Record<string, string>> = {
  soaking: "Soaking",
  waiting: "WaitingForApproval",
  pinned: "Pinned",
  returned: "Pinned",
  failed: "RolledBack",
  finished: "Succeeded",
};
const SETS = Object.keys(SET_REASONS);
const WITH_APPROVAL = ["waiting", "returned"];

/** Each set deploys a Deployment `web` to the namespace of its name. */
export function setFiles(name: string, tag: string): Record<string, string> {
  return {
    [`${name}/namespace.yaml`]: namespace(name),
    [`${name}/web.yaml`]: deployment("web", { namespace: name, image: `web:${tag}` }),
  };
}

function buildSet(name: string, soak?: string): object {
  const steps = [
    { name: "canary", clusters: { names: ["c1"] }, ...soak && { soak } },
    { name: "prod", ...WITH_APPROVAL.includes(name) && { approval: "Required" } },
  ];
  return {
    clusters: { selector: {} },
    template: { spec: { source: { git: { repository: "apps", path: name } }, timeout: "45s" } },
    strategy: { steps, maxUnavailable: "100%", ...name === "failed" && { onFailure: "Rollback" } },
  };
}

/** Rolls versions 1 and 2 out everywhere. Version 3 then leaves each set in another state. */
export async function deploySets({ client, sim, repository, url, convoy }: Recorder): Promise<void> {
  const apply = applyObject.bind(undefined, client);
  const listFiles = (tag: string): Record<string, string> =>
    Object.assign({}, ...SETS.map((name) => setFiles(name, tag)));
  async function rollOut(commit: string, names: readonly string[]): Promise<void> {
    for (const name of names.filter((name) => WITH_APPROVAL.includes(name))) {
      await waitForSet(client, name, commit, "WaitingForApproval");
      await convoy("approve", name);
    }
    for (const name of names) await waitForSet(client, name, commit);
  }

  const first = await repository.commit(listFiles("1"));
  for (const cluster of sim.clusters.values()) {
    await apply(api.SECRETS, cluster.name, { stringData: { kubeconfig: cluster.kubeconfig() } });
    await apply(api.CLUSTERS, cluster.name, { spec: { kubeconfigSecretRef: { name: cluster.name } } });
  }
  await apply(api.GIT_REPOSITORIES, "apps", { spec: { url, ref: { branch: "main" }, interval: "1s" } });
  for (const name of SETS) await apply(api.RELEASE_SETS, name, { spec: buildSet(name) });
  await rollOut(first, SETS);
  const second = await repository.commit(listFiles("2"));
  await rollOut(second, SETS);

  await convoy("pin", "releaseset/pinned", "--step=prod", `--revision=${second}`, "--reason=sale");
  await apply(api.RELEASE_SETS, "soaking", { spec: buildSet("soaking", "87600h") });
  const third = await repository.commit({ ...listFiles("3"), ...setFiles("failed", "broken") });
  await rollOut(third, ["returned", "finished"]);
  await convoy("rollback", "releaseset/returned", "--step=prod", "--wait");
  await eventually(async () => {
    const { status } = await client.get<api.ReleaseSet>(api.RELEASE_SETS, { namespace: NS, name: "soaking" });
    return (status?.steps?.[0]?.soak?.seconds ?? 0) >= 60;
  }, { timeout: 180_000, every: 1_000, on: "a minute of the soak period" });
  await waitForStates(client, allIn(["failed-c1", "returned-c2"], { at: second }));
  for (const name of SETS) await waitForSet(client, name, third, SET_REASONS[name]);
}
