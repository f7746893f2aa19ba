import assert from "node:assert/strict";
import { kindDefinitions } from "../../../apiserver/convoy/mod.ts";
import { createApiHandler, inProcessTransport } from "../../../apiserver/generic/mod.ts";
import { MemoryStorage } from "../../../apiserver/storage/mod.ts";
import { API_VERSION, clusterKey, type Release, RELEASES, RENDERS, SECRETS } from "../../api/mod.ts";
import { type Metrics, systemClock } from "../../base/runtime/mod.ts";
import type { Target } from "../../cluster/target/mod.ts";
import { createKubeClient, failure, type InformerHandler, type Unstructured } from "../../kube/client/mod.ts";
import type { ArtifactStore } from "../../render/artifact/mod.ts";
import { getRender, putRender } from "../../render/pipeline/mod.ts";
import { Blocked } from "../common/mod.ts";
import { type Rendered, Renderer } from "./renderer.ts";

const configMap = (data: string) => `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: {${data}}\n`;
const LOOKUP = '{{ dig "data" "password" "" (lookup "v1" "Secret" "default" "db") | b64dec }}';
const CRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: owns.own.example}
spec: {group: own.example, scope: Namespaced, names: {kind: Own, plural: owns}, versions: [{name: v2, served: true}]}`;
const getData = ({ objects }: Rendered) => objects.find(({ data }) => data)!.data as Record<string, string>;

/** One Release of a chart with one template, and a target cluster that serves only Secrets. */
class Scenario {
  release!: Release;
  template = "";
  password = "first-password";
  apiVersions = ["v1"];
  kubeVersion = "v1.36.0";
  files: Record<string, string> = {};
  runs = 0;
  errorCode: number | undefined;
  readonly #api = createApiHandler({ kinds: kindDefinitions(), storage: new MemoryStorage() });
  readonly client = createKubeClient(inProcessTransport(this.#api, { name: "test", groups: ["system:masters"] }));
  renderer = this.#createRenderer();
  #count = 0;

  readonly #target = {
    client: {
      get: async (_: unknown, { name }: { name: string }) => {
        if (this.errorCode || name !== "db") throw failure(this.errorCode ?? 404, "InternalError", "the read failed");
        return { kind: "Secret", metadata: { name }, data: { password: btoa(this.password) } };
      },
      list: async () => ({ items: [] as Unstructured[] }),
      raw: async () => ({ resources: [] }),
    },
    resourceFor: async ({ kind }: { kind: string }) => kind === "Secret" ? SECRETS : undefined,
    capabilities: async () => ({ kubeVersion: this.kubeVersion, apiVersions: this.apiVersions }),
    invalidateDiscovery() {},
  } as unknown as Target;

  #createRenderer(): Renderer {
    const files = async ({ digest }: { digest: string }) =>
      Object.entries<string>(JSON.parse(digest))
        .map(([path, text]) => ({ path, read: async () => new TextEncoder().encode(text) }));
    const metrics = { counter: () => ({ inc: () => this.runs++ }) } as unknown as Metrics;
    return new Renderer({
      artifacts: { files } as unknown as ArtifactStore,
      metrics,
      client: this.client,
      clock: systemClock,
    });
  }

  async start(template: string): Promise<void> {
    Object.assign(this, { template, files: {}, apiVersions: ["v1"], password: "first-password", errorCode: undefined });
    this.release = await this.client.create<Release>(RELEASES, {
      apiVersion: API_VERSION,
      kind: "Release",
      metadata: { name: `web-${++this.#count}`, namespace: "team" },
      spec: { cluster: { name: "c1" }, source: { git: { repository: "apps", path: "." } } },
    } as unknown as Release);
    this.renderer.loader.evictCluster(clusterKey(this.release));
  }

  restart(): void {
    this.renderer.close();
    this.renderer = this.#createRenderer();
  }

  async tryRender(values = "", isClusterReplaced = false): Promise<Rendered | Blocked> {
    const chart = "{apiVersion: v2, name: web, version: 1.0.0}";
    const target = async () => this.#target;
    const digest = JSON.stringify({
      "Chart.yaml": chart,
      "templates/a.yaml": this.template,
      "values.yaml": values,
      ...this.files,
    });
    const source = { artifact: { digest, revision: "main", lastUpdateTime: "" }, path: ".", content: digest };
    const inputs = await this.renderer.loader.read(this.release, target, { refresh: true });
    assert.ok(!(inputs instanceof Blocked));
    return await this.renderer.render(this.release, source, { inputs, target, isClusterReplaced });
  }

  async render(values = "", isClusterReplaced = false): Promise<Rendered> {
    const rendered = await this.tryRender(values, isClusterReplaced);
    if (rendered instanceof Blocked) assert.fail(rendered.message);
    return rendered;
  }

  async store({ revision, objects, inputs, lookedUpSecrets, valuesDigest, rollout, digests }: Rendered) {
    const stored = await putRender(this.client, this.release, revision, objects, {
      inputs,
      lookedUpSecrets,
      valuesDigest,
    });
    return { ...stored, revision, time: "2026-01-01T00:00:00Z", rollout, inputs: digests };
  }

  async deploy(values = ""): Promise<Rendered> {
    const rendered = await this.render(values);
    const { renderRef } = rendered;
    const others = this.release.status?.renders?.filter((row) => row.renderRef !== renderRef) ?? [];
    this.release.status = { renderRef, renders: [...others, await this.store(rendered)] };
    return rendered;
  }

  async countRuns(values = ""): Promise<number> {
    this.runs = 0;
    await this.deploy(values);
    return this.runs;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.renderer.close();
    this.client.close();
    await this.#api.close();
  }
}

Deno.test("Renderer", async (t) => {
  await using scenario = new Scenario();

  await t.step("expired Renders and removed Releases are evicted from the caches", async () => {
    let handler: InformerHandler<Release> = {};
    const addHandler = (added: InformerHandler<Release>) => {
      handler = added;
      return () => {};
    };
    scenario.renderer.follow({ addHandler }, { addHandler: () => () => {} });
    await scenario.start(configMap('password: "{{ randAlphaNum 12 }}"'));
    const renders = [await scenario.deploy(), await scenario.deploy("a: 1")];
    const { client, release } = scenario;
    const findCached = () =>
      Promise.all(renders.map(({ renderRef }) => getRender(client, "team", renderRef).then(() => true, () => false)));
    await findCached();
    for (const { renderRef: name } of renders) await client.delete(RENDERS, { namespace: "team", name });
    handler.onUpdate!(release, { ...release, status: { renders: release.status!.renders!.slice(1) } });
    assert.deepEqual(await findCached(), [false, true]);
    handler.onDelete!(release);
    assert.deepEqual(await findCached(), [false, false]);
    assert.notEqual((await scenario.render("a: 1")).renderRef, renders[1]!.renderRef);
  });

  await t.step("a replaced Render leaves the cache, and is read from the store when it is needed", async () => {
    let handler!: InformerHandler<Release>;
    scenario.renderer.follow({ addHandler: (added) => (handler = added, () => {}) }, { addHandler: () => () => {} });
    await scenario.start(configMap('password: "{{ randAlphaNum 12 }}"'));
    const first = await scenario.deploy();
    const second = await scenario.deploy("a: 1");
    const { release, renderer } = scenario;
    const withApplied = ({ renderRef }: Rendered) => ({ ...release, status: { ...release.status, renderRef } });
    const load = async ({ renderRef }: Rendered) => (await renderer.loadContent(release, renderRef))!.objects;
    handler.onUpdate!(withApplied(first), withApplied(second));
    assert.equal(await load(second), second.objects);
    assert.notEqual(await load(first), first.objects);
    assert.deepEqual(await load(first), first.objects);
  });

  await t.step("generated values survive a restart, also in a Render that a pin replaced", async () => {
    await scenario.start(configMap('password: "{{ randAlphaNum 12 }}"'));
    const first = await scenario.deploy();
    const second = await scenario.deploy("a: 1");
    assert.notEqual(second.renderRef, first.renderRef);
    scenario.release.status!.renders!.reverse();
    scenario.restart();
    const [same, unpinned] = [await scenario.render(), await scenario.render("a: 1")];
    assert.deepEqual([same.objects, same.rollout], [first.objects, 1]);
    assert.deepEqual([unpinned.objects, unpinned.rollout], [second.objects, 2]);
  });

  await t.step("a changed looked-up object counts only when the inputs change, and stays masked", async () => {
    await scenario.start(configMap(`copy: "${LOOKUP}", v: "{{ .Values.v }}"`));
    const first = await scenario.deploy("v: a");
    assert.equal((await scenario.deploy("v: a # no effect")).renderRef, first.renderRef);
    scenario.password = "second-password";
    assert.equal((await scenario.render("v: a # no effect")).renderRef, first.renderRef);
    scenario.restart();
    const restarted = await scenario.render("v: a # no effect");
    assert.equal(restarted.renderRef, first.renderRef);
    const pinned = await scenario.renderer.load(
      scenario.release,
      scenario.release.status!.renders![0]!,
      {},
    ) as Rendered;
    for (const { mask } of [first, restarted, pinned]) assert.equal(mask("bad: first-password"), "bad: [redacted]");
    await scenario.deploy("v: b");
    assert.deepEqual(getData(await scenario.deploy("v: a")), { copy: "second-password", v: "a" });
  });

  await t.step("a Render that was held back is not deployed with stale lookups", async () => {
    scenario.release.status!.next = await scenario.store(await scenario.render("v: c"));
    scenario.password = "third-password";
    assert.deepEqual(getData(await scenario.render("v: c")), { copy: "third-password", v: "c" });
  });

  await t.step("a Render of version 0.1.0 stays active although its lookups found nothing", async () => {
    await scenario.start(configMap(`copy: "${LOOKUP}", v: "{{ .Values.v }}"`));
    scenario.errorCode = 404;
    const first = await scenario.deploy("v: a");
    scenario.errorCode = undefined;
    delete scenario.release.status!.renders![0]!.inputs;
    assert.equal((await scenario.render("v: a # changed without effect")).renderRef, first.renderRef);
    assert.deepEqual(getData(await scenario.render("v: b")), { copy: "first-password", v: "b" });
  });

  await t.step("only capabilities that affect the chart start a rollout", async () => {
    await scenario.start(
      configMap('key: "{{ uuidv4 }}", has: "{{ .Capabilities.APIVersions.Has "used.example/v1" }}"'),
    );
    const first = await scenario.deploy();
    scenario.apiVersions = ["v1", "unrelated.example/v1"];
    assert.equal((await scenario.deploy()).renderRef, first.renderRef);
    scenario.apiVersions = ["v1", "used.example/v1"];
    assert.equal(getData(await scenario.deploy()).has, "true");
  });

  await t.step("an install and each update take one engine run, unless the chart reads what differs", async () => {
    const cases: [string, number[]][] = [
      ["{{ .Release.Namespace }} {{/* Revision */}} {{ .Capabilities.APIVersions.Has `a/v1` }}", [1, 1, 1]],
      ["{{ .Release.Namespace }} {{ .Release.IsUpgrade }}", [2, 2, 1]],
      ["{{ .Release.Revision }}", [2, 2, 2]],
    ];
    for (const [template, expected] of cases) {
      await scenario.start(configMap(`a: "${template}", v: "{{ .Values.v }}"`));
      scenario.files = { "crds/a.yaml": CRD };
      const runs = [];
      for (const version of [1, 2, 3]) runs.push(await scenario.countRuns(`v: ${version}`));
      assert.deepEqual(runs, expected, template);
      assert.deepEqual(scenario.release.status!.renders!.map(({ rollout }) => rollout), [1, 2, 3]);
    }
  });

  await t.step("a new CRD renders only a chart that asked for it, also after a restart", async () => {
    for (const key of ["fixed", "{{ uuidv4 }}"]) {
      await scenario.start(configMap(`key: "${key}", has: "{{ .Capabilities.APIVersions.Has "a.example/v1/A" }}"`));
      await scenario.deploy();
      const status = structuredClone(scenario.release.status);
      scenario.apiVersions = ["v1", "a.example/v1", "a.example/v1/B"];
      scenario.restart();
      assert.equal(await scenario.countRuns(), 0);
      assert.deepEqual(scenario.release.status, status);
      scenario.apiVersions = ["v1", "a.example/v1/A"];
      assert.equal(getData(await scenario.deploy()).has, "true");
      scenario.apiVersions = ["v1"];
      assert.equal(getData(await scenario.deploy()).has, "false");
    }
  });

  await t.step("a chart follows the list of API versions, the Kubernetes version and its own CRD", async () => {
    const cases: [string, Partial<Scenario>, string[]][] = [
      ["len .Capabilities.APIVersions", { apiVersions: ["v1", "b/v1"] }, ["3", "4"]],
      [".Capabilities.KubeVersion.Minor", { kubeVersion: "v1.37.0" }, ["36", "37"]],
      // An existing CRD is not upgraded, so the version in crds/ will not be served.
      [".Capabilities.APIVersions.Has `own.example/v2`", { apiVersions: ["own.example/v1/Own"] }, ["true", "false"]],
    ];
    for (const [expression, change, expected] of cases) {
      await scenario.start(configMap(`a: "{{ ${expression} }}"`));
      scenario.files = { "crds/a.yaml": CRD };
      const before = await scenario.deploy();
      Object.assign(scenario, change);
      assert.deepEqual([before, await scenario.deploy()].map((rendered) => getData(rendered).a), expected);
    }
  });

  await t.step("a Render without a record of its reads stays active, and gets one with the next new CRD", async () => {
    for (const key of ["fixed", "{{ uuidv4 }}"]) {
      await scenario.start(configMap(`key: "${key}", has: "{{ .Capabilities.APIVersions.Has "a/v1" }}"`));
      const { renderRef } = await scenario.deploy();
      delete scenario.release.status!.renders![0]!.inputs!.read;
      const runs = [];
      for (const added of [[], ["b/v1"], ["c/v1"]]) {
        scenario.apiVersions = ["v1", ...added];
        runs.push(await scenario.countRuns());
      }
      assert.deepEqual([runs, scenario.release.status!.renderRef], [[0, 1, 0], renderRef]);
    }
  });

  await t.step("a value that only applies to upgrades starts a rollout after an install", async () => {
    await scenario.start(configMap('v: "{{ if .Release.IsUpgrade }}{{ .Values.v }}{{ end }}"'));
    const first = await scenario.deploy("v: a");
    assert.equal((await scenario.deploy("v: a # no effect")).renderRef, first.renderRef);
    assert.deepEqual(getData(await scenario.deploy("v: b")), { v: "b" });
  });

  await t.step("a replaced cluster gets an install with the same generated values", async () => {
    await scenario.start(configMap('key: "{{ uuidv4 }}", release: "{{ .Release.IsInstall }} {{ .Release.Revision }}"'));
    await scenario.deploy();
    const { key, release } = getData(await scenario.deploy("a: 1"));
    const again = await scenario.render("a: 1", true);
    assert.deepEqual([release, again.action, getData(again)], ["false 2", "Install", { key, release: "true 1" }]);
  });

  await t.step("a failed lookup fails the render and is retried; errors show no Secret data", async () => {
    await scenario.start(
      '{{ $p := (lookup "v1" "Secret" "default" "db").data.password }}{{ fail (cat $p (b64dec $p)) }}',
    );
    scenario.errorCode = 500;
    const failed = await scenario.tryRender() as Blocked;
    assert.match(failed.message, /cannot get Secret "db" in namespace "default": the read failed/);
    assert.ok(failed.reason === "RenderFailed" && failed.requeueAfter);
    scenario.errorCode = undefined;
    assert.match((await scenario.tryRender() as Blocked).message, /: \[redacted\] \[redacted\]$/);
  });

  await t.step("a restart does not replace a Render that was rolled back with new generated values", async () => {
    await scenario.start(configMap(`key: "{{ uuidv4 }}", copy: "${LOOKUP}", v: "{{ .Values.v }}"`));
    const good = await scenario.deploy("v: good");
    const { renderRef } = await scenario.deploy("v: bad");
    const status = scenario.release.status!;
    const remediation = { renderRef, inputs: "of an earlier version", rollback: { renderRef: good.renderRef } };
    Object.assign(status, { renderRef: good.renderRef, renders: status.renders!.toReversed(), remediation });
    scenario.restart();
    assert.equal((await scenario.render("v: bad")).renderRef, renderRef);
    assert.equal(getData(await scenario.render("v: fixed")).v, "fixed");
  });

  await t.step("an overlay that an earlier version ignored applies after the next spec change", async () => {
    await scenario.start("");
    const { release } = scenario;
    const digest = JSON.stringify({ "a.yaml": configMap("") });
    const source = { artifact: { digest, revision: "main", lastUpdateTime: "" }, path: ".", content: digest };
    const inputs = { values: [], variables: [], target: "" };
    const render = async (): Promise<Rendered> =>
      await scenario.renderer.render(release, source, {
        inputs,
        target: () => Promise.reject(new Error("unused")),
      }) as Rendered;
    release.spec.render.kustomize = { namePrefix: "x-" };
    release.status = { observedGeneration: 1 };
    const ignored = await render();
    assert.doesNotMatch(ignored.objects[0]!.metadata.name!, /^x-/);
    release.status = { observedGeneration: 1, renderRef: ignored.renderRef, renders: [await scenario.store(ignored)] };
    scenario.restart();
    const upgraded = await render();
    assert.equal(upgraded.renderRef, ignored.renderRef);
    assert.match(upgraded.notes!.join(), /render\.kustomize is ignored/);
    release.metadata.generation = 2;
    const applied = await render();
    assert.match(applied.objects[0]!.metadata.name!, /^x-/);
    assert.deepEqual(applied.notes, []);
  });

  await t.step("a lookup of a generated name terminates", async () => {
    await scenario.start(configMap('found: "{{ len (lookup "v1" "Secret" "default" (randAlpha 8)) }}"'));
    assert.deepEqual(getData(await scenario.render()), { found: "0" });
  });
});
