/** The host limits of `--namespace-limits` on every path of a source. Each server listens on loopback. */
import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import http from "node:http";
import {
  API_VERSION,
  GIT_REPOSITORIES,
  type GitRepository,
  HELM_REGISTRIES,
  NAMESPACES,
  OCI_REGISTRIES,
  RELEASES,
  SECRETS,
} from "../../../shared/api/mod.ts";
import type { Resource } from "../../../shared/kube/client/mod.ts";
import { eventually, FakeRegistry } from "../../support/base/mod.ts";
import { listenOnLoopback } from "../../support/base/proxies.ts";
import { pushImage } from "../../support/sources/images.ts";
import { RemoteServers } from "../../support/sources/remotes.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { planChange } from "../../harness/fixtures/plans.ts";
import { NS, startSystem, type System, type SystemOptions } from "../../harness/system.ts";
import { startSshd } from "./git_sshd.ts";

const hostOf = (url: string): string => new URL(url).host;

/** Starts a server that counts its connections, and redirects each request to the same path of `target`. */
async function startRedirect(target = ""): Promise<AsyncDisposable & { url: string; connections: number }> {
  const server = http.createServer(({ url }, response) => response.writeHead(302, { location: target + url }).end());
  const listener = await listenOnLoopback(server);
  const result = { ...listener, url: `http://127.0.0.1:${listener.port}`, connections: 0 };
  server.on("connection", () => result.connections++);
  return result;
}

function start(sourceHosts: string[], flags: SystemOptions["flags"] = {}): Promise<System> {
  return startSystem({ flags, namespaceLimits: [{ namespaces: [NS], sourceHosts }] });
}

function add(system: System, resource: Resource, name: string, spec: object, namespace = NS): Promise<unknown> {
  const { kind } = resource;
  return system.apply(resource, { apiVersion: API_VERSION, kind, metadata: { namespace, name }, spec });
}

function addSecret(system: System, name: string, stringData: object): Promise<unknown> {
  return system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata: { namespace: NS, name }, stringData });
}

async function untilStatus(system: System, resource: Resource, name: string, pattern: RegExp, namespace = NS) {
  let text = "";
  const read = async () => (await system.client.get<GitRepository>(resource, { namespace, name })).status ?? {};
  await eventually(async () => pattern.test(text = JSON.stringify(await read())), { timeout: 60_000, every: 50 })
    .catch(() => assert.match(text, pattern, `${name}: ${text}`));
}

function untilDenied(system: System, resource: Resource, name: string, url: string): Promise<void> {
  const pattern = new RegExp(`namespace default may not connect to ${hostOf(url)}\\b[^"]*sourceHosts`);
  return untilStatus(system, resource, name, pattern);
}

const FETCHED = /"artifact":/;

Deno.test("sourceHosts: Git over HTTP, its redirects and submodules, GitHub Apps and pull requests", async () => {
  await using servers = await RemoteServers.start();
  await using denied = await startRedirect();
  await using toDenied = await startRedirect(denied.url);
  await using toAllowed = await startRedirect(servers.git.url);
  const { repository, gitUrl } = servers;
  const commit = await repository.commit({ ".gitmodules": `[submodule "lib"]\npath = lib\nurl = ${denied.url}/lib\n` });
  await Deno.mkdir(`${repository.folder}/lib`);
  await repository.git("update-index", "--add", "--cacheinfo", `160000,${commit},lib`);
  await repository.commit({});
  await using system = await start([servers.git.url, toDenied.url, toAllowed.url].map(hostOf), {
    notificationHosts: denied.url,
  });
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  await addSecret(system, "app", {
    githubAppID: "1",
    githubAppInstallationID: "2",
    githubAppPrivateKey: privateKey.export({ type: "pkcs1", format: "pem" }),
    githubAppBaseURL: `${denied.url}/api/v3`,
  });
  const specs = {
    direct: { url: `${denied.url}/team/apps` },
    redirect: { url: `${toDenied.url}/team/apps` },
    submodule: { url: gitUrl, recurseSubmodules: true },
    app: { url: gitUrl, secretRef: { name: "app" } },
    pulls: { url: gitUrl, pullRequests: { type: "Gitea", apiURL: `${denied.url}/api/v1`, repository: "team/apps" } },
  };
  for (const [name, spec] of Object.entries(specs)) await add(system, GIT_REPOSITORIES, name, spec);
  await add(system, GIT_REPOSITORIES, "allowed", { url: gitUrl.replace(servers.git.url, toAllowed.url) });
  await untilStatus(system, GIT_REPOSITORIES, "allowed", FETCHED);
  for (const name of Object.keys(specs)) await untilDenied(system, GIT_REPOSITORIES, name, denied.url);
  assert.equal(denied.connections, 0);
  await assert.rejects(add(system, GIT_REPOSITORIES, "named", { url: "https://git.invalid/apps", suspend: true }), {
    code: 403,
    message: /spec.url: sources in namespace default may not connect to git.invalid/,
  });
});

Deno.test("sourceHosts: SSH connects only to an allowed address of a name, and still checks the host key", async () => {
  await using servers = await RemoteServers.start();
  await using sshd = await startSshd();
  await using denied = await startRedirect();
  await servers.repository.commit({ a: "1" });
  await using system = await start(["localhost", `127.0.0.1:${sshd.port}`]);
  const { identity, knownHosts } = sshd;
  const byName = `localhost:${sshd.port}`;
  const deniedName = hostOf(denied.url).replace("127.0.0.1", "localhost");
  const cases: [string, string, RegExp][] = [
    [`127.0.0.1:${sshd.port}`, knownHosts, FETCHED],
    [byName, knownHosts.replace("127.0.0.1", "localhost"), FETCHED],
    [byName, knownHosts.replace(/^\S+/, "localhost"), FETCHED],
    [byName, knownHosts, /HostKeyUnknown/],
    [deniedName, knownHosts, /may not connect to localhost:\d+: it resolves to .*not public/],
    [hostOf(denied.url), knownHosts, /HostDenied/],
  ];
  for (const [i, [host, known_hosts, expected]] of cases.entries()) {
    const name = `case-${i}`;
    await addSecret(system, name, { identity, known_hosts });
    const url = `ssh://${sshd.user}@${host}${servers.repository.folder}`;
    await add(system, GIT_REPOSITORIES, name, { url, secretRef: { name } });
    await untilStatus(system, GIT_REPOSITORIES, name, expected);
  }
  assert.equal(denied.connections, 0);
});

Deno.test("sourceHosts: chart URLs, token realms, blob redirects, images, dependencies and remotes", async () => {
  await using servers = await RemoteServers.start();
  await using registry = await FakeRegistry.start();
  await using denied = await startRedirect();
  const { charts } = servers;
  const templates = { "templates/map.yaml": configMap("chart", {}, NS) };
  await charts.add("allowed", "1.0.0", templates);
  await charts.add("elsewhere", "1.0.0", templates, { urls: [`${denied.url}/elsewhere.tgz`] });
  await registry.pushFiles("blob", "1.0.0", { "map.yaml": configMap("blob", {}, NS) });
  pushImage(registry, "image", "1.0.0");
  registry.before = ({ url = "" }, response) => {
    if (url.startsWith("/v2/realm/")) response.writeHead(401, { "www-authenticate": `Bearer realm="${denied.url}/t"` });
    else if (/^\/v2\/(blob\/blobs|image\/tags)/.test(url)) response.writeHead(307, { location: denied.url + url });
    else return false;
    return Boolean(response.end());
  };
  await using system = await start([hostOf(charts.url), registry.host]);
  const withDependency = (name: string) =>
    `{apiVersion: v2, name: web, version: 1.0.0, dependencies: [{name: ${name}, version: 1.0.0, repository: "${charts.url}"}]}`;
  await system.repository.commit({
    "dependency/Chart.yaml": withDependency("elsewhere"),
    "base/kustomization.yaml": `resources: ["${denied.url}/team/base.git//web?ref=main"]`,
    "file/kustomization.yaml": `resources: ["${denied.url}/files/map.yaml"]`,
    "image/web.yaml": deployment("web", { image: `${registry.host}/image:0.1.0`, namespace: NS }),
  });
  await system.addRepository();
  await add(system, HELM_REGISTRIES, "charts", { url: charts.url });
  await add(system, OCI_REGISTRIES, "oci", { url: registry.url, insecure: true });
  // Without these sources, a remote on a private address is rejected before the limit applies.
  await add(system, GIT_REPOSITORIES, "base", { url: `${denied.url}/team/base.git` });
  await add(system, HELM_REGISTRIES, "files", { url: `${denied.url}/files` });
  const chart = (name: string) => ({ source: { chart: { registry: "charts", name, version: "1.0.0" } } });
  const artifact = (repository: string) => ({ source: { oci: { registry: "oci", repository, tag: "1.0.0" } } });
  const images = [{ name: "web", registry: "oci", repository: "image", semver: "1.x" }];
  const specs = {
    index: chart("elsewhere"),
    realm: artifact("realm"),
    blob: artifact("blob"),
    image: { images },
    dependency: {},
    base: {},
    file: {},
  };
  await system.addRelease("allowed", { spec: chart("allowed") });
  for (const [name, spec] of Object.entries(specs)) await system.addRelease(name, { spec });
  await system.untilRolledOut("allowed");
  for (const name of Object.keys(specs)) await untilDenied(system, RELEASES, name, denied.url);

  const { notChecked } = await planChange(system, { "dependency/values.yaml": "a: 1", "image/empty.yaml": "# 1" });
  for (const name of ["dependency", "image"]) {
    assert.match(notChecked.find(({ subject }) => subject?.name === name)?.message ?? "", /may not connect/, name);
  }
  assert.equal(denied.connections, 0);
});

Deno.test("sourceHosts: a plan does not share a fetch between namespaces with different limits", async () => {
  await using servers = await RemoteServers.start();
  await servers.repository.commit({ "web/map.yaml": configMap("web", { version: "1" }, NS) });
  const namespaceLimits = [{ namespaces: ["team-*"], sourceHosts: ["127.0.0.1:1"] }];
  await using system = await startSystem({ namespaceLimits });
  const spec = { url: servers.gitUrl, ref: { branch: "main" } };
  await system.addRepository(spec);
  const teams = ["team-a", "team-b"];
  for (const name of teams) {
    await system.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name } });
    await add(system, GIT_REPOSITORIES, "apps", spec, name);
    const release = { cluster: { name: "c1" }, source: { git: { repository: "apps", path: "web" } } };
    await add(system, RELEASES, "web", release, name);
    await untilStatus(system, GIT_REPOSITORIES, "apps", /HostDenied/, name);
  }
  await system.addRelease("web");
  await system.untilRolledOut("web");
  const { releases, notChecked } = await planChange({ ...system, repository: servers.repository } as System, {
    "web/map.yaml": configMap("web", { version: "2" }, NS),
  });
  assert.deepEqual(releases.map(({ namespace }) => namespace), [NS]);
  assert.deepEqual(notChecked.map(({ message }) => /namespace (\S+) may not connect/.exec(message)?.[1]), teams);
});

Deno.test("sourceHosts: a plan fails for a new address only if its host is not allowed", async () => {
  await using servers = await RemoteServers.start();
  await servers.repository.commit({ "web/map.yaml": configMap("web", {}, NS) });
  await using system = await startSystem({ namespaceLimits: [{ namespaces: [NS], sourceHosts: ["127.0.0.1"] }] });
  await system.addRepository({ url: servers.gitUrl, ref: { branch: "main" } });
  await system.addRelease("web");
  await system.untilRolledOut("web");
  for (const [host, expected] of [["127.0.0.1", "Limitation"], ["localhost", "Failure"]]) {
    const { notChecked } = await planChange({ ...system, repository: servers.repository } as System, {
      "web/kustomization.yaml": `resources: ["https://${host}:${new URL(servers.gitUrl).port}/base.yaml"]`,
    });
    assert.deepEqual(notChecked.map(({ cause }) => cause), [expected]);
  }
});
