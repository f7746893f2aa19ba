/** Brings a released version into the state that a `-steps` fixture records: ReleaseSets that are halfway. @module */
import * as api from "../../shared/api/mod.ts";
import type { KubeClient, Resource } from "../../shared/kube/client/mod.ts";
import { configMap, namespace } from "../harness/manifests.ts";
import { NS } from "../harness/system.ts";
import type { Recorder } from "./deploy_holds.ts";
import { allIn, waitForSet, waitForStates } from "./state.ts";

export const STEP_CLUSTERS: readonly string[] = ["c1", "c2", "c3"];
export const STEP_SETS: readonly string[] = ["soaking", "waiting", "approved", "items", "paused"];

const CANARY = { clusters: { names: ["c1"] } };

/** Each set deploys a ConfigMap `app` to the namespace of its name, with the version and the chart value `value`. */
export function stepFiles(version: number): Record<string, string> {
  return Object.fromEntries(STEP_SETS.flatMap((name) => [
    [`${name}/Chart.yaml`, `apiVersion: v2\nname: ${name}\nversion: 1.0.0\n`],
    [`${name}/templates/namespace.yaml`, namespace(name)],
    [`${name}/templates/app.yaml`, configMap("app", { state: `${version}{{ .Values.value }}` }, name)],
  ]));
}

export async function applyObject(client: KubeClient, resource: Resource, name: string, body: object): Promise<void> {
  const type = { apiVersion: resource.group ? api.API_VERSION : "v1", kind: resource.kind };
  await client.apply(resource, { ...type, metadata: { name, namespace: NS }, ...body }, { fieldManager: "kubectl" });
}

/** @param isHalfway adds what keeps the second rollout from finishing */
function buildSet(name: string, isHalfway: boolean): object {
  const valuesFrom = [{ kind: "ConfigMap", name: "values" }];
  const render = name === "waiting" || name === "items" ? { helm: { valuesFrom } } : {};
  const steps = name === "soaking"
    ? [{ ...CANARY, ...(isHalfway && { soak: "87600h" }) }]
    : [CANARY, { approval: "Required" }];
  // c2 waits for a Release that does not exist yet, and c3 waits for c2.
  const hasGate = isHalfway && (name === "approved" || name === "items");
  return {
    clusters: { names: STEP_CLUSTERS },
    template: { spec: { source: { git: { repository: "apps", path: name } }, render, timeout: "87600h" } },
    strategy: { steps, maxUnavailable: 1 },
    ...(name === "items" && { items: { list: [{ name: "a" }] } }),
    ...(hasGate && { overrides: [{ clusters: { names: ["c2"] }, spec: { dependsOn: [{ name: "gate" }] } }] }),
  };
}

/** Deploys version 1 of {@link stepFiles} everywhere, and stops the rollout of version 2 in another place for each set. */
export async function deploySteps({ client, sim, repository, url, convoy }: Recorder): Promise<void> {
  const apply = applyObject.bind(undefined, client);
  const first = await repository.commit({ ...stepFiles(1), "gate/namespace.yaml": namespace("gate") });
  for (const cluster of sim.clusters.values()) {
    await apply(api.SECRETS, cluster.name, { stringData: { kubeconfig: cluster.kubeconfig() } });
    await apply(api.CLUSTERS, cluster.name, { spec: { kubeconfigSecretRef: { name: cluster.name } } });
  }
  await apply(api.GIT_REPOSITORIES, "apps", { spec: { url, ref: { branch: "main" }, interval: "1s" } });
  await apply(api.CONFIG_MAPS, "values", { data: { "values.yaml": "value: a" } });
  for (const name of STEP_SETS) await apply(api.RELEASE_SETS, name, { spec: buildSet(name, false) });
  for (const name of STEP_SETS.filter((name) => name !== "soaking")) {
    await waitForSet(client, name, first, "WaitingForApproval");
    await convoy("approve", name);
  }
  for (const name of STEP_SETS) await waitForSet(client, name, first);

  await convoy("pause", "paused-c2", "paused-c3");
  await apply(api.RELEASE_SETS, "soaking", { spec: buildSet("soaking", true) });
  const second = await repository.commit(stepFiles(2));
  for (const name of ["approved", "items"]) {
    await waitForSet(client, name, second, "WaitingForApproval");
    await apply(api.RELEASE_SETS, name, { spec: buildSet(name, true) });
  }
  await waitForSet(client, "waiting", second, "WaitingForApproval");
  await waitForSet(client, "paused", second);
  for (const name of ["approved", "items"]) await convoy("approve", name);
  await waitForStates(client, {
    "soaking-c1": { at: second },
    ...allIn(["approved-c2", "items-a-c2"], { reason: "WaitingForDependency" }),
  });
  await waitForSet(client, "soaking", second, "Soaking");
}
