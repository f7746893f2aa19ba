/** The life cycle of an installation with the chart's default values. @module */
import assert from "node:assert/strict";
import { join } from "node:path";
import { ROOT } from "../../../scripts/repository.ts";
import { freePort } from "../../support/base/ports.ts";
import { readCompressedValues } from "../../support/storage/compressed_values.ts";
import { withTempDir } from "../../../scripts/build/run.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { Application } from "./application.ts";
import { COMPONENTS, Installation, waitFor } from "./installation.ts";
import { testLiveObjects } from "./live_objects.ts";
import { testLostSources } from "./lost_sources.ts";
import { testPromotion } from "./promotion.ts";
import type { Tools } from "./tools.ts";

const CLAIM = "data-convoy-apiserver-0";

export async function testDefaultLayout(t: Deno.TestContext, tools: Tools): Promise<void> {
  const { cluster } = tools;
  await using convoy = await Installation.prepare(t, cluster, "convoy", "convoy-system");
  await using app = new Application(tools, convoy.namespace, cluster.client);
  const manifest = await Deno.readTextFile(join(ROOT, "deploy/install.yaml"));
  const backup = join(cluster.dir, "backup");

  async function runCli(...args: string[]): Promise<void> {
    const { code, err } = await runConvoy(cluster.node.kubeconfig, ...args);
    assert.equal(code, 0, err);
  }

  /** Runs a step that must preserve the Release and its history, restart no container and run no hook. */
  function undisturbedStep(name: string, fn: () => Promise<void>): Promise<void> {
    async function snapshot(): Promise<unknown> {
      const { metadata, status } = await app.release();
      // The step's own drift correction is recorded in the last entry.
      const history = status?.history?.map(({ operations: _, isSettling: _settling, ...entry }) => entry);
      return { uid: metadata.uid, history, containers: await app.containers() };
    }
    return convoy.step(name, async () => {
      const before = await snapshot();
      await fn();
      // A correction shows that both loops are running again and can decrypt the Render.
      await app.kubectl("label deployment web tier=changed --overwrite");
      await app.kubectl("wait deployment/web --for=jsonpath={.metadata.labels.tier}=front --timeout=2m");
      await app.waitUntilDeployed();
      assert.deepEqual(await snapshot(), before);
    });
  }

  await convoy.step("the API and Cluster local are available when helm install returns", async () => {
    await tools.provideVolume(convoy.namespace, CLAIM);
    await convoy.helm("install");
    assert.equal(await convoy.kubectl("get releases,clusters -o name"), "cluster.convoy.kumodo.io/local");
    await convoy.kubectl("wait cluster/local --for=condition=Reachable --timeout=2m");
    const { spec } = JSON.parse(await cluster.kubectl("get apiservice v1alpha1.convoy.kumodo.io -o json"));
    assert(spec.caBundle && !spec.insecureSkipTLSVerify);
  });

  await convoy.step("a hook Job and a workload from Git run", () => app.rollOut());

  await convoy.step("the volume contains no readable Render and no private key", async () => {
    const search = (text: string) =>
      tools.shell(`find /volume -type f | xargs strings -f | grep -F '${text}' | cut -d: -f1`);
    assert.match(await search("/releaseinventories/"), /convoy\.db/);
    const compressed = await withTempDir(async (dir) => {
      const encoded = await tools.shell(`
        file=$(find /volume -name convoy.db)
        base64 "$file-wal"; echo ,; base64 "$file"`);
      const [wal, db] = encoded.split(",").map((text) => Uint8Array.fromBase64(text));
      await Deno.writeFile(join(dir, "db-wal"), wal!);
      await Deno.writeFile(join(dir, "db"), db!);
      return readCompressedValues(join(dir, "db"));
    });
    assert.ok(compressed.includes('"kind":"ReleaseInventory"'));
    const { spec } = JSON.parse(await convoy.kubectl("get renders -o json")).items[0];
    const [content] = JSON.stringify(spec).match(/[\w+/]{100}/)!;
    for (const text of [content, "PRIVATE KEY", "client-key-data"]) {
      assert.equal(await search(text), "", text);
      assert.ok(!compressed.includes(text), text);
    }
  });

  await convoy.step("the host's roles apply, and do not grant Convoy's own permissions", () => testUserRoles(tools));

  await convoy.step("drift is reported, and corrected in mode Correct", async () => {
    await app.kubectl("label deployment web tier=changed --overwrite");
    await convoy.kubectl("wait release/web --for=condition=InSync=False --timeout=2m");
    await convoy.kubectl('patch release web --type=merge -p {"spec":{"drift":{"mode":"Correct"}}}');
    await app.waitUntilDeployed();
    assert.equal(await app.kubectl("get deployment web -o jsonpath={.metadata.labels.tier}"), "front");
  });

  await convoy.step("a rollout finishes although each Convoy pod is deleted during it", async () => {
    await app.startRollout();
    for (const component of COMPONENTS) {
      await convoy.kubectl(`delete pod -l app.kubernetes.io/component=${component} --timeout=2m`);
    }
    await app.finishRollout();
  });

  await convoy.step("a namespace that contains Convoy objects can be deleted", async () => {
    await cluster.kubectl("wait namespace/e2e-team --for=delete --timeout=2m");
    assert.equal(await cluster.kubectl("-n e2e-team get releases -o name"), "");
  });

  await convoy.step("an upgrade to another store is rejected unless it is confirmed", async () => {
    const etcd = { etcd: { endpoints: [`https://${tools.address}:2379`] } };
    for (const values of [{ persistence: { enabled: false } }, { mode: "standalone" }, { fullnameOverride: "other" }]) {
      await assert.rejects(convoy.helm("upgrade", values), /Convoy would start without its data/);
    }
    const [confirmStorageChange] = (await convoy.helm("upgrade", etcd).catch(String)).match(/change-\w+/)!;
    await convoy.helm("upgrade", { ...etcd, confirmStorageChange }, "--dry-run=server");
  });

  await testLostSources(convoy, tools, () =>
    undisturbedStep("helm upgrade replaces every Convoy pod", async () => {
      const before = (await cluster.pods(convoy.namespace)).map((pod) => pod.metadata.uid);
      await convoy.helm("upgrade", { log: { format: "text" } });
      for (const component of COMPONENTS) {
        assert(!before.includes((await convoy.readyPods(component))[0]!.metadata.uid));
      }
    }));

  await undisturbedStep("after helm uninstall, an installation from install.yaml finds the data", async () => {
    await convoy.uninstall();
    await cluster.kubectl("apply -f -", manifest);
    for (const component of COMPONENTS) await convoy.readyPods(component);
  });

  const ui = { url: `http://127.0.0.1:${await freePort()}` };
  await undisturbedStep("a backup is restored into a new installation with an empty store", async () => {
    await runCli("backup", backup);
    await cluster.kubectl("delete -f - --timeout=2m", manifest);
    await convoy.waitForNoPods();
    // This fails if the claim or the key was deleted.
    assert.equal(await convoy.kubectl(`get pvc/${CLAIM} secret/convoy-keys -o jsonpath={..deletionTimestamp}`), "");
    await convoy.helm("install", { persistence: { enabled: false }, ui });
    assert.equal(await convoy.kubectl("get releases -o name"), "");
    await runCli("restore", backup);
    await waitFor("the Release to catch up", async () => {
      return !(await app.release()).metadata.annotations?.["convoy.kumodo.io/restored"];
    });
  });

  await convoy.step("the restored installation rolls out a new commit", () => app.rollOut());

  await testLiveObjects(convoy, tools, ui.url, () => testPromotion(convoy, tools));
}

/** Acts as three users in the namespace e2e-team, then starts deleting it. */
async function testUserRoles({ cluster }: Tools): Promise<void> {
  const as = (user: string, args: string, input?: string) => cluster.kubectl(`-n e2e-team --as=${user} ${args}`, input);
  const create = (user: string, kind: string, spec: object) => {
    const object = { apiVersion: "convoy.kumodo.io/v1alpha1", kind, metadata: { name: "team" }, spec };
    return as(user, "create --validate=false -f -", JSON.stringify(object));
  };
  const release = { cluster: { name: "local" }, source: { git: { repository: "web" } } };
  await cluster.kubectl("create namespace e2e-team");
  try {
    for (const role of ["view", "edit", "admin"]) {
      await cluster.kubectl(`-n e2e-team create rolebinding ${role} --clusterrole=${role} --user=${role}`);
    }
    await create("edit", "Release", release);
    assert.equal(await as("view", "get releases -o name"), "release.convoy.kumodo.io/team");
    await assert.rejects(create("view", "Release", release), /Forbidden/);
    await assert.rejects(as("view", "get renders"), /Forbidden/);
    await assert.rejects(as("admin", "get releases -A"), /Forbidden/);
    await assert.rejects(as("admin", "patch release team --subresource=status --type=merge -p {}"), /Forbidden/);
    await assert.rejects(create("admin", "Cluster", { inCluster: true }), /Forbidden/);
    for (const kind of ["Render", "ReleaseInventory"]) await assert.rejects(create("admin", kind, {}), /Forbidden/);
  } finally {
    await cluster.kubectl("delete namespace e2e-team --wait=false");
  }
}
