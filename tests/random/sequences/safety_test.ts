/**
 * Random sequences of commits, lifecycle actions, foreign objects and controller restarts. Every write to the target is
 * checked: no claim, volume or foreign object is lost, no credential changes unless requested, and nothing that a serving pod
 * uses is pruned.
 *
 * @module
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import { parseApiVersion, StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { EnginePool } from "../../../shared/render/pipeline/engine/pool.ts";
import type { StorageEvent } from "../../../apiserver/storage/mod.ts";
import { Simulation } from "../../harness/simulation.ts";
import { LONG } from "../../support/base/long.ts";
import { SEED } from "../../support/base/seed.ts";
import { condition } from "../../harness/system.ts";
import { getField, getItems } from "../../../shared/base/json_fields/mod.ts";

const SPEC = {
  cluster: { name: "c1" },
  source: { git: { repository: "apps", path: "shop" } },
  render: { targetNamespace: "apps" },
};
const STORAGE = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };

function object(apiVersion: string, kind: string, name: string, body: object = {}, namespace = "apps"): Unstructured {
  return { apiVersion, kind, metadata: { name, ...(namespace && { namespace }) }, ...body };
}

function podSpec(config: string, image = "web:1"): object {
  return { containers: [{ name: "c", image }], volumes: [{ name: "config", configMap: { name: config } }] };
}

/** Parts of the chart that a commit may include or omit. */
const PARTS = {
  claim: [object("v1", "PersistentVolumeClaim", "uploads", { spec: STORAGE })],
  namespace: [object("v1", "Namespace", "extra", {}, "")],
  shared: [object("v1", "ConfigMap", "shared")],
  database: [
    object("apiextensions.k8s.io/v1", "CustomResourceDefinition", "things.demo.example", {
      spec: {
        group: "demo.example",
        scope: "Namespaced",
        names: { kind: "Thing", plural: "things" },
        versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }],
      },
    }, ""),
    object("demo.example/v1", "Thing", "db"),
  ],
};
const ALL_PARTS = Object.keys(PARTS) as (keyof typeof PARTS)[];

/** Objects that other actors create, with the `Kind/name` of their owner. */
const FOREIGN: Record<string, { object: Unstructured; owner?: string }> = {
  secret: { object: object("v1", "Secret", "foreign", {}, "extra") },
  thing: { object: object("demo.example/v1", "Thing", "foreign", {}, "default"), owner: "Service/kubernetes" },
  claim: { object: object("v1", "PersistentVolumeClaim", "foreign", { spec: STORAGE }), owner: "Thing/db" },
  pod: { object: object("v1", "Pod", "foreign", { spec: podSpec("shared") }) },
};

const PASSWORD_TEMPLATE = `{{- $old := lookup "v1" "Secret" .Release.Namespace "password" }}
apiVersion: v1
kind: Secret
metadata: {name: password}
data:
  value: {{ if .Values.password }}{{ b64enc .Values.password }}{{ else if $old }}{{ $old.data.value }}{{ else }}{{ randAlphaNum 16 | b64enc }}{{ end }}
`;

interface Commit {
  parts: (keyof typeof PARTS)[];
  workload: string;
  config: number;
  image: string;
  /** The new password in the Secret, or "" if the commit does not change it. */
  password: string;
}

type Operation =
  | { commit: Commit }
  | { create: string }
  | { restart: "manager" | "observer"; downMs: number }
  | { request: "sync" | "Rollback" | "Restart" };

const operation: fc.Arbitrary<Operation> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({
      commit: fc.record({
        parts: fc.subarray(ALL_PARTS),
        workload: fc.constantFrom("web", "renamed"),
        config: fc.integer({ min: 1, max: 3 }),
        image: fc.constantFrom("web:1", "web:2", "web:broken"),
        password: fc.constantFrom("", "", "", "rotated"),
      }),
    }),
  },
  fc.record({ create: fc.constantFrom(...Object.keys(FOREIGN)) }),
  {
    weight: 2,
    arbitrary: fc.record({ restart: fc.constantFrom("manager", "observer"), downMs: fc.constantFrom(100, 10_000) }),
  },
  fc.record({ request: fc.constantFrom("sync", "Rollback", "Restart") }),
);

function chart({ parts, workload, config, image, password }: Commit): Record<string, string> {
  const labels = { app: workload };
  const objects = [
    object("v1", "Namespace", "apps", {}, ""),
    object("v1", "ConfigMap", `config-${config}`),
    object("apps/v1", "Deployment", workload, {
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: podSpec(`config-${config}`, image) },
      },
    }),
    ...parts.flatMap((part) => PARTS[part]),
  ];
  return {
    "shop/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
    "shop/values.yaml": `password: "${password}"\n`,
    "shop/templates/password.yaml": PASSWORD_TEMPLATE,
    "shop/templates/objects.yaml": objects.map((o) => JSON.stringify(o)).join("\n---\n"),
  };
}

/** Mirrors the target's store and records each write that breaks an invariant. */
class Invariants {
  readonly violations: string[] = [];
  /** Live objects by `Kind/name`. */
  readonly live = new Map<string, Unstructured>();
  /** Base64 values that the password may change to. */
  readonly requestedPasswords = new Set<unknown>();
  readonly pastPasswords = new Set<unknown>();
  isUninstalling = false;

  observe({ type, value }: StorageEvent): void {
    const current: Unstructured = JSON.parse(value);
    const { kind, metadata: { name, deletionTimestamp } } = current;
    const id = `${kind}/${name}`;
    const previous = this.live.get(id);
    if (type === "DELETE" || deletionTimestamp) {
      this.live.delete(id);
      if (name === "foreign" || kind.startsWith("PersistentVolume")) this.violations.push(`${id} was lost`);
      if (id === "Secret/password" && !this.isUninstalling) this.violations.push("the password was deleted");
      if (kind === "ConfigMap" && this.#isMounted(name)) this.violations.push(`${id} was deleted while in use`);
      return;
    }
    this.live.set(id, current);
    if (id !== "Secret/password") return;
    const password = getField(current, "data", "value");
    const before = getField(previous, "data", "value");
    // Allow the password to change from "rotated" back to an earlier value. That happens when a commit sets it to
    // "rotated", fails, and is reverted.
    const isRestored = before === btoa("rotated") && this.pastPasswords.has(password);
    if (previous && password !== before && !isRestored && !this.requestedPasswords.has(password)) {
      this.violations.push("the password changed");
    }
    this.pastPasswords.add(password);
  }

  #isMounted(configMap: string): boolean {
    return this.live.values().some((pod) =>
      pod.kind === "Pod" && getField(pod, "status", "phase") === "Running" &&
      (!this.isUninstalling || pod.metadata.name === "foreign") &&
      getItems(pod, "spec", "volumes").some((volume) => getField(volume, "configMap", "name") === configMap)
    );
  }
}

async function perform(simulation: Simulation, invariants: Invariants, step: Operation): Promise<void> {
  if ("restart" in step) return simulation.kill(step.restart, step.downMs);
  if ("commit" in step) {
    if (step.commit.password) invariants.requestedPasswords.add(btoa(step.commit.password));
    return await simulation.push(chart(step.commit));
  }
  if ("request" in step) {
    if (step.request === "sync") return await simulation.request("POST", "sync");
    if (step.request === "Rollback") {
      invariants.pastPasswords.forEach((value) => invariants.requestedPasswords.add(value));
    }
    return await simulation.request("POST", "lifecycle", { action: step.request }).catch(ignoreRejection);
  }
  const { object: foreign, owner: ownerId } = FOREIGN[step.create]!;
  const owner = ownerId && invariants.live.get(ownerId);
  const ownerReferences = owner
    ? [{ apiVersion: owner.apiVersion, kind: owner.kind, name: owner.metadata.name, uid: owner.metadata.uid! }]
    : [];
  const { apiVersion, kind, metadata } = foreign;
  const resource = { ...parseApiVersion(apiVersion), kind, plural: `${kind.toLowerCase()}s`, namespaced: true };
  await simulation.targetClient.create(resource, { ...foreign, metadata: { ...metadata, ownerReferences } }).catch(
    ignoreRejection,
  );
}

/** A random operation may not be possible in the current state. */
function ignoreRejection(error: unknown): void {
  if (!(error instanceof StatusError) || error.code >= 500) throw error;
}

async function advance(simulation: Simulation, ms: number): Promise<void> {
  const end = simulation.clock.now() + ms;
  for (await simulation.settle(); simulation.clock.now() < end; await simulation.settle()) {
    simulation.clock.moveTo(Math.min(simulation.clock.next, end));
  }
}

/** Helm renders in a worker thread, in real time. Counting that as an open request stops the virtual clock meanwhile. */
function pauseClockDuringRenders({ injector: tap }: Simulation): Disposable {
  const { run } = EnginePool.prototype;
  EnginePool.prototype.run = function (job) {
    tap.inFlight++;
    return run.call(this, job).finally(() => {
      tap.inFlight--;
      tap.activity++;
    });
  };
  return { [Symbol.dispose]: () => void (EnginePool.prototype.run = run) };
}

async function runScenario(foreign: string[], steps: [Operation, number][]): Promise<void> {
  await using simulation = await Simulation.start({ pods: true });
  using _renders = pauseClockDuringRenders(simulation);
  const invariants = new Invariants();
  await simulation.target.storage.watch("/", 1, (event) => invariants.observe(event));
  const releases = async () => (await simulation.client.list<Release>(RELEASES)).items;
  const rollOut = async (commit: Commit) => {
    await simulation.push(chart(commit));
    await simulation.applyRelease(SPEC);
    await simulation.runUntilIdle(35_000);
    assert.deepEqual(invariants.violations, []);
    const result = condition((await releases())[0]!, "RolloutSucceeded");
    assert.equal(result?.status, "True", result?.message);
    const configs = [...invariants.live.keys()].filter((id) => id.startsWith("ConfigMap/config-"));
    assert.deepEqual(configs, [`ConfigMap/config-${commit.config}`], "unused objects are pruned");
  };

  await rollOut({ parts: ALL_PARTS, workload: "web", config: 0, image: "web:1", password: "" });
  for (const create of foreign) await perform(simulation, invariants, { create });
  for (const [step, pauseMs] of steps) {
    await perform(simulation, invariants, step);
    await advance(simulation, pauseMs);
  }
  await simulation.request("DELETE", "pin");
  await rollOut({ parts: [], workload: "web", config: 4, image: "web:3", password: "" });

  invariants.isUninstalling = true;
  await simulation.deleteRelease();
  await simulation.runUntilIdle(35_000);
  assert.deepEqual(invariants.violations, []);
  assert.deepEqual(await releases(), []);
  assert.ok(!invariants.live.has("Deployment/web"));
  assert.ok(invariants.live.has("PersistentVolumeClaim/uploads"));
}

Deno.test("random scenarios lose no data, change no credential and prune nothing that is in use", async () => {
  const steps = fc.array(fc.tuple(operation, fc.constantFrom(0, 300, 2_000, 20_000)), { minLength: 4, maxLength: 10 });
  await fc.assert(fc.property(fc.subarray(Object.keys(FOREIGN)), steps, runScenario), {
    seed: SEED,
    numRuns: LONG ? 40 : 2,
    examples: [[Object.keys(FOREIGN), []]],
    endOnFailure: true,
  });
});
