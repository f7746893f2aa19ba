/** Tests values and variables from the ConfigMaps and Secrets that Kustomize generates in another Release. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  GIT_REPOSITORIES,
  type GitRepository,
  type Release,
  RELEASE_SETS,
  RELEASES,
  SECRETS,
} from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { getRender } from "../../../shared/render/pipeline/mod.ts";
import { CONFIG_MAPS } from "../../random/crash/objects.ts";
import { Simulation } from "../../harness/simulation.ts";
import { eventually } from "../../support/base/mod.ts";
import { CHART, generate } from "../../harness/fixtures/generated_values.ts";
import { configMap } from "../../harness/manifests.ts";
import { getRelease, MINUTE, readCondition, SPEC } from "../../harness/simulated_release.ts";
import { NS } from "../../harness/system.ts";

const FROM = { kind: "ConfigMap", name: "values", clusterNamespace: NS, generatedBy: "apps", optional: true };
const from = (path: string) => ({ ...SPEC, source: { git: { repository: "apps", path } } });
const chart = (entry: object = {}) => ({ ...from("web"), render: { helm: { valuesFrom: [{ ...FROM, ...entry }] } } });

/** The Release `apps` generates the values of the Release `shop`. */
class Scenario {
  /** Each value that the chart's ConfigMap has had. */
  readonly deployed = new Set<string>();

  constructor(readonly simulation: Simulation) {
    const { cluster, targetClient } = simulation;
    const handle = cluster.handle.bind(cluster);
    cluster.handle = async (request) => {
      const response = await handle(request);
      if (request.method !== "PATCH" || !request.path.includes("/configmaps/web")) return response;
      const { items } = await targetClient.list<Unstructured>(CONFIG_MAPS, { namespace: NS });
      for (const { metadata, data } of items) if (metadata.name === "web") this.deployed.add(Object(data).value);
      return response;
    };
  }

  async push(files: Record<string, string>): Promise<void> {
    await this.simulation.push({ ...CHART, ...files });
    await this.#untilReconciled();
  }

  async apply(name: string, spec: object): Promise<void> {
    const metadata = { namespace: NS, name };
    await this.simulation.apply(RELEASES, { apiVersion: API_VERSION, kind: "Release", metadata, spec });
    await this.#untilReconciled();
  }

  /** Engines run in real time, so advancing the virtual clock alone does not finish a render. */
  async #until(isDone: () => Promise<boolean>): Promise<void> {
    await eventually(async () => {
      await this.simulation.runFor(1000);
      return await isDone();
    }, { timeout: 60_000, every: 50 });
  }

  #untilReconciled(): Promise<void> {
    const { client } = this.simulation;
    return this.#until(async () => {
      const { status: source } = await client.get<GitRepository>(GIT_REPOSITORIES, { namespace: NS, name: "apps" });
      return (await client.list<Release>(RELEASES)).items.every(({ metadata, spec, status }) =>
        status?.observedGeneration === metadata.generation &&
        (spec.pin || metadata.name !== "apps" ||
          [status?.attemptedRevision, status?.sourceRender?.revision].includes(source?.artifact?.revision))
      );
    });
  }

  /** Applies the objects that `apps` observes, as Flux would. */
  async applyObserved(): Promise<void> {
    const { client, targetClient } = this.simulation;
    const { status } = await getRelease(this.simulation, "apps");
    for (const object of (await getRender(client, NS, status!.next!.renderRef)).objects) {
      await targetClient.apply(CONFIG_MAPS, object, { fieldManager: "kustomize-controller" });
    }
  }

  async listGenerated(): Promise<string[]> {
    const { items } = await this.simulation.targetClient.list(CONFIG_MAPS, { namespace: NS });
    return items.map(({ metadata }) => metadata.name).filter((name) => name.startsWith("values-"));
  }

  async expect(applied: RegExp, ...values: string[]): Promise<void> {
    const isDone = async () =>
      applied.test(await readCondition(this.simulation, "Applied")) && this.deployed.size >= values.length;
    // The assertions explain a timeout.
    await this.#until(isDone).catch(() => {});
    assert.match(await readCondition(this.simulation, "Applied"), applied);
    assert.deepEqual([...this.deployed], values);
  }
}

async function start(
  simulation: Simulation,
  files: Record<string, string>,
  child: object,
  first = "one",
): Promise<Scenario> {
  const scenario = new Scenario(simulation);
  await scenario.push(files);
  await scenario.apply("apps", from("apps"));
  await scenario.apply("shop", child);
  await scenario.expect(/^True/, first);
  return scenario;
}

Deno.test("generated values follow Git while both Releases observe, after the child's switch and after both", async () => {
  await using simulation = await Simulation.start();
  const scenario = new Scenario(simulation);
  const child = { ...chart(), dependsOn: [{ name: "apps", until: "Applied" }] };
  const waiting = /WaitingForDependency: Waiting for ConfigMap default\/values-\w{10} .* Release apps generates/;
  await scenario.push(generate("one"));
  await scenario.apply("shop", { ...child, observeOnly: true });
  await scenario.expect(/Waiting for Release apps to generate ConfigMap default\/values: it is not found/);
  await scenario.apply("apps", { ...from("apps"), observeOnly: true });
  await scenario.expect(waiting);
  await scenario.applyObserved();
  await scenario.expect(/ObserveOnly/);

  await scenario.apply("shop", child);
  await scenario.expect(/^True/, "one");
  await scenario.push(generate("two"));
  await scenario.expect(waiting, "one");
  await scenario.applyObserved();
  await scenario.expect(/^True/, "one", "two");

  await scenario.apply("apps", from("apps"));
  const before = await scenario.listGenerated();
  await scenario.push(generate("three"));
  await scenario.expect(/^True/, "one", "two", "three");
  await simulation.runUntilIdle(MINUTE);
  assert.equal((await scenario.listGenerated()).filter((name) => before.includes(name)).length, before.length - 1);
});

Deno.test("a chart is not combined with the generated values of another commit, even if they are on the cluster", async () => {
  await using simulation = await Simulation.start();
  const commit = (version: string, value: string) => ({
    ...generate(value),
    "web/templates/web.yaml": CHART["web/templates/web.yaml"].replace("value: ", `value: ${version}-`),
  });
  const scenario = await start(simulation, commit("v1", "one"), chart(), "v1-one");
  await scenario.apply("apps", { ...from("apps"), prune: false });
  await scenario.push(commit("v2", "two"));
  await scenario.expect(/^True/, "v1-one", "v2-two");
  await scenario.apply("apps", { ...from("apps"), prune: false, suspend: true });
  await scenario.push(commit("v3", "one"));
  await scenario.expect(/Waiting for Release default\/apps, .* has not applied its data/, "v1-one", "v2-two");
  await scenario.apply("apps", from("apps"));
  await scenario.expect(/^True/, "v1-one", "v2-two", "v3-one");
  await scenario.push({ ...commit("v4", "four"), "apps/kustomization.yaml": "resources: [missing.yaml]" });
  await scenario.expect(/Waiting for Release default\/apps, .* has not rendered/, "v1-one", "v2-two", "v3-one");
  await scenario.push({ "apps/other.yaml": configMap("other", {}, NS) });
  await scenario.expect(/has no such object/, "v1-one", "v2-two", "v3-one");
});

Deno.test("a Release follows a generated Secret, and a pin of either Release holds it", async () => {
  await using simulation = await Simulation.start();
  const secret = (value: string) => generate(value, {}, "secretGenerator");
  const child = chart({ kind: "Secret" });
  const scenario = await start(simulation, secret("first"), child, "first");
  const readPin = async (name: string) => ({ renderRef: (await getRelease(simulation, name)).status!.renderRef });
  const parentPin = await readPin("apps");
  await scenario.apply("shop", { ...child, pin: await readPin("shop") });
  await scenario.push(secret("second"));
  await simulation.runFor(2 * MINUTE);
  await scenario.expect(/^True/, "first");
  await scenario.apply("shop", child);
  await scenario.expect(/^True/, "first", "second");
  scenario.deployed.clear();
  await scenario.apply("apps", { ...from("apps"), pin: parentPin });
  await simulation.runFor(2 * MINUTE);
  await scenario.expect(/WaitingForDependency/);
});

Deno.test("variablesFrom follows an overlay that merges generators, and variables in the generated data", async () => {
  await using simulation = await Simulation.start();
  const files = (value: string) => ({
    "base/kustomization.yaml": "configMapGenerator: [{name: values, literals: [A=base, B=base]}]",
    "apps/kustomization.yaml": JSON.stringify({
      namespace: NS,
      resources: ["../base"],
      configMapGenerator: [{ name: "values", behavior: "merge", literals: [`B=${value}`] }],
    }),
    "plain/web.yaml": configMap("web", { value: "${A}-${B}" }, NS),
  });
  const substitute = (V: string) => ({ ...from("apps"), render: { substitute: { variables: { V } } } });
  const child = { ...from("plain"), render: { substitute: { variablesFrom: [FROM], strict: false } } };
  const scenario = await start(simulation, files("one"), child, "base-one");
  await scenario.apply("apps", substitute("two"));
  await scenario.push(files("${V}"));
  await scenario.expect(/^True/, "base-one", "base-two");
  await scenario.apply("apps", substitute("three"));
  await scenario.expect(/^True/, "base-one", "base-two", "base-three");
});

Deno.test("an optional reference with a Kustomize hash does not fall back to the chart's defaults", async () => {
  await using simulation = await Simulation.start();
  const scenario = await start(simulation, generate("one"), chart());
  const [name] = await scenario.listGenerated();
  await scenario.apply("shop", chart({ name, generatedBy: undefined }));
  await scenario.push(generate("two"));
  await simulation.runFor(2 * MINUTE);
  await scenario.expect(/^False RenderFailed: .* ends in a Kustomize hash.* set generatedBy/, "one");
});

Deno.test("generatedBy is rejected without clusterNamespace and for the Release itself", async () => {
  await using simulation = await Simulation.start();
  const scenario = await start(simulation, generate("one"), chart());
  await scenario.apply("shop", chart({ generatedBy: "shop" }));
  await scenario.expect(/RenderFailed: .* it names this Release/, "one");
  await assert.rejects(scenario.apply("shop", chart({ clusterNamespace: undefined })), /clusterNamespace is not/);
});

Deno.test("a value follows the generated name, and the previous object stays while a deployed Render has its name", async () => {
  await using simulation = await Simulation.start();
  const scenario = new Scenario(simulation);
  const child = chart({ useName: true, targetPath: "value" });
  await scenario.push(generate("one"));
  await scenario.apply("apps", from("apps"));
  await scenario.apply("shop", child);
  const [first] = await scenario.listGenerated();
  await scenario.expect(/^True/, first!);

  await scenario.apply("shop", { ...child, suspend: true });
  await scenario.push(generate("two"));
  await simulation.runFor(2 * MINUTE);
  const both = await scenario.listGenerated();
  assert.equal(both.length, 2);
  // After a restart, the controller may first report that the paused Release could take the object over.
  assert.match(
    await readCondition(simulation, "Applied", "apps"),
    /^True.*Release (shop uses it|default\/shop to take)/,
  );

  const second = both.find((name) => name !== first)!;
  await scenario.apply("shop", child);
  await scenario.expect(/^True/, first!, second);
  await simulation.runFor(6 * MINUTE);
  assert.deepEqual(await scenario.listGenerated(), [second]);
  await assert.rejects(scenario.apply("shop", chart({ useName: true })), /useName needs/);
});

Deno.test("a variable follows the name of a generated Secret", async () => {
  await using simulation = await Simulation.start();
  const scenario = new Scenario(simulation);
  const variablesFrom = [{ ...FROM, kind: "Secret", useName: true, variable: "NAME" }];
  const plain = { "plain/web.yaml": configMap("web", { value: "${NAME}" }, NS) };
  await scenario.push({ ...generate("one", {}, "secretGenerator"), ...plain });
  await scenario.apply("apps", from("apps"));
  await scenario.apply("shop", { ...from("plain"), render: { substitute: { variablesFrom } } });
  const { items: [secret] } = await simulation.targetClient.list(SECRETS, { namespace: NS });
  await scenario.expect(/^True/, secret!.metadata.name);
});

Deno.test("a Release waits until another tool has applied new data under the same name", async () => {
  await using simulation = await Simulation.start();
  const scenario = new Scenario(simulation);
  const unhashed = (value: string) => generate(value, { generatorOptions: { disableNameSuffixHash: true } });
  await scenario.push(unhashed("one"));
  await scenario.apply("apps", { ...from("apps"), observeOnly: true });
  await scenario.applyObserved();
  await scenario.apply("shop", chart());
  await scenario.expect(/^True/, "one");
  await scenario.push(unhashed("two"));
  await scenario.expect(/WaitingForDependency: .* does not have the data that Release apps has rendered/, "one");
  await scenario.applyObserved();
  await scenario.expect(/^True/, "one", "two");
});

Deno.test("a generator that waits for its reader reports a cycle", async () => {
  await using simulation = await Simulation.start();
  const scenario = await start(simulation, generate("one"), chart());
  for (const order of [{ dependsOn: [{ name: "shop" }] }, { clusterWave: 1 }]) {
    await scenario.apply("apps", { ...from("apps"), ...order });
    assert.match(
      await readCondition(simulation, "Applied", "apps"),
      /DependencyCycle: .* apps -> shop.* -> apps \(through generatedBy\)/,
    );
  }
});

Deno.test("a ReleaseSet with generatedBy is rejected", async () => {
  await using simulation = await Simulation.start();
  const { cluster: _, ...spec } = chart();
  const apply = (fields: object) =>
    simulation.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { namespace: NS, name: "shop" },
      spec: { clusters: { names: ["c1"] }, ...fields },
    });
  await assert.rejects(apply({ template: { spec } }), /valuesFrom\[0\].generatedBy: Forbidden/);
  const override = { clusters: { names: ["c1"] }, spec: { render: { substitute: { variablesFrom: [FROM] } } } };
  await assert.rejects(
    apply({ template: { spec: { source: spec.source } }, overrides: [override] }),
    /variablesFrom\[0\].generatedBy: Forbidden/,
  );
});
