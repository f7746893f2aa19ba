/**
 * Checks what a failed `convoy switch` undoes. Also checks what the command then says about who deploys the
 * application: Convoy, Argo CD, Flux or nobody.
 */
import assert from "node:assert/strict";
import process from "node:process";
import { type Application, APPLICATIONS } from "../../../cli/switch/argocd/application.ts";
import { readRecord } from "../../../cli/switch/record.ts";
import { CONFIG_MAPS, SWITCH_RECORD } from "../../../shared/api/mod.ts";
import { Http1Agent } from "../../../shared/kube/client/http/http1.ts";
import { KUSTOMIZATIONS, minimalCrd } from "../../external/switch/flux_resources.ts";
import { patch } from "../../harness/platform/patch.ts";
import { versioned } from "../../harness/simulated_fleet.ts";
import { targetResource } from "../../harness/system.ts";
import { FLUX_REPOSITORY } from "../../support/following/repositories.ts";
import { testFollowing } from "../../support/following/root.ts";
import { app, type SimulatedParents, testParents } from "../../support/following/simulated_parents.ts";
import { documents } from "../../support/import/argocd.ts";
import { kustomization } from "../../support/import/flux_repository.ts";
import { create } from "../../support/switch/argocd.ts";

const FILES = { ...app("cart", "1"), ...app("pay", "1") };

function read({ cluster }: SimulatedParents, name = "cart"): Promise<Application> {
  return cluster.get<Application>(APPLICATIONS, { namespace: "argocd", name });
}

async function readSettings(argo: SimulatedParents, name = "cart"): Promise<object> {
  const { metadata: { annotations = {}, finalizers = [] }, spec } = await read(argo, name);
  return { annotations, finalizers, spec };
}

/** Fails the command's matching requests. With `arrives`, the server executes them, and only the response is lost. */
function breakRequests(matches: (request: string) => boolean, arrives = false): Disposable {
  return patch(Http1Agent.prototype, "request", (send) =>
    async function (this: Http1Agent, request, ...rest) {
      if (!matches(`${request.method} ${request.path}`)) return await send.call(this, request, ...rest);
      if (arrives) await send.call(this, request, ...rest);
      throw new Error("connection reset");
    });
}

testParents("a step that times out is undone, and the record is in progress until then", FILES, async (argo) => {
  const before = await readSettings(argo);
  await argo.patchApplication("cart", { operation: { sync: {} } });
  const left: number[] = [];
  argo.onTick = async () => {
    const record = readRecord(await read(argo));
    if (record) left.push(Date.parse(record.until!) - argo.fleet.platform.clock.now());
  };
  assert.match(
    await argo.run("switch cart.c1 --yes --timeout 70", 1),
    /in progress.*\nArgo CD deploys Application argocd\/cart\.\nRun "convoy switch cart.c1" to try again/,
  );
  assert.ok(left.length > 60 && left.every((ms) => ms > 30_000 && ms <= 60_000), `${left}`);
  assert.deepEqual(await readSettings(argo), before);
  await argo.push(app("cart", "2"));
  await argo.fleet.expect({ cart: "2 -" });
});

testParents("a complete stop is undone while the hub is down", FILES, async (argo) => {
  const before = await readSettings(argo);
  let isDown = false;
  argo.onTick = async () => void (isDown ||= readRecord(await read(argo)) !== undefined);
  using _ = breakRequests((request) => isDown && request.includes("/releases/"));
  assert.match(await argo.run("switch cart.c1 --yes --timeout 5", 1), /done: Make Argo CD skip[^]*Argo CD deploys/);
  await argo.reconcile();
  assert.deepEqual(await readSettings(argo), before);
});

testParents("Ctrl-C undoes the stops", FILES, async (argo) => {
  const before = await readSettings(argo);
  const others = process.listeners("SIGINT");
  // Argo CD never confirms the stop of `cart`. The command stops `pay`, but does not hand it to Convoy yet, because it
  // waits to record both switches in one write.
  argo.stuck.add("cart");
  argo.onTick = async () => {
    if (!(await read(argo, "pay")).spec.destination?.name) return;
    argo.onTick = undefined;
    process.listeners("SIGINT").find((listener) => !others.includes(listener))!("SIGINT");
  };
  assert.match(await argo.run("switch c1 --yes", 1), /Argo CD deploys Application argocd\/\w+, Application argocd/);
  assert.deepEqual(await readSettings(argo), before);
  assert.deepEqual(await argo.listWriters(), { root: "Argo CD", cart: "Argo CD", pay: "Argo CD" });
});

for (const arrives of [true, false]) {
  testParents(
    `the tool stays stopped after a request that ${arrives ? "arrived" : "was lost"}`,
    FILES,
    async (argo) => {
      using _ = breakRequests((request) => /^PATCH .*\/releases\/c1(\?|$)(?!.*dryRun)/.test(request), arrives);
      const output = await argo.run("switch cart.c1 --yes --timeout 5", 1).catch(() => "");
      await argo.settle();
      assert.equal((await argo.listWriters())["cart"], arrives ? "Convoy" : "none");
      assert.equal(readRecord(await read(argo))!.until, undefined);
      if (arrives) return;
      assert.match(output, /Neither Argo CD nor Convoy deploys Application argocd\/cart/);
      assert.match(output, /Continue with "convoy switch cart.c1", or undo with "convoy switch cart.c1 --back"/);
    },
  );
}

testParents("the edits of another run stay", FILES, async (argo) => {
  await argo.execute("switch cart.c1 --yes --timeout 5", 1);
  await argo.reconcile();
  const { restore } = readRecord(await read(argo))!;
  argo.stuck.add("cart");
  assert.match(await argo.run("switch cart.c1 --yes --timeout 5", 1), /Neither Argo CD nor Convoy deploys/);
  assert.deepEqual(readRecord(await read(argo)), { releases: ["default/cart.c1"], restore });

  // While the command waits, simulate a second `convoy switch` that overwrites the `SWITCH_RECORD` annotation on `pay`.
  // The first command must then leave `pay` stopped.
  argo.stuck.add("pay");
  argo.onTick = async () => {
    const record = readRecord(await read(argo, "pay"));
    const annotations = { [SWITCH_RECORD]: JSON.stringify({ ...record, until: "2100-01-01T00:00:00Z" }) };
    if (record) await argo.patchApplication("pay", { metadata: { annotations } });
  };
  await argo.run("switch pay.c1 --yes --timeout 5", 1);
  assert.deepEqual(await argo.listWriters(), { root: "Argo CD", cart: "none", pay: "none" });
});

testParents("the way back is in progress before the Release observes, and undoes its check", FILES, async (argo) => {
  await argo.run("switch cart.c1 --yes");
  const stopped = await readSettings(argo);
  assert.equal(readRecord(await read(argo))!.until, undefined);
  argo.stuck.add("cart");
  assert.match(await argo.run("switch cart.c1 --back --yes --timeout 5", 1), /Convoy deploys Application argocd\/cart/);
  await argo.patchApplication("cart", { metadata: { annotations: { "argocd.argoproj.io/refresh": null } } });
  assert.deepEqual(await readSettings(argo), stopped);

  argo.stuck.clear();
  let gaps = 0;
  argo.onTick = async () => {
    if ((await argo.listWriters())["cart"] !== "none") return;
    assert.ok(Date.parse(readRecord(await read(argo))!.until!) > argo.fleet.platform.clock.now());
    gaps++;
  };
  await argo.run("switch cart.c1 --back --yes");
  assert.ok(gaps > 0);
});

testFollowing("a Kustomization is resumed if Flux does not confirm its suspension", {
  ...FLUX_REPOSITORY,
  files: {
    ...FLUX_REPOSITORY.files,
    "apps/kustomization.yaml": "resources: [cart.yaml]",
    "apps/cart.yaml": documents(kustomization("cart", { path: "./plain" })),
    "plain/map.yaml": versioned("cart", "1"),
  },
}, async ({ fleet }) => {
  const { client } = fleet.platform.clusters["c1"]!;
  const crds = targetResource(
    "apiextensions.k8s.io",
    "v1",
    "customresourcedefinitions",
    "CustomResourceDefinition",
    false,
  );
  await client.create(crds, minimalCrd(KUSTOMIZATIONS));
  await create(client, targetResource("", "v1", "namespaces", "Namespace", false), { name: "flux-system" });
  await client.create(CONFIG_MAPS, JSON.parse(versioned("cart", "1")), { fieldManager: "kustomize-controller" });
  await fleet.run(5);
  const key = { namespace: "flux-system", name: "cart" };
  const spec = { prune: true, deletionPolicy: "Delete", sourceRef: { kind: "GitRepository", name: "git" } };
  await create(client, KUSTOMIZATIONS, key, { spec });
  await fleet.run(10);
  assert.match(await fleet.output("switch c1 --yes --timeout 5"), /Flux deploys Kustomization flux-system\/cart\./);
  const live = await client.get<Application>(KUSTOMIZATIONS, key);
  assert.deepEqual(live.spec, spec);
  assert.deepEqual(Object.keys(live.metadata.annotations!), ["reconcile.fluxcd.io/requestedAt"]);
});

testParents("a Render that a commit replaces just before the command reads it fails no switch", FILES, async (argo) => {
  let reads = 0;
  using _ = patch(Http1Agent.prototype, "request", (send) =>
    function (this: Http1Agent, request, ...rest) {
      // Make two of the command's requests ask for a Render that does not exist. The command sends request 1 when it
      // plans the switch. It sends request 5 when it compares the cluster again, after it has stopped the Application.
      const isLate = /\/cart\.c1\/(render|diff)/.test(request.path) && [1, 5].includes(++reads);
      const path = isLate ? request.path.replace(/sha256-\w{8}/, "sha256-00000000") : request.path;
      return send.call(this, { ...request, path }, ...rest);
    });
  await argo.run("switch cart.c1 --yes");
  assert.ok(reads > 5, `${reads}`);
  await argo.push(app("cart", "2"));
  assert.equal((await argo.listWriters())["cart"], "Convoy");
  await argo.fleet.expect({ cart: "2 -" });
});
