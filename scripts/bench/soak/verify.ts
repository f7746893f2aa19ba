/** Compares Convoy's objects and the target clusters with the state that the workload must lead to. @module */
import { type Release, RELEASE_INVENTORIES, RELEASES, RENDERS } from "../../../shared/api/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { expectedObjects, NAMESPACE } from "./apps.ts";
import type { Environment } from "./environment.ts";
import type { Workload } from "./workload.ts";

const CONDITIONS = { Applied: "True", Healthy: "True", RolloutSucceeded: "True", InSync: "True" };
const TARGET_KINDS = { Deployment: "apis/apps/v1", ConfigMap: "api/v1", Job: "apis/batch/v1" };

type TargetObject = KubeObject & { spec?: { template: { spec: { containers: { image: string }[] } } } };

/** Returns one line per difference, or none if everything has converged. */
export async function findProblems(env: Environment, { targets, versions }: Workload): Promise<string[]> {
  const { client } = env.convoy;
  const head = await env.repository.head();
  const problems: string[] = [];
  const compare = (where: string, actual: string[], expected: string[]) => {
    for (const item of expected) if (!actual.includes(item)) problems.push(`${where}: ${item} is missing`);
    for (const item of actual) if (!expected.includes(item)) problems.push(`${where}: ${item} is unexpected`);
  };
  const releases = (await client.list<Release>(RELEASES)).items;
  for (const { metadata: { name }, status } of releases) {
    if (!status?.source?.revision?.includes(head)) problems.push(`Release ${name} has not read the commit ${head}`);
    for (const [type, expected] of Object.entries(CONDITIONS)) {
      const { status: actual, message } = findCondition(status?.conditions, type) ?? {};
      if (actual !== expected) problems.push(`Release ${name} has ${type}=${actual}: ${message}`);
    }
  }
  const names = [...targets.values()].flatMap((target) => [...target.releases.values()]);
  const renders = releases.flatMap(({ status }) => status?.renders ?? []).map((row) => row.renderRef);
  for (const [resource, expected] of [[RELEASES, names], [RELEASE_INVENTORIES, names], [RENDERS, renders]] as const) {
    const { items } = await client.list<KubeObject>(resource);
    compare(resource.plural, items.map((item) => item.metadata.name), expected);
  }
  for (const target of targets.keys()) {
    const actual: string[] = [];
    for (const [kind, prefix] of Object.entries(TARGET_KINDS)) {
      const path = `/clusters/${target}/${prefix}/namespaces/${NAMESPACE}/${kind.toLowerCase()}s`;
      for (
        const { metadata: { name }, spec }
          of (await env.simulator.raw<{ items: TargetObject[] }>({ method: "GET", path })).items
      ) {
        if (name !== "kube-root-ca.crt") {
          actual.push(`${kind} ${name} ${spec?.template.spec.containers[0]?.image ?? ""}`.trim());
        }
      }
    }
    compare(target, actual, [...versions].flatMap(([app, version]) => expectedObjects(app, version)));
  }
  return problems;
}
