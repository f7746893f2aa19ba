/** Brings a released version into the state that an `-incidents` fixture records. @module */
import * as api from "../../shared/api/mod.ts";
import type { Recorder } from "./deploy_holds.ts";
import { setFiles } from "./deploy_sets.ts";
import { applyObject } from "./deploy_steps.ts";
import { allIn, waitForSet, waitForStates } from "./state.ts";

/** The reason of each set's `RolloutSucceeded` in the fixture. */
export const INCIDENT_REASONS: Readonly<Record<string, string>> = {
  hotfix: "Pinned",
  returned: "Pinned",
  approved: "WaitingForWindow",
  used: "RolledBack",
};
const SETS = Object.keys(INCIDENT_REASONS);

/** Rolls version 1 out everywhere, and then adds the gates that version 2 meets. */
export async function deployIncidents({ client, sim, repository, url, convoy }: Recorder): Promise<void> {
  const apply = applyObject.bind(undefined, client);
  const push = (tag: string): Promise<string> =>
    repository.commit(Object.assign({}, ...SETS.map((name) => setFiles(name, tag))));
  const applySet = (
    name: string,
    { soak = "1s", approval = "None", ...strategy }: Record<string, unknown> = {},
  ): Promise<unknown> => {
    const steps = [{ name: "canary", clusters: { names: ["c1"] }, soak }, { name: "prod", soak: "1s", approval }];
    const template = { spec: { source: { git: { repository: "apps", path: name } }, timeout: "20s" } };
    const spec = { clusters: { selector: {} }, template, strategy: { steps, onFailure: "Rollback", ...strategy } };
    return apply(api.RELEASE_SETS, name, { spec });
  };

  const first = await push("1");
  for (const cluster of sim.clusters.values()) {
    await apply(api.SECRETS, cluster.name, { stringData: { kubeconfig: cluster.kubeconfig() } });
    await apply(api.CLUSTERS, cluster.name, { spec: { kubeconfigSecretRef: { name: cluster.name } } });
  }
  await apply(api.GIT_REPOSITORIES, "apps", { spec: { url, ref: { branch: "main" }, interval: "1s" } });
  for (const name of SETS) await applySet(name);
  for (const name of SETS) await waitForSet(client, name, first);

  const approval = "Required";
  await applySet("hotfix", { soak: "87600h" });
  for (const name of ["approved", "used"]) await applySet(name, { approval });
  const second = await push("2");
  await convoy("pin", "releaseset/hotfix", "--step=prod", `--revision=${second}`, "--wait");
  await waitForSet(client, "returned", second);
  await convoy("rollback", "releaseset/returned", "--step=prod", "--wait");
  for (const name of ["approved", "used"]) await waitForSet(client, name, second, "WaitingForApproval");
  await applySet("approved", { approval, windows: [{ schedule: "0 0 29 2 *", duration: "1m" }] });
  await convoy("approve", "approved");

  sim.cluster("c2").faults.set({ crash: [{ kind: "Deployment", namespace: "used", name: "web" }] });
  await convoy("approve", "used");
  await waitForSet(client, "used", second, "RolledBack");
  sim.cluster("c2").faults.set({ crash: [] });
  await waitForStates(client, allIn(["used-c2", "returned-c2"], { at: first }));
  for (const name of SETS) await waitForSet(client, name, second, INCIDENT_REASONS[name]);
}
