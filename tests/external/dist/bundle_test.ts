/** Runs a copy of the bundle, or of the binary that CONVOY_BINARY names, with an empty cache and no other file. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { generateKey } from "openpgp";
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

Deno.test(`the ${BINARY ? "binary" : "bundle"} works alone in an empty folder`, (t) =>
  withTempDir(async (dir) => {
    const copy = join(dir, BINARY ? "renamed" : "renamed.js");
    const cache = join(dir, "cache");
    await Deno.copyFile(BINARY ?? await ensureBundle(), copy);
    const command = BINARY ? [copy] : [Deno.execPath(), "run", "-A", "--cached-only", copy];
    const env = { PATH: Deno.env.get("PATH")!, HOME: dir, DENO_DIR: cache, DENO_NO_UPDATE_CHECK: "1" };
    const start = (...args: string[]) => startProgram([...command, ...args], dir, env);
    const convoy = async (...args: string[]): Promise<string> => {
      const { code, stdout, stderr } = await start(...args).exited;
      assert.equal(code, 0, stderr);
      return stdout;
    };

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
      "demo rolls out the examples": async () => {
        assert.match(await convoy("demo", "--once"), /All 12 Releases are Applied/);
      },
      "up starts a process that uses etcd, OpenPGP and Sigstore, and ui serves the embedded script": async () => {
        await using cleanup = new AsyncDisposableStack();
        const etcd = cleanup.adopt(await startEtcd({ version: "3.4" }), (etcd) => etcd.stop());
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
  }));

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
