/**
 * The crash suite's scripts for the Release `shop`. Each step is one external change. The next step starts when the
 * state matches that of the fault-free run.
 * @module
 */
import {
  APP_NAMESPACE,
  CONFIG_MAPS,
  DISPOSABLE,
  FAILING,
  FIRST,
  PLAIN,
  SECOND,
  SEEDS,
  SHRUNK,
  THIRD,
} from "./objects.ts";
import type { Simulation } from "../../harness/simulation.ts";

export interface Step {
  name: string;
  run(simulation: Simulation): Promise<unknown>;
}

const SPEC = {
  cluster: { name: "c1" },
  source: { git: { repository: "apps", path: "shop" } },
};

const rollout: readonly Step[] = [
  {
    name: "install",
    async run(simulation) {
      await simulation.push(FIRST);
      await simulation.applyRelease(SPEC);
    },
  },
  { name: "upgrade and prune", run: (simulation) => simulation.push(SECOND) },
  {
    name: "suspend",
    async run(simulation) {
      await simulation.applyRelease({ ...SPEC, suspend: true });
      await simulation.push(THIRD);
    },
  },
  { name: "resume", run: (simulation) => simulation.applyRelease(SPEC) },
  {
    name: "pin",
    run: (simulation) =>
      simulation.request("PUT", "pin", { revision: "main@sha1:0001", reason: "the others are slow" }),
  },
  { name: "unpin", run: (simulation) => simulation.request("DELETE", "pin") },
  { name: "delete", run: (simulation) => simulation.deleteRelease() },
];

const lifecycle = (action: string, name = action.toLowerCase()): Step => ({
  name,
  run: (simulation) => simulation.request("POST", "lifecycle", { action, id: name, reason: "a test" }),
});

const verbs: readonly Step[] = [
  {
    name: "install",
    async run(simulation) {
      await simulation.push(PLAIN);
      await simulation.applyRelease({ ...SPEC, drift: { mode: "Correct" } });
    },
  },
  {
    name: "tamper",
    run: (simulation) =>
      simulation.targetClient.patch(CONFIG_MAPS, { namespace: APP_NAMESPACE, name: "settings" }, {
        type: "merge",
        body: { data: { setting: "by hand" } },
      }, { fieldManager: "other-manager" }),
  },
  {
    name: "mutate",
    run: (simulation) =>
      simulation.request("PUT", "mutations", {
        mutations: [{
          name: "hotfix",
          target: { kind: "ConfigMap", name: "settings" },
          mergePatch: { data: { setting: "hot" } },
        }],
      }),
  },
  lifecycle("Restart"),
  { name: "end the mutation", run: (simulation) => simulation.request("DELETE", "mutations") },
  lifecycle("Suspend"),
  { name: "upgrade", run: (simulation) => simulation.push(SECOND) },
  lifecycle("Resume"),
  lifecycle("Rollback"),
  lifecycle("Retire"),
  lifecycle("Resume", "reinstall"),
  { name: "delete", run: (simulation) => simulation.deleteRelease() },
];

const remake: readonly Step[] = [
  {
    name: "install",
    async run(simulation) {
      await simulation.push(SEEDS[0]!);
      const ignore = [{ kind: "ConfigMap", name: "settings", paths: ["/data/setting"] }];
      await simulation.applyRelease({ ...SPEC, maxPrune: 1, drift: { mode: "Report", ignore } });
    },
  },
  { name: "recreate the Job", run: (simulation) => simulation.push(SEEDS[1]!) },
  { name: "recreate the Job again", run: (simulation) => simulation.push(SEEDS[2]!) },
  { name: "shrink", run: (simulation) => simulation.push(SHRUNK) },
  { name: "confirm", run: (simulation) => simulation.request("POST", "sync", { prune: "confirm" }) },
  { name: "delete", run: (simulation) => simulation.deleteRelease() },
];

const MANUAL = { ...SPEC, syncPolicy: "Manual" };
const sync = (name: string): Step => ({
  name,
  run: (simulation) => simulation.request("POST", "sync", { fetch: false }),
});

const hold: readonly Step[] = [
  {
    name: "observe",
    async run(simulation) {
      await simulation.push(PLAIN);
      await simulation.applyRelease({ ...MANUAL, observeOnly: true });
    },
  },
  { name: "stop observing", run: (simulation) => simulation.applyRelease(MANUAL) },
  sync("sync the install"),
  { name: "push a revision that waits", run: (simulation) => simulation.push(SECOND) },
  { name: "observe again", run: (simulation) => simulation.applyRelease({ ...MANUAL, observeOnly: true }) },
  { name: "stop observing again", run: (simulation) => simulation.applyRelease(MANUAL) },
  sync("sync the upgrade"),
  { name: "push another revision that waits", run: (simulation) => simulation.push(THIRD) },
  { name: "delete", run: (simulation) => simulation.deleteRelease() },
];

const remediation: readonly Step[] = [
  {
    name: "install",
    async run(simulation) {
      await simulation.push(PLAIN);
      await simulation.applyRelease({ ...SPEC, remediation: { retries: 1, rollback: true } });
    },
  },
  { name: "retry and roll back", run: (simulation) => simulation.push(FAILING) },
  { name: "try again", run: (simulation) => simulation.request("POST", "sync") },
  { name: "fix", run: (simulation) => simulation.push(SEEDS[0]!) },
];

const namespace: readonly Step[] = [
  {
    name: "install",
    async run(simulation) {
      await simulation.push(DISPOSABLE);
      const createNamespace = { deletionPolicy: "Delete" };
      await simulation.applyRelease({ ...SPEC, render: { targetNamespace: APP_NAMESPACE }, createNamespace });
    },
  },
  { name: "delete", run: (simulation) => simulation.deleteRelease() },
];

export const SCRIPTS = { rollout, verbs, remake, hold, remediation, namespace };
export type ScriptName = keyof typeof SCRIPTS;
