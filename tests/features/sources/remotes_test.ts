/** End-to-end tests of kustomizations with remote bases, files and charts. */
import assert from "node:assert/strict";
import { join } from "node:path";
import {
  API_VERSION,
  FETCH_REQUESTED_AT,
  GIT_REPOSITORIES,
  type GitRepository,
  HELM_REGISTRIES,
  type Release,
  SECRETS,
} from "../../../shared/api/mod.ts";
import type { Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { FakeRegistry, tarGz } from "../../support/base/mod.ts";
import { RemoteServers } from "../../support/sources/remotes.ts";
import { configMap } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { condition, CONFIG_MAPS, hasCondition, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const APPS = { namespace: NS, name: "apps" };
const valueMap = (name: string, value: string) => configMap(name, { value }, "default");

async function readValue(system: System, name: string): Promise<string> {
  const target = await system.cluster().client();
  try {
    const found = await target.get<Unstructured>(CONFIG_MAPS, { namespace: "default", name });
    return (found["data"] as Record<string, string>)["value"]!;
  } finally {
    target.close();
  }
}

function add(system: System, resource: Resource, name: string, fields: object): Promise<unknown> {
  const apiVersion = resource === SECRETS ? "v1" : API_VERSION;
  return system.apply(resource, { apiVersion, kind: resource.kind!, metadata: { name, namespace: NS }, ...fields });
}

async function untilFailed(system: System, name: string, message: RegExp): Promise<void> {
  const isFailed = (r: Release) =>
    hasCondition(r, "Applied", "False") && message.test(condition(r, "Applied")!.message);
  await system.until(name, isFailed, `a failure that matches ${message}`);
}

async function untilRenders(system: System, name: string, count: number): Promise<void> {
  await system.until(name, (r) => r.status?.renders?.length === count, `${count} Renders`);
  await system.untilRolledOut(name);
}

Deno.test("remote bases and files need a matching source, and are fetched again only on a change or a request", async () => {
  await using servers = await RemoteServers.start({ user: "deploy", password: "git-password" });
  const { repository, gitUrl, charts } = servers;
  const file = servers.serve("file.yaml", valueMap("file", "1"));
  const base = (value: string) => repository.commit({ "base/map.yaml": valueMap("base", value) });
  await repository.commit({ "base/kustomization.yaml": `resources: [map.yaml, "${file}?token=url-token"]` });
  const first = await base("1");
  await using system = await startVirtualSystem();
  const web = { "web/kustomization.yaml": `resources: ["${gitUrl}/base?ref=main"]` };
  await system.repository.commit({
    ...web,
    "bad/kustomization.yaml": `resources: ["${gitUrl}//base?ref=gone"]`,
    "login/kustomization.yaml": `resources: ["${gitUrl.replace("//", "//deploy:git-password@")}//base"]`,
    "plain/a.yaml": valueMap("plain", "1"),
  });
  await system.addRepository();
  for (const name of ["web", "bad", "login", "plain"]) await system.addRelease(name);
  await system.untilRolledOut("plain");
  await untilFailed(system, "login", /"http:\/\/127[^@]*" contains a password/);
  await untilFailed(
    system,
    "web",
    /\/base\?ref=main for the kustomization in "web": HostNotAllowed.*create a GitRepository/,
  );
  assert.deepEqual(servers.git.requests, []);

  await add(system, SECRETS, "git", { stringData: { username: "deploy", password: "git-password" } });
  await add(system, GIT_REPOSITORIES, "bases", { spec: { url: `${gitUrl}.git`, secretRef: { name: "git" } } });
  await untilFailed(system, "web", /remote file http:.*\/file\.yaml for .* HostNotAllowed.*whose URL is a prefix/);
  await untilFailed(system, "bad", /RefNotFound: .* has no branch, tag or full commit hash "gone"/);
  assert.deepEqual(charts.served, []);
  await add(system, HELM_REGISTRIES, "stable", { spec: { url: charts.url } });
  await system.untilRolledOut("web");
  assert.deepEqual([await readValue(system, "base"), await readValue(system, "file")], ["1", "1"]);
  const { status } = await system.client.get<GitRepository>(GIT_REPOSITORIES, APPS);
  const fetched = status!.dependencies!.filter(({ digest }) => digest);
  assert.deepEqual(fetched.map((d) => [d.type, d.version]).sort(), [["File", undefined], ["Resource", first]]);
  assert.doesNotMatch(JSON.stringify(status), /url-token|git-password/);

  await base("2");
  const unrelated = await system.repository.commit({ "plain/a.yaml": valueMap("plain", "2") });
  const kept = await system.until("web", (r) => r.status!.source!.revision.endsWith(unrelated), "the new commit");
  assert.equal(kept.status!.renders!.length, 1);
  const local = join(await servers.write(web), "web");
  const convoy = (...args: string[]) => runConvoy(system.ready.kubeconfig!, ...args);
  assert.deepEqual(await convoy("diff", "web", "-f", local), { code: 0, out: "", err: "" });
  assert.match((await convoy("render", local)).out, /value: "2"/);

  await system.repository.commit({ "web/README.md": "changed" });
  await untilRenders(system, "web", 2);
  assert.equal(await readValue(system, "base"), "2");

  servers.serve("file.yaml", valueMap("file", "2"));
  const body = { metadata: { annotations: { [FETCH_REQUESTED_AT]: "1" } } };
  await system.client.patch(GIT_REPOSITORIES, APPS, { type: "merge", body });
  await untilRenders(system, "web", 3);
  assert.equal(await readValue(system, "file"), "2");
});

Deno.test("helmCharts are fetched from both kinds of registry, and generated values cause no further rollout", async () => {
  await using servers = await RemoteServers.start();
  await using registry = await FakeRegistry.start();
  const { charts } = servers;
  await charts.add("db", "1.0.0", { "templates/a.yaml": valueMap("password", "{{ randAlphaNum 16 }}") });
  const data = await tarGz({
    "lib/Chart.yaml": "apiVersion: v2\nname: lib\nversion: 2.0.0\n",
    "lib/templates/a.yaml": valueMap("lib", "{{ .Values.size }}"),
  });
  registry.push("team/lib", "2.0.0", [{ mediaType: "application/vnd.cncf.helm.chart.content.v1.tar+gzip", data }]);
  const kustomization = (size: string) => ({
    "web/charts/kustomization.yaml": `helmCharts:
- {name: db, repo: "${charts.url}", version: 1.0.0}
- {name: lib, repo: "${registry.url}/team", valuesInline: {size: ${size}}}`,
  });
  await using system = await startVirtualSystem();
  await system.repository.commit(kustomization("small"));
  await add(system, HELM_REGISTRIES, "stable", { spec: { url: charts.url } });
  await add(system, HELM_REGISTRIES, "team", { spec: { url: registry.url, insecure: true } });
  await system.addRepository();
  await system.addRelease("web");
  await system.untilRolledOut("web");
  const password = await readValue(system, "password");

  const commit = await system.repository.commit({ "web/README.md": "not rendered" });
  const kept = await system.until("web", (r) => r.status!.source!.revision.endsWith(commit), "the new commit");
  assert.equal(kept.status!.renders!.length, 1);

  await system.addRelease("web", { spec: { render: { helm: { keepGenerated: true } } } });
  await system.untilRolledOut("web");
  await system.repository.commit(kustomization("large"));
  await untilRenders(system, "web", 2);
  assert.deepEqual([await readValue(system, "lib"), await readValue(system, "password")], ["large", password]);
});
