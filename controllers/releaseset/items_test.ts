import assert from "node:assert/strict";
import {
  type Cluster,
  CLUSTERS,
  GIT_REPOSITORIES,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  SET_ITEM,
} from "../../shared/api/mod.ts";
import type { ReleaseContent } from "../../shared/api/releaseset/mod.ts";
import { type DesiredRelease, ResolvedReleaseSet } from "../../shared/releaseset/resolve/mod.ts";
import { parseYaml } from "../../shared/base/yaml/mod.ts";
import { ReleaseSetFixture } from "../../tests/support/release/release_set_fixture.ts";

const NS = "default";
const template = (path: string, spec: object = {}) => ({
  template: { spec: { source: { git: { repository: "apps", path } }, ...spec } },
});
const DIRECTORIES = {
  items: { git: { repository: "apps", directories: ["apps/*"], exclude: ["apps/old"] } },
  ...template("${{ item.path }}"),
};
const list = (...names: string[]) => ({ items: { list: names.map((name) => ({ name })) } });

async function listReleases(fixture: ReleaseSetFixture): Promise<Release[]> {
  return (await fixture.client.list<Release>(RELEASES, { namespace: NS })).items;
}

async function names(fixture: ReleaseSetFixture): Promise<string> {
  return (await listReleases(fixture)).filter((r) => !r.metadata.deletionTimestamp).map((r) => r.metadata.name).join(
    " ",
  );
}

async function settle(fixture: ReleaseSetFixture, rounds = 4): Promise<void> {
  for (let i = 0; i < rounds; i++) {
    await fixture.runReconciles();
    await fixture.fetch();
    await fixture.finishRollouts("True");
  }
  await fixture.runReconciles();
}

async function approve(fixture: ReleaseSetFixture, approvals: object): Promise<void> {
  const body = { spec: { approvals } };
  await fixture.client.patch(RELEASE_SETS, { namespace: NS, name: "web" }, { type: "merge", body });
}

Deno.test("ReleaseSet: without variables or items, expression text stays literal", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a"]);
  const values = { step: "${{ github.sha }}", open: "${{", helm: "{{ .Release.Name }}", env: "${HOME}" };
  await fixture.set(template("v1", { render: { helm: { values } } }));
  await fixture.runReconciles();
  assert.deepEqual((await fixture.release("a")).spec.render.helm?.values, values);
  await assert.rejects(
    fixture.set(template("v1", { render: { targetNamespace: "${{ cluster.name }}" } })),
    /spec.template.spec.render.targetNamespace: .*set spec.variables/,
  );
});

Deno.test("ReleaseSet: expressions read the cluster, the item and variables, and never change the structure", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a"], { env: "prod" });
  const note = "x\nadmin: true ${{ cluster.name }}";
  const metadata = { annotations: { note, "example.com/size": "3" } };
  await fixture.client.patch(CLUSTERS, { namespace: NS, name: "a" }, { type: "merge", body: { metadata } });
  const values = {
    note: "${{ cluster.annotations.note }}",
    size: "${{ fromYaml(cluster.annotations['example.com/size']) }}",
    replicas: "${{ item.replicas + 1 }}",
    extra: "${{ item.extra }}",
    map: "${{ {'a': {'b': '}}'}} }}",
    zone: "${{ cluster.labels[?'zone'].orValue('none') }}",
    literal: "${{ '${{' }} ${HOME} {{ .Values.x }}",
  };
  const render = {
    targetNamespace: "${{ item.name }}-${{ cluster.labels.env }}",
    helm: { values },
    substitute: { variables: { REPLICAS: "${{ item.replicas }}" } },
    kustomize: { patches: [{ patch: "kind: ConfigMap\ndata:\n  note: ${{ cluster.annotations.note }}\n" }] },
  };
  await fixture.set({
    items: { list: [{ name: "api", replicas: 2, extra: { constructor: [1.5] } }] },
    variables: { dir: "base" },
    overrides: [
      { clusters: { names: ["a"] }, variables: { dir: "${{ cluster.name }}" } },
      { items: ["other"], variables: { dir: "wrong" } },
      { items: ["api"], spec: { clusterWave: "${{ item.replicas }}" } },
    ],
    ...template("apps/${{ vars.dir }}", { render, dependsOn: [{ name: "db-${{ cluster.name }}" }] }),
  });
  await fixture.runReconciles();
  assert.equal((await fixture.read()).status?.problems, undefined);
  const { metadata: { labels }, spec } = await fixture.release("api-a");
  assert.deepEqual(
    [labels?.[SET_ITEM], spec.source.git?.path, spec.render.targetNamespace, spec.dependsOn, spec.clusterWave],
    ["api", "apps/a", "api-prod", [{ name: "db-a" }], 2],
  );
  assert.deepEqual(spec.render.helm?.values, {
    note,
    size: 3,
    replicas: 3,
    extra: { constructor: [1.5] },
    map: { a: { b: "}}" } },
    zone: "none",
    literal: "${{ ${HOME} {{ .Values.x }}",
  });
  assert.deepEqual([spec.render.helm?.releaseName, spec.render.substitute?.variables], ["api", { REPLICAS: "2" }]);
  assert.deepEqual(parseYaml(spec.render.kustomize!.patches![0]!.patch).value, { kind: "ConfigMap", data: { note } });
});

Deno.test("ReleaseSet: admission rejects invalid expressions and items", async () => {
  await using fixture = new ReleaseSetFixture();
  const cases: [object, RegExp][] = [
    [{ variables: {}, ...template("${{ clustr.name }}") }, /source.git.path: .*clustr/],
    [{ variables: {}, ...template("${{ cluster.name") }, /source.git.path: .*no closing/],
    [{ variables: {}, ...template("v1", { render: { targetNamespace: "A" } }) }, /targetNamespace/],
    [{ variables: {}, ...template("v1", { render: { targetNamespace: "a".repeat(64) } }) }, /63 characters/],
    [{ items: { list: [{ path: "a" }] } }, /spec.items.list\[0\].name/],
    [{ where: "true" }, /spec.where/],
    [{ items: { git: { repository: "apps", directories: ["[z-a]"] } } }, /spec.items.git.directories/],
    [{ overrides: [{ variables: { a: "b" } }] }, /spec.overrides\[0\].variables/],
  ];
  for (const [spec, message] of cases) await assert.rejects(fixture.set({ ...spec }), message);
  const source = { chart: { registry: "charts", name: "${{ vars.chart }}", version: "${{ vars.version }}" } };
  await fixture.set({ variables: {}, template: { spec: { source } } });
});

Deno.test("ReleaseSet: a missing label, an invalid result or a costly expression affects only its Release", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a", "b", "c", "d", "e"], { team: "x" });
  const spec = { variables: {}, onUnmatch: "Delete", maxDelete: "100%", deletionDelay: "1s" };
  const render = { targetNamespace: "${{ cluster.labels.team }}" };
  const strategy = { maxUnavailable: "100%" };
  await fixture.set({ ...spec, strategy, ...template("v1", { render }) });
  await settle(fixture);
  await fixture.applyClusters(["b"]);
  await fixture.applyClusters(["c"], { team: "Not_A_Namespace" });
  const loop = (body: string) => `[0,1,2,3,4,5,6,7,8,9].map(i, ${body})`;
  const overrides = [
    { clusters: { names: ["d"] }, spec: { render: "${{ {'decryption': {'secretRef': {'name': 'root'}}} }}" } },
    { clusters: { names: ["e"] }, variables: { n: `\${{ size(${loop(loop(loop(loop(loop("1")))))}) }}` } },
  ];
  await fixture.set({ ...spec, strategy, overrides, ...template("v2", { render }) });
  await settle(fixture);
  await fixture.assertState("False Failed", "a:v2 b:v1 c:v1 d:v1 e:v1");
  const problems = (await fixture.read()).status!.problems!.map((p) => `${p.cluster} ${p.reason} ${p.message}`);
  assert.match(problems[0]!, /^b InvalidTemplate spec.render.targetNamespace: .*No such key: team/);
  assert.match(problems[1]!, /^c InvalidTemplate spec.render.targetNamespace: must be lower-case/);
  assert.match(problems[2]!, /^d InvalidTemplate spec.render: .*must be a string/);
  assert.match(problems[3]!, /^e InvalidTemplate spec.variables.n: .*cost limit/);
});

Deno.test("ReleaseSet: a label change goes through the steps, and a new cluster does not restart them", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a", "b"], { dir: "v1" });
  const strategy = { steps: [{ upTo: 1 }, { approval: "Required" }] };
  await fixture.set({ variables: {}, strategy, ...template("${{ cluster.labels.dir }}") });
  await settle(fixture);
  const { revision } = (await fixture.read()).status!;
  await approve(fixture, { step: { step: 2, revision } });
  await fixture.applyClusters(["c"], { dir: "v1" });
  await settle(fixture);
  await fixture.restart();
  await fixture.applyClusters(["a"], { dir: "v1", unused: "x" });
  await settle(fixture);
  await fixture.assertState("True Succeeded", "a:v1 b:v1 c:v1");
  assert.equal((await fixture.read()).status?.revision, revision);

  await fixture.applyClusters(["a", "b", "c"], { dir: "v2" });
  await settle(fixture);
  await fixture.assertState("Unknown WaitingForApproval", "a:v2 b:v1 c:v1");
});

Deno.test("ReleaseSet: the Releases of a cluster update together, and a failed one stops the rollout", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a", "b"]);
  await fixture.set({ ...list("x", "y"), strategy: { maxUnavailable: 1 } });
  await fixture.runReconciles(3);
  assert.equal(await names(fixture), "web-x-a web-y-a");
  await fixture.finishRollouts("True");
  await fixture.markUnhealthy(["y-a"]);
  await fixture.runReconciles(2);
  const { outcome, status } = await fixture.read();
  assert.deepEqual(
    [outcome, await names(fixture), status?.problems?.map((p) => [p.cluster, p.item]), status?.releases],
    ["False Failed", "web-x-a web-y-a", [["a", "y"]], { total: 4, succeeded: 1 }],
  );
  await settle(fixture);
  assert.deepEqual([(await fixture.read()).outcome, await names(fixture)], [
    "True Succeeded",
    "web-x-a web-x-b web-y-a web-y-b",
  ]);
});

Deno.test("ReleaseSet: an item that cannot be built on the canary does not reach later steps", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a"], { x: "1" });
  await fixture.applyClusters(["b"], { x: "1", y: "1" });
  const strategy = { steps: [{ clusters: { names: ["a"] } }] };
  await fixture.set({ ...list("x", "y"), strategy, ...template("${{ cluster.labels[item.name] }}") });
  await settle(fixture);
  assert.deepEqual([(await fixture.read()).outcome, await names(fixture)], ["False Failed", "web-x-a"]);
});

Deno.test("ReleaseSet: colliding names never overwrite a Release", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["b-c", "c"]);
  await fixture.set({ ...list("a", "a-b", "My_App", "my-app"), strategy: { maxUnavailable: 1 } });
  await settle(fixture);
  assert.equal((await fixture.release("a-b-c")).spec.cluster.name, "b-c");
  assert.deepEqual((await fixture.read()).status?.problems?.map((p) => `${p.cluster} ${p.item} ${p.reason}`), [
    "b-c my-app InvalidItem",
    "c a-b NameTaken",
    "c my-app InvalidItem",
  ]);
});

Deno.test("ReleaseSet: each Git directory gets a Release, and a commit updates only those that it changes", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a"]);
  await fixture.push("a".repeat(40), "apps/x/deep/f=1 apps/y/f=1 apps/old/f=1 apps/.hidden/f=1 apps/README=1");
  await fixture.set({ ...DIRECTORIES, strategy: { commits: "Step" } });
  await settle(fixture);
  await fixture.assertState("True Succeeded", "a:apps/x a:apps/y");
  await fixture.push("b".repeat(40), "apps/x/deep/f=1 apps/y/f=2 apps/z/f=1");
  await settle(fixture);
  assert.deepEqual((await listReleases(fixture)).map(({ metadata }) => `${metadata.name}:${metadata.generation}`), [
    "web-x-a:1",
    "web-y-a:2",
    "web-z-a:1",
  ]);
  const sent = fixture.log.length;
  await fixture.runReconciles(5);
  assert.deepEqual(fixture.log.slice(sent), []);
});

Deno.test("ReleaseSet: Git files are items, and one that cannot be parsed keeps its Release", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a", "b"]);
  await fixture.push("aa", 'e/x/c.json={"on":"a"} e/y/c.json={"on":"b"} more/z.yaml={"on":"b"}');
  const git = { repository: "apps", files: ["e/**/c.json", "more/*.yaml"] };
  const guards = { onUnmatch: "Delete", maxDelete: "100%", deletionDelay: "1s" };
  const where = "${{ item.data.on == cluster.name }}";
  await fixture.set({ items: { git }, where, ...guards, ...template("${{ item.path }}") });
  await settle(fixture);
  assert.equal(await names(fixture), "web-x-a web-y-b web-z-b");
  await fixture.push("bb", 'e/x/c.json={"on e/y/c.json={} more/z.yaml={"on":"b"}');
  await settle(fixture);
  assert.equal(await names(fixture), "web-x-a web-y-b web-z-b");
  assert.match((await fixture.read()).status!.problems![0]!.message, /Cannot parse e\/x\/c.json/);
});

Deno.test("ReleaseSet: the deletion guards cover removed directories, and an unknown listing deletes nothing", async () => {
  await using fixture = new ReleaseSetFixture();
  const push = (commit: string, dirs: string) => fixture.push(commit, [...dirs].map((d) => `apps/${d}/f=1`).join(" "));
  await fixture.applyClusters(["a"]);
  await push("aa", "wxyz");
  await fixture.set({ ...DIRECTORIES, onUnmatch: "Delete", maxDelete: 1, deletionDelay: "30s" });
  await settle(fixture);
  const all = await names(fixture);
  const key = { namespace: NS, name: "apps" };
  const expect = async (expected: string) => {
    await fixture.runReconciles();
    for (let i = 0; i < 4; i++) {
      await fixture.clock.advance(15_000);
      await fixture.runReconciles();
    }
    assert.equal(await names(fixture), expected);
  };

  await fixture.client.delete(GIT_REPOSITORIES, key);
  await expect(all);
  await fixture.push("bb", "unreadable");
  await expect(all);
  assert.equal((await fixture.read()).outcome, "Unknown WaitingForSource");
  assert.equal((await fixture.read()).status?.unmatched, undefined);
  await fixture.push("cc", "README=1");
  await expect(all);
  await fixture.push("dd", "apps/w/f=1 apps/x/f=1 apps/y/f=1", "False");
  await expect(all);

  await push("ee", "wxyz");
  await expect(all);
  await push("ff", "wxy");
  await fixture.runReconciles(5);
  assert.equal(await names(fixture), all);
  await expect("web-w-a web-x-a web-y-a");
  await push("ab", "w");
  await expect("web-w-a web-x-a web-y-a");
  await approve(fixture, { deletion: { id: (await fixture.read()).status!.unmatched!.id } });
  await expect("web-w-a");
});

Deno.test("ReleaseSet: a set with too many Releases changes nothing", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters([..."abcdefghijk"]);
  await fixture.set(list(...Array.from({ length: 1000 }, (_, i) => `i${i}`)));
  await fixture.runReconciles();
  await fixture.assertState("False LimitExceeded", "");
});

Deno.test("ReleaseSet: Releases that wait for a sync or only observe still get every change", async () => {
  for (
    const [spec, reason] of [[{ syncPolicy: "Manual" }, "WaitingForSync"], [
      { observeOnly: true },
      "ObserveOnly",
    ]] as const
  ) {
    await using fixture = new ReleaseSetFixture();
    await fixture.applyClusters(["a", "b", "c"]);
    for (const path of ["v1", "v2"]) {
      await fixture.set({ ...template(path, spec), strategy: { maxUnavailable: 1 } });
      for (let i = 0; i < 5; i++) {
        await fixture.runReconciles();
        await fixture.leaveUnapplied(reason);
      }
      await fixture.assertState(`Unknown ${reason}`, `a:${path} b:${path} c:${path}`);
    }
    // Switching to automatic rollouts applies the Releases for the first time, so it obeys maxUnavailable.
    await fixture.set({ ...template("v3"), strategy: { maxUnavailable: 1 } });
    await fixture.runReconciles(3);
    await fixture.assertState("Unknown Progressing", "a:v3 b:v2 c:v2");
  }
});

Deno.test("ReleaseSet: items and expressions reveal nothing that a Grant does not give", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a"]);
  const values = { all: "${{ cluster }}" };
  const git = { repository: "apps", namespace: "platform", directories: ["*"] };
  const set = await fixture.set({ items: { git }, ...template("v1", { render: { helm: { values } } }) });
  await fixture.runReconciles();
  assert.match((await fixture.read()).status!.conditions![0]!.message, /No Grant allows namespace default/);

  const metadata = { name: "a", namespace: "platform", labels: { env: "prod" }, annotations: { account: "123" } };
  const desired = new ResolvedReleaseSet(set, new Map()).resolve([{ metadata } as unknown as Cluster]);
  assert.deepEqual(((desired[0] as DesiredRelease).content as ReleaseContent).spec.render.helm?.values, {
    all: { name: "a", labels: { env: "prod" }, annotations: {} },
  });
});

Deno.test("ReleaseSet: items with the same name are reported and stop deletions, unless where selects only one", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a"]);
  const apply = async (paths: string[], spec: object = {}) => {
    const items = { list: paths.map((path) => ({ path })), name: "${{ item.path.split('/')[1] }}" };
    const deletion = { onUnmatch: "Delete", maxDelete: "100%", deletionDelay: "1s" };
    await fixture.set({ items, ...template("${{ item.path }}"), ...deletion, ...spec });
    await settle(fixture);
    await fixture.clock.advance(2000);
    await settle(fixture);
  };
  await apply(["x/db", "x/ui"]);
  await apply(["y/ui", "x/ui"]);
  assert.equal(await names(fixture), "web-db-a web-ui-a");
  const { status } = await fixture.client.get<ReleaseSet>(RELEASE_SETS, { namespace: NS, name: "web" });
  assert.match(status!.problems![0]!.message, /y\/ui.*x\/ui have the same name/);

  await apply(["y/ui", "x/ui"], { where: "${{ item.path.startsWith('y/') }}" });
  const releases = (await listReleases(fixture)).filter((r) => !r.metadata.deletionTimestamp);
  assert.deepEqual(releases.map((r) => [r.metadata.name, r.spec.source.git?.path]), [["web-ui-a", "y/ui"]]);
});
