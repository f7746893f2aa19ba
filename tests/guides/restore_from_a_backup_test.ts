import assert from "node:assert/strict";
import { join, resolve } from "node:path";
import { API_VERSION } from "../../shared/api/mod.ts";
import { eventually } from "../support/base/mod.ts";
import { deployment } from "../harness/manifests.ts";
import { DEPLOYMENTS, hasCondition, NS, startSystem } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

const ENCRYPTION = JSON.stringify({
  apiVersion: "apiserver.config.k8s.io/v1",
  kind: "EncryptionConfiguration",
  resources: [{
    resources: ["secrets", "renders.convoy.kumodo.io"],
    providers: [{ aesgcm: { keys: [{ name: "lost", secret: btoa("k".repeat(32)) }] } }],
  }],
});

const CURRENT_API_RELEASE = JSON.stringify({
  apiVersion: API_VERSION,
  kind: "Release",
  metadata: { name: "api", namespace: NS },
  spec: { cluster: { name: "prod" }, source: { git: { repository: "apps", path: "api-v2" } } },
});

const manifest = (name: string, tag: string): string => deployment(name, { namespace: NS, image: `${name}:${tag}` });

Deno.test("guide: restore from a backup", async () => {
  // The guide's own system is the new, empty installation. It does not have the key of the old one.
  await using guide = await startGuide("docs/guides/restore-from-a-backup.md", {
    clusters: [],
    unregistered: ["prod"],
  });
  const { repository } = guide.system;
  const encryptionProviderConfig = join(guide.system.dir, "encryption.json");
  await Deno.writeTextFile(encryptionProviderConfig, ENCRYPTION);
  await using oldInstallation = new AsyncDisposableStack();
  const old = oldInstallation.use(await startSystem({ clusters: [], flags: { encryptionProviderConfig } }));
  await repository.commit({
    "web/web.yaml": manifest("web", "v1"),
    "api-v1/api.yaml": manifest("api", "v1"),
    "api-v2/api.yaml": manifest("api", "v2"),
    "shop/shop.yaml": manifest("shop", "v1"),
    "releases/api.yaml": CURRENT_API_RELEASE,
  });
  await old.addCluster("prod", guide.cluster("prod").kubeconfig());
  await old.addRepository({ url: repository.url });
  await old.addRelease("web", { cluster: "prod" });
  await old.addRelease("api", { cluster: "prod", path: "api-v1" });

  async function readWorkload(name: string): Promise<{ uid: string; generation: number; image: string }> {
    const { metadata, spec } = await guide.read("prod", DEPLOYMENTS, NS, name);
    return { uid: metadata.uid, generation: metadata.generation, image: spec.template.spec.containers[0].image };
  }
  const readWorkloads = () => Promise.all(["web", "api"].map(readWorkload));
  let beforeRestore: Awaited<ReturnType<typeof readWorkloads>> = [];

  guide.before("convoy backup", async () => {
    await Promise.all(["web", "api"].map((name) => old.untilRolledOut(name)));
    await guide.sh(`export CONVOY_KUBECONFIG='${resolve(old.ready.kubeconfig!)}'`);
  });
  // After the backup, a commit changes web and a new spec changes api. The old installation is then lost.
  guide.before("convoy.backup --dry-run", async () => {
    await repository.commit({ "web/web.yaml": manifest("web", "v2") });
    await old.addRelease("api", { cluster: "prod", path: "api-v2" });
    for (const name of ["web", "api"]) {
      await eventually(async () => (await readWorkload(name)).image === `${name}:v2`, { timeout: 60_000, on: "v2" });
      await old.untilRolledOut(name);
    }
    await old.addRelease("shop", { cluster: "prod" });
    await old.untilRolledOut("shop");
    beforeRestore = await readWorkloads();
    await oldInstallation.disposeAsync();
    await guide.sh(`export CONVOY_KUBECONFIG='${guide.env["CONVOY_KUBECONFIG"]}'`);
  });
  guide.before("convoy wait web", async () => {
    await guide.system.until("api", (api) => hasCondition(api, "Applied", "False", "RestoreBlocked"), "a block");
  });
  guide.before("convoy check", () => Promise.all(["web", "api"].map((name) => guide.system.untilRolledOut(name))));
  // Add the Release `shop`, which the backup lacks. Its cluster runs v1 and Git has v2, so the guide's sync must
  // upgrade it.
  guide.before("--rebuilt -A --dry-run", async () => {
    await repository.commit({ "shop/shop.yaml": manifest("shop", "v2") });
    await guide.sh("convoy sync gitrepo/apps --wait");
    await guide.system.addRelease("shop", { cluster: "prod" });
    await guide.system.until("shop", (shop) => hasCondition(shop, "Applied", "Unknown", "WaitingForSync"), "a wait");
  });
  guide.replace("--rebuilt -A --wait", "--rebuilt -A --wait --yes");
  guide.after("--rebuilt -A --dry-run", async () => assert.equal((await readWorkload("shop")).image, "shop:v1"));
  await guide.run();
  assert.equal((await readWorkload("shop")).image, "shop:v2");
  assert.deepEqual(await readWorkloads(), beforeRestore, "the restore must not change or recreate a workload");

  const commit = await repository.commit({ "web/web.yaml": manifest("web", "v3") });
  await guide.sh(`convoy wait web --revision ${commit}`);
  assert.equal((await readWorkload("web")).image, "web:v3");
});
