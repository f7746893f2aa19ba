/** Chart ranges and moving tags go through the steps of a ReleaseSet. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  FETCH_REQUESTED_AT,
  GIT_REPOSITORIES,
  HELM_REGISTRIES,
  OCI_REGISTRIES,
  RELEASE_SETS,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import type { Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually, FakeRegistry } from "../../support/base/mod.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { configMap } from "../../harness/manifests.ts";
import { CONFIG_MAPS, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

interface Scenario {
  name: string;
  resource: Resource;
  spec: object;
  source: object;
  publish(version: string, manifest: string): Promise<unknown>;
}

async function runScenario(system: System, { name, resource, spec, source, publish }: Scenario): Promise<void> {
  const metadata = { namespace: NS, name };
  const release = async (version: string) => {
    await publish(version, configMap(name, { version }, NS));
    const annotations = { [FETCH_REQUESTED_AT]: version };
    await system.apply(resource, {
      apiVersion: API_VERSION,
      kind: resource.kind,
      metadata: { ...metadata, annotations },
      spec,
    });
  };
  const applySet = (commits: string) =>
    system.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata,
      spec: {
        clusters: { selector: {} },
        template: { spec: { source } },
        strategy: { commits, steps: [{ clusters: { names: ["c1"] } }, { approval: "Required" }] },
      },
    });
  const until = (reason: string) =>
    eventually(async () => {
      const set = await system.client.get<ReleaseSet>(RELEASE_SETS, metadata);
      return set.status?.conditions?.some((c) => c.reason === reason) ? set : undefined;
    }, { timeout: 60_000, every: 50, on: `${name} reports ${reason}` });
  const approve = () =>
    system.client.raw({
      method: "POST",
      path: `/apis/${API_VERSION}/namespaces/${NS}/releasesets/${name}/approve`,
      body: {},
    });
  const liveVersions = () =>
    Promise.all(["c1", "c2"].map(async (cluster) => {
      const target = await system.cluster(cluster).client();
      const { data } = await target.get<Unstructured>(CONFIG_MAPS, metadata).finally(() => target.close());
      return (data as { version: string }).version;
    }));

  await release("1.0.0");
  await applySet("Follow");
  await until("WaitingForApproval");
  await approve();
  await until("Succeeded");

  // Releases that follow the source are pinned where they are, with no approval and no rollout.
  const before = await system.release(`${name}-c2`);
  await applySet("Step");
  const after = await system.until(`${name}-c2`, (r) => r.status?.observedGeneration === 2, "pinned");
  assert.deepEqual(after.status?.history, before.status?.history, name);

  await release("1.1.0");
  const { status } = await until("WaitingForApproval");
  assert.deepEqual(await liveVersions(), ["1.1.0", "1.0.0"], name);
  assert.match(status!.sources![0]!.revision!, /^(1\.1\.0|stable)@sha/);
  await approve();
  await until("Succeeded");
  assert.deepEqual(await liveVersions(), ["1.1.0", "1.1.0"], name);
}

Deno.test("a new chart version, OCI tag or Git tag reaches only the canary until the next step is approved", async () => {
  await using charts = await ChartRepository.start();
  await using registry = await FakeRegistry.start();
  await using system = await startVirtualSystem({ clusters: ["c1", "c2"] });
  const oci = { resource: OCI_REGISTRIES, spec: { url: `${registry.url}/team`, insecure: true } };
  const scenarios: Scenario[] = [{
    name: "chart",
    resource: HELM_REGISTRIES,
    spec: { url: charts.url },
    source: { chart: { registry: "chart", name: "web", version: "1.x" } },
    publish: (version, manifest) => charts.add("web", version, { "templates/a.yaml": manifest }),
  }, {
    name: "tag",
    ...oci,
    source: { oci: { registry: "tag", repository: "a", tag: "stable" } },
    publish: (_, manifest) => registry.pushFiles("team/a", "stable", { "a.yaml": manifest }),
  }, {
    name: "semver",
    ...oci,
    source: { oci: { registry: "semver", repository: "b", semver: "^1" } },
    publish: (version, manifest) => registry.pushFiles("team/b", version, { "a.yaml": manifest }),
  }, {
    name: "git",
    resource: GIT_REPOSITORIES,
    spec: { url: system.repository.url, ref: { tag: "stable" } },
    source: { git: { repository: "git" } },
    async publish(_, manifest) {
      await system.repository.commit({ "a.yaml": manifest });
      await system.repository.git("tag", "--force", "stable");
    },
  }];
  await Promise.all(scenarios.map((scenario) => runScenario(system, scenario)));
});
