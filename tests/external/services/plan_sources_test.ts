/** What a plan fetches and what it does not, with the real source controllers, git and HTTP servers. @module */
import assert from "node:assert/strict";
import type { EditedSources, OpenChange, PlanSide, SourceObject } from "../../../controllers/sources/plan/mod.ts";
import { getSourceArtifact, getSourceObject } from "../../../shared/hub/source_use/mod.ts";
import {
  API_VERSION,
  GIT_REPOSITORIES,
  GRANTS,
  HELM_REGISTRIES,
  OCI_REGISTRIES,
  type Release,
  SECRETS,
} from "../../../shared/api/mod.ts";
import type { Resource } from "../../../shared/kube/client/mod.ts";
import { eventually, FakeRegistry } from "../../support/base/mod.ts";
import { GitFixture } from "../../support/git/fixture.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { PlanProcess } from "../../support/sources/plan_sources.ts";
import { readArtifact } from "../../support/sources/read_artifact.ts";
import { RemoteServers } from "../../support/sources/remotes.ts";
import { NS, startSystem, type System } from "../../harness/system.ts";

const CONFIG_MAP = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: web, namespace: default}\n";
const chart = (repository: string, version: string): Record<string, string> => ({
  "web/Chart.yaml": JSON.stringify({
    apiVersion: "v2",
    name: "web",
    version: "1.0.0",
    dependencies: [{ name: "db", repository, version }],
  }),
});
const kustomization = (url: string): Record<string, string> => ({
  "web/kustomization.yaml": `resources: ["${url}"]\n`,
});

function createRelease(source: object = { git: { repository: "apps", path: "web" } }, namespace = NS): Release {
  return { metadata: { name: "web", namespace }, spec: { source, render: { type: "Auto" } } } as Release;
}

/** Creates a source and waits for its first fetch. */
async function addSource(system: System, resource: Resource, name: string, spec: object): Promise<SourceObject> {
  const metadata = { name, namespace: NS };
  await system.apply(resource, {
    apiVersion: API_VERSION,
    kind: resource.kind,
    metadata,
    spec: { interval: "1h", ...spec },
  });
  return await eventually(async () => {
    const source = await system.client.get<SourceObject>(resource, metadata);
    return source.status?.conditions || source.spec.suspend ? source : undefined;
  }, { timeout: 60_000 });
}

async function addApps(system: System, files: Record<string, string> = { a: "1" }): Promise<SourceObject> {
  await system.repository.commit(files);
  return await addSource(system, GIT_REPOSITORIES, "apps", { url: system.repository.url, ref: { branch: "main" } });
}

async function addLogin(system: System): Promise<object> {
  const stringData = { username: "ci", password: "test" };
  await system.apply(SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "login", namespace: NS },
    stringData,
  });
  return { name: "login" };
}

/** @throws AssertionError with the reason if the source is not fetched */
async function resolve(
  change: OpenChange,
  release = createRelease(),
  edited?: EditedSources,
  side: PlanSide = "merged",
) {
  const sources = await change.resolve(release, side, edited);
  if ("notFetched" in sources) assert.fail(sources.notFetched);
  const versions = getSourceObject(sources, release)?.status?.dependencies?.map(({ version }) => version);
  return { ...sources, versions, artifact: getSourceArtifact(release, sources)! };
}

Deno.test("every GitRepository on the branch receives the merge, with its own filters and credentials", async () => {
  await using servers = await RemoteServers.start({ user: "ci", password: "test" });
  await using system = await startSystem({ clusters: [] });
  const commit = await servers.repository.commit({ a: "1", b: "1" });
  await servers.repository.git("branch", "stable");
  const spec = { url: servers.gitUrl, ref: { branch: "main" }, secretRef: await addLogin(system) };
  const variants = {
    apps: {},
    alias: { url: servers.repository.url, secretRef: undefined },
    anonymous: { secretRef: undefined },
    filtered: { url: `${servers.gitUrl}.git`, ref: undefined, include: ["b"] },
    suspended: { ref: undefined, suspend: true },
    stable: { ref: { branch: "stable" } },
    fixed: { ref: { commit } },
  };
  for (const [name, variant] of Object.entries(variants)) {
    await addSource(system, GIT_REPOSITORIES, name, { ...spec, ...variant });
  }
  const stored = (await system.client.list(GIT_REPOSITORIES)).items;
  await using process = new PlanProcess(system);
  const change = await process.open({ a: "2", b: "2" });
  assert.deepEqual(
    [...change.repositories.keys()],
    ["alias", "anonymous", "apps", "filtered", "suspended"].map((name) => `${NS}/${name}`),
  );
  const use = (repository: string) => resolve(change, createRelease({ git: { repository, path: "." } }));
  const read = async (name: string) => await readArtifact(process.artifacts, (await use(name)).artifact);
  assert.deepEqual(await read("apps"), { a: "2", b: "2" });
  assert.deepEqual(await read("alias"), { a: "2", b: "2" });
  assert.match((await use("alias")).holds.join(), /has another URL/);
  assert.deepEqual(await read("filtered"), { b: "2" });
  assert.deepEqual(await read("stable"), { a: "1", b: "1" });
  assert.deepEqual((await use("suspended")).holds, ["GitRepository default/suspended is suspended (spec.suspend)"]);
  await assert.rejects(use("anonymous"), /GitRepository default\/anonymous: .*authentication/);
  assert.deepEqual((await system.client.list(GIT_REPOSITORIES)).items, stored);
});

Deno.test("new versions come from existing registries, once each, together with the merged values", async () => {
  await using charts = await ChartRepository.start({ login: { username: "ci", password: "test" } });
  await using registry = await FakeRegistry.start();
  await using system = await startSystem({ clusters: [] });
  await charts.add("db", "2.0.0");
  await registry.pushFiles("app", "v2", { a: "oci" });
  await addApps(system);
  await addSource(system, HELM_REGISTRIES, "charts", { url: charts.url, secretRef: await addLogin(system) });
  await addSource(system, OCI_REGISTRIES, "oci", { url: registry.url, insecure: true });
  await using process = new PlanProcess(system);
  const change = await process.open({ a: "2" });
  const useChart = (version: string) => {
    const release = createRelease({ chart: { registry: "charts", name: "db", version } });
    Object.assign(release.spec.render, { helm: { valuesRepository: "apps" } });
    return resolve(change, release);
  };
  const [{ artifact, repositories }] = await Promise.all([useChart("2.0.0"), useChart("2.0.0")]);
  assert.match((await readArtifact(process.artifacts, artifact))["Chart.yaml"]!, /version: 2.0.0/);
  assert.deepEqual(await readArtifact(process.artifacts, repositories.get(`${NS}/apps`)!.status!.artifact!), {
    a: "2",
  });
  assert.equal(charts.served.filter((path) => path.endsWith(".tgz")).length, 1);
  await assert.rejects(useChart("3.0.0"), /HelmRegistry default\/charts: .*3\.0\.0/);
  const oci = await resolve(
    change,
    createRelease({ oci: { registry: "oci", repository: "app", tag: "v2", path: "." } }),
  );
  assert.deepEqual(await readArtifact(process.artifacts, oci.artifact), { a: "oci" });
});

Deno.test("a dependency's range is resolved again only if the chart changes, and a new address is not contacted", async () => {
  await using charts = await ChartRepository.start();
  await using other = await ChartRepository.start();
  await using system = await startSystem();
  await charts.add("db", "1.0.0", { "templates/a.yaml": CONFIG_MAP });
  const registry = await addSource(system, HELM_REGISTRIES, "charts", { url: charts.url });
  await addApps(system, chart(charts.url, "1.x"));
  await system.addRelease("web");
  const release = await system.untilRolledOut("web");
  await charts.add("db", "1.1.0");
  await using process = new PlanProcess(system);
  assert.deepEqual((await resolve(await process.open({ a: "1" }), release)).versions, ["1.0.0"]);
  const change = await process.open({ "web/values.yaml": "a: 1" });
  assert.deepEqual((await resolve(change, release, undefined, "base")).versions, ["1.0.0"]);
  assert.deepEqual((await resolve(change, release)).versions, ["1.1.0"]);

  const moved = new Map([[`HelmRegistry ${NS}/charts`, {
    ...registry,
    spec: { ...registry.spec, url: other.url },
  }]]) as EditedSources;
  for (const edited of [undefined, moved]) {
    await assert.rejects(resolve(await process.open(chart(other.url, "1.0.0")), release, edited), /does not contact/);
  }
  await assert.rejects(resolve(await process.open(chart("@charts", "1.0.0")), release, moved), /HelmRegistry/);
  assert.deepEqual(other.authorizations, []);
  const file = await process.open({ "new/kustomization.yaml": `resources: [${charts.url}/a.yaml]` });
  await assert.rejects(resolve(file, createRelease({ git: { repository: "apps", path: "new" } })), /does not contact/);
});

Deno.test("a remote base is fetched at a new ref, but neither it nor its submodules can add an address", async () => {
  await using servers = await RemoteServers.start();
  await using bases = await GitFixture.create();
  await using system = await startSystem();
  const lib = { url: "../lib.git", commit: await bases.createSibling("lib", { a: "1" }) };
  await bases.submodules({ lib });
  const first = await bases.commit({ ...kustomization("a.yaml"), "web/a.yaml": CONFIG_MAP });
  await addSource(system, GIT_REPOSITORIES, "bases", { url: bases.url });
  await addApps(system, kustomization(`${bases.url}//web?ref=${first}`));
  await system.addRelease("web");
  await system.untilRolledOut("web");
  await using process = new PlanProcess(system);
  const use = async (url: string) => await resolve(await process.open(kustomization(url)));
  const second = await bases.commit({ b: "1" });
  assert.deepEqual((await use(`${bases.url}//web?ref=${second}`)).versions, [second]);

  for (const url of [`${servers.gitUrl}//web`, `${servers.gitUrl}/web`, servers.serve("a.yaml", CONFIG_MAP)]) {
    await assert.rejects(use(url), /does not contact http:/);
    await assert.rejects(
      use(`${bases.url}//web?ref=${await bases.commit(kustomization(url))}`),
      /does not contact http:/,
    );
  }
  await bases.submodules({ lib: { ...lib, url: servers.gitUrl } });
  await assert.rejects(
    use(`${bases.url}//web?ref=${await bases.commit({})}`),
    /Submodule "lib": A plan does not contact/,
  );
  assert.deepEqual([servers.git.requests, servers.charts.authorizations], [[], []]);
  await assert.rejects(
    use(`${system.repository.url}//web?ref=main`),
    /follows the branch that the change is merged into/,
  );
});

Deno.test("an edited GitRepository is fetched with another ref or filter, but not with another URL or Secret", async () => {
  await using servers = await RemoteServers.start();
  await using system = await startSystem({ clusters: [] });
  const commit = await system.repository.commit({ a: "0" });
  const apps = await addApps(system, { a: "1", b: "1" });
  await using process = new PlanProcess(system);
  const change = await process.open({ a: "2" });
  const read = async (spec: object, side?: PlanSide) => {
    const edited = new Map([[`GitRepository ${NS}/apps`, {
      ...apps,
      spec: { ...apps.spec, ...spec },
    }]]) as EditedSources;
    return await readArtifact(process.artifacts, (await resolve(change, undefined, edited, side)).artifact);
  };
  assert.deepEqual(await read({ interval: "5m" }), { a: "2", b: "1" });
  assert.deepEqual(await read({ exclude: ["b"] }), { a: "2" });
  assert.deepEqual(await read({ ref: { commit } }), { a: "0" });
  assert.deepEqual(await read({ ref: { commit } }, "base"), { a: "1", b: "1" });
  await assert.rejects(read({ url: servers.gitUrl }), /does not fetch it/);
  await assert.rejects(read({ secretRef: await addLogin(system) }), /does not fetch it/);
  await assert.rejects(read({ ref: { commit }, suspend: true }), /suspended/);
  assert.deepEqual(servers.git.requests, []);
  assert.equal(
    await change.getRepository(`${NS}/apps`, "merged", new Map([[`GitRepository ${NS}/apps`, null]])),
    undefined,
  );
});

Deno.test("another namespace reaches only the sources that it is granted", async () => {
  await using charts = await ChartRepository.start();
  await using system = await startSystem({ clusters: [] });
  await charts.add("db", "1.0.0");
  await addApps(system);
  await addSource(system, HELM_REGISTRIES, "charts", { url: charts.url });
  const spec = { namespaces: ["team"], sources: [{ kind: "GitRepository", name: "apps" }] };
  await system.apply(GRANTS, {
    apiVersion: API_VERSION,
    kind: "Grant",
    metadata: { name: "team", namespace: NS },
    spec,
  });
  await using process = new PlanProcess(system);
  await assert.rejects(process.open({}, "other"), /No Grant allows namespace other/);
  const change = await process.open(chart("@charts", "1.0.0"), "team");
  const use = (source: object) => resolve(change, createRelease({ namespace: NS, ...source }, "team"));
  await assert.rejects(use({ chart: { registry: "charts", name: "db", version: "1.0.0" } }), /No Grant/);
  await assert.rejects(use({ git: { repository: "apps", path: "web" } }), /No Grant/);
  assert.ok(!charts.served.some((path) => path.endsWith(".tgz")));
  assert.deepEqual((await resolve(change)).versions, ["1.0.0"]);

  // Once a reviewed commit uses the registry, a change may select another version.
  await system.repository.commit(chart("@charts", "1.0.0"));
  await system.addRepository();
  await system.addRelease("web");
  await charts.add("db", "2.0.0");
  const release = createRelease({ namespace: NS, git: { repository: "apps", path: "web" } }, "team");
  const bumped = await eventually(async () => {
    const change = await process.open(chart("@charts", "2.0.0"), "team");
    return "notFetched" in await change.resolve(release, "merged") ? undefined : change;
  }, { timeout: 60_000 });
  assert.deepEqual((await resolve(bumped, release)).versions, ["2.0.0"]);
});

Deno.test("artifacts stay while their plan runs, and are pruned after it or after a restart", async () => {
  await using system = await startSystem({ clusters: [] });
  await addApps(system);
  const untilPruned = ({ clock, artifacts }: PlanProcess, digest = "") =>
    eventually(() => clock.advance(600_001).then(async () => !await artifacts.has(digest)), {
      timeout: 60_000,
      every: 100,
    });
  await using process = new PlanProcess(system);
  const running = await resolve(await process.open({ a: "running" }));
  const finished = await process.open({ a: "finished" });
  const { artifact } = await resolve(finished);
  finished.close();
  await untilPruned(process, artifact.digest);
  assert.deepEqual(await readArtifact(process.artifacts, running.artifact), { a: "running" });
  await process[Symbol.asyncDispose]();
  await using restarted = new PlanProcess(system, process.clock);
  await untilPruned(restarted, running.artifact.digest);
});
