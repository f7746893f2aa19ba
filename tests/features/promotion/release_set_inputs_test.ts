/** A later step of a ReleaseSet gets exactly the inputs that the earlier step ran. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  FETCH_REQUESTED_AT,
  GIT_REPOSITORIES,
  HELM_REGISTRIES,
  type HelmRegistry,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  RENDERS,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { isCurrent } from "../../../shared/api/state/mod.ts";
import { ignoreNotFound, type KubeObject, type Resource } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { configMap } from "../../harness/manifests.ts";
import { CONFIG_MAPS, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { RESTART_MODE } from "../../harness/restarts.ts";

/** A set with the canary c1 and an approval before c2. It deploys a ConfigMap of its own name with a `version`. */
class Fleet {
  constructor(readonly system: System, readonly name: string) {}

  /** With restarts, the changes of concurrent scenarios could otherwise cancel a slow render at every attempt. */
  async awaitRenders(): Promise<void> {
    if (!RESTART_MODE) return;
    const isRendered = (release: Release): boolean => {
      const applied = findCondition(release.status?.conditions, "Applied");
      return isCurrent(applied, release) && applied?.reason !== "Progressing";
    };
    const list = async (): Promise<Release[]> => (await this.system.client.list<Release>(RELEASES)).items;
    await eventually(async () => (await list()).every(isRendered), { timeout: 60_000, every: 100, on: "the renders" });
  }

  async apply(resource: Resource, name: string, body: object, annotations = {}): Promise<KubeObject> {
    const apiVersion = resource.group ? API_VERSION : "v1";
    const metadata = { namespace: NS, name, annotations };
    await this.awaitRenders();
    return await this.system.apply(resource, { apiVersion, kind: resource.kind, metadata, ...body });
  }

  async applySet(template: object, spec: object = {}): Promise<void> {
    const strategy = { steps: [{ clusters: { names: ["c1"] } }, { approval: "Required" }] };
    await this.apply(RELEASE_SETS, this.name, {
      spec: { clusters: { selector: {} }, template: { spec: template }, strategy, ...spec },
    });
  }

  async readVersions(): Promise<string> {
    const versions = ["c1", "c2"].map(async (cluster) => {
      const target = await this.system.cluster(cluster).client();
      const read = target.get<KubeObject & { data: { version: string } }>(CONFIG_MAPS, {
        namespace: NS,
        name: this.name,
      });
      return (await ignoreNotFound(read).finally(() => target.close()))?.data.version ?? "none";
    });
    return (await Promise.all(versions)).join(" ");
  }

  /** Waits until the canary runs its version and the set reports the reason, then checks both clusters. */
  async expect(reason: string, versions: string): Promise<ReleaseSet> {
    let seen = "";
    const set = await eventually(async () => {
      const live = await this.readVersions();
      const set = await this.system.client.get<ReleaseSet>(RELEASE_SETS, { namespace: NS, name: this.name });
      const condition = findCondition(set.status?.conditions, "RolloutSucceeded");
      seen = `${live}, ${condition?.reason}: ${condition?.message}`;
      return condition?.reason === reason && live.split(" ")[0] === versions.split(" ")[0] ? set : undefined;
    }, { timeout: 60_000, every: 100 }).catch(() => assert.fail(`${this.name}: not ${versions}, ${reason}: ${seen}`));
    assert.equal(await this.readVersions(), versions, this.name);
    return set;
  }

  /** Checks that only the canary has the version until the approval. */
  async promote(version: string, previous: string, beforeApproval?: () => Promise<unknown>): Promise<ReleaseSet> {
    await this.expect("WaitingForApproval", `${version} ${previous}`);
    await beforeApproval?.();
    const path = `/apis/${API_VERSION}/namespaces/${NS}/releasesets/${this.name}/approve`;
    await this.awaitRenders();
    await this.system.client.raw({ method: "POST", path, body: {} });
    return await this.expect("Succeeded", `${version} ${version}`);
  }
}

const gitSource = (path: string, repository = "apps"): object => ({ git: { repository, path } });
const manifest = (name: string, version: string): string => configMap(name, { version }, NS);
const chartFile = (name: string, rest = ""): string => `apiVersion: v2\nname: ${name}\nversion: 1.0.0\n${rest}`;

async function changeValues(fleet: Fleet): Promise<void> {
  const write = (version: string, unused = "") =>
    fleet.apply(CONFIG_MAPS, "values", { data: { "values.yaml": `version: ${version}`, unused } });
  await write("one");
  await fleet.applySet({
    source: gitSource("values"),
    render: { helm: { valuesFrom: [{ kind: "ConfigMap", name: "values" }] } },
  });
  await fleet.promote("one", "none");
  await write("two");
  await fleet.promote("two", "one", () => write("two", "a key that no Release reads"));
}

async function rotateSecret(fleet: Fleet): Promise<void> {
  const { client } = fleet.system;
  const write = (name: string, version: string) => fleet.apply(SECRETS, name, { stringData: { version } });
  await write("token", "first-secret");
  const variablesFrom = [{ kind: "Secret", name: "token" }, { kind: "Secret", name: "${{ vars.x }}", optional: true }];
  const template = { source: gitSource("secret"), render: { substitute: { variablesFrom } } };
  await fleet.applySet(template, { variables: { x: "extra" } });
  await fleet.promote("first-secret", "none");
  await write("extra", "second-secret");
  const set = await fleet.promote("second-secret", "first-secret");
  const release = await fleet.system.release("secret-c2");
  for (const text of ["second-secret", btoa("second-secret")]) {
    assert.ok(!JSON.stringify([set, release]).includes(text));
  }

  // Another Release that names the snapshot reads only what its own spec references.
  const substitute = { variablesFrom: [{ kind: "ConfigMap", name: "extra", optional: true }] };
  const { pinnedInputs } = release.spec;
  await fleet.system.addRelease("other", { path: "secret", spec: { pinnedInputs, render: { substitute } } });
  const isUnset = ({ status }: Release) => /variable version/.test(JSON.stringify(status?.conditions ?? []));
  await fleet.system.until("other", isUnset, "an unset variable");

  const snapshot = { namespace: NS, name: pinnedInputs!.references! };
  await client.delete(RELEASE_SETS, set.metadata);
  for (const name of ["other", "secret-c1"]) await client.delete(RELEASES, { namespace: NS, name });
  await eventually(async () => !await ignoreNotFound(fleet.system.release("secret-c1")), {
    timeout: 60_000,
    every: 50,
  });
  await client.get(RENDERS, snapshot);
  await client.delete(RELEASES, release.metadata);
  await eventually(async () => !await ignoreNotFound(client.get(RENDERS, snapshot)), {
    timeout: 60_000,
    every: 50,
    on: "the deletion of the unused snapshot",
  });
}

async function editCommit(fleet: Fleet, commits: readonly string[]): Promise<void> {
  await fleet.system.addRepository({ ref: { commit: commits[0]! } }, "fixed");
  await fleet.applySet({ source: gitSource("commit", "fixed") });
  await fleet.promote("one", "none");
  await fleet.system.addRepository({ ref: { commit: commits[1]! } }, "fixed");
  await fleet.promote("two", "one");
}

async function editFilter(fleet: Fleet): Promise<void> {
  await fleet.system.addRepository({ exclude: ["filter/two.yaml"] }, "filtered");
  await fleet.applySet({ source: gitSource("filter", "filtered") });
  await fleet.promote("one", "none");
  await fleet.system.addRepository({ exclude: ["filter/one.yaml"] }, "filtered");
  await fleet.promote("two", "one");
}

async function republishChart(fleet: Fleet, version: string): Promise<void> {
  await using charts = await ChartRepository.start();
  const { name } = fleet;
  const publish = async (text: string) => {
    charts.remove("web");
    await charts.add("web", "1.0.0", { "templates/a.yaml": manifest(name, text) });
    await fleet.apply(HELM_REGISTRIES, name, { spec: { url: charts.url } }, { [FETCH_REQUESTED_AT]: text });
  };
  await publish("one");
  await fleet.applySet({ source: { chart: { registry: name, name: "web", version } } });
  await fleet.promote("one", "none");
  const first = (await fleet.system.release(`${name}-c2`)).status!.source!.revision;
  await publish("two");
  await fleet.promote("two", "one", async () => {
    const { status } = await fleet.system.release(`${name}-c2`);
    assert.equal(findCondition(status?.conditions, "Applied")?.status, "True");
  });
  const { status } = await fleet.system.client.get<HelmRegistry>(HELM_REGISTRIES, { namespace: NS, name });
  assert.ok(status?.artifacts?.some((entry) => entry.revision === first), "the first chart is kept for a rollback");
}

async function publishDependency(fleet: Fleet, charts: ChartRepository): Promise<void> {
  const publish = (version: string) =>
    charts.add("library", version, { "templates/a.yaml": manifest("dependency", version) });
  await publish("1.0.0");
  await fleet.applySet({ source: gitSource("dependency/${{ cluster.name }}") }, { variables: {} });
  await fleet.promote("1.0.0", "none", () => publish("1.1.0"));
}

async function moveRemoteFile(fleet: Fleet, charts: ChartRepository): Promise<void> {
  const publish = (version: string) =>
    charts.files.set("/stable/remote.yaml", new TextEncoder().encode(manifest("remote", version)));
  publish("one");
  await fleet.applySet({ source: gitSource("remote") });
  await fleet.promote("one", "none");
  publish("two");
  const name = (await fleet.system.release("remote-c2")).spec.source.git!.repository;
  const body = { metadata: { annotations: { [FETCH_REQUESTED_AT]: "now" } } };
  await fleet.system.client.patch(GIT_REPOSITORIES, { namespace: NS, name }, { type: "merge", body });
  await fleet.promote("two", "one", async () => {
    const refuses = ({ status }: Release) => /remote bases .* changed since/.test(status?.warnings?.join() ?? "");
    await fleet.system.until("remote-c2", refuses, "the refusal of other content");
  });
}

Deno.test("every input of a render reaches only the canary until the next step is approved", async () => {
  await using charts = await ChartRepository.start();
  await using system = await startVirtualSystem({ clusters: ["c1", "c2"] });
  const dependencies = `dependencies: [{name: library, version: 1.x, repository: "${charts.url}"}]\n`;
  const first = await system.repository.commit({
    "values/Chart.yaml": chartFile("values"),
    "values/templates/a.yaml": manifest("values", "{{ .Values.version }}"),
    "secret/a.yaml": manifest("secret", "${version}"),
    "commit/a.yaml": manifest("commit", "one"),
    "filter/one.yaml": manifest("filter", "one"),
    "filter/two.yaml": manifest("filter", "two"),
    "dependency/c1/Chart.yaml": chartFile("canary", dependencies),
    "dependency/c2/Chart.yaml": chartFile("production", dependencies),
    "remote/kustomization.yaml": `resources: ["${charts.url}/remote.yaml"]`,
  });
  const second = await system.repository.commit({ "commit/a.yaml": manifest("commit", "two") });
  await system.addRepository();
  await new Fleet(system, "").apply(HELM_REGISTRIES, "library", { spec: { url: charts.url } });
  const scenarios: Record<string, (fleet: Fleet) => Promise<void>> = {
    values: changeValues,
    secret: rotateSecret,
    commit: (fleet) => editCommit(fleet, [first, second]),
    filter: editFilter,
    range: (fleet) => republishChart(fleet, "1.x"),
    version: (fleet) => republishChart(fleet, "1.0.0"),
    dependency: (fleet) => publishDependency(fleet, charts),
    remote: (fleet) => moveRemoteFile(fleet, charts),
  };
  const results = await Promise.allSettled(
    Object.entries(scenarios).map(([name, run]) => run(new Fleet(system, name))),
  );
  assert.deepEqual(results.flatMap((result) => result.status === "rejected" ? String(result.reason.stack) : []), []);
});

Deno.test("a fetch request promotes a remote base that has moved, and the previous revision stays usable", async () => {
  await using system = await startVirtualSystem({ clusters: ["c1", "c2"] });
  const { client, repository } = system;
  const publish = (version: string) => repository.commit({ "base/a.yaml": manifest("web", version) });
  const requestFetch = (request: string) => {
    const body = { metadata: { annotations: { [FETCH_REQUESTED_AT]: request } } };
    return client.patch(GIT_REPOSITORIES, { namespace: NS, name: "apps" }, { type: "merge", body });
  };
  await repository.commit({
    "base/kustomization.yaml": "resources: [a.yaml]",
    "web/kustomization.yaml": `resources: ["${repository.url}//base?ref=main"]`,
  });
  const commit = await publish("one");
  const fleet = new Fleet(system, "web");
  // Only the base follows the branch.
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { url: repository.url, ref: { commit } } });
  await fleet.applySet({ source: gitSource("web") });
  const first = (await fleet.promote("one", "none")).status!.revision;
  for (const [version, previous] of [["two", "one"], ["three", "two"]] as const) {
    await publish(version);
    await requestFetch(version);
    await fleet.promote(version, previous, async () => {
      assert.equal(findCondition((await system.release("web-c2")).status?.conditions, "Applied")?.status, "True");
      await requestFetch(`${version} again`);
    });
  }
  const path = `/apis/${API_VERSION}/namespaces/${NS}/releasesets/web/pin`;
  await client.raw({ method: "PUT", path, body: { revision: first, step: 1 } });
  assert.equal((await fleet.expect("Pinned", "one three")).status!.revisions!.length, 3);
});
