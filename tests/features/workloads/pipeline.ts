/** A set `web` that promotes from c1 to c2 and rolls failures back, and the manifests that its tests deploy. @module */
import assert from "node:assert/strict";
import type { SimCluster } from "../../../apiserver/simcluster/cluster.ts";
import { RELEASE_SETS } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import type { TargetCluster } from "../../harness/platform/platform.ts";
import { inGit, type SimulatedFleet, versioned } from "../../harness/simulated_fleet.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";

export const KEY = { namespace: "default", name: "web" };
type Files = Record<string, string>;

export const version = (id: string): Files => ({ "web/version.yaml": versioned("web", id) });
export const staging = (fleet: SimulatedFleet) => fleet.platform.clusters["c1"] as TargetCluster & { sim: SimCluster };
export const describeSet = (fleet: SimulatedFleet) => fleet.describe(RELEASE_SETS, "web", "RolloutSucceeded");

export function file(apiVersion: string, kind: string, name: string, body: object, annotations?: object): Files {
  const metadata = { ...KEY, name, annotations };
  return { [`web/${kind}-${name}.yaml`]: JSON.stringify({ apiVersion, kind, metadata, ...body }) };
}

export function workload(
  name: string,
  tag: string,
  { kind = "Deployment", spec = {}, container = {}, annotations = {} } = {},
): Files {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [{ name: "app", image: `img:${tag}`, ...container }] } };
  return file("apps/v1", kind, name, { spec: { selector: { matchLabels: labels }, template, ...spec } }, annotations);
}

export async function installSet(
  fleet: SimulatedFleet,
  step: object = {},
  spec: object = {},
  { strategy = {}, prod = {} } = {},
): Promise<void> {
  const apply = (first: object, second: object) =>
    fleet.applySet("web", { ...inGit("web"), ...spec }, {
      strategy: { onFailure: "Rollback", steps: [{ clusters: { names: ["c1"] }, ...first }, second], ...strategy },
    });
  await apply({}, {});
  await fleet.expect({ web: "1 1" });
  await fleet.until(() => describeSet(fleet), /^Succeeded/);
  await apply(step, prod);
}

/** Runs until version 2 is promoted from staging or rolled back there. Returns the seconds that this took. */
export async function expectVerdict(fleet: SimulatedFleet, verdict: "promoted" | "rolled back"): Promise<number> {
  await fleet.expect({ web: "2 1" });
  let seconds = 0;
  for (; seconds < 500 && await fleet.read("web") === "2 1"; seconds++) await fleet.run(1);
  assert.equal(await fleet.read("web"), verdict === "promoted" ? "2 2" : "1 1", await describeSet(fleet));
  return seconds;
}

/** Returns a function that lists the Deployments whose Pod template has changed since its last call. */
export async function trackRestarts(fleet: SimulatedFleet): Promise<() => Promise<string[]>> {
  const seen = new Map<string, string>();
  const list = async (): Promise<string[]> => {
    const { items } = await staging(fleet).client.list<Unstructured>(DEPLOYMENTS, KEY);
    return items.flatMap(({ metadata: { name }, spec }) => {
      const before = seen.get(name);
      seen.set(name, JSON.stringify((spec as { template: object }).template));
      return before === seen.get(name) ? [] : name;
    });
  };
  await list();
  return list;
}

export async function planEffects(fleet: SimulatedFleet, changes: Record<string, string>): Promise<string[]> {
  const { releases, notChecked } = await fleet.plan(changes);
  assert.deepEqual(notChecked, []);
  return releases[0]!.consequences.map(({ type, object }) => `${type} ${object?.name}`);
}
