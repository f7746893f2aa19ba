/** Tests the readers of a Secret that an operator writes for an object of the same Release. */
import assert from "node:assert/strict";
import { RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { ignoreNotFound, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { inGit, type SimulatedFleet, testFleet } from "../../harness/simulated_fleet.ts";
import { DEPLOYMENTS, targetResource } from "../../harness/system.ts";
import { file, KEY, staging, version, workload } from "./pipeline.ts";

const DB = { ...KEY, name: "db" };
const container = { envFrom: [{ secretRef: { name: "db" } }] };
const ready = (type: string, fields = {}) => ({ conditions: [{ type, status: "True", ...fields }] });

interface Producer {
  group: string;
  kind: string;
  name: string;
  /** @param detail goes into a field that does not affect the Secret's data */
  spec(value: string, detail: string): object;
  status(generation: number): object;
}

const SEALED: Producer = {
  group: "bitnami.com",
  kind: "SealedSecret",
  name: "db",
  spec: (password, chart) => ({ encryptedData: { password }, template: { metadata: { labels: { chart } } } }),
  status: (observedGeneration) => ({ observedGeneration, ...ready("Synced") }),
};
const EXTERNAL: Producer = {
  group: "external-secrets.io",
  kind: "ExternalSecret",
  name: "vault",
  spec: (key, hours) => ({
    refreshInterval: `${hours}h`,
    target: { name: "db" },
    data: [{ secretKey: "password", remoteRef: { key } }],
  }),
  status: (generation) => ({ syncedResourceVersion: `${generation}-abc`, ...ready("Ready") }),
};
const PRODUCERS: Producer[] = [SEALED, EXTERNAL, {
  group: "cert-manager.io",
  kind: "Certificate",
  name: "tls",
  spec: (name, hours) => ({ secretName: "db", dnsNames: [name], renewBefore: `${hours}h` }),
  status: (observedGeneration) => ready("Ready", { observedGeneration }),
}];
const SOPS: Producer = {
  group: "isindir.github.com",
  kind: "SopsSecret",
  name: "all",
  spec: (password) => ({ secretTemplates: [{ name: "db", stringData: { password } }] }),
  status: () => ({ message: "Healthy" }),
};

const manifest = ({ group, kind, name, spec }: Producer, value: string, detail = "1") =>
  file(`${group}/v1`, kind, name, { spec: spec(value, detail) });

/** Plays the operator, and records the Secret's value whenever the Deployment gets a new Pod template. */
class Operator {
  /** The image and the value of each start. */
  readonly starts: string[] = [];
  /** Seconds until it acts on a change. */
  delay = 0;
  #template = "";
  #generation = 0;
  #waited = 0;

  constructor(readonly fleet: SimulatedFleet, readonly producer: Producer) {}

  async run(seconds: number): Promise<void> {
    const { client } = staging(this.fleet);
    const { group, kind, name, status } = this.producer;
    const resource = targetResource(group, "v1", `${kind.toLowerCase()}s`, kind);
    for (let i = 0; i < seconds; i++) {
      await this.fleet.run(1);
      const secret = await ignoreNotFound(client.get<Unstructured>(SECRETS, DB));
      const template = JSON.stringify(getField(await ignoreNotFound(client.get(DEPLOYMENTS, KEY)), "spec", "template"));
      if (secret && template && template !== this.#template) {
        this.#template = template;
        this.starts.push(`${/img:\d/.exec(template)} ${atob(`${getField(secret, "data", "password")}`)}`);
      }
      const live = await ignoreNotFound(client.get<Unstructured>(resource, { ...KEY, name }));
      if (!live || live.metadata.generation === this.#generation || this.#waited++ < this.delay) continue;
      this.#generation = live.metadata.generation!;
      this.#waited = 0;
      await this.write(/value-(\w+)/.exec(JSON.stringify(live.spec))![1]!);
      const body = { status: status(this.#generation) };
      await client.patch(resource, live.metadata, { type: "merge", body }, { subresource: "status" });
    }
  }

  async write(password: string): Promise<void> {
    const secret = { apiVersion: "v1", kind: "Secret", metadata: DB, data: { password: btoa(password) } };
    await staging(this.fleet).client.apply(SECRETS, secret, { fieldManager: "operator" });
  }

  describe(): Promise<string> {
    return this.fleet.describe(RELEASES, "web", "RolloutSucceeded");
  }

  async plan(changes: Record<string, string>): Promise<string[]> {
    const { releases } = await this.fleet.plan(changes);
    return releases[0]!.consequences.map(({ type, object }) => `${type} ${object?.name}`);
  }
}

function testOperator(title: string, producer: Producer, run: (operator: Operator) => Promise<void>): void {
  const { group, kind } = producer;
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  const versions = [{ name: "v1", served: true, storage: true, subresources: { status: {} }, schema }];
  const spec = { group, scope: "Namespaced", names: { kind, plural }, versions };
  testFleet(`${kind}: ${title}`, {
    ...version("1"),
    ...file("apiextensions.k8s.io/v1", "CustomResourceDefinition", `${plural}.${group}`, { spec }),
    ...manifest(producer, "value-a"),
    ...workload("web", "1", { container }),
  }, async (fleet) => {
    const operator = new Operator(fleet, producer);
    await fleet.applyRelease("web", "c1", { ...inGit("web"), timeout: "2m" });
    await operator.run(20);
    assert.deepEqual(operator.starts.splice(0), ["img:1 a"]);
    await run(operator);
  });
}

for (const producer of PRODUCERS) {
  testOperator("the Pods start once the operator has written the new value", producer, async (operator) => {
    const { fleet } = operator;
    await operator.write("renewed");
    await fleet.commit({ ...version("2"), ...manifest(producer, "value-a", "2") });
    await operator.run(20);
    assert.deepEqual([await fleet.read("web"), operator.starts], ["2 -", []]);

    operator.delay = 20;
    assert.deepEqual(await operator.plan(manifest(producer, "value-b")), ["Restart web"]);
    await fleet.commit(manifest(producer, "value-b"));
    await operator.run(50);
    await fleet.commit({ ...manifest(producer, "value-c"), ...workload("web", "2", { container }) });
    await operator.run(55);
    assert.deepEqual(operator.starts, ["img:1 b", "img:2 c"]);
    assert.match(await operator.describe(), /^Succeeded/);
  });
}

testOperator("a stopped operator delays only the restart for its Secret", SEALED, async (operator) => {
  const { fleet } = operator;
  operator.delay = Infinity;
  await fleet.commit({ ...manifest(SEALED, "value-b"), ...workload("web", "2", { container }) });
  await operator.run(140);
  assert.deepEqual(operator.starts.splice(0), ["img:2 a"]);
  assert.match(await fleet.describe(RELEASES, "web", "Applied"), /Deployment.*web waits for SealedSecret.*db/);
  assert.doesNotMatch(await operator.describe(), /^Succeeded/);
  await fleet.commit(workload("web", "3", { container }));
  await operator.run(10);
  assert.deepEqual(operator.starts.splice(0), ["img:3 a"]);
  operator.delay = 0;
  await operator.run(50);
  assert.deepEqual(operator.starts, ["img:3 b"]);
  assert.match(await operator.describe(), /^Succeeded/);
});

testOperator("a new reader does not start with the old value", SEALED, async (operator) => {
  const { fleet } = operator;
  await fleet.commit({ "web/Deployment-web.yaml": undefined });
  await fleet.run(20);
  operator.delay = 10;
  await fleet.commit({ ...manifest(SEALED, "value-b"), ...workload("web", "2", { container }) });
  await operator.run(40);
  assert.deepEqual(operator.starts, ["img:2 b"]);
});

testOperator("a plan names the reader, also if its Pods restart", SOPS, async (operator) => {
  const image = workload("web", "2", { container });
  assert.deepEqual(await operator.plan(manifest(SOPS, "value-b")), ["Note web"]);
  assert.deepEqual((await operator.plan({ ...manifest(SOPS, "value-b"), ...image })).sort(), [
    "Image web",
    "Note web",
    "Restart web",
  ]);
  assert.deepEqual(await operator.plan(image), ["Image web", "Restart web"]);
});

testOperator("no rollout waits for a Secret that is never refreshed", EXTERNAL, async (operator) => {
  const { fleet } = operator;
  await fleet.commit(manifest(EXTERNAL, "value-b"));
  await operator.run(20);
  assert.deepEqual(operator.starts.splice(0), ["img:1 b"]);
  operator.delay = Infinity;
  assert.deepEqual(await operator.plan(manifest(EXTERNAL, "value-b", "0")), []);
  assert.deepEqual(await operator.plan(manifest(EXTERNAL, "value-c", "0")), ["Note web"]);
  await fleet.commit({ ...version("2"), ...manifest(EXTERNAL, "value-c", "0") });
  await operator.run(20);
  assert.deepEqual([await fleet.read("web"), operator.starts], ["2 -", []]);
  assert.match(await operator.describe(), /^Succeeded/);
  await fleet.commit(workload("web", "2", { container }));
  await operator.run(20);
  assert.deepEqual(operator.starts.splice(0), ["img:2 b"]);
  assert.match(await operator.describe(), /^Succeeded/);

  operator.delay = 0;
  await fleet.commit(manifest(EXTERNAL, "value-c"));
  await operator.run(20);
  assert.deepEqual(operator.starts, ["img:2 c"]);
});

testOperator("a change that the operator ignores fails only its own rollout", EXTERNAL, async (operator) => {
  const { fleet } = operator;
  operator.delay = Infinity;
  await fleet.commit(manifest(EXTERNAL, "value-b"));
  await operator.run(140);
  assert.deepEqual(operator.starts, []);
  assert.match(await operator.describe(), /^TimedOut/);
  await fleet.commit(workload("web", "2", { container }));
  await operator.run(20);
  assert.deepEqual(operator.starts, ["img:2 a"]);
  assert.match(await operator.describe(), /^Succeeded/);
  assert.match(await fleet.output("events web"), /SecretNotUpdated.*ExternalSecret.*vault.*convoy restart/);
});

testOperator("a revert ends the wait for a stopped operator", EXTERNAL, async (operator) => {
  const { fleet } = operator;
  operator.delay = Infinity;
  await fleet.commit(manifest(EXTERNAL, "value-b"));
  await operator.run(20);
  await fleet.commit({ ...version("2"), ...manifest(EXTERNAL, "value-a") });
  await operator.run(20);
  assert.deepEqual([await fleet.read("web"), operator.starts], ["2 -", []]);
  assert.match(await operator.describe(), /^Succeeded/);
});
