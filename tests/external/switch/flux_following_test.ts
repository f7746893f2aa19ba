/** The life cycle of a following root next to the real source- and kustomize-controller, and a stand-in for helm-controller. */
import assert from "node:assert/strict";
import { NAMESPACES, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { getField, getString } from "../../../shared/base/json_fields/mod.ts";
import { ignoreNotFound, type KubeObject, type Resource } from "../../../shared/kube/client/mod.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, hasCondition, NS, startSystem, targetResource } from "../../harness/system.ts";
import { eventually } from "../../support/base/mod.ts";
import { documents } from "../../support/import/argocd.ts";
import { configMap, flux } from "../../support/import/flux_repository.ts";
import { startGitHttp } from "../../support/sources/git_http.ts";
import { realCluster } from "../kube/suite.ts";
import { startFlux } from "./flux_controllers.ts";
import { startHelmStandIn } from "./flux_helm_stand_in.ts";
import { FLUX_REPOSITORIES, HELM_RELEASES, installCrds, KUSTOMIZATIONS, minimalCrd } from "./flux_resources.ts";

type Files = Record<string, string | null>;

const FLUX = "flux-system";
const PODS = targetResource("", "v1", "pods", "Pod");
const POLICIES = targetResource("image.toolkit.fluxcd.io", "v1", "imagepolicies", "ImagePolicy");
const AUTOMATIONS = targetResource("image.toolkit.fluxcd.io", "v1", "imageupdateautomations", "ImageUpdateAutomation");
const ALERTS = targetResource("notification.toolkit.fluxcd.io", "v1", "alerts", "Alert");
const PROVIDERS = targetResource("notification.toolkit.fluxcd.io", "v1", "providers", "Provider");
const sourceRef = { kind: "GitRepository", namespace: FLUX, name: FLUX };

const CHART = {
  "chart/Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}",
  "chart/templates/all.yaml": `apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}}
data: {version: {{ .Values.tag | quote }}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Release.Name }}}
spec:
  selector: {matchLabels: {app: {{ .Release.Name }}}}
  template:
    metadata: {labels: {app: {{ .Release.Name }}}}
    spec: {containers: [{name: app, image: "app:{{ .Values.tag }}"}]}`,
};

function kustomization(name: string, spec: object = {}): KubeObject {
  return flux("kustomize", "Kustomization", name, { interval: "1h", path: name, prune: true, sourceRef, ...spec });
}

function config(name: string, version: string): string {
  return documents({ ...configMap(name), metadata: { namespace: "shop", name }, data: { version } });
}

function chart(name: string, tag: string): Files {
  const spec = { chart: { spec: { chart: "chart", reconcileStrategy: "Revision", sourceRef } }, values: { tag } };
  const rest = { apiVersion: "helm.toolkit.fluxcd.io/v2", metadata: { namespace: "shop" } };
  return { [`${name}/release.yaml`]: documents(flux("helm", "HelmRelease", name, spec, rest)) };
}

/** A Kustomization for each application, with a HelmRelease and other objects. */
function application(name: string, spec: object = {}): Files {
  return {
    [`apps/${name}.yaml`]: documents(kustomization(name, spec)),
    [`${name}/settings.yaml`]: config(`${name}-settings`, "1"),
    [`${name}/namespace.yaml`]: documents({ apiVersion: "v1", kind: "Namespace", metadata: { name: "shop" } }),
    ...chart(name, "1"),
  };
}

const without = (files: Files): Files => Object.fromEntries(Object.keys(files).map((path) => [path, null]));
const policy = (range: string): Files => ({
  "automation/policy.yaml": documents(flux("image", "ImagePolicy", "app", { policy: { semver: { range } } })),
});

Deno.test("a followed Flux repository is switched, finished and returned", async (t) => {
  await using real = await realCluster();
  await using system = await startSystem({ clusters: [] });
  const { client } = real;
  const { repository } = system;
  await using stack = new AsyncDisposableStack();
  const git = stack.adopt(await startGitHttp(system.dir), (server) => server.close());
  await installCrds(client, [POLICIES, AUTOMATIONS, ALERTS, PROVIDERS].map(minimalCrd));
  const [, kustomizeController] = stack.use(await startFlux(real, system.dir)).pids;
  const helm = stack.use(await startHelmStandIn(real, repository.folder));

  const until = <T>(on: string, check: () => Promise<T>) => eventually(check, { on, timeout: 90_000, every: 200 });
  const get = (resource: Resource, name: string, namespace = FLUX) => client.get(resource, { namespace, name });
  const expect = async (versions: Record<string, string | undefined>): Promise<void> => {
    for (const [name, version] of Object.entries(versions)) {
      await until(
        `${name} = ${version}`,
        async () => getField(await ignoreNotFound(get(CONFIG_MAPS, name, "shop")), "data", "version") === version,
      );
    }
  };
  const convoy = async (line: string, code = 0): Promise<string> => {
    const { out, err, ...result } = await runConvoy(system.ready.kubeconfig!, ...line.split(" "));
    assert.equal(result.code, code, `${line}\n${out}\n${err}`);
    return `${out}\n${err}`;
  };
  const convoySwitch = (line: string, code = 0) => convoy(`switch --yes --timeout=90 ${line}`, code);
  const listReleases = async () => (await system.client.list<Release>(RELEASES, { namespace: NS })).items;
  let commit = "";
  /** Commits, and waits until every running Kustomization is ready at the commit, so that none has stalled. */
  const push = async (files: Files): Promise<void> => {
    commit = await repository.commit(files);
    await until(`Flux at ${commit}`, async () => {
      for (const one of (await client.list(KUSTOMIZATIONS)).items.filter((one) => !getField(one, "spec", "suspend"))) {
        const isApplied = getString(one, "status", "lastAppliedRevision").endsWith(commit);
        assert.ok(isApplied, `${one.metadata.name}: ${JSON.stringify(getField(one, "status", "conditions"))}`);
      }
      return true;
    });
  };
  const settle = async (): Promise<void> => {
    await convoy("sync prod");
    await until("Releases that match the cluster", async () => {
      for (const one of await listReleases()) {
        const isRead = one.spec.convertedFrom || one.status?.attemptedRevision?.endsWith(commit) ||
          one.status?.source?.revision.endsWith(commit);
        const types = one.spec.convertedFrom ? ["InSync", "Healthy"] : ["Applied"];
        const matches = isRead && types.every((type) => hasCondition(one, type, "True"));
        assert.ok(matches, `${one.metadata.name}: ${JSON.stringify(one.status?.conditions)}`);
      }
      return true;
    });
  };
  const listPods = () =>
    until("one Pod for each chart", async () => {
      const { items } = await client.list(PODS, { namespace: "shop" });
      const apps = new Set(items.map(({ metadata }) => metadata.labels!["app"]));
      return apps.size === items.length && items.map(({ metadata }) => metadata.uid);
    });
  /** The image controllers do not run. */
  const reportReady = async (resource: Resource): Promise<void> => {
    const { metadata } = await get(resource, "app");
    const status = { observedGeneration: metadata.generation!, conditions: [{ type: "Ready", status: "True" }] };
    await client.patch(resource, metadata, { type: "merge", body: { status } }, { subresource: "status" });
  };

  const url = `${git.url}/${repository.name}`;
  const source = (interval: string) =>
    flux("source", "GitRepository", FLUX, { url, ref: { branch: "main" }, interval });
  const entry = kustomization(FLUX, { path: "cluster" });
  const eventSources = [{ kind: "HelmRelease", namespace: "shop", name: "*" }];
  const healthChecks = [{
    apiVersion: "helm.toolkit.fluxcd.io/v2",
    kind: "HelmRelease",
    namespace: "shop",
    name: "web",
  }];
  await repository.commit({
    ...CHART,
    "cluster/sync.yaml": documents(source("1s"), entry),
    "cluster/all.yaml": documents(kustomization("apps"), kustomization("automation")),
    "automation/all.yaml": documents(
      flux("image", "ImageUpdateAutomation", "app", { sourceRef }),
      flux("notification", "Provider", "chat", { type: "slack" }),
      flux("notification", "Alert", "chat", { providerRef: { name: "chat" }, eventSources }),
    ),
    ...policy("1.x"),
    "apps/db.yaml": documents(kustomization("db", { dependsOn: [{ name: "web" }] })),
    "db/all.yaml": config("db", "1"),
    ...application("web", { healthChecks }),
    ...application("cart", { wait: true, dependsOn: [{ name: "db" }] }),
    ...application("wiki"),
    "apps/docs.yaml": documents(kustomization("docs")),
    "docs/all.yaml": config("docs", "1"),
  });
  // If Flux applied docs before the Kustomizations that have its namespace, it would retry only after an hour.
  for (const name of [FLUX, "shop"]) {
    await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name } });
  }
  await client.create(FLUX_REPOSITORIES, source("1s"));
  await client.create(KUSTOMIZATIONS, entry);
  await expect({ web: "1", db: "1", cart: "1", wiki: "1", docs: "1" });
  await Promise.all([POLICIES, AUTOMATIONS].map(reportReady));
  await system.addCluster("prod", real.kubeconfigText);
  await convoy(`bootstrap --from flux --cluster prod --git ${url}`);
  await settle();

  const step = async (name: string, run: () => Promise<void>): Promise<void> => assert.ok(await t.step(name, run));

  await step("applications are switched one by one, and their parents and dependents keep running", async () => {
    assert.match(await convoySwitch("web.prod", 1), /keeps running until/);
    const output = await convoySwitch("web.shop.prod");
    assert.match(output, /Alert flux-system\/chat stops sending notifications .*\(slack\)/);
    assert.match(output, /ImageUpdateAutomation flux-system\/app keeps committing/);
    assert.match(await convoySwitch("db.prod"), /flux-system\/cart no longer waits/);
    helm.actions.length = 0;
    for (const tag of ["2", "3"]) {
      await push({
        ...chart("web", tag),
        "db/all.yaml": config("db", tag),
        "cart/settings.yaml": config("cart-settings", tag),
      });
      await settle();
      await expect({ web: tag, db: tag, "cart-settings": tag });
    }
    assert.deepEqual(helm.actions, []);
  });

  await step("a new application stays with Flux", async () => {
    await push(application("mail", { dependsOn: [{ name: "db" }] }));
    await expect({ mail: "1" });
    await settle();
    assert.equal(
      (await listReleases()).find(({ metadata }) => metadata.name === "mail.shop.prod")!.spec.observeOnly,
      true,
    );
  });

  await step("the way back deploys the newest version", async () => {
    const pods = await listPods();
    await convoySwitch("web.shop.prod db.prod --back");
    assert.deepEqual(getField(await get(HELM_RELEASES, "web", "shop"), "spec", "values"), { tag: "3" });
    assert.deepEqual(getField(await get(KUSTOMIZATIONS, "db"), "spec", "sourceRef"), sourceRef);
    assert.deepEqual(await listPods(), pods);
    await push({ ...chart("web", "4"), "db/all.yaml": config("db", "4") });
    await expect({ web: "4", db: "4" });
    await settle();
  });

  const suspendIdle = (spec: object): Files =>
    Object.fromEntries(["wiki", "docs"].map((name) => [`apps/${name}.yaml`, documents(kustomization(name, spec))]));

  await step("the root is switched and finished without restarting a Pod, although Git suspends some", async () => {
    await push(suspendIdle({ suspend: true }));
    await settle();
    const pods = await listPods();
    assert.match(await convoySwitch("prod --finish", 1), /can be switched/);
    assert.match(await convoySwitch("prod"), /docs.prod is suspended/);
    await convoySwitch("prod --finish");
    await settle();
    assert.deepEqual(await listPods(), pods);
    const running = (await client.list(KUSTOMIZATIONS)).items.filter((one) => !getField(one, "spec", "suspend"));
    assert.deepEqual(running, []);
  });

  await step("Convoy deploys every commit while kustomize-controller is stopped", async () => {
    Deno.kill(kustomizeController!, "SIGSTOP");
    helm.actions.length = 0;
    await push({
      ...chart("web", "5"),
      ...application("ship"),
      ...without(application("mail")),
      ...policy("2.x"),
      ...suspendIdle({}),
      "docs/all.yaml": config("docs", "2"),
      "wiki/settings.yaml": config("wiki-settings", "2"),
      "cluster/sync.yaml": documents(source("2s"), entry),
    });
    await convoy("sync prod");
    await until("a confirmed removal", async () => {
      const { code } = await runConvoy(system.ready.kubeconfig!, "sync", "prod", "--confirm-prune");
      return code === 0 || !await ignoreNotFound(get(CONFIG_MAPS, "mail", "shop"));
    });
    await expect({ web: "5", ship: "1", "ship-settings": "1", mail: undefined, "mail-settings": undefined, cart: "1" });
    await expect({ docs: "2", "wiki-settings": "2" });
    await until(
      "the policy",
      async () => getField(await get(POLICIES, "app"), "spec", "policy", "semver", "range") === "2.x",
    );
    await until("the source", async () => getField(await get(FLUX_REPOSITORIES, FLUX), "spec", "interval") === "2s");
    await reportReady(POLICIES);
    await settle();
    assert.deepEqual(helm.actions, []);
    Deno.kill(kustomizeController!, "SIGCONT");
  });

  await step("the root returns to Flux, which keeps what Git has now", async () => {
    const pods = await listPods();
    assert.match(await convoySwitch("prod --back"), /were removed from Git, and stay stopped.*HelmRelease shop\/mail/);
    assert.deepEqual(await listPods(), pods);
    await push({
      ...chart("web", "6"),
      ...chart("ship", "2"),
      ...chart("wiki", "2"),
      "db/all.yaml": config("db", "6"),
      "docs/all.yaml": config("docs", "3"),
    });
    await expect({ web: "6", ship: "2", wiki: "2", db: "6", docs: "3", mail: undefined });
    assert.ok((await listReleases()).every(({ spec }) => spec.observeOnly || !spec.convertedFrom));
  });

  await step("a Kustomization that Git has suspended since the switch is not resumed", async () => {
    await settle();
    await convoySwitch("db.prod");
    await push({ "apps/db.yaml": documents(kustomization("db", { suspend: true })) });
    await until("a paused Release", async () => (await system.release("db.prod")).spec.suspend);
    await push({ "db/all.yaml": config("db", "7") });
    assert.match(await convoySwitch("db.prod --back"), /db stays suspended/);
    assert.equal(getField(await get(KUSTOMIZATIONS, "db"), "spec", "suspend"), true);
    await expect({ db: "6" });
    await push({ "apps/db.yaml": documents(kustomization("db")) });
    await expect({ db: "7" });
  });

  await step("a Release stops applying when someone resumes its Kustomization", async () => {
    await settle();
    await convoySwitch("docs.prod");
    const body = { spec: { suspend: false } };
    await client.patch(KUSTOMIZATIONS, { namespace: FLUX, name: "docs" }, { type: "merge", body });
    await repository.commit({ "docs/all.yaml": config("docs", "4") });
    await convoy("sync prod");
    await until("a held Release", async () => hasCondition(await system.release("docs.prod"), "Applied", "False"));
    await expect({ docs: "3" });
    await convoySwitch("docs.prod");
    await expect({ docs: "4" });
    await push({ "docs/all.yaml": config("docs", "5") });
  });

  await step("removing a switched application's folder while its parent runs spares its neighbors", async () => {
    await settle();
    await convoySwitch("web.shop.prod");
    await push(without(application("web")));
    await expect({ "web-settings": undefined, cart: "1", ship: "2", db: "7" });
    assert.equal((await client.get(NAMESPACES, { name: "shop" })).metadata.deletionTimestamp, undefined);
  });

  await step("a new hub names the applications that the lost one had switched, and its commands work", async () => {
    await push({ ...chart("cart", "2"), "docs/all.yaml": config("docs", "5") });
    await expect({ cart: "2", docs: "5" });
    await convoy("sync prod");
    await until("the held removal", async () => hasCondition(await system.release("prod"), "Applied", "False"));
    await convoy("sync prod --confirm-prune");
    await settle();
    await convoySwitch("cart.shop.prod docs.prod");
    await using hub = await startSystem({ clusters: [] });
    const run = async (line: string, code = 0): Promise<string> => {
      const { out, err, ...result } = await runConvoy(hub.ready.kubeconfig!, ...line.split(" "));
      assert.equal(result.code, code, `${line}\n${out}\n${err}`);
      return `${out}\n${err}`;
    };
    await convoy("pause cluster/prod");
    // The status can still show `convoy switch` as `InProgress` for up to a minute after the command has ended.
    await until(
      "the end of the switch",
      async () => (await listReleases()).every(({ status }) => status?.toolObject?.switch !== "InProgress"),
    );
    await hub.addCluster("prod", real.kubeconfigText);
    const summary = await run(`bootstrap --from flux --cluster prod --git ${url}`);
    assert.match(summary, /neither tool.*\n +cart.shop.prod, docs.prod.*"convoy switch NAME --back"/);
    await push({ ...chart("cart", "3"), "docs/all.yaml": config("docs", "6") });
    await run("sync prod");
    assert.match(await run(`wait prod --revision ${commit} --timeout 5`, 1), /Neither Flux nor Convoy/);
    await expect({ cart: "2", docs: "5" });
    await run("switch cart.shop.prod --yes --timeout=90");
    await run("switch docs.prod --back --yes --timeout=90");
    await expect({ cart: "3", docs: "6" });
    await run(`wait prod --revision ${commit} --timeout 60`);
  });
});
