/** Compares a HelmRegistry with `helm pull`: both must fetch the same chart from the same servers, or both must fail. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { join } from "node:path";
import { ChartIndexes, openSession } from "../../../controllers/sources/charts/mod.ts";
import { HELM_REGISTRIES, type HelmRegistry, helmRegistrySpec } from "../../../shared/api/mod.ts";
import { pinnedProgram } from "../kube/binaries.ts";
import { tarGz } from "../../support/base/mod.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { RegistryHarness } from "../../support/sources/registry_harness.ts";
import { DockerRegistry, LOGIN } from "./docker_registry.ts";

const CHART_YAML = "apiVersion: v2\nname: web\nversion: 1.0.0\n";
const CHART_LAYER = "application/vnd.cncf.helm.chart.content.v1.tar+gzip";
const HELM_CONFIG = "application/vnd.cncf.helm.config.v1+json";

interface Access {
  ca?: string;
  /** The registry for which both clients have a login. */
  registry?: DockerRegistry;
}

/** Returns the chart's `Chart.yaml` as each client fetched it, or the client's error. */
async function pullWithBoth(
  url: string,
  { ca, registry }: Access,
): Promise<{ helm: string; convoy: string }> {
  await using env = await RegistryHarness.create<HelmRegistry>(HELM_REGISTRIES, (env) => {
    const { server: { client }, store: artifacts, workDir, recorder: events, clock } = env;
    const deps = { client, artifacts, workDir, events, indexes: new ChartIndexes(clock) };
    return (object, requests, signal) => openSession(deps, object, requests, signal);
  });
  await Deno.writeTextFile(join(env.folder, "ca.crt"), ca ?? "");
  const auths = registry
    ? { [`127.0.0.1:${registry.port}`]: { auth: btoa(`${LOGIN.username}:${LOGIN.password}`) } }
    : {};
  await Deno.writeTextFile(join(env.folder, "config.json"), JSON.stringify({ auths }));
  const { success, stderr } = await new Deno.Command(await pinnedProgram("helm"), {
    args: [
      ...["pull", "--version=1.0.0", "--untar", ...url.startsWith("oci:") ? [`${url}/web`] : ["web", "--repo", url]],
      ...ca ? ["--ca-file=ca.crt"] : [],
    ],
    cwd: env.folder,
    clearEnv: true,
    env: { HOME: env.folder, DOCKER_CONFIG: env.folder },
  }).output();
  const helm = success ? await Deno.readTextFile(join(env.folder, "web/Chart.yaml")) : Buffer.from(stderr).toString();
  if (!helmRegistrySpec.safeParse({ url }).success) return { helm, convoy: "rejected at admission" };
  env.putSecret("s", { ...registry && LOGIN, ...ca ? { "ca.crt": ca } : {} });
  env.put({ url, insecure: false, passCredentials: true, ...ca ? { secretRef: { name: "s" } } : {} });
  env.request({ chart: { registry: "r", name: "web", version: "1.0.0" } });
  await env.reconcile();
  return { helm, convoy: env.ready.status === "True" ? `${(await env.files())["Chart.yaml"]}` : env.ready.message };
}

async function assertBothPull(url: string, access: Access = {}): Promise<void> {
  assert.deepEqual(await pullWithBoth(url, access), { helm: CHART_YAML, convoy: CHART_YAML });
}

const formatIndex = (url = "web-1.0.0.tgz"): string =>
  `apiVersion: v1\nentries:\n  web:\n  - name: web\n    version: 1.0.0\n    urls:\n    - ${url}\n`;

Deno.test("helm pull: repository URLs and index forms", async (t) => {
  await using charts = await ChartRepository.start();
  await using cdn = await ChartRepository.start({ login: LOGIN });
  const archive = await charts.add("web", "1.0.0");
  await cdn.add("web", "1.0.0");
  const { url, origin } = charts;
  for (const form of [`${url}/`, `${url}?key=1`, `${origin}/a/../stable`, url.replace("http", "HTTP")]) {
    await t.step(form.replace(/:\d+/, ""), () => assertBothPull(form));
  }
  charts.files.set("/stable/web%201.0.0+a.tgz", archive);
  const entry = { name: "web", version: "1.0.0", urls: ["web-1.0.0.tgz"] };
  const indexes: Record<string, string | Uint8Array> = {
    "JSON": JSON.stringify({ apiVersion: "v1", entries: { web: [null, entry] } }, null, "\t"),
    "a byte order mark and CRLF": `\ufeff${formatIndex().replaceAll("\n", "\r\n")}`,
    "UTF-16, as PowerShell writes it": Buffer.from(`\ufeff${formatIndex()}`, "utf16le"),
    "a directive and document markers": `%YAML 1.1\n---\n${formatIndex()}...\n`,
    "an indented document": formatIndex().replace(/^(?=.)/gm, "  "),
    "a flow map after the document marker": `--- ${JSON.stringify({ apiVersion: "v1", entries: { web: [entry] } })}`,
    "a flow map on the line after its key": `apiVersion: v1\nentries:\n  ${JSON.stringify({ web: [entry] })}\n`,
    "a flow list on several lines": `apiVersion: v1\nentries:\n  web: [\n    ${JSON.stringify(entry)}\n  ]\n`,
    "a path from the root": formatIndex("/stable/web-1.0.0.tgz"),
    "a space and a plus sign in a URL": formatIndex("./web 1.0.0+a.tgz"),
    "a login in a URL": formatIndex(`${cdn.url.replace("//", "//robot:hunter%32@")}/web-1.0.0.tgz`),
  };
  for (const [name, index] of Object.entries(indexes)) {
    charts.files.set("/stable/index.yaml", Buffer.from(index));
    await t.step(name, () => assertBothPull(url));
  }
});

Deno.test("helm pull: OCI media types and references", async (t) => {
  await using registry = await DockerRegistry.start();
  await using charts = await ChartRepository.start({ tls: await registry.authority.server("127.0.0.1") });
  const access = { ca: registry.authority.ca, registry };
  const archive = await tarGz({ "web/Chart.yaml": CHART_YAML });
  const digest = await registry.push("new/web", "1.0.0", CHART_LAYER, archive, HELM_CONFIG);
  await registry.push("old/web", "1.0.0", "application/tar+gzip", archive, HELM_CONFIG);
  await t.step("the current layer type", () => assertBothPull(`${registry.url}/new`, access));
  await t.step("the layer type of Helm before 3.7", () => assertBothPull(`${registry.url}/old`, access));
  for (const suffix of [":1.0.0", `@${digest}`, `:1.0.0@${digest}`]) {
    charts.files.set("/stable/index.yaml", Buffer.from(formatIndex(`${registry.url}/new/web${suffix}`)));
    await t.step(
      `an index entry for web${suffix.slice(0, 13)}`,
      () => assertBothPull(charts.url, access),
    );
  }
});

Deno.test("helm pull: CA certificates", async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const dir = cleanup.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
  const issue = async (name: string, isCa: boolean, issuer?: string, key = "ec -pkeyopt ec_paramgen_curve:P-256") => {
    const args = `req -x509 -nodes -days 2 -newkey ${key} -keyout ${name}.key -out ${name}.crt -subj /CN=${name} ` +
      `-addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:${isCa}` +
      (issuer ? ` -CA ${issuer}.crt -CAkey ${issuer}.key` : "");
    const { success, stderr } = await new Deno.Command("openssl", { args: args.split(" "), cwd: dir }).output();
    assert.ok(success, Buffer.from(stderr).toString());
    const read = (extension: string) => Deno.readTextFile(join(dir, `${name}.${extension}`));
    return { cert: await read("crt"), key: await read("key") };
  };
  const root = await issue("root", true);
  const middle = await issue("middle", true, "root");
  const leaf = await issue("leaf", false, "middle");
  const alone = await issue("alone", false);
  const chain = { key: leaf.key, cert: leaf.cert + middle.cert };
  const cases: Record<string, [server: typeof root, ca: string]> = {
    "the root": [chain, root.cert],
    "only the intermediate": [chain, middle.cert],
    "a bundle with comments and CRLF": [leaf, `# a\n${root.cert}# b\n${middle.cert}`.replaceAll("\n", "\r\n")],
    "a self-signed server": [alone, alone.cert],
    "a self-signed server that is a CA": [root, root.cert],
    "an Ed25519 server": [await issue("ed", false, "root", "ed25519"), root.cert],
    "a P-384 server": [await issue("p384", false, "root", "ec -pkeyopt ec_paramgen_curve:P-384"), root.cert],
  };
  for (const [name, [tls, ca]] of Object.entries(cases)) {
    await t.step(name, async () => {
      await using charts = await ChartRepository.start({ tls });
      await charts.add("web", "1.0.0");
      await assertBothPull(charts.url, { ca });
    });
  }
  await t.step("another CA is rejected", async () => {
    await using charts = await ChartRepository.start({ tls: chain });
    await charts.add("web", "1.0.0");
    const { helm, convoy } = await pullWithBoth(charts.url, { ca: alone.cert });
    assert.match(helm, /unknown authority/);
    assert.match(convoy, /is not trusted/);
  });
});
