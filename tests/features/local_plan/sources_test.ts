/**
 * Tests what `convoy plan --local` downloads, which credentials it sends, and what it caches. All servers listen on
 * loopback.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { toYaml } from "../../../shared/base/yaml/mod.ts";
import {
  ARGO_INPUT,
  argoApplication,
  deployment,
  type Files,
  FLUX_INPUT,
  fluxHelmRelease,
  LocalClone,
  REMOTE_URL,
  toDocuments,
} from "../../harness/fixtures/local_plans.ts";
import { createTestCa } from "../../support/base/certs.ts";
import { FakeRegistry, sha256Digest, tarGz } from "../../support/base/mod.ts";
import { startProxy } from "../../support/base/proxies.ts";
import { standInProgram } from "../../support/base/stand_in_program.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { startGitHttp } from "../../support/sources/git_http.ts";
import { TestRepository } from "../../support/sources/repository.ts";

const LOGIN = { username: "reader", password: "s3cr3t-pass" };
const USER_VARIABLES = ["HELM_CONFIG_HOME", "HELM_REPOSITORY_CONFIG", "HELM_REGISTRY_CONFIG", "DOCKER_CONFIG"];

/** Simulates a user with an empty home directory, who runs local plans in a clone. */
class User implements AsyncDisposable {
  readonly #saved = new Map<string, string | undefined>();

  private constructor(readonly clone: LocalClone) {
    for (const name of USER_VARIABLES) this.setEnv(name, undefined);
    this.setEnv("HOME", clone.scratch);
    this.setEnv("XDG_CONFIG_HOME", join(clone.scratch, "config"));
    this.setEnv("XDG_CACHE_HOME", join(clone.scratch, "cache"));
  }

  static async open(files: Files): Promise<User> {
    return new User(await LocalClone.open(files));
  }

  setEnv(name: string, value: string | undefined): void {
    this.#saved.getOrInsert(name, Deno.env.get(name));
    if (value === undefined) Deno.env.delete(name);
    else Deno.env.set(name, value);
  }

  async addHelmRepository(entry: object): Promise<void> {
    this.setEnv(
      "HELM_REPOSITORY_CONFIG",
      await this.clone.writeOutside("repositories.yaml", toYaml({ repositories: [{ name: "team", ...entry }] })),
    );
  }

  listCache(): string[] {
    const folder = join(this.clone.scratch, "cache/convoy/charts");
    return readdirSync(folder).map((name) => join(folder, name));
  }

  /** Runs the plan with `--check`, and asserts its exit code. The output must match `expected` and show no password. */
  async check(code: number, expected: RegExp, ...flags: string[]): Promise<void> {
    const result = await this.clone.plan("--check", ...flags);
    const text = result.out + result.err;
    assert.equal(result.code, code, text);
    assert.match(text.replace(/\s+/g, " "), expected);
    assert.doesNotMatch(text, /s3cr3t|spec\.secretRef/);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const [name, value] of this.#saved) this.setEnv(name, value);
    await this.clone[Symbol.asyncDispose]();
  }
}

function chartFiles(image: string): Record<string, string> {
  return { "templates/deployment.yaml": deployment("{{ .Release.Name }}", `${image}{{ .Values.suffix }}`) };
}

function fluxSource(kind: string, name: string, spec: object): string {
  const metadata = { name, namespace: "default" };
  return toDocuments({ apiVersion: "source.toolkit.fluxcd.io/v1", kind, metadata, spec: { interval: "1h", ...spec } });
}

/** Returns a HelmRelease with its own HelmRepository. The repository's login Secret is not in Git. */
function fromRepository(name: string, url: string, version: string, values: object = {}, spec: object = {}): Files {
  const chart = { spec: { chart: "app", version, sourceRef: { kind: "HelmRepository", name } } };
  const source = fluxSource("HelmRepository", name, { url, secretRef: { name: "login" }, ...spec });
  return { [`apps/web/${name}.yaml`]: `${source}---\n${fluxHelmRelease(name, values, { chart })}` };
}

function fromRegistry(name: string, url: string, tag: string): Files {
  const verify = { provider: "cosign", secretRef: { name: "keys" } };
  const source = fluxSource("OCIRepository", name, { url, insecure: true, ref: { tag }, verify });
  const release = fluxHelmRelease(name, {}, { chartRef: { kind: "OCIRepository", name } }).replace(
    /^ {2}chart:\n( {4}.*\n)+/m,
    "",
  );
  return { [`apps/web/${name}.yaml`]: `${source}---\n${release}` };
}

async function pushChart(registry: FakeRegistry, repository: string, version: string, image: string): Promise<void> {
  const files = { "Chart.yaml": `apiVersion: v2\nname: app\nversion: ${version}\n`, ...chartFiles(image) };
  const data = await tarGz(Object.fromEntries(Object.entries(files).map(([path, text]) => [`app/${path}`, text])));
  registry.push(repository, version, [{ mediaType: "application/vnd.cncf.helm.chart.content.v1.tar+gzip", data }]);
}

async function startCharts(options: Parameters<typeof ChartRepository.start>[0] = {}): Promise<ChartRepository> {
  const charts = await ChartRepository.start(options);
  await charts.add("app", "1.0.0", chartFiles("app:1"));
  await charts.add("app", "1.1.0", chartFiles("app:2"));
  return charts;
}

const hostOf = (url: string): string => new URL(url).host;
const refusal = (url: string): RegExp => new RegExp(`not a public HTTPS server.*--allow-host ${hostOf(url)}`);

Deno.test("only affected applications download their charts, dependencies and remote bases", async () => {
  await using charts = await startCharts();
  const sources = [
    { repoURL: charts.url, chart: "app", targetRevision: "1.0.0", helm: { valueFiles: ["$values/values/multi.yaml"] } },
    { repoURL: REMOTE_URL, targetRevision: "HEAD", ref: "values" },
  ];
  await using user = await User.open({
    ...ARGO_INPUT,
    "root/multi.yaml": argoApplication("multi", "", { sources }).replace(/^ {2}source:\n( {4}.*\n)+/m, ""),
    "values/multi.yaml": "suffix: a\n",
    "root/umbrella.yaml": argoApplication("umbrella", "umbrella"),
    "umbrella/Chart.yaml": toYaml({
      apiVersion: "v2",
      name: "umbrella",
      version: "1.0.0",
      dependencies: [{ name: "app", version: "^1", repository: charts.url }],
    }),
    "root/inflated.yaml": argoApplication("inflated", "inflated"),
    "inflated/kustomization.yaml": toYaml({
      helmCharts: [{ name: "app", releaseName: "inflated", repo: charts.url, version: "1.0.0" }],
    }),
    "root/remote.yaml": argoApplication("remote", "remote"),
    "remote/kustomization.yaml": toYaml({ resources: [`${charts.url}/v1.yaml`] }),
  });
  await user.clone.write({ "cart/deployment.yaml": deployment("cart", "cart:1.1") });
  await user.check(0, /cart:1\.1/);
  assert.deepEqual(charts.authorizations, []);

  for (const version of ["v1", "v2"]) {
    charts.files.set(`/stable/${version}.yaml`, new TextEncoder().encode(deployment("remote", `remote:${version}`)));
  }
  await user.clone.write({
    "values/multi.yaml": "suffix: b\n",
    "umbrella/values.yaml": "app: {suffix: c}\n",
    "inflated/kustomization.yaml": toYaml({
      helmCharts: [{ name: "app", releaseName: "inflated", repo: charts.url, version: "1.1.0" }],
    }),
    "remote/kustomization.yaml": toYaml({ resources: [`${charts.url}/v2.yaml`] }),
  });
  const { releases, verdict } = await user.clone.report();
  const images = releases.flatMap(({ consequences }) =>
    consequences.flatMap(({ image }) => image ? `${image.from} ${image.to}` : [])
  );
  assert.deepEqual([verdict, ...images.sort()], [
    "PassedWithNotes",
    "app:1 app:2",
    "app:1a app:1b",
    "app:2 app:2c",
    "cart:1.0 cart:1.1",
    "remote:v1 remote:v2",
  ]);
});

Deno.test("a range has one version on both sides, and the cache never changes a result", async () => {
  await using charts = await startCharts();
  await using user = await User.open({ ...FLUX_INPUT, ...fromRepository("shop", charts.url, "1.x") });
  await user.clone.write(fromRepository("shop", charts.url, "1.x", { suffix: "b" }));
  const downloads = (): number => charts.served.filter((path) => path.endsWith(".tgz")).length;
  await user.check(0, /app:2 -> .*2b/);
  await user.check(0, /app:2 -> .*2b/);
  assert.deepEqual([downloads(), charts.served.length], [1, 3]);

  await Deno.writeTextFile(user.listCache()[0]!, "corrupt");
  await Promise.all([user.check(0, /app:2 -> .*2b/), user.check(0, /app:2 -> .*2b/)]);
  assert.equal(user.listCache().length, 1);
  charts.remove("app");
  await charts.add("app", "1.1.0", chartFiles("app:3"));
  await user.check(0, /app:3 -> .*3b/);
  user.setEnv("XDG_CACHE_HOME", await user.clone.writeOutside("file", ""));
  await user.check(0, /app:3 -> .*3b/);
  for (const name of ["XDG_CACHE_HOME", "XDG_CONFIG_HOME", "HOME"]) user.setEnv(name, undefined);
  await user.check(0, /app:3 -> .*3b/);
});

Deno.test("a version that does not exist fails the check, and a host that is down leaves it undecided", async () => {
  await using charts = await startCharts();
  await using user = await User.open({ ...FLUX_INPUT, ...fromRepository("shop", charts.url, "1.0.0") });
  await user.clone.write(fromRepository("shop", charts.url, "9.0.0"));
  await user.check(1, /none of its 2 versions matches "9.0.0"/);
  charts.before = (_, response) => (response.writeHead(503).end(), true);
  await user.check(2, /HTTP 503/);
});

Deno.test("Helm's login and certificates go to the base's repository, and to no other address", async () => {
  const authority = await createTestCa();
  await using charts = await startCharts({ login: LOGIN, tls: await authority.server("127.0.0.1") });
  await using other = await startCharts();
  await using user = await User.open({
    ...FLUX_INPUT,
    ...fromRepository("shop", charts.url, "1.0.0", {}, { passCredentials: true }),
  });
  const { clone } = user;
  const caFile = await clone.writeOutside("ca.crt", authority.ca);
  await clone.write(fromRepository("added", charts.url, "1.1.0"));
  await user.check(2, /is not trusted; set SSL_CERT_FILE/);
  await user.addHelmRepository({ url: charts.url, caFile });
  await user.check(2, /denied access.*helm repo add/);
  await user.addHelmRepository({ url: charts.url, caFile, ...LOGIN, pass_credentials_all: true });
  await user.check(0, /image: app:2/);

  const archive = await other.add("app", "1.3.0", chartFiles("app:3"));
  charts.remove("app");
  await charts.add("app", "1.0.0", chartFiles("app:1"));
  await charts.add("app", "1.2.0", {}, { urls: [`${other.url}/app-1.1.0.tgz`], digest: "" });
  await charts.add("app", "1.3.0", {}, { digest: sha256Digest(archive) });
  charts.before = ({ url }, response) =>
    url!.includes("1.3.0") && (response.writeHead(302, { location: `${other.url}/app-1.3.0.tgz` }).end(), true);
  await clone.write({
    ...fromRepository("shop", charts.url, "1.2.0", {}, { passCredentials: true }),
    ...fromRepository("added", charts.url, "1.3.0"),
  });
  await user.check(0, /app:1 -> .*2/);
  assert.deepEqual(other.authorizations, [undefined, undefined]);

  charts.authorizations.length = 0;
  await clone.write({
    ...fromRepository("shop", charts.url, "1.0.0", {}, { passCredentials: true }),
    ...fromRepository("added", `${charts.origin}/secret`, "1.0.0"),
  });
  await user.check(2, refusal(charts.url));
  assert.deepEqual(charts.authorizations, []);
});

Deno.test("a new address needs --allow-host, also as the target of a redirect or of an index entry", async () => {
  await using charts = await startCharts();
  await using target = await startCharts();
  // The base commit mentions the URL only in Helm values and in a comment. No source uses it, so the plan treats the
  // address as new, and requires `--allow-host`.
  await using user = await User.open({
    ...FLUX_INPUT,
    "apps/web/release.yaml": `# HelmRepository ${charts.url}\n${fluxHelmRelease("web", { url: charts.url })}`,
  });
  await user.clone.write(fromRepository("shop", charts.url, "1.0.0"));
  await user.check(2, refusal(charts.url));
  assert.deepEqual(charts.authorizations, []);
  const allowed = ["--allow-host", hostOf(charts.url)];
  await user.check(0, /image: app:1/, ...allowed);

  await charts.add("app", "2.0.0", {}, { urls: [`${target.url}/app-1.1.0.tgz`], digest: "" });
  await user.clone.write(fromRepository("shop", charts.url, "2.0.0"));
  await user.check(2, refusal(target.url), ...allowed);
  charts.before = ({ url }, response) => (response.writeHead(302, { location: target.origin + url }).end(), true);
  await user.clone.write(fromRepository("shop", charts.url, "1.1.0"));
  await user.check(2, refusal(target.url), ...allowed);
  assert.deepEqual(target.authorizations, []);
  await user.check(0, /image: app:2/, "--allow-host", "127.0.0.1");
});

Deno.test("Docker's helper runs for a new chart beside one of the base, but not for another folder", async () => {
  await using registry = await FakeRegistry.start({ login: LOGIN });
  for (const path of ["team/old", "team/new", "other/private"]) await pushChart(registry, path, "1.0.0", `${path}:1`);
  await using helper = await standInProgram(
    "docker-credential-test",
    `cat >> $DIR/calls; echo '${JSON.stringify({ Username: LOGIN.username, Secret: LOGIN.password })}'`,
  );
  await using user = await User.open({ ...FLUX_INPUT, ...fromRegistry("old", `${registry.url}/team/old`, "1.0.0") });
  const { clone } = user;
  user.setEnv("PATH", `${helper.dir}:${Deno.env.get("PATH")}`);
  user.setEnv("DOCKER_CONFIG", clone.scratch);
  const auths = { [registry.host]: { auth: btoa("reader:expired") } };
  await clone.writeOutside("config.json", JSON.stringify({ auths, credHelpers: { [registry.host]: "test" } }));
  await clone.write(fromRegistry("added", `${registry.url}/other/private`, "1.0.0"));
  await user.check(2, refusal(registry.origin));
  assert.deepEqual([existsSync(`${helper.dir}/calls`), registry.requests], [false, []]);
  await user.check(0, /image: other\/private:1/, "--allow-host", registry.host);

  await clone.write(fromRegistry("added", `${registry.url}/team/new`, "1.0.0"));
  await user.check(0, /image: team\/new:1/);
  // The plan still contacts the registry, although the chart is now cached. So the plan needs credentials, and it
  // notices when a tag points to a new chart.
  await clone.writeOutside("config.json", JSON.stringify({ credsStore: "missing" }));
  await user.check(2, /docker-credential-missing/);
  const login = { auths: { [registry.host]: { auth: btoa(`${LOGIN.username}:${LOGIN.password}`) } } };
  user.setEnv("HELM_REGISTRY_CONFIG", await clone.writeOutside("helm.json", JSON.stringify(login)));
  await pushChart(registry, "team/new", "1.0.0", "moved:1");
  await user.check(0, /image: moved:1/);
  await clone.write(fromRegistry("added", `${registry.url}/team/new`, "2.0.0"));
  await user.check(1, /not found in registry/);
});

Deno.test("Git uses the user's configuration only for a repository that the base names", async () => {
  await using user = await User.open(ARGO_INPUT);
  const { clone } = user;
  const [known, added] = [await TestRepository.create(clone.scratch), await TestRepository.create(clone.scratch)];
  const commits: string[] = [];
  for (const tag of ["1", "2"]) {
    commits.push(await known.commit({ "app/deployment.yaml": deployment("other", `other:${tag}`) }));
  }
  await added.commit({
    "app/deployment.yaml": deployment("other", "added:1"),
    "app/kustomization.yaml": "resources: [deployment.yaml]\n",
  });
  await using stack = new AsyncDisposableStack();
  const server = stack.adopt(
    await startGitHttp(clone.scratch, { user: LOGIN.username, password: LOGIN.password }),
    (one) => one.close(),
  );
  await using helper = await standInProgram(
    "helper",
    `echo >> $DIR/calls; echo username=${LOGIN.username}; echo password=${LOGIN.password}`,
  );
  user.setEnv("GIT_CONFIG_GLOBAL", await clone.writeOutside("gitconfig", `[credential]\n\thelper = ${helper.path}\n`));
  const application = (repoURL: string, targetRevision: string): Files => ({
    "root/other.yaml": argoApplication("other", "", { source: { repoURL, targetRevision, path: "app" } }),
  });
  const remoteBase = (url: string): Files => ({
    "cart/kustomization.yaml": toYaml({ resources: [`${url}//app?ref=main`] }),
  });
  await clone.push(application(`${server.url}/${known.name}`, commits[0]!));

  await clone.write({
    ...remoteBase(`${server.url}/${added.name}`),
    "root/new.yaml": argoApplication("new", "", { source: { repoURL: `${server.url}/${added.name}`, path: "app" } }),
  });
  await user.check(2, refusal(server.url));
  assert.deepEqual([existsSync(`${helper.dir}/calls`), server.requests], [false, []]);
  await clone.write({ "root/new.yaml": null });
  await user.check(0, /image: added:1/, "--allow-host", hostOf(server.url));

  await clone.write(remoteBase(added.url));
  await user.check(1, /file:\/\/ is not allowed/, "--allow-host", hostOf(server.url));
  await clone.write({ "cart/kustomization.yaml": null, ...application(`${server.url}/${known.name}`, commits[1]!) });
  await user.check(0, /other:1 -> .*2/);
});

Deno.test("Applications may spell the clone's address in a way that only Argo CD accepts", async () => {
  const files = Object.entries(ARGO_INPUT)
    .map(([path, text]) => [path, text.replaceAll(REMOTE_URL, "git@git.example.com/apps")]);
  await using user = await User.open(Object.fromEntries(files));
  await user.clone.write({ "cart/deployment.yaml": deployment("cart", "cart:1.1") });
  await user.check(0, /cart:1\.1/);
});

Deno.test("a new public address is fetched without a flag, but also without the user's login", async () => {
  // Only the proxy can resolve `charts.invalid`, so the plan treats that host as public. It may then download from the
  // host without `--allow-host`, but sends no credentials to it.
  const authority = await createTestCa();
  const tls = await authority.server("charts.invalid");
  await using open = await startCharts({ tls });
  await using locked = await startCharts({ tls, login: LOGIN });
  await using proxy = await startProxy("http");
  await using user = await User.open(FLUX_INPUT);
  const toPublic = ({ url }: ChartRepository): string => url.replace("127.0.0.1", "charts.invalid");
  for (const name of ["https_proxy", "HTTPS_PROXY"]) user.setEnv(name, proxy.url);
  user.setEnv("SSL_CERT_FILE", await user.clone.writeOutside("ca.crt", authority.ca));
  await user.addHelmRepository({ url: toPublic(locked), ...LOGIN });
  await user.clone.write(fromRepository("shop", toPublic(open), "1.0.0"));
  await user.check(0, /image: app:1/);
  await user.clone.write(fromRepository("shop", toPublic(locked), "1.0.0"));
  await user.check(2, /no credentials were sent.*--allow-host charts\.invalid/);
  assert.deepEqual(locked.authorizations, [undefined]);
  await user.check(0, /image: app:1/, "--allow-host", "charts.invalid");
});

Deno.test("a registry gets the client certificate that Helm has for its server", async () => {
  const authority = await createTestCa();
  await using registry = await FakeRegistry.start({
    tls: { ...await authority.server("127.0.0.1"), ca: authority.ca },
  });
  await pushChart(registry, "team/app", "1.0.0", "app:1");
  const release = (values: object): Files =>
    fromRepository("shop", `${registry.url}/team`, "1.x", values, { type: "oci" });
  await using user = await User.open({ ...FLUX_INPUT, ...release({}) });
  const { clone } = user;
  const { cert, key } = await authority.client("reader");
  const entry = { url: registry.origin, caFile: await clone.writeOutside("ca.crt", authority.ca) };
  await clone.write(release({ suffix: "b" }));
  await user.addHelmRepository({ ...entry, certFile: "/nonexistent/tls.crt" });
  await user.check(2, /Cannot read \/nonexistent\/tls\.crt, the certFile of repository "team"/);
  await user.addHelmRepository({
    ...entry,
    certFile: await clone.writeOutside("tls.crt", cert),
    keyFile: await clone.writeOutside("tls.key", key),
  });
  await user.check(0, /app:1 -> .*1b/);
});

Deno.test("a remote base in the merged branch is named as not checked, although its own folder is unchanged", async () => {
  const self = toYaml({ resources: [`${REMOTE_URL}.git//shared?ref=main`] });
  await using user = await User.open({
    ...ARGO_INPUT,
    "cart/kustomization.yaml": self,
    "shared/kustomization.yaml": "resources: [deployment.yaml]\n",
    "shared/deployment.yaml": deployment("cart", "cart:1.0"),
  });
  // Redirect the repository's remote URL to the local clone, so that git needs no server.
  const config = `[url "${user.clone.url}"]\n\tinsteadOf = ${REMOTE_URL}.git\n`;
  user.setEnv("GIT_CONFIG_GLOBAL", await user.clone.writeOutside("gitconfig", config));
  await user.clone.write({ "shared/deployment.yaml": deployment("cart", "cart:1.1") });
  await user.check(0, /follows the branch that the change is merged into/);
});

Deno.test("a HelmRelease with an inline OCIRepository is rendered, and its address counts as one of the base", async () => {
  await using registry = await FakeRegistry.start();
  await pushChart(registry, "team/app", "1.0.0", "app:1");
  await pushChart(registry, "team/app", "1.1.0", "app:2");
  const release = (tag: string): Files => {
    const spec = { url: `${registry.url}/team/app`, insecure: true, ref: { tag } };
    return { "apps/web/inline.yaml": fluxHelmRelease("inline", {}, { chart: { kind: "OCIRepository", spec } }) };
  };
  await using user = await User.open({ ...FLUX_INPUT, ...release("1.0.0") });
  await user.clone.write(release("1.1.0"));
  await user.check(0, /1 application changes.* app:1 -> (app:)?2/);
});
