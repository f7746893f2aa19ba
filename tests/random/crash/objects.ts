/** The revisions of the test application, and unrelated objects on the target cluster. @module */
import type { Resource } from "../../../shared/kube/client/mod.ts";

/** Namespace of Convoy's objects. */
export const NS = "default";
/** Namespace of the application on the target. */
export const APP_NAMESPACE = "shop";
export const CONFIG_MAPS: Resource = {
  group: "",
  version: "v1",
  plural: "configmaps",
  kind: "ConfigMap",
  namespaced: true,
};

/** The value of the application's Secret. It must not appear in a status, an event or a log. */
export const SECRET_VALUE = "sesame-opens-nothing";
/** A finalizer that a simulated controller removes a few seconds after its object is deleted. */
export const HOLD_FINALIZER = "example.test/hold";

function manifest(apiVersion: string, kind: string, name: string, more: object = {}, metadata: object = {}): string {
  return JSON.stringify({ apiVersion, kind, metadata: { name, namespace: APP_NAMESPACE, ...metadata }, ...more });
}

function inWave(wave: number): object {
  return { annotations: { "convoy.kumodo.io/wave": String(wave) } };
}

function deployment(name: string, image: string, wave = 0): string {
  const labels = { app: name };
  return manifest("apps/v1", "Deployment", name, {
    spec: {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name, image }] } },
    },
  }, inWave(wave));
}

function hook(name: string, phase: string): string {
  const spec = { template: { spec: { restartPolicy: "Never", containers: [{ name, image: `${name}:1` }] } } };
  // Hooks use another namespace because the application's does not exist before PreApply or after the deletion.
  return manifest("batch/v1", "Job", name, { spec }, {
    namespace: NS,
    annotations: { "convoy.kumodo.io/hook": phase },
  });
}

/** The files of the Release at one revision. */
function files(options: { setting: string; image: string; more: readonly string[] }): Record<string, string> {
  const all = [
    JSON.stringify({ apiVersion: "v1", kind: "Namespace", metadata: { name: APP_NAMESPACE, ...inWave(-1) } }),
    manifest("v1", "Secret", "credentials", { stringData: { password: SECRET_VALUE } }),
    manifest("v1", "ConfigMap", "settings", { data: { setting: options.setting } }),
    manifest("v1", "Service", "web", { spec: { selector: { app: "web" }, ports: [{ port: 80 }] } }),
    deployment("web", options.image),
    manifest("v1", "ConfigMap", "last", { data: { setting: options.setting } }, inWave(1)),
    ...options.more,
  ];
  return Object.fromEntries(all.map((text, i) => [`shop/${i}.json`, text]));
}

const hooks = [
  manifest("v1", "ConfigMap", "migration", {}, { namespace: NS, annotations: { "convoy.kumodo.io/hook": "PreApply" } }),
  hook("migrate", "PreApply"),
  hook("smoke", "PostApply"),
  hook("backup", "PreDelete"),
  hook("farewell", "PostDelete"),
];
const held = manifest("v1", "ConfigMap", "held", {}, { finalizers: [HOLD_FINALIZER] });
export const FIRST = files({
  setting: "one",
  image: "web:1",
  more: [...hooks, held, manifest("v1", "ConfigMap", "old", {}, inWave(1))],
});
/** A revision that leaves a bound claim in the namespace of `spec.createNamespace`. */
export const DISPOSABLE = {
  "shop/web.json": deployment("web", "web:1"),
  "shop/farewell.json": hook("farewell", "PostDelete"),
  "shop/data.json": manifest("v1", "PersistentVolumeClaim", "data", {
    spec: { volumeName: "disk", accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
  }),
};
/** The first revision without hooks, finalizers or objects to prune. */
export const PLAIN = files({ setting: "one", image: "web:1", more: [] });
/** The second revision changes, adds and removes objects. */
export const SECOND = files({ setting: "two", image: "web:2", more: [...hooks, deployment("worker", "worker:1", 1)] });
/** The third revision removes the PreApply and PostApply hooks. */
export const THIRD = files({
  setting: "three",
  image: "web:2",
  more: [...hooks.slice(3), deployment("worker", "worker:1", 1), held],
});

function seed(image: string): string {
  return manifest("batch/v1", "Job", "seed", {
    spec: { template: { spec: { restartPolicy: "Never", containers: [{ name: "seed", image }] } } },
  }, { annotations: { "convoy.kumodo.io/recreate": "Enabled" } });
}
/** Revisions that each require a Job to be recreated. */
export const SEEDS = ["one", "two", "three"].map((setting) => {
  return files({ setting, image: "web:1", more: [seed(`seed:${setting}`)] });
});

/** A revision that removes more objects than `spec.maxPrune` allows. */
export const SHRUNK = Object.fromEntries(Object.entries(PLAIN).slice(0, 3));

const foreignOwner = {
  labels: { "convoy.kumodo.io/release-uid": "3f0e2c5e-0000-4000-8000-000000000000" },
  annotations: { "convoy.kumodo.io/release": `${NS}/another` },
};

/** Existing target objects that Convoy must not change. One is unmanaged and one belongs to another Release. */
export const UNRELATED_OBJECTS = [["unmanaged", {}], ["foreign", foreignOwner]].map(([name, metadata]) => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: name as string, namespace: NS, ...metadata as object },
}));

/** A revision that adds an object, and whose PostApply hook fails. */
export const FAILING = files({
  setting: "two",
  image: "web:2",
  more: [hook("smoke", "PostApply").replace("smoke:1", "smoke:broken"), manifest("v1", "ConfigMap", "added")],
});
