/**
 * Checks that no setting of Argo CD or Flux is dropped silently. It is either converted to a Release field, or reported
 * as a difference in behavior for each application that uses it.
 */
import assert from "node:assert/strict";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { argocd } from "../../../cli/follow/argocd.ts";
import { EntryPoints } from "../../../cli/follow/settings.ts";
import { jobs } from "../../../apiserver/simcluster/controllers/jobs.ts";
import { RELEASES } from "../../../shared/api/mod.ts";
import { CRDS } from "../../../shared/cluster/deletion/reader.ts";
import { patch } from "../../harness/platform/patch.ts";
import { versioned } from "../../harness/simulated_fleet.ts";
import { targetResource } from "../../harness/system.ts";
import { create } from "../../support/switch/argocd.ts";
import { workload } from "../../support/builtin/simcluster.ts";
import { follow } from "../../support/following/conversion.ts";
import { FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import { type Files, type Followed, testFollowing } from "../../support/following/root.ts";
import { app, testParents } from "../../support/following/simulated_parents.ts";
import { application, argoObject, documents, REPO_URL } from "../../support/import/argocd.ts";
import { kustomization } from "../../support/import/flux_repository.ts";

function argo(files: Files): Followed {
  const objects = [application("root", { targetRevision: "main" }, { syncPolicy: { automated: { prune: true } } })];
  return { tool: "ArgoCD", url: REPO_URL, objects, files };
}

Deno.test("only the harmless settings of a HelmRelease are omitted from its differences", async () => {
  const convert = follow(FLUX_REPOSITORY);
  const cases: [object, string[]][] = [
    [{ install: { crds: "CreateReplace", remediation: { retries: 1 } }, upgrade: { remediation: { retries: 3 } } }, []],
    [{ upgrade: { cleanupOnFail: true, disableWaitForJobs: true, force: false }, rollback: { timeout: "1m" } }, []],
    [{ upgrade: { disableSchemaValidation: true } }, ["spec.upgrade.disableSchemaValidation"]],
    [{ install: { disableOpenAPIValidation: true }, upgrade: { disableOpenAPIValidation: true } }, []],
    [{ upgrade: { disableOpenAPIValidation: true, serverSideApply: "enabled" } }, [
      "spec.upgrade.disableOpenAPIValidation",
    ]],
    [{ upgrade: { force: true, future: "a" } }, ["spec.upgrade.force", "spec.upgrade.future"]],
    [{ install: { future: true }, rollback: { future: true } }, ["spec.install.future", "spec.rollback.future"]],
    [{ upgrade: { remediation: { future: true } } }, ["spec.upgrade.remediation.future"]],
    [{ test: { enable: true, ignoreFailures: true } }, ["spec.test"]],
  ];
  for (const [spec, expected] of cases) {
    const { specs } = await convert({ "cart/release.yaml": fluxChart("cart", "1", spec) });
    const paths = specs["cart.default"]!.convertedFrom!.differences?.map((text) => text.split(":")[0]) ?? [];
    assert.deepEqual(paths.sort(), expected);
    assert.equal(specs["pay.default"]!.convertedFrom!.differences, undefined);
  }
});

testFollowing("with disableWaitForJobs, a slow Job does not roll a commit back", FLUX_REPOSITORY, async (root) => {
  const { fleet } = root;
  const spec = { timeout: "1m", upgrade: { disableWaitForJobs: true, remediation: { remediateLastFailure: true } } };
  await root.push({ "cart/release.yaml": fluxChart("cart", "1", spec) });
  await root.recordSwitched("HelmRelease default/cart");
  await fleet.expect({ cart: "1 -" }, 40);
  using _ = patch(
    jobs,
    "reconcile",
    (run) => (object, ctx) => run(object, { ...ctx, delays: { ...ctx.delays, job: 600_000 } }),
  );
  const job = JSON.stringify(workload("Job", "slow"));
  await root.push({
    "charts/app/templates/job.yaml": `{{ if eq .Values.tag "2" }}${job}{{ end }}`,
    "cart/release.yaml": fluxChart("cart", "2", spec),
  });
  await fleet.expect({ cart: "2 -" }, 150);
  assert.equal((await root.get("cart.default.c1")).status!.history!.at(-1)!.result, "Succeeded");
});

const DEPLOYMENTS = targetResource("apps", "v1", "deployments", "Deployment");
const JOBS = targetResource("batch", "v1", "jobs", "Job");

function migrating(version: string, name = "migrate"): Files {
  const metadata = { name, annotations: { "argocd.argoproj.io/hook": "PreSync" } };
  return {
    "cart/1/map.yaml": versioned("cart", version),
    "cart/1/hook.yaml": JSON.stringify({ ...workload("Job", name, {}, `migrate:${version}`), metadata }),
  };
}

testFollowing(
  "a slow hook of an Application is not run again, and holds no other commit",
  argo(app("cart", "1")),
  async (root) => {
    const { fleet } = root;
    const read = () => fleet.platform.clusters["c1"]!.client.get(JOBS, { namespace: "default", name: "migrate" });
    await root.recordSwitched("Application argocd/cart");
    using _ = patch(jobs, "reconcile", (run) => (object, ctx) =>
      run(
        object,
        /migrate:[23]/.test(JSON.stringify(object)) ? { ...ctx, delays: { ...ctx.delays, job: 400_000 } } : ctx,
      ));
    await root.push(migrating("2"));
    const { uid } = (await read()).metadata;
    await fleet.expect({ cart: "2 -" }, 410);
    assert.equal((await read()).metadata.uid, uid);
    assert.doesNotMatch(await fleet.output("events cart.c1"), /timed out/i);

    await root.push(migrating("3"));
    const commit = await root.push(migrating("4", "renamed"));
    await fleet.cli("wait", "cart.c1", "--revision", commit, "--timeout", "60");
    await fleet.expect({ cart: "4 -" });
  },
);

function inWaves(image: string): Files {
  return Object.fromEntries([0, 1].map((wave) => {
    const metadata = { name: `wave-${wave}`, annotations: { "argocd.argoproj.io/sync-wave": `${wave}` } };
    return [`cart/1/${wave}.yaml`, JSON.stringify({ ...workload("Deployment", metadata.name, {}, image), metadata })];
  }));
}

testFollowing("a slow rollout of an Application fails only if it is stuck", argo(app("cart", "1")), async (root) => {
  const { fleet } = root;
  await root.recordSwitched("Application argocd/cart");
  const commit = await root.push(inWaves("app:start-200s"));
  await fleet.cli("wait", "cart.c1", "--revision", commit, "--timeout", "600");
  const live = await fleet.platform.clusters["c1"]!.client.get(DEPLOYMENTS, { namespace: "default", name: "wave-1" });
  assert.partialDeepStrictEqual(live, { status: { readyReplicas: 1 } });
  assert.doesNotMatch(await fleet.output("events cart.c1"), /timed out/i);

  await root.push(inWaves("app:broken"));
  await fleet.run(320);
  assert.match(await fleet.output("events cart.c1"), /timed out/i);
});

testFollowing("only a Kustomization without a time limit may exceed the timeout", FLUX_REPOSITORY, async (root) => {
  const { fleet } = root;
  const specs = { unlimited: {}, explicit: { timeout: "5m" }, waiting: { wait: true, interval: "5m" }, edited: {} };
  const names = Object.keys(specs);
  const define = (own: object): Files => ({
    "clusters/prod/slow.yaml": documents(
      ...Object.entries({ ...specs, ...own }).map(([name, spec]) => kustomization(name, spec)),
    ),
  });
  const deploy = (image: string): Files =>
    Object.fromEntries(names.map((name) => [
      `${name}/app.yaml`,
      JSON.stringify({ ...workload("Deployment", name, {}, image), metadata: { namespace: "default", name } }),
    ]));
  await root.push({ ...define({ unlimited: { timeout: "5m" } }), ...deploy("app:1") });
  await root.recordSwitched(...names.map((name) => `Kustomization flux-system/${name}`));
  // Remove the timeout of the Kustomization `unlimited`. Its Release then gets `convertedFrom.noTimeout`, and that
  // change must not start a rollout.
  await root.push(define({}));
  const { spec, status } = await root.get("unlimited.c1");
  assert.deepEqual([spec.convertedFrom!.noTimeout, status!.history!.length], [true, 1]);

  const body = { spec: { timeout: "4m" } };
  await fleet.convoy.client.patch(RELEASES, { namespace: "default", name: "edited.c1" }, { type: "merge", body });
  await root.push(deploy("app:start-400s"));
  await fleet.run(320);
  for (const name of names) {
    assert.equal(/timed out/i.test(await fleet.output(`events ${name}.c1`)), name !== "unlimited", name);
  }
});

Deno.test("an unknown annotation of Argo CD is a difference, and tagPrefix is not converted", async () => {
  const annotate = (key: string): object => ({ annotations: { [key]: "1" } });
  const { specs } = await follow(argo({
    "root/apps.yaml": documents(
      application("known", {}, {}, annotate("argocd.argoproj.io/sync-wave")),
      application("foreign", {}, {}, annotate("example.com/team")),
      application("unknown", {}, {}, annotate("argocd.argoproj.io/future")),
      application("range", { tagPrefix: "web/", targetRevision: "v1.0.*" }),
      application("branch", { tagPrefix: "web/", targetRevision: "main" }),
    ),
  }))();
  const read = (name: string): string => {
    const { differences = [], error = "" } = specs[name]!.convertedFrom!;
    return differences.join() + error;
  };
  assert.deepEqual(["known", "foreign", "branch"].map(read), ["", "", ""]);
  assert.match(read("unknown"), /argocd.argoproj.io\/future/);
  assert.match(specs["range"]!.convertedFrom!.error!, /spec.source.tagPrefix: Convoy cannot select/);
});

function settings(name: string, data: object): JsonObject {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name, namespace: "argocd" }, data } as JsonObject;
}

Deno.test("unknown fields of a project and unknown keys on the cluster are named, and the usual ones are not", async () => {
  const usual = {
    "applicationsetcontroller.enable.leader.election": "false",
    "applicationsetcontroller.enable.progressive.syncs": "true",
    "applicationsetcontroller.log.level": "info",
    "applicationsetcontroller.policy": "sync",
    "application.namespaces": "team",
    "controller.operation.processors": "10",
    "controller.repo.server.timeout.seconds": "60",
    "controller.self.heal.timeout.seconds": "5",
    "controller.sync.wave.delay.seconds": "2",
    "hydrator.enabled": "false",
    "otlp.headers": "token=dummy",
    "redis.server": "redis:6379",
    "repo.server": "repo:8081",
    "reposerver.parallelism.limit": "0",
    "server.insecure": "true",
  };
  const all = [{ group: "*", kind: "*" }];
  const open = { sourceRepos: ["*"], destinations: [{ server: "*", namespace: "*" }], clusterResourceWhitelist: all };
  const followed = argo({
    "root/apps.yaml": documents(
      argoObject("AppProject", "default", { ...open, description: "All", roles: [], orphanedResources: {} }),
      argoObject("AppProject", "shop", { ...open, future: true }),
      application("plain"),
      application("shop", {}, { project: "shop" }),
      application("early", {}, { syncPolicy: { syncOptions: ["PruneLast=false"] } }),
    ),
  });
  const live = [
    ...followed.objects as JsonObject[],
    settings("argocd-cm", { "dex.config": "dummy", url: "https://argo", "sync.future": "dummy" }),
    settings("argocd-cmd-params-cm", {
      ...usual,
      "controller.future": "dummy",
      "controller.sync.timeout.seconds": "1800",
    }),
  ];
  const request = { tool: argocd, cluster: { name: "c1" }, urls: [REPO_URL], path: undefined };
  const { objects } = new EntryPoints(request, { objects: live, unreadable: new Map() }).buildSettings(
    REPO_URL,
    "main",
    true,
  );
  assert.doesNotMatch(JSON.stringify(objects), /dummy/);
  const { specs, notes } = await follow({ ...followed, objects })();
  assert.deepEqual(notes.map((text) => /future/.test(text) && text.split(" ")[1]), [
    "argocd/argocd-cm:",
    "argocd/argocd-cmd-params-cm:",
    "argocd/shop",
  ]);
  assert.deepEqual([specs["plain"]!.convertedFrom!.differences, specs["plain"]!.timeout], [undefined, "1800s"]);
  assert.equal(specs["plain"]!.convertedFrom!.noTimeout, undefined);
  assert.match(`${specs["shop"]!.convertedFrom!.differences}`, /^AppProject argocd\/shop: spec.future: [^,]*$/);
  assert.match(`${specs["early"]!.convertedFrom!.differences}`, /PruneLast=false: Convoy prunes only when/);
});

function crd(kind: string, annotations: object = {}): string {
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: "object" } };
  const versions = [{ name: "v1", served: true, storage: true, schema }];
  const spec = { group: "example.com", scope: "Namespaced", names: { kind, plural }, versions };
  const metadata = { name: `${plural}.example.com`, annotations };
  return JSON.stringify({ apiVersion: "apiextensions.k8s.io/v1", kind: CRDS.kind, metadata, spec });
}

const WITH_CRDS = argo({
  ...app("cart", "1"),
  ...app("pay", "1"),
  "cart/1/a.yaml": crd("Pruned"),
  "cart/1/b.yaml": crd("Uninstalled"),
  "cart/1/c.yaml": crd("Allowed", { "convoy.kumodo.io/prune": "Enabled" }),
  "cart/1/d.yaml": versioned("extra", "1"),
});

testFollowing("a CRD outlasts its manifest and its Application, as in Argo CD", WITH_CRDS, async (root) => {
  const { fleet } = root;
  const list = async (): Promise<string[]> =>
    (await fleet.platform.clusters["c1"]!.client.list(CRDS)).items.map(({ metadata }) => metadata.name.split(".")[0]!);
  await root.recordSwitched("Application argocd/cart");
  await root.push({ "cart/1/a.yaml": undefined, "cart/1/c.yaml": undefined, "cart/1/d.yaml": undefined });
  await fleet.expect({ cart: "1 -", extra: "- -" }, 30);
  assert.deepEqual(await list(), ["pruneds", "uninstalleds"]);
  assert.match(await fleet.describe(RELEASES, "cart.c1", "Applied"), /^Applied/);
  await root.push({ "root/cart.yaml": undefined });
  await fleet.cli("sync", "c1", "--confirm-prune");
  await fleet.expect({ cart: "- -" }, 30);
  assert.deepEqual(await list(), ["pruneds", "uninstalleds"]);
});

testParents("an event names the objects that are orphaned instead of pruned", {
  ...app("cart", "1", { syncPolicy: { automated: { selfHeal: true } } }),
  "cart/1/extra.yaml": versioned("extra", "1"),
}, async (argo) => {
  await argo.run("switch cart.c1 --yes");
  await argo.push({ "cart/1/extra.yaml": undefined });
  await argo.fleet.expect({ extra: "1 -" });
  assert.match(
    await argo.fleet.output("events cart.c1"),
    /Orphaned ConfigMap default\/extra, because spec.prune is false/,
  );
});

const annotations = { "argocd.argoproj.io/sync-options": "Replace=true" };
const REPLACED = JSON.stringify({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "big", namespace: "default", annotations },
});

const PER_KIND = settings("argocd-cm", {
  "resource.customizations.health.example.com_Database": "return {}",
  "resource.customizations.health.ServiceAccount": "return {}",
  "resource.customizations.ignoreDifferences.ServiceAccount": "jqPathExpressions: ['.secrets | length']",
  "resource.customizations.actions.ConfigMap": "definitions: []",
  "resource.customizations": '{"*.example.com/*": {health.lua: "return {}"}, ServiceAccount: {future: a}}',
  "resource.exclusions": '[{kinds: [ConfigMap], clusters: ["https://eu"]}]',
  "resource.inclusions": '[{apiGroups: ["*"], kinds: [ConfigMap, Job, Application]}]',
  "sync.future": "true",
});
const MIGRATION = workload("Job", "migrate");

testParents(
  "the plan of a switch names the differences that only the render sees",
  {
    ...app("cart", "1"),
    ...app("pay", "1"),
    "root/settings.yaml": JSON.stringify(PER_KIND),
    "cart/1/big.yaml": REPLACED,
    "cart/1/account.yaml": JSON.stringify({ apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "cart" } }),
    "cart/1/hook.yaml": JSON.stringify({
      ...MIGRATION,
      metadata: { name: "migrate", annotations: { "argocd.argoproj.io/hook": "PreSync" } },
    }),
  },
  async (argo) => {
    const perKind = ["a health check", "resource.customizations.ignoreDifferences", "resource.inclusions", ".*: future"]
      .map((setting) => new RegExp(`for ServiceAccount: ${setting}`));
    await create(argo.cluster, targetResource("", "v1", "serviceaccounts", "ServiceAccount"), {
      namespace: "default",
      name: "cart",
    });
    await argo.settle();
    const plan = await argo.run("switch cart.c1 --dry-run");
    for (const text of [...perKind, /ConfigMap "big": .*Replace=true is not/, /migrate: .* more than an hour/]) {
      assert.match(plan, text);
    }
    const other = await argo.run("switch pay.c1 --dry-run");
    assert.doesNotMatch(other, /Replace=true|Differs from|Lua|resource\./);
    assert.match(other, /not carried over: .*sync\.future/);
    await argo.run("switch cart.c1 --yes");
    const status = await argo.fleet.output("status cart.c1");
    for (const text of perKind) assert.match(status, text);
    assert.doesNotMatch(status, /more than an hour/);
  },
);
