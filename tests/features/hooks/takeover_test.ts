/** Checks which hooks Convoy runs in its first rollout of an application that Helm, Argo CD or Flux has deployed. */
import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { APPLICATIONS } from "../../../cli/switch/argocd/application.ts";
import { OWNER_LABEL, RELEASE_INVENTORIES, type ReleaseInventory, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { ignoreNotFound, type KubeClient, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { targetResource } from "../../harness/system.ts";
import { createAs, type Tool, TOOLS } from "../../support/cluster/other_tools.ts";
import { FollowingRoot } from "../../support/following/root.ts";
import { create, installKind } from "../../support/switch/argocd.ts";

const namespace = "default";
const JOBS = targetResource("batch", "v1", "jobs", "Job");
const KUSTOMIZATIONS = targetResource("kustomize.toolkit.fluxcd.io", "v1", "kustomizations", "Kustomization");
const HELM_HOOK = { "helm.sh/hook": "pre-upgrade" };
const ARGO_HOOK = { "argocd.argoproj.io/hook": "PreSync" };

function job(metadata: object, annotations: Record<string, string>, image = "migrate:1", env?: object[]): Unstructured {
  const spec = {
    template: { spec: { restartPolicy: "Never", containers: [{ name: "c", image, ...env && { env } }] } },
  };
  return { apiVersion: "batch/v1", kind: "Job", metadata: { namespace, ...metadata, annotations }, spec } as never;
}

const getCluster = ({ platform }: SimulatedFleet, name = "c1"): KubeClient => platform.clusters[name]!.client;
const createMap = (client: KubeClient, name: string, tool: Tool): Promise<unknown> =>
  createAs(tool, client, JSON.parse(versioned(name, "1")));

/** Returns the Releases that have created a Job on the cluster. */
async function listMigrated(fleet: SimulatedFleet): Promise<string[]> {
  const { items } = await getCluster(fleet).list(JOBS, { labelSelector: OWNER_LABEL });
  return items.map(({ metadata }) => metadata.name.split("-migrate")[0]!).sort();
}

async function untilSucceeded(fleet: SimulatedFleet, names: string[]): Promise<void> {
  for (const name of names) await fleet.until(() => fleet.describe(RELEASES, name, "RolloutSucceeded"), /^Succeeded/);
}

interface HelmCase {
  runs: boolean;
  /** For each revision of the Helm release: its status, and the result of its hook. */
  revisions: [status: string, result?: string][];
  version?: string;
  image?: string;
  /** Two suffixes of the hook Job's name: the one in Helm's release record, and the one in the chart's template. */
  suffixes?: [string, string];
  storage?: string;
}

const UPGRADED: HelmCase["revisions"] = [["superseded"], ["deployed", "Succeeded"]];
const HELM_CASES: Record<string, HelmCase> = {
  installed: { runs: false, revisions: [["deployed"]] },
  upgraded: { runs: false, revisions: UPGRADED },
  numbered: { runs: false, revisions: UPGRADED, suffixes: ["-2", "-{{ .Release.Revision }}"] },
  flux: { runs: false, revisions: UPGRADED, storage: "kube-system" },
  changed: { runs: true, revisions: UPGRADED, version: "2" },
  newhook: { runs: true, revisions: UPGRADED, image: "migrate:2" },
  renamed: { runs: true, revisions: UPGRADED, suffixes: ["-a", "-b"] },
  failed: { runs: true, revisions: [["deployed"], ["failed", "Failed"]] },
  pending: { runs: true, revisions: [["deployed"], ["pending-upgrade", "Running"]] },
  nohooks: { runs: true, revisions: [["superseded"], ["deployed"]] },
  norecord: { runs: true, revisions: [] },
};

async function installChart(fleet: SimulatedFleet, name: string, row: HelmCase): Promise<void> {
  const { revisions, version = "1", image, suffixes = ["", ""], storage } = row;
  const labels = storage && { "helm.toolkit.fluxcd.io/name": name, "helm.toolkit.fluxcd.io/namespace": storage };
  const annotations = { "meta.helm.sh/release-name": name, "meta.helm.sh/release-namespace": namespace };
  const metadata = () => ({ annotations, ...labels && { labels } });
  await createMap(getCluster(fleet), name, { manager: "helm", applies: false, metadata });
  for (const [index, [status, phase = ""]] of revisions.entries()) {
    const manifest = JSON.stringify(job({ name: `${name}-migrate${suffixes[0]}` }, HELM_HOOK));
    const hooks = [{ manifest, events: ["pre-upgrade"], last_run: { phase } }];
    const record = { version: index + 1, info: { status }, manifest: versioned(name, "1"), hooks };
    await create(getCluster(fleet), SECRETS, {
      namespace: storage ?? namespace,
      name: `sh.helm.release.v1.${name}.v${record.version}`,
      labels: { owner: "helm", name, status, version: `${record.version}` },
    }, { stringData: { release: gzipSync(JSON.stringify(record)).toString("base64") } });
  }
  await fleet.commit({
    [`${name}/Chart.yaml`]: "{apiVersion: v2, name: app, version: 1.0.0}",
    [`${name}/templates/map.yaml`]: versioned(name, version),
    [`${name}/templates/job.yaml`]: JSON.stringify(job({ name: `${name}-migrate${suffixes[1]}` }, HELM_HOOK, image)),
  });
}

const listRunning = (cases: Record<string, { runs: boolean }>): string[] =>
  Object.keys(cases).filter((name) => cases[name]!.runs).sort();

testFleet(
  "a takeover from Helm skips only the hooks of a successful deployment",
  { "README.md": "" },
  async (fleet) => {
    for (const [name, row] of Object.entries(HELM_CASES)) await installChart(fleet, name, row);
    await fleet.run(10);
    const observed = ["installed", "newhook"];
    for (const name of observed) await fleet.applyRelease(name, "c1", { ...inGit(name), observeOnly: true });
    await fleet.run(10);
    const [same, other] = [
      await fleet.output("diff installed --from live --revision next"),
      await fleet.output("diff newhook --from live --revision next"),
    ];
    assert.match(same, /installed-migrate: this PreApply hook is skipped/);
    assert.doesNotMatch(same, /will run/);
    assert.match(other, /Hook Job\/newhook-migrate will run/);

    for (const name of Object.keys(HELM_CASES)) await fleet.applyRelease(name, "c1", inGit(name));
    await untilSucceeded(fleet, Object.keys(HELM_CASES));
    await fleet.cli("sync", "installed", "--wait");
    for (const spec of [{ observeOnly: true }, {}]) {
      await fleet.applyRelease("installed", "c1", { ...inGit("installed"), ...spec });
      await fleet.run(10);
    }
    assert.deepEqual(await listMigrated(fleet), listRunning(HELM_CASES));

    await fleet.commit({ "installed/templates/map.yaml": versioned("installed", "2") });
    await fleet.expect({ installed: "2 -" });
    assert.ok((await listMigrated(fleet)).includes("installed"));
  },
);

interface ArgoCase {
  runs: boolean;
  phase?: string;
  /** The hook's phase in Argo CD's last sync, or "" if that sync had no hook. */
  hookPhase?: string;
  /**
   * The hook Job that Argo CD's sync has left on the cluster, if any. `tool` selects client-side or server-side apply.
   */
  job?: { tool: keyof typeof TOOLS; image?: string; env?: object[] };
  isGenerated?: boolean;
  isOldCommit?: boolean;
  deletePolicy?: string;
  isInHistory?: boolean;
  /** The Application's last operation, if it was not a full sync. An example is a sync of selected resources. */
  operation?: object;
  hasNoHistory?: boolean;
}

const SELECTIVE = { sync: { resources: [{ kind: "ConfigMap" }] } };
const HEALED = { hookPhase: "", operation: { ...SELECTIVE, initiatedBy: { automated: true } } };

/** The sync has ended, but looks as if it is running, because an app of apps has restored an old copy of the status. */
const STALE = { phase: "Running", hookPhase: "Running" };

const CLIENT = { tool: "argocd-client-side" } as const;
const SERVER = { tool: "argocd-server-side" } as const;
const ARGO_CASES: Record<string, ArgoCase> = {
  client: { runs: false, job: CLIENT, isOldCommit: true },
  server: { runs: false, job: SERVER, isOldCommit: true },
  generated: { runs: false, job: CLIENT, isGenerated: true, isOldCommit: true },
  deleted: { runs: false },
  older: { runs: false, isOldCommit: true },
  healed: { ...HEALED, runs: false, hasNoHistory: true },
  healedjob: { ...HEALED, runs: false, job: CLIENT },
  healfailed: { ...HEALED, runs: false, phase: "Failed" },
  healedchanged: { ...HEALED, runs: true, job: { ...CLIENT, image: "migrate:0" } },
  selected: { runs: false, hookPhase: "", operation: SELECTIVE },
  dryrun: { runs: false, hookPhase: "", operation: { sync: { dryRun: true } } },
  unsynced: { runs: true, hookPhase: "", operation: SELECTIVE, hasNoHistory: true },
  newhook: { runs: true, job: { ...CLIENT, image: "migrate:0" } },
  smaller: { runs: true, job: { ...SERVER, env: [{ name: "DRY_RUN", value: "1" }] } },
  failed: { runs: true, job: CLIENT, phase: "Failed" },
  partial: { runs: true, job: CLIENT, hookPhase: "" },
  stale: { ...STALE, runs: false, hookPhase: "Succeeded" },
  stalejob: { ...STALE, runs: false, job: CLIENT },
  staledeleted: { ...STALE, runs: false, deletePolicy: "HookSucceeded" },
  stalehistory: { ...STALE, runs: false, hookPhase: "", isInHistory: true },
  staleunknown: { ...STALE, runs: true, deletePolicy: "HookSucceeded,HookFailed" },
  staleunstarted: { ...STALE, runs: true, hookPhase: "", deletePolicy: "HookSucceeded" },
  stalefailed: { ...STALE, runs: true, job: CLIENT, hookPhase: "Failed" },
  stalechanged: { ...STALE, runs: true, job: { ...CLIENT, image: "migrate:0" } },
};

function argoFiles(name: string, { isGenerated, deletePolicy }: ArgoCase): Record<string, string> {
  const metadata = isGenerated ? { generateName: `${name}-migrate-` } : { name: `${name}-migrate` };
  const hook = job(metadata, {
    ...ARGO_HOOK,
    ...deletePolicy && { "argocd.argoproj.io/hook-delete-policy": deletePolicy },
  });
  return { [`${name}/map.yaml`]: versioned(name, "1"), [`${name}/job.yaml`]: JSON.stringify(hook) };
}

function application(name: string, server = "https://kubernetes.default.svc"): { spec: { source: object } } {
  const source = { repoURL: "https://git.example.com/apps.git", path: name, targetRevision: "main" };
  const spec = { project: "default", source, destination: { server, namespace }, syncPolicy: { automated: {} } };
  return { spec };
}

/** @param home the cluster that has the Application */
async function syncApplication(fleet: SimulatedFleet, name: string, row: ArgoCase, commit: string, home = "c1") {
  const { phase = "Succeeded", hookPhase = "Succeeded" } = row;
  const annotations = { "argocd.argoproj.io/tracking-id": `${name}:/ConfigMap:${namespace}/${name}` };
  await createMap(getCluster(fleet), name, { ...TOOLS[SERVER.tool], metadata: () => ({ annotations }) });
  const hook = {
    kind: "Job",
    namespace,
    name: `${name}-migrate${row.isGenerated ? "-0123abc-presync-1700000000" : ""}`,
  };
  if (row.job) {
    await createAs(
      TOOLS[row.job.tool],
      getCluster(fleet),
      job({ name: hook.name }, ARGO_HOOK, row.job.image, row.job.env),
    );
  }
  const { spec } = application(name);
  const syncResult = {
    revision: row.isOldCommit ? "0".repeat(40) : commit,
    source: spec.source,
    resources: hookPhase ? [{ ...hook, hookType: "PreSync", hookPhase }] : [],
  };
  const resources = [{ kind: "ConfigMap", namespace, name }];
  const startedAt = new Date(fleet.platform.clock.now()).toISOString();
  const operationState = { phase, syncResult, startedAt, finishedAt: startedAt, operation: row.operation };
  const history = row.hasNoHistory ? [] : [{ deployStartedAt: row.isInHistory ? startedAt : "2000-01-01T00:00:00Z" }];
  await create(getCluster(fleet, home), APPLICATIONS, { namespace, name }, {
    spec,
    status: { sync: { status: "Synced" }, resources, operationState, history },
  });
}

testFleet(
  "a takeover from Argo CD skips the hooks that no sync has left to run",
  { "README.md": "" },
  async (fleet) => {
    const rows = Object.entries(ARGO_CASES);
    const commit = await fleet.commit(Object.assign({}, ...rows.map(([name, row]) => argoFiles(name, row))));
    await installKind(getCluster(fleet), APPLICATIONS);
    for (const [name, row] of rows) await syncApplication(fleet, name, row, commit);
    await fleet.run(10);
    for (const name of ["healed", "failed", "unsynced", "newhook"]) {
      await fleet.applyRelease(name, "c1", {
        ...inGit(name),
        observeOnly: true,
      });
    }
    await fleet.run(10);
    assert.match(
      await fleet.output("switch healed --dry-run"),
      /runs no hooks. It skips Job healed-migrate \(PreApply\)/,
    );
    const causes = { failed: "has failed", unsynced: "never been synced in full", newhook: "its current content" };
    for (const [name, cause] of Object.entries(causes)) {
      const expected = new RegExp(`runs these hooks: Job ${name}-migrate \\(PreApply\\), because .*${cause}`);
      assert.match(await fleet.output(`switch ${name} --dry-run`), expected);
    }

    for (const [name] of rows) await fleet.applyRelease(name, "c1", inGit(name));
    await untilSucceeded(fleet, Object.keys(ARGO_CASES));
    const migrated = await listMigrated(fleet);
    // With a delete policy, Convoy has already deleted the Job, so look for the hook in the inventory.
    for (const [name] of rows.filter(([, row]) => row.deletePolicy)) {
      const { hooks } = await fleet.convoy.client.get<ReleaseInventory>(RELEASE_INVENTORIES, { namespace, name });
      if (hooks?.length) migrated.push(name);
    }
    assert.deepEqual(migrated.sort(), listRunning(ARGO_CASES));
  },
);

testFleet("where the Application is elsewhere, the hook objects show what is left to run", {
  "README.md": "",
}, async (fleet) => {
  const cluster = getCluster(fleet);
  const cases = {
    done: { runs: false, phase: "PreSync", image: "migrate:1" },
    checked: { runs: false, phase: "PostSync", image: "migrate:1" },
    earlier: { runs: true, phase: "PostSync", image: "migrate:1" },
    newhook: { runs: true, phase: "PreSync", image: "migrate:0" },
    missing: { runs: true, phase: "PreSync", image: "" },
    deleted: { runs: false, phase: "PreSync", image: "" },
  };
  for (const [name, { phase, image }] of Object.entries(cases)) {
    const policy = name === "deleted" && { "argocd.argoproj.io/hook-delete-policy": "HookSucceeded" };
    const hook = (image?: string) =>
      job({ name: `${name}-migrate` }, { "argocd.argoproj.io/hook": phase, ...policy }, image);
    const annotations = { "argocd.argoproj.io/tracking-id": `${name}:/ConfigMap:${namespace}/${name}` };
    const steps = [
      () => image && createAs(TOOLS[CLIENT.tool], cluster, hook(image)),
      () => createMap(cluster, name, { ...TOOLS[SERVER.tool], metadata: () => ({ annotations }) }),
    ];
    for (const step of name === "checked" ? steps.reverse() : steps) {
      await step();
      await fleet.run(5);
    }
    await fleet.commit({ [`${name}/map.yaml`]: versioned(name, "1"), [`${name}/job.yaml`]: JSON.stringify(hook()) });
  }
  await fleet.run(10);
  for (const name of Object.keys(cases)) await fleet.applyRelease(name, "c1", inGit(name));
  await untilSucceeded(fleet, Object.keys(cases));
  assert.deepEqual(await listMigrated(fleet), listRunning(cases));
  assert.match(await fleet.output("events deleted"), /HooksSkipped/);
});

testFleet("a takeover from a Kustomization skips the Job that it has completed", { "README.md": "" }, async (fleet) => {
  const cluster = getCluster(fleet);
  await installKind(cluster, KUSTOMIZATIONS);
  for (const [name, status] of [["ready", "True"], ["unready", "False"]] as const) {
    const labels = { "kustomize.toolkit.fluxcd.io/name": name, "kustomize.toolkit.fluxcd.io/namespace": namespace };
    const tool = { ...TOOLS["flux-kustomize"], metadata: () => ({ labels }) };
    const hook = job({ name: `${name}-migrate` }, { "convoy.kumodo.io/hook": "PreApply" });
    await createMap(cluster, name, tool);
    await createAs(tool, cluster, hook);
    await create(cluster, KUSTOMIZATIONS, { namespace, name }, { status: { conditions: [{ type: "Ready", status }] } });
    await fleet.commit({ [`${name}/map.yaml`]: versioned(name, "1"), [`${name}/job.yaml`]: JSON.stringify(hook) });
    await fleet.run(10);
    await fleet.applyRelease(name, "c1", inGit(name));
    await untilSucceeded(fleet, [name]);
  }
  assert.deepEqual(await listMigrated(fleet), ["unready"]);
});

testFleet(
  "the plan of a change that ends an observation names the hooks that it skips",
  { "README.md": "" },
  async (fleet) => {
    const manifests = (observeOnly: boolean): Record<string, string> =>
      Object.fromEntries(["installed", "failed"].map((name) => [
        `hub/${name}.yaml`,
        JSON.stringify({
          apiVersion: "convoy.kumodo.io/v1alpha1",
          kind: "Release",
          metadata: { name },
          spec: { cluster: { name: "c1" }, ...inGit(name), observeOnly },
        }),
      ]));
    for (const name of ["installed", "failed"]) await installChart(fleet, name, HELM_CASES[name]!);
    await fleet.commit(manifests(true));
    const { url } = fleet.platform.sources.specs.git as { url: string };
    await fleet.cli(...`bootstrap root --git ${url} --branch main --path hub --no-wait`.split(" "));
    await fleet.run(20);
    const { releases } = await fleet.plan(manifests(false));
    const hooks = releases.flatMap(({ consequences }) => consequences.filter(({ type }) => type === "Hook"));
    assert.deepEqual(hooks.map(({ object }) => object?.name), ["failed-migrate"]);
    await fleet.commit(manifests(false));
    await untilSucceeded(fleet, ["installed", "failed"]);
    assert.deepEqual(await listMigrated(fleet), ["failed"]);
  },
);

testFleet(
  "a followed Application on another cluster is evidence too",
  { "README.md": "" },
  async (fleet) => {
    const commit = await fleet.commit(argoFiles("web", { runs: false }));
    await installKind(getCluster(fleet, "c2"), APPLICATIONS);
    await syncApplication(fleet, "web", { runs: false }, commit, "c2");
    const { spec } = application("web");
    const object = {
      apiVersion: "argoproj.io/v1alpha1",
      kind: "Application",
      metadata: { namespace, name: "web" },
      spec: { ...spec, destination: { name: "c1", namespace } },
    };
    const followed = { tool: "ArgoCD" as const, url: "https://git.example.com/apps.git", objects: [object], files: {} };
    const root = await FollowingRoot.create(fleet, followed, "c2");
    const { items } = await fleet.convoy.client.list(RELEASES);
    const { name } = items.find(({ metadata }) => metadata.name.startsWith("web"))!.metadata;
    assert.match(await fleet.output(`switch ${name} --dry-run`), /runs no hooks. It skips Job web-migrate/);
    const annotations = { "argocd.argoproj.io/skip-reconcile": "true" };
    const stop = { type: "merge", body: { metadata: { annotations } } } as const;
    await getCluster(fleet, "c2").patch(APPLICATIONS, object.metadata, stop);
    await root.recordSwitched("Application default/web");
    await untilSucceeded(fleet, [name]);
    assert.equal(await ignoreNotFound(getCluster(fleet).get(JOBS, { namespace, name: "web-migrate" })), undefined);
  },
  undefined,
  true,
);
