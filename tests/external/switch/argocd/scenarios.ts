/** Switches from the real Argo CD and back. `../argocd_test.ts` runs this file in a network namespace. */
import assert from "node:assert/strict";
import { join } from "node:path";
import {
  type Application,
  APPLICATION_SETS,
  APPLICATIONS,
  SKIP_RECONCILE,
} from "../../../../cli/switch/argocd/application.ts";
import {
  CONFIG_MAPS,
  type ConfigMap,
  GIT_REPOSITORIES,
  RELEASES,
  type Secret,
  SECRETS,
} from "../../../../shared/api/mod.ts";
import { parseDocuments } from "../../../../shared/base/yaml/mod.ts";
import {
  createKubeClient,
  ignoreNotFound,
  kubeconfigFileTransport,
  type KubeObject,
} from "../../../../shared/kube/client/mod.ts";
import { startControlPlane } from "../../kube/control_plane.ts";
import { eventually } from "../../../support/base/mod.ts";
import { AUTOMATED, CASCADE, create } from "../../../support/switch/argocd.ts";
import { configMap } from "../../../harness/manifests.ts";
import { runConvoy } from "../../../harness/run_convoy.ts";
import { DEPLOYMENTS, hasCondition, startSystem, targetResource } from "../../../harness/system.ts";
import { startArgoCd } from "./controllers.ts";
import { application, chart } from "./fixtures.ts";

const PODS = targetResource("", "v1", "pods", "Pod");
const TRACKING_ID = "argocd.argoproj.io/tracking-id";
const AUDIT_RULES = [{ level: "Metadata", verbs: ["create", "delete"], resources: [{ group: "batch" }] }];

Deno.test("convoy switch and Argo CD", async (t) => {
  await using stack = new AsyncDisposableStack();
  const plane = stack.adopt(await startControlPlane({ auditRules: AUDIT_RULES }), (plane) => plane.stop());
  const client = stack.adopt(createKubeClient(await kubeconfigFileTransport(plane.kubeconfig)), (c) => c.close());
  const system = stack.use(await startSystem({ clusters: [] }));
  stack.use(await startArgoCd(client, plane.kubeconfig, join(plane.dir, "argocd")));
  const { repository } = system;
  await system.addCluster("c1", await Deno.readTextFile(plane.kubeconfig));
  await repository.commit({ "README.md": "" });
  await system.addRepository();

  const key = (name: string) => ({ namespace: "argocd", name });
  const manifest = (name: string, isAutomated = true) => JSON.stringify(application(repository.url, name, isAutomated));
  const read = (name: string) => ignoreNotFound(client.get<Application>(APPLICATIONS, key(name)));
  const patch = (name: string, body: object) => client.patch(APPLICATIONS, key(name), { type: "merge", body });
  const wait = <T>(on: string, check: () => Promise<T>) => eventually(check, { timeout: 120_000, every: 200, on });

  async function until(name: string, on: string, check: (application: Application) => unknown): Promise<void> {
    await wait(`Application ${name}: ${on}`, async () => {
      const live = await read(name);
      return Boolean(live && check(live));
    }).catch(async (error) => {
      throw new Error(`${error.message}\n${JSON.stringify((await read(name))?.status)}`);
    });
  }

  const untilSynced = (name: string) =>
    until(name, "a sync", ({ operation, status }) => !operation && status?.sync?.status === "Synced");

  async function convoy(line: string, code = 0): Promise<string> {
    const result = await runConvoy(system.ready.kubeconfig!, ...line.split(" "));
    const text = `${result.err}\n${result.out}`;
    assert.equal(result.code, code, `convoy ${line}\n${text}`);
    return text;
  }

  /** Adds a Release for a chart that Argo CD has deployed, and returns what must never change. */
  async function observe(name: string, spec: object | "imported" = {}): Promise<() => Promise<void>> {
    await untilSynced(name);
    await until(name, "the finalizers of its hooks", ({ metadata }) => metadata.finalizers?.length === 5);
    await wait("the Pod", async () => (await client.list(PODS, { namespace: name })).items.length > 0);
    const render = { targetNamespace: name, helm: { releaseName: name, keepGenerated: true } };
    if (spec === "imported") await importRelease(name);
    else await system.addRelease(name, { spec: { observeOnly: true, render, drift: { mode: "Correct" }, ...spec } });
    await untilMatching(name);
    const readIdentity = async (): Promise<unknown> => {
      const lists = [DEPLOYMENTS, PODS, SECRETS].map((kind) => client.list<Secret>(kind, { namespace: name }));
      return (await Promise.all(lists)).flatMap(({ items }) => items)
        .map(({ metadata, data }) => [metadata.name, metadata.uid, metadata.deletionTimestamp, data]);
    };
    const before = await readIdentity();
    return async () => {
      assert.deepEqual(await readIdentity(), before);
      assert.doesNotMatch(await Deno.readTextFile(join(plane.dir, "audit.jsonl")), /(pre|post)-delete/);
    };
  }

  async function importRelease(name: string): Promise<void> {
    const { out } = await runConvoy(plane.kubeconfig, "import", "argocd", "--cluster=c1", "--observe", "-n", "default");
    for (const { value } of parseDocuments(out)) {
      const object = value as unknown as KubeObject;
      if (object.kind === "GitRepository") await system.apply(GIT_REPOSITORIES, object);
      if (object.kind === "Release" && object.metadata.name === name) await system.apply(RELEASES, object);
    }
  }

  const untilMatching = (name: string) =>
    system.until(name, (release) => hasCondition(release, "InSync", "True"), "InSync");

  /** Commits a ConfigMap, and returns the tool that applies it. */
  async function findApplier(name: string, map: string, folder = `${name}/templates`): Promise<string> {
    await repository.commit({ [`${folder}/${map}.yaml`]: configMap(map, {}, name) });
    const live = await wait(
      map,
      () => ignoreNotFound(client.get<ConfigMap>(CONFIG_MAPS, { namespace: name, name: map })),
    );
    return live.metadata.managedFields!.map(({ manager }) => manager).join();
  }

  await t.step("an Application with self-heal and delete hooks switches, returns and is removed", async () => {
    await repository.commit(chart("shop"));
    await client.create(APPLICATIONS, JSON.parse(manifest("shop")));
    const assertUnchanged = await observe("shop");
    assert.match(await convoy("switch shop --dry-run"), /has delete hooks, which do not run/);
    await convoy("switch shop --yes");
    assert.equal(await findApplier("shop", "first"), "convoy");

    await patch("shop", { operation: { sync: {} } });
    assert.match(await convoy("switch shop --back --yes", 1), /has a queued sync/);
    await patch("shop", { operation: null });
    await convoy("switch shop --back --yes");
    await untilSynced("shop");
    const { metadata, spec } = (await read("shop"))!;
    assert.deepEqual(spec.syncPolicy?.automated, AUTOMATED);
    assert.ok(metadata.finalizers?.includes(CASCADE));
    assert.match(await findApplier("shop", "second"), /^argocd/);
    await assertUnchanged();

    await wait("a plan without blockers", () => convoy("switch shop --dry-run").catch(() => undefined));
    await convoy("switch shop --yes");
    await convoy("switch shop --finish --yes");
    assert.equal(await read("shop"), undefined);
    assert.equal(await findApplier("shop", "third"), "convoy");
    assert.match(await convoy("switch shop --back --yes", 1), /create it again at the deployed revision/);

    await client.create(APPLICATIONS, JSON.parse(manifest("shop", false)));
    await until("shop", "its objects", ({ status }) => status?.resources);
    assert.match(await convoy("switch shop --back --yes"), /has no automated sync/);
    await assertUnchanged();
  });

  await t.step("a child switches once its parent has nothing to restore, and the parent then prunes it", async () => {
    await repository.commit({
      ...chart("cart"),
      "root/cart.json": manifest("cart"),
      "root/map.yaml": configMap("keep", {}, "root"),
    });
    await client.create(APPLICATIONS, JSON.parse(manifest("root")));
    const assertUnchanged = await observe("cart", { syncPolicy: "Manual" });
    const refusal = await convoy("switch cart --yes", 1);
    assert.match(
      refusal,
      /Remove spec.syncPolicy.automated and the finalizer \S+ from Application argocd\/cart in the source of Application argocd\/root/,
    );

    await repository.commit({ "root/cart.json": manifest("cart", false) });
    await until("cart", "the commit", ({ spec }) => !spec.syncPolicy?.automated);
    await untilSynced("root");
    await convoy("switch cart --yes");
    // A full sync of the parent applies the child again.
    await findApplier("root", "later", "root");
    await untilSynced("root");
    assert.match(await convoy("switch cart --finish --yes", 1), /Remove Application argocd\/cart from the source of/);

    await repository.commit({ "root/cart.json": null });
    await wait("the prune", async () => (await read("cart"))?.metadata.deletionTimestamp || !await read("cart"));
    await convoy("switch cart --finish --yes");
    assert.equal(await read("cart"), undefined);
    await assertUnchanged();
  });

  await t.step("a parent and its child switch together and return, unless Argo CD would prune", async () => {
    await repository.commit({
      ...chart("blog"),
      "site/blog.json": manifest("blog"),
      "site/map.yaml": configMap("keep", {}, "site"),
    });
    await client.create(APPLICATIONS, JSON.parse(manifest("site")));
    const assertUnchanged = await observe("blog");
    await untilSynced("site");
    await system.addRelease("site", { spec: { observeOnly: true, render: { exclude: ["blog.json"] } } });
    await untilMatching("site");
    const plan = await convoy("switch blog site --yes");
    assert.match(
      plan,
      /argocd\/site to Release[^]*no tool updates them: Application\S* argocd\/blog[^]*argocd\/blog to Release/,
    );
    assert.match(await convoy("switch site --back --yes", 1), /would undo the stop of Application argocd\/blog/);

    const annotations = { [TRACKING_ID]: "blog:/ConfigMap:blog/data" };
    const data: KubeObject = await create(client, CONFIG_MAPS, { namespace: "blog", name: "data", annotations });
    assert.match(await convoy("switch blog site --back --yes", 1), /would prune ConfigMap blog\/data/);
    assert.equal(await findApplier("blog", "first"), "convoy");
    await client.delete(CONFIG_MAPS, data.metadata);

    await convoy("switch blog site --back --yes");
    assert.match(await findApplier("blog", "second"), /^argocd/);
    assert.match(await findApplier("site", "second", "site"), /^argocd/);
    await assertUnchanged();
  });

  await t.step("a generated Application switches once its ApplicationSet leaves the stop alone", async () => {
    await repository.commit(chart("wiki"));
    const { metadata, spec } = application(repository.url, "wiki");
    const generators = [{ list: { elements: [{ name: "wiki" }] } }];
    await create(client, APPLICATION_SETS, key("docs"), { spec: { generators, template: { metadata, spec } } });
    const assertUnchanged = await observe("wiki");
    const refusal = await convoy("switch wiki --yes", 1);
    const [annotations, jsonPointers] = [...refusal.matchAll(/Add .*?\[(.*?)\]/g)].map((match) =>
      match[1]!.split(", ")
    );
    const patchSet = (spec: object) => client.patch(APPLICATION_SETS, key("docs"), { type: "merge", body: { spec } });
    await patchSet({ preservedFields: { annotations }, ignoreApplicationDifferences: [{ jsonPointers }] });
    await convoy("switch wiki --yes");

    await patchSet({ template: { metadata: { labels: { reconciled: "yes" } } } });
    await until("wiki", "an update by its set", ({ metadata }) => metadata.labels?.["reconciled"]);
    const live = (await read("wiki"))!;
    assert.deepEqual([live.spec.syncPolicy?.automated, live.metadata.finalizers?.includes(CASCADE) ?? false], [
      undefined,
      false,
    ]);
    assert.equal(await findApplier("wiki", "first"), "convoy");
    await convoy("switch wiki --back --yes");
    assert.match(await findApplier("wiki", "second"), /^argocd/);

    await wait("a plan without blockers", () => convoy("switch wiki --dry-run").catch(() => undefined));
    await convoy("switch wiki --yes");
    assert.match(await convoy("switch wiki --finish --yes", 1), /from the generators of ApplicationSet argocd\/docs/);
    await patchSet({ generators: [{ list: { elements: [] } }] });
    await wait("the deletion", async () => (await read("wiki"))?.metadata.deletionTimestamp || !await read("wiki"));
    await convoy("switch wiki --finish --yes");
    assert.equal(await read("wiki"), undefined);
    await assertUnchanged();
  });

  await t.step("an imported Application survives a cascading deletion after the switch", async () => {
    await repository.commit(chart("mail"));
    await client.create(APPLICATIONS, JSON.parse(manifest("mail")));
    const assertUnchanged = await observe("mail", "imported");
    const { finalizers } = (await read("mail"))!.metadata;
    await convoy("switch mail --yes");
    await importRelease("mail");
    await patch("mail", { metadata: { finalizers } });
    await client.delete(APPLICATIONS, key("mail"));
    // A refresh that was already scheduled ignores the annotation. Removing it has the same effect, without the race.
    await ignoreNotFound(patch("mail", { metadata: { annotations: { [SKIP_RECONCILE]: null } } }));
    await wait("the deletion", async () => !await read("mail"));
    await assertUnchanged();
  });

  await t.step("the audit log shows delete hooks, which Argo CD runs for a plain deletion", async () => {
    await repository.commit(chart("demo"));
    await client.create(APPLICATIONS, JSON.parse(manifest("demo")));
    const assertUnchanged = await observe("demo");
    await client.delete(APPLICATIONS, key("demo"));
    await wait(
      "the hook",
      async () => (await Deno.readTextFile(join(plane.dir, "audit.jsonl"))).includes("pre-delete"),
    );
    await assert.rejects(assertUnchanged);
  });
});
