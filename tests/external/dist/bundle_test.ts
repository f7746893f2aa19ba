/** Runs copies of both bundles, or of the binary that CONVOY_BINARY names, with an empty cache and no source. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { generateKey } from "openpgp";
import { V8_FLAGS } from "../../../cli/common/self.ts";
import { withTempDir } from "../../../scripts/build/run.ts";
import { ROOT } from "../../../scripts/repository.ts";
import {
  API_VERSION,
  HELM_REGISTRIES,
  OCI_REGISTRIES,
  type OCIRegistry,
  RELEASES,
  SECRETS,
} from "../../../shared/api/mod.ts";
import {
  createKubeClient,
  type KubeClient,
  kubeconfigFileTransport,
  type Resource,
} from "../../../shared/kube/client/mod.ts";
import { eventually, FakeRegistry } from "../../support/base/mod.ts";
import { freePort } from "../../support/base/ports.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { startEtcd } from "../../support/storage/etcd.ts";
import { ensureBundle, runSteps, startProgram } from "./artifacts.ts";

const BINARY = Deno.env.get("CONVOY_BINARY");
const SOPS = join(ROOT, "shared/render/sops/testdata");

type Form = "binary" | "bundle" | "split bundle";

const FORMS: Form[] = BINARY ? ["binary"] : ["bundle", "split bundle"];

for (const form of FORMS) {
  Deno.test(`the ${form} works alone, and loads no package from the folders above it`, (t) =>
    withTempDir((dir) => testForm(t, form, dir)));
}

/** Copies the program to `dir` and returns its command. */
async function install(form: Form, dir: string): Promise<string[]> {
  const deno = [Deno.execPath(), "run", "-A", "--cached-only"];
  if (form === "split bundle") {
    // The files of a binary appear in this folder of TMPDIR, and it has these flags.
    const lib = join(dir, "deno-compile-convoy");
    await cp(join(await ensureBundle(), "../lib"), lib, { recursive: true });
    return [...deno, "--quiet", "--no-config", "--no-code-cache", V8_FLAGS, join(lib, "mod.js")];
  }
  const copy = join(dir, BINARY ? "renamed" : "renamed.js");
  await Deno.copyFile(BINARY ?? await ensureBundle(), copy);
  return BINARY ? [copy] : [...deno, copy];
}

async function testForm(t: Deno.TestContext, form: Form, dir: string): Promise<void> {
  // A dependency looks for this optional package when it is loaded.
  const stray = join(dir, "node_modules/supports-color");
  await Deno.mkdir(stray, { recursive: true });
  await Deno.writeTextFile(join(stray, "index.js"), 'console.error("loaded " + __filename); process.exit(1);');
  const cache = join(dir, "cache");
  const command = await install(form, dir);
  const env = { PATH: Deno.env.get("PATH")!, HOME: dir, TMPDIR: dir, DENO_DIR: cache, DENO_NO_UPDATE_CHECK: "1" };
  const start = (...args: string[]) => startProgram([...command, ...args], dir, env);
  const convoy = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await start(...args).exited;
    assert.equal(code, 0, stderr);
    return stdout;
  };

  assert.match(await convoy("--help"), /Usage: convoy/);
  await t.step("render runs Helm", async () => {
    assert.match(await convoy("render", join(ROOT, "tests/inputs/charts/web")), /kind: Deployment/);
  });
  await runSteps(t, {
    "render runs Kustomize and decrypts with age": async () => {
      await Deno.mkdir(join(dir, "app"));
      await Deno.copyFile(join(SOPS, "secret.yaml"), join(dir, "app/secret.yaml"));
      await Deno.writeTextFile(join(dir, "app/kustomization.yaml"), "namePrefix: test-\nresources: [secret.yaml]\n");
      const output = await convoy("render", "app", "--age-key-file", join(SOPS, "ours.agekey"));
      assert.match(output, /name: test-login/);
      assert.match(output, new RegExp(`password: (correct horse|${btoa("correct horse")})`));
    },
    // The split bundle runs the demo in the tests of the npm package and the image.
    ...form === "split bundle" ? {} : {
      "demo rolls out the examples": async () => {
        assert.match(await convoy("demo", "--once"), /All 12 Releases are Applied/);
      },
    },
    "up starts a process that uses etcd, OpenPGP and Sigstore, and ui serves the embedded script": async () => {
      await using cleanup = new AsyncDisposableStack();
      // Version 3.4 needs no Go build, but is available only for Linux.
      const version = Deno.build.os === "linux" ? "3.4" : "3.7";
      const etcd = cleanup.adopt(await startEtcd({ version }), (etcd) => etcd.stop());
      const kubeconfig = join(dir, "kubeconfig");
      const uiPort = await freePort();
      const args = [
        "run",
        "--role=all",
        `--listen=127.0.0.1:${await freePort()}`,
        `--storage=etcd:${etcd.url}`,
        "--data-dir=${DATA}",
        `--kubeconfig-out=${kubeconfig}`,
        "--log-format=json",
      ];
      await Deno.writeTextFile(join(dir, "up.yaml"), JSON.stringify({ processes: [{ name: "all", args }] }));
      await using up = start("up", "-f", "up.yaml", "--data-dir=up");
      await up.untilOutput(/"ready":true/);
      const client = createKubeClient(await kubeconfigFileTransport(kubeconfig));
      await expectUnsignedArtifactsRejected(client).finally(() => client.close());
      await using ui = start("ui", "--kubeconfig", kubeconfig, "--port", String(uiPort));
      await ui.untilOutput(/#token=/);
      assert.match(await (await fetch(`http://127.0.0.1:${uiPort}/ui/assets/app.js`)).text(), /Fleet/);
      Deno.kill(up.pid, "SIGTERM");
      const { code, stdout } = await up.exited;
      assert.equal(code, 0);
      assert.doesNotMatch(stdout, /restartInMs/);
    },
  });
  if (!BINARY) assert.deepEqual(readdirSync(join(cache, "npm")), [], "no package was downloaded");
  assert.deepEqual(readdirSync(dir).filter((name) => /^deno-compile-.*\.cache$/.test(name)), [], "no code cache");
}

/** A registry reports SignatureMissing only after it has loaded its library and parsed the keys with it. */
async function expectUnsignedArtifactsRejected(client: KubeClient): Promise<void> {
  await using charts = await ChartRepository.start();
  await using images = await FakeRegistry.start();
  await charts.add("web", "1.0.0");
  await images.pushFiles("web", "latest", { a: "1" });
  const { publicKey } = await generateKey({ userIDs: [{ name: "Test" }] });
  const cases = [{
    resource: HELM_REGISTRIES,
    url: charts.url,
    stringData: { "pubring.asc": publicKey },
    source: { chart: { registry: "helmregistries", name: "web", version: "1.0.0" } },
  }, {
    resource: OCI_REGISTRIES,
    url: images.url,
    stringData: { "trusted_root.json": "{}" },
    verify: { mode: "keyless", identities: [{ issuer: "https://issuer.test", subject: "ci" }] },
    source: { oci: { registry: "ociregistries", repository: "web", tag: "latest" } },
  }];
  for (const { resource, url, stringData, verify, source } of cases) {
    const name = resource.plural;
    const metadata = { name, namespace: "default" };
    const apply = (resource: Resource, fields: object) =>
      client.apply(resource, { apiVersion: API_VERSION, kind: resource.kind, metadata, ...fields }, {
        fieldManager: "test",
      });
    await apply(SECRETS, { apiVersion: "v1", stringData });
    await apply(RELEASES, { spec: { cluster: { name: "none" }, source } });
    await apply(resource, { spec: { url, insecure: true, verify: { ...verify, secretRef: { name } } } });
    await eventually(async () => {
      const ready = (await client.get<OCIRegistry>(resource, metadata)).status?.conditions?.find((c) =>
        c.type === "Ready"
      );
      assert.equal(ready?.reason, "SignatureMissing", ready?.message ?? "no Ready condition");
      return true;
    }, { timeout: 60_000, every: 100 });
  }
}
