/**
 * A failed `convoy switch` resumes the Argo CD or Flux object that it has stopped. These tests cover the other edits
 * that it must undo, such as those of an ApplicationSet's generators.
 */
import assert from "node:assert/strict";
import { APPLICATION_SETS, APPLICATIONS, type ApplicationSet } from "../../../cli/switch/argocd/application.ts";
import type { FluxObject } from "../../../cli/switch/flux/objects.ts";
import { CONFIG_MAPS, NAMESPACES, RELEASES, SWITCH_RECORD } from "../../../shared/api/mod.ts";
import { Http1Agent } from "../../../shared/kube/client/http/http1.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { KUSTOMIZATIONS } from "../../external/switch/flux_resources.ts";
import { patch } from "../../harness/platform/patch.ts";
import { testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { targetResource } from "../../harness/system.ts";
import { FLUX_REPOSITORY } from "../../support/following/repositories.ts";
import { FollowingRoot, testFollowing } from "../../support/following/root.ts";
import { documents, REPO_URL } from "../../support/import/argocd.ts";
import { kustomization } from "../../support/import/flux_repository.ts";
import { create, installKind, LOCAL } from "../../support/switch/argocd.ts";

const FLUX_SOURCES = targetResource("source.toolkit.fluxcd.io", "v1", "gitrepositories", "GitRepository");
const PRUNE = "kustomize.toolkit.fluxcd.io/prune";
const namespace = "flux-system";

testFleet(
  "a finish that times out restores the generators of an ApplicationSet",
  { "apps/web/map.yaml": versioned("web", "1") },
  async (fleet) => {
    const { client } = fleet.platform.clusters["c1"]!;
    await installKind(client, APPLICATIONS);
    await installKind(client, APPLICATION_SETS);
    await create(client, NAMESPACES, { name: "argocd" });
    const key = { namespace: "argocd", name: "apps" };
    const source = { repoURL: REPO_URL, path: "{{path}}" };
    const spec = {
      generators: [{ git: { repoURL: REPO_URL, revision: "HEAD", directories: [{ path: "apps/*" }] } }],
      template: {
        metadata: { name: "{{path.basename}}" },
        spec: { project: "default", source, destination: { server: LOCAL, namespace: "default" } },
      },
    };
    await create(client, APPLICATION_SETS, key, { spec });
    await create(client, APPLICATIONS, { namespace: "argocd", name: "unrelated" }, { spec: {} });
    const set = { apiVersion: "argoproj.io/v1alpha1", kind: "ApplicationSet", metadata: key, spec };
    const root = await FollowingRoot.create(fleet, { tool: "ArgoCD", url: REPO_URL, objects: [set], files: {} });
    const read = (): Promise<ApplicationSet> => client.get<ApplicationSet>(APPLICATION_SETS, key);

    const command = fleet.begin("switch c1 --finish --yes --timeout 10");
    await fleet.until(async () => command.output ?? JSON.stringify((await read()).spec), /stopped-by-convoy-switch/);
    await fleet.until(
      async () => command.output ?? "",
      /has not reconciled it[^]*Argo CD deploys ApplicationSet argocd\/apps\./,
    );
    const live = await read();
    assert.deepEqual(live.spec, spec);
    assert.deepEqual(live.metadata.annotations, { "argocd.argoproj.io/application-set-refresh": "true" });
    assert.equal((await root.get("c1")).spec.render.convert!.finished, undefined);
  },
);

testFollowing("a failed switch restores Ready and only its own prune protections, and a failed return names the gap", {
  ...FLUX_REPOSITORY,
  files: {
    ...FLUX_REPOSITORY.files,
    "apps/kustomization.yaml": "resources: [all.yaml]",
    "apps/all.yaml": documents(...["cart", "pay"].map((name) => kustomization(name, { path: `./plain/${name}` }))),
    "plain/cart/map.yaml": `${versioned("cart", "1")}\n---\n${versioned("shared", "1")}`,
    "plain/pay/map.yaml": `${versioned("pay", "1")}\n---\n${versioned("shared", "1")}`,
  },
}, async ({ fleet }) => {
  const { client } = fleet.platform.clusters["c1"]!;
  await installKind(client, KUSTOMIZATIONS, { status: {} });
  await create(client, NAMESPACES, { name: namespace });
  const conditions = [{ type: "Ready", status: "Unknown", reason: "Progressing" }];
  const writeStatus = (name: string, status: object) =>
    client.patch(KUSTOMIZATIONS, { namespace, name }, { type: "merge", body: { status } }, { subresource: "status" });
  const toIds = (name: string): string[] => [`default_${name}__ConfigMap`, "default_shared__ConfigMap"];
  for (const [name, ids] of Object.entries({ cart: toIds("cart"), pay: toIds("pay"), base: ["_default__Namespace"] })) {
    const spec = { prune: true, sourceRef: { kind: "GitRepository", name: "git" } };
    await create(client, KUSTOMIZATIONS, { namespace, name }, { spec });
    await writeStatus(name, { conditions, inventory: { entries: ids.map((id) => ({ id })) } });
  }
  for (const name of ["cart", "pay", "shared"]) {
    await client.create(CONFIG_MAPS, JSON.parse(versioned(name, "1")), { fieldManager: "kustomize-controller" });
  }
  await fleet.run(70);
  const read = (name: string): Promise<FluxObject> => client.get<FluxObject>(KUSTOMIZATIONS, { namespace, name });
  const readProtections = async (): Promise<string> => {
    const shared = await client.get(CONFIG_MAPS, { namespace: "default", name: "shared" });
    const objects: KubeObject[] = [shared, await client.get(NAMESPACES, { name: "default" })];
    return objects.map(({ metadata }) => metadata.annotations?.[PRUNE] ?? "-").join();
  };
  /**
   * Runs `convoy switch`, and answers its reconcile requests as Flux does. If `fails` is true, requests for Releases
   * fail once the command has protected the ConfigMap `shared` from pruning.
   */
  const run = async (args: string, fails: boolean): Promise<string> => {
    const [name = "", ...flags] = args.split(" ");
    let isDown = false;
    using _ = patch(Http1Agent.prototype, "request", (send) =>
      async function (this: Http1Agent, request, ...rest) {
        if (isDown && request.path.includes("/releases/")) throw new Error("connection reset");
        const response = await send.call(this, request, ...rest);
        isDown ||= fails && /^PATCH .*\/configmaps\/shared\?(?!.*dryRun)/.test(`${request.method} ${request.path}`);
        return response;
      });
    const command = fleet.begin(["switch", `${name}.c1`, ...flags, "--yes --timeout 10"].join(" "));
    let wasForced = false;
    while (command.output === undefined) {
      await fleet.run(1);
      const { metadata, status } = await read(name);
      wasForced ||= status!.conditions![0]!.reason === "SwitchedToConvoy";
      const requestedAt = metadata.annotations?.["reconcile.fluxcd.io/requestedAt"];
      if (requestedAt !== status!.lastHandledReconcileAt) {
        await writeStatus(name, { lastHandledReconcileAt: requestedAt });
      }
      const source = flags.length > 0 && await client.get(FLUX_SOURCES, { namespace, name: "git" });
      if (!source) continue;
      const body = {
        status: {
          conditions: [{ type: "Ready", status: "True" }],
          lastHandledReconcileAt: source.metadata.annotations?.["reconcile.fluxcd.io/requestedAt"],
        },
      };
      await client.patch(FLUX_SOURCES, source.metadata, { type: "merge", body }, { subresource: "status" });
    }
    assert.ok(wasForced && isDown === fails, command.output);
    return command.output;
  };
  const assertUndone = async (name: string): Promise<void> => {
    assert.match(await run(name, true), new RegExp(`Flux deploys Kustomization flux-system/${name}\\.`));
    const { metadata, spec, status } = await read(name);
    assert.deepEqual([metadata.annotations?.[SWITCH_RECORD], spec.suspend, spec.prune], [undefined, undefined, true]);
    assert.deepEqual([status!.conditions, status!.observedGeneration], [conditions, undefined]);
  };

  await assertUndone("cart");
  assert.equal(await readProtections(), "-,-");
  assert.match(await run("pay", false), /switched from Flux/);
  await assertUndone("cart");
  assert.equal(await readProtections(), "disabled,disabled");

  // `switch --back` resumes the Kustomization `pay`, and then fails, because Flux never reports a successful apply.
  await installKind(client, FLUX_SOURCES, { status: {} });
  await create(client, FLUX_SOURCES, { namespace, name: "git" });
  await create(client, KUSTOMIZATIONS, { namespace, name: "apps" }, { spec: { suspend: true } });
  await writeStatus("apps", {
    inventory: { entries: [{ id: "flux-system_pay_kustomize.toolkit.fluxcd.io_Kustomization" }] },
  });
  const labels = { "kustomize.toolkit.fluxcd.io/name": "apps" };
  await client.patch(KUSTOMIZATIONS, { namespace, name: "pay" }, { type: "merge", body: { metadata: { labels } } });
  assert.match(await run("pay --back", false), /Neither Flux nor Convoy deploys Kustomization flux-system\/pay\./);
  assert.equal((await read("pay")).spec.suspend, undefined);
  await fleet.until(() => fleet.output("status pay.c1"), /State: +Failing.*Neither Flux nor Convoy deploys/s);
});

testFollowing("a switch waits for Flux's health checks only if their result would stall another object", {
  ...FLUX_REPOSITORY,
  files: {
    ...FLUX_REPOSITORY.files,
    "apps/kustomization.yaml": "resources: [all.yaml]",
    "apps/all.yaml": documents(kustomization("cart", { path: "./plain" })),
    "plain/map.yaml": versioned("cart", "1"),
  },
}, async ({ fleet }) => {
  const { client } = fleet.platform.clusters["c1"]!;
  await installKind(client, KUSTOMIZATIONS, { status: {} });
  await create(client, NAMESPACES, { name: namespace });
  const key = { namespace, name: "cart" };
  const spec = { wait: true, sourceRef: { kind: "GitRepository", name: "git" } };
  await create(client, KUSTOMIZATIONS, key, { spec });
  await client.create(CONFIG_MAPS, JSON.parse(versioned("cart", "1")), { fieldManager: "kustomize-controller" });
  const read = (): Promise<FluxObject> => client.get<FluxObject>(KUSTOMIZATIONS, key);
  const report = (reason: string, phase: string, lastHandledReconcileAt?: string) => {
    const conditions = [
      { type: "Reconciling", status: "True", reason, message: `${phase} for revision 1 with a timeout of 1m0s` },
      { type: "Ready", status: lastHandledReconcileAt ? "False" : "Unknown", reason },
    ];
    const status = { conditions, lastHandledReconcileAt, inventory: { entries: [{ id: "default_cart__ConfigMap" }] } };
    return client.patch(KUSTOMIZATIONS, key, { type: "merge", body: { status } }, { subresource: "status" });
  };
  const run = async (meanwhile?: () => Promise<unknown>): Promise<string> => {
    const command = fleet.begin("switch cart.c1 --yes --timeout 10");
    await meanwhile?.();
    while (command.output === undefined) await fleet.run(1);
    return command.output;
  };
  await report("Progressing", "Detecting drift");
  await fleet.run(70);
  assert.match(await run(), /did not finish.*Detecting drift/);
  // With the reason `ProgressingWithRetry`, Flux's health check has ended and another reconciliation may have begun.
  // The switch must not continue, although the message still says "Running health checks".
  await report("ProgressingWithRetry", "Running health checks");
  assert.match(await run(), /did not finish/);

  await report("Progressing", "Running health checks");
  const dependent = { namespace, name: "pay" };
  await create(client, KUSTOMIZATIONS, dependent, { spec: { ...spec, dependsOn: [{ name: "cart" }] } });
  // The command waits longer while Flux runs its health checks, but gives up in the end, because a kustomize-controller
  // that has died never finishes them.
  const startedAt = fleet.platform.clock.now();
  assert.match(await run(), /waiting: .*flux-system\/cart: Running health checks[^]*did not finish/);
  assert.ok(fleet.platform.clock.now() - startedAt > 60_000);
  const output = await run(async () => {
    await fleet.run(50);
    const token = (await read()).metadata.annotations!["reconcile.fluxcd.io/requestedAt"];
    await report("ProgressingWithRetry", "Running health checks", token);
  });
  assert.match(output, /switched from Flux/);
  assert.equal((await read()).status!.conditions![0]!.reason, "SwitchedToConvoy");

  await fleet.convoy.client.patch(RELEASES, { namespace: "default", name: "c1" }, {
    type: "merge",
    body: { spec: { render: { convert: { switched: null } } } },
  });
  await client.delete(KUSTOMIZATIONS, dependent);
  await client.delete(KUSTOMIZATIONS, key);
  await create(client, KUSTOMIZATIONS, key, { spec });
  await report("Progressing", "Running health checks");
  await fleet.run(70);
  assert.match(await run(), /switched from Flux/);
});
