/** `convoy bootstrap --from` finds the entry point on a cluster, and creates a root that follows the repository. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import {
  GIT_REPOSITORIES,
  type GitRepository,
  NAMESPACES,
  type Notification,
  NOTIFICATIONS,
  type Release,
  RELEASES,
  type Secret,
  SECRETS,
} from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import type { KubeClient, KubeObject, Resource } from "../../../shared/kube/client/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { useQuickGit } from "../../harness/quick_git.ts";
import { runConvoy, runWithClock } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, NS, startSystem, type System, targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { systemClock } from "../../../shared/base/runtime/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { serveHost, TOKEN } from "../../support/git_host/serve_host.ts";
import { startGitHttp } from "../../support/sources/git_http.ts";
import { create, installKind, LOCAL } from "../../support/switch/argocd.ts";

const APPLICATIONS = targetResource("argoproj.io", "v1alpha1", "applications", "Application");
const KUSTOMIZATIONS = targetResource("kustomize.toolkit.fluxcd.io", "v1", "kustomizations", "Kustomization");
const FLUX_SOURCES = targetResource("source.toolkit.fluxcd.io", "v1", "gitrepositories", "GitRepository");
const KINDS = [SECRETS, GIT_REPOSITORIES, NOTIFICATIONS, RELEASES];

function git(line: string): string {
  const args = `-c user.name=Ada -c user.email=ada@example.com ${line}`.split(" ");
  return execFileSync("git", args, { encoding: "utf8", stdio: "pipe" });
}

function application(name: string, source: object, destination: object = { server: LOCAL }): KubeObject {
  const spec = {
    project: "default",
    source: { path: name, ...source },
    destination: { ...destination, namespace: NS },
  };
  return {
    apiVersion: "argoproj.io/v1alpha1",
    kind: "Application",
    metadata: { namespace: "argocd", name },
    spec,
  } as KubeObject;
}

async function convoy(system: System, line: string, code: number = 0): Promise<string> {
  const result = await runConvoy(system.ready.kubeconfig!, ...line.split(" "));
  const output = `${result.out}\n${result.err}`;
  assert.equal(result.code, code, `${line}\n${output}`);
  assert.doesNotMatch(output, /dummy-/);
  return output;
}

async function listNames(client: KubeClient, resource: Resource): Promise<string[]> {
  return (await client.list(resource, { namespace: NS })).items.map(({ metadata }) => metadata.name);
}

async function refuse(system: System, line: string, expected: RegExp, code: number = 1): Promise<void> {
  const snapshot = (): Promise<string[][]> => Promise.all(KINDS.map((kind) => listNames(system.client, kind)));
  const before = await snapshot();
  assert.match(await convoy(system, line, code), expected);
  assert.deepEqual(await snapshot(), before);
}

async function connect(
  stack: AsyncDisposableStack,
  system: System,
  name: string,
  namespace: string,
  kinds: Resource[],
): Promise<KubeClient> {
  const client = stack.adopt(await system.cluster(name).client(), (client) => client.close());
  await create(client, NAMESPACES, { name: namespace });
  for (const kind of kinds) await installKind(client, kind);
  return client;
}

Deno.test("a private Argo CD repository in a checkout, on two clusters", async (t) => {
  await using stack = new AsyncDisposableStack();
  const dir = stack.adopt(await Deno.makeTempDir(), (dir) => rmSync(dir, { recursive: true }));
  const server = stack.adopt(await startGitHttp(dir), (server) => server.close());
  const host = stack.use(serveHost("GitHub", server.url, { writes: /./, level: 40 }));
  useQuickGit(dir);
  const flags = { dataDir: join(dir, "data"), notificationHosts: host.origin };
  const system = stack.use(await startSystem({ clusters: ["staging", "prod-eu"], flags }));
  const repoURL = `${host.origin}/team/apps.git`;
  const files = {
    "root/web.yaml": JSON.stringify(application("web", { repoURL })),
    "web/web.yaml": configMap("web", { version: "1" }, NS),
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, "clone", path)), { recursive: true });
    writeFileSync(join(dir, "clone", path), text);
  }
  stack.adopt(Deno.cwd(), Deno.chdir);
  Deno.chdir(join(dir, "clone"));
  stack.defer(() => Deno.env.delete("CONVOY_GIT_TOKEN"));
  for (const line of ["init --bare -b trunk ../team/apps.git", "init -b trunk", "add .", "commit -m Start"]) git(line);
  git(`remote add origin ${repoURL.replace("//", "//ada:dummy-password@")}`);
  git("push ../team/apps.git HEAD");
  git("switch -c my-change");
  const clients: KubeClient[] = [];
  for (const name of ["staging", "prod-eu"]) {
    const client = await connect(stack, system, name, "argocd", [APPLICATIONS]);
    await client.create(APPLICATIONS, application("root", { repoURL }));
    await create(client, CONFIG_MAPS, { namespace: NS, name: "web" }, { data: { version: "1" } });
    const labels = { "argocd.argoproj.io/secret-type": "repository" };
    const stringData = { url: repoURL, username: "x-access-token", password: TOKEN };
    await create(client, SECRETS, { namespace: "argocd", name: "apps", labels }, { stringData });
    clients.push(client);
  }
  const readVersions = async (): Promise<unknown[]> =>
    (await Promise.all(
      clients.flatMap((client) => [APPLICATIONS, CONFIG_MAPS, SECRETS].map((kind) => client.list(kind))),
    ))
      .flatMap(({ items }) => items.map(({ metadata }) => metadata.resourceVersion));
  const versions = await readVersions();
  const staging = "bootstrap --from argocd --cluster staging";

  await t.step("without a token, the cluster's Secret is copied only on request", async () => {
    await refuse(system, staging, /CONVOY_GIT_TOKEN.*Secret argocd\/apps, pass --copy-secrets/);
    await refuse(system, `${staging} --copy-secrets --dry-run`, /Release default\/staging created \(dry run\)/, 0);
    const output = await convoy(system, `${staging} --copy-secrets`);
    assert.match(output, /branch trunk, without plans on pull requests: set CONVOY_GIT_TOKEN/);
    assert.match(output, /entry point: Application argocd\/root\n.*a copy of argocd\/apps.*match the cluster: 1 of 1/s);
    assert.deepEqual(await listNames(system.client, NOTIFICATIONS), []);
    assert.doesNotMatch(await convoy(system, staging), /created|configured/);
  });

  await t.step("with a token, two roots share the source and the Notification", async () => {
    Deno.env.set("CONVOY_GIT_TOKEN", TOKEN);
    assert.match(await convoy(system, "bootstrap --from argocd --cluster prod-eu"), /with plans on GitHub.*1 of 1/s);
    Deno.env.delete("CONVOY_GIT_TOKEN");
    assert.doesNotMatch(await convoy(system, staging), /created|configured/);
    assert.deepEqual(await listNames(system.client, RELEASES), ["prod-eu", "staging", "web.prod-eu", "web.staging"]);
    const { items: [source, ...others] } = await system.client.list<GitRepository>(GIT_REPOSITORIES);
    const { ref, recurseSubmodules, pullRequests, secretRef } = source!.spec;
    assert.deepEqual([ref, recurseSubmodules, pullRequests?.type, others], [{ branch: "trunk" }, true, "GitHub", []]);
    const { items } = await system.client.list<Notification>(NOTIFICATIONS);
    assert.deepEqual(items.map(({ spec }) => [spec.commitStatus?.source.name, spec.secretRef]), [["apps", secretRef]]);
    const root = await system.release("prod-eu");
    assert.deepEqual(root.spec.render.convert?.revisions, ["trunk", "HEAD"]);
    assert.doesNotMatch(JSON.stringify(root), /dummy-|ZHVtbXk/);
  });

  await t.step("a submodule that cannot be fetched is named with its way out, and the setting is kept", async () => {
    git("switch -c with-submodule");
    writeFileSync(".gitmodules", '[submodule "x"]\npath = vendor/x\nurl = ../gone.git\n');
    git("add .gitmodules");
    git(`update-index --add --cacheinfo 160000,${"1".repeat(40)},vendor/x`);
    git("commit -m Submodule");
    git("push ../team/apps.git HEAD:trunk");
    const fix = /team\/gone\.git, add "vendor\/x" to spec\.exclude of the GitRepository/;
    const key = { namespace: NS, name: "apps" };
    await system.client.patch(GIT_REPOSITORIES, key, { type: "merge", body: { spec: { interval: "2m" } } });
    await eventually(async () => JSON.stringify(await system.client.get(GIT_REPOSITORIES, key)).includes("vendor/x"));
    assert.match(await convoy(system, staging, 1), fix);
    await system.client.patch(GIT_REPOSITORIES, key, { type: "merge", body: { spec: { recurseSubmodules: false } } });
    assert.match(await convoy(system, staging), /match the cluster: 1 of 1/);
    assert.equal((await system.client.get<GitRepository>(GIT_REPOSITORIES, key)).spec.recurseSubmodules, false);
    git("switch --force my-change");
  });

  await t.step("nothing was written to the checkout or the clusters, and a change gets a plan", async () => {
    assert.deepEqual([git("status --short --untracked-files --ignored"), await readVersions()], ["", versions]);
    writeFileSync("web/web.yaml", configMap("web", { version: "2" }, NS));
    assert.match(await convoy(system, "plan", 1), /2 applications change/);
  });
});

Deno.test("the summary groups what needs a person, and a later run refreshes the entry point", async () => {
  await using stack = new AsyncDisposableStack();
  const system = stack.use(await startVirtualSystem({ clusters: ["prod"] }));
  const client = await connect(stack, system, "prod", "argocd", [APPLICATIONS]);
  const repoURL = system.repository.url;
  const source = { repoURL, targetRevision: "live" };
  const children = [
    application("web", source),
    application("api", source),
    application("edge", source, { name: "edge" }),
    application("plugin", { ...source, helm: { values: "[" } }),
    ...["p1", "p2", "p3", "p4"].map((name) => application(name, { ...source, plugin: { name: "tanka" } })),
    application("typo", source),
  ];
  await system.repository.commit({
    ...Object.fromEntries(children.map((child) => [`root/${child.metadata.name}.yaml`, JSON.stringify(child)])),
    ...Object.fromEntries(
      ["web", "api", "edge", "plugin"].map((name) => [`${name}/a.yaml`, configMap(name, { a: "1" }, NS)]),
    ),
  });
  await system.repository.git("branch", "live");
  await create(client, CONFIG_MAPS, { namespace: NS, name: "web" }, { data: { a: "1" } });
  const line = `bootstrap --from argocd --cluster prod --git ${repoURL}`;
  await refuse(system, line, /no object of Argo CD reads a Git repository.*--path/);
  await client.create(APPLICATIONS, application("root", source));
  await refuse(system, `${line} --branch main`, /the entry point follows live/, 2);
  await refuse(system, line.replace("prod", "typo"), /Cluster "typo" does not exist/);

  const output = await convoy(system, line);
  assert.match(output, /branch live, /);
  assert.match(output, /match the cluster: 1 of 9\n/);
  assert.match(output, /not registered \(1\):\n +edge: convoy cluster add CONTEXT --name edge\n/);
  assert.match(
    output,
    /Cannot be converted \(5\):\n +p1, p2, p3, p4: spec.source.plugin.*\n +plugin: .*root\/plugin.yaml: .*\nCannot be compared/,
  );
  assert.match(output, /Cannot be compared \(1\):\n +typo: /);
  assert.match(output, /Differ from the cluster \(1\): api\n/);
  assert.deepEqual((await system.release("prod")).spec.render.convert?.revisions, ["live"]);

  const body = { spec: { source: { directory: { include: "web.yaml" } } } };
  await client.patch(APPLICATIONS, { namespace: "argocd", name: "root" }, { type: "merge", body });
  assert.match(await convoy(system, line), /Release default\/prod configured.*match the cluster: 1 of 1\n/s);
  await refuse(system, line.replace("argocd", "flux"), /already exists, and follows another tool/);

  await system.repository.commit({ "hub/a.yaml": configMap("a", {}, NS) });
  await convoy(system, `bootstrap --git ${repoURL} --path hub`);
});

Deno.test("--plugin renders a plugin's folder with its tool, and a later run keeps the setting", async () => {
  await using stack = new AsyncDisposableStack();
  const system = stack.use(await startVirtualSystem({ clusters: ["prod"] }));
  const client = await connect(stack, system, "prod", "argocd", [APPLICATIONS]);
  const repoURL = system.repository.url;
  const plugins = { web: "kustomize-helm", api: "chart", other: "tanka" };
  await system.repository.commit({
    ...Object.fromEntries(
      Object.entries(plugins).map(([name, plugin]) => [
        `root/${name}.yaml`,
        JSON.stringify(application(name, { repoURL, plugin: { name: plugin } })),
      ]),
    ),
    "web/kustomization.yaml": "resources: [a.yaml]",
    "web/a.yaml": configMap("web", { a: "1" }, NS),
    "api/Chart.yaml": "{apiVersion: v2, name: api, version: 1.0.0}",
    "api/templates/a.yaml": configMap("api", { a: "1" }, NS),
    "other/main.jsonnet": "{}",
  });
  await create(client, CONFIG_MAPS, { namespace: NS, name: "web" }, { data: { a: "1" } });
  await create(client, CONFIG_MAPS, { namespace: NS, name: "api" }, { data: { a: "from the plugin" } });
  const line = `bootstrap --from argocd --cluster prod --git ${repoURL} --path root`;
  const read = (name: string) => system.client.get<Release>(RELEASES, { namespace: NS, name: `${name}.prod` });
  const readError = async (name: string) => (await read(name)).spec.convertedFrom!.error ?? "";
  assert.match(await convoy(system, `${line} --plugin chart=Tanka`, 2), /pass NAME=Kustomize or NAME=Helm/);
  await convoy(system, line);
  assert.match(await readError("web"), /pass --plugin kustomize-helm=Kustomize/);
  assert.match(await readError("api"), /pass --plugin chart=Helm/);
  assert.match(await readError("other"), /runs no render plugins: render in CI/);

  await convoy(system, `${line} --plugin kustomize-helm=Kustomize`);
  await convoy(system, `${line} --plugin chart=Helm`);
  await convoy(system, line);
  assert.deepEqual([await readError("web"), await readError("api")], ["", ""]);
  assert.match(await readError("other"), /runs no render plugins/);
  // `--plugin NAME=Helm` or `NAME=Kustomize` claims that a plugin renders like that program. `convoy diff` against the
  // cluster shows that this is true for `web`, but not for `api`.
  await convoy(system, "diff web", 0);
  assert.match(await convoy(system, "diff api", 1), /from the plugin/);
});

Deno.test("the Secrets of Flux's sources are named, and copied on request", async () => {
  await using stack = new AsyncDisposableStack();
  const system = stack.use(await startVirtualSystem({ clusters: ["prod"] }));
  const client = await connect(stack, system, "prod", "flux-system", []);
  const metadata = { namespace: "flux-system", name: "team" };
  const spec = { url: system.repository.url, ref: { tag: "v1" }, secretRef: { name: "login" } };
  const sourceRef = { kind: "GitRepository", name: "team" };
  await system.repository.commit({
    "clusters/prod/source.yaml": JSON.stringify({
      apiVersion: `${FLUX_SOURCES.group}/v1`,
      kind: "GitRepository",
      metadata,
      spec,
    }),
    "clusters/prod/team.yaml": JSON.stringify({
      apiVersion: `${KUSTOMIZATIONS.group}/v1`,
      kind: "Kustomization",
      metadata,
      spec: { path: "./team", prune: true, sourceRef },
    }),
    "team/a.yaml": configMap("team", { a: "1" }, NS),
  });
  await system.repository.git("tag", "v1");
  await system.repository.git("branch", "live");
  await create(client, CONFIG_MAPS, { namespace: NS, name: "team" }, { data: { a: "1" } });
  const line = `bootstrap --from flux --cluster prod --git ${system.repository.url}`;
  const named = await convoy(system, `${line} --path clusters/prod --branch live`);
  assert.match(
    named,
    /Need a Secret on the hub \(1\):\n.*from flux-system\/login: repeat this command with --copy-secrets/,
  );
  assert.match(await convoy(system, `${line} --copy-secrets`), /flux-system\/login: it cannot be copied: .*not found/);
  assert.equal((await listNames(system.client, SECRETS)).length, 1);

  const data = { username: btoa("ada"), password: btoa("dummy-login") };
  await create(client, SECRETS, { ...metadata, name: "login" }, { data });
  const output = await convoy(system, `${line} --copy-secrets`);
  const [, name] = /Secret default\/(\S+) created \(a copy of flux-system\/login\)/.exec(output)!;
  assert.deepEqual((await system.client.get<Secret>(SECRETS, { namespace: NS, name: name! })).data, data);
  assert.match(output, /branch live, .*match the cluster: 1 of 1\n/s);
  assert.match(await convoy(system, `${line} --branch main`), /branch main, .*previous source is kept/s);
});

Deno.test("flags are checked and objects are exported without a server", async () => {
  const run = (line: string): ReturnType<typeof runWithClock> =>
    runWithClock(systemClock, `bootstrap ${line}`.split(" "));
  const from = "--from flux --cluster prod --git https://git.example.com/team/apps.git";
  const cases: [string, RegExp][] = [
    ["--from flux", /without --cluster/],
    ["--copy-secrets", /without --from/],
    [`${from} --write`, /cannot be used with/],
    [`${from} --all-namespaces`, /cannot be used with/],
    [`a.b ${from}`, /Cannot name the root/],
    [from.replace("//", "//ada:dummy-password@"), /URL contains credentials/],
    [`${from} --export -n hub`, /--path, or its cluster with --target-context/],
  ];
  for (const [line, expected] of cases) {
    const { code, err } = await run(line);
    assert.equal(code, 2, err);
    assert.match(err, expected);
    assert.doesNotMatch(err, /dummy-/);
  }
  const long = from.replace("prod", "production.eu-west-1.example.com");
  const { out } = await run(`${long} --export -n hub --path ./clusters/prod --branch main`);
  const objects = [...parseDocuments(out)].map(({ value }) => value as JsonObject);
  assert.deepEqual(objects.map(({ kind }) => kind), [
    "ServiceAccount",
    "Role",
    "RoleBinding",
    "GitRepository",
    "Release",
  ]);
  assert.match(out, /name: production-eu-west-[-\w]{4,5}\n.*path: clusters\/prod/s);
});
