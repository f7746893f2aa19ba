/** Takes a followed repository from the real Argo CD to Convoy and back. `../argocd_test.ts` runs this file in a network namespace. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type Application, APPLICATION_SETS, APPLICATIONS } from "../../../../cli/switch/argocd/application.ts";
import { CONFIG_MAPS, type ConfigMap, NAMESPACES, type Release, RELEASES } from "../../../../shared/api/mod.ts";
import type { JsonObject } from "../../../../shared/base/json/mod.ts";
import { parseDocuments } from "../../../../shared/base/yaml/mod.ts";
import { createKubeClient, ignoreNotFound, kubeconfigFileTransport } from "../../../../shared/kube/client/mod.ts";
import { mergePatch } from "../../../../shared/kube/patch/mod.ts";
import { deployment } from "../../../harness/manifests.ts";
import { runConvoy } from "../../../harness/run_convoy.ts";
import { startSystem, targetResource } from "../../../harness/system.ts";
import { eventually } from "../../../support/base/mod.ts";
import { argoObject } from "../../../support/import/argocd.ts";
import { AUTOMATED, CASCADE, create, LOCAL } from "../../../support/switch/argocd.ts";
import { startControlPlane } from "../../kube/control_plane.ts";
import { startArgoCd } from "./controllers.ts";

const PODS = targetResource("", "v1", "pods", "Pod");
const AUDIT_RULES = [{
  level: "RequestResponse",
  verbs: ["create", "update", "patch", "delete"],
  namespaces: ["apps"],
  resources: [{ group: "", resources: ["configmaps"] }],
}];
const HEALTH =
  'if obj.status ~= nil and obj.status.health ~= nil then return obj.status.health end\nreturn {status = "Progressing"}';
const CHART = {
  "chart/Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}",
  "chart/templates/web.yaml": deployment("NAME", { namespace: "apps" }).replaceAll("NAME", "{{ .Release.Name }}"),
  "chart/templates/tag.yaml":
    "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {{ .Release.Name }}\ndata:\n  tag: {{ .Values.tag | quote }}",
};

Deno.test("a following root and Argo CD", async (t) => {
  await using stack = new AsyncDisposableStack();
  const plane = stack.adopt(await startControlPlane({ auditRules: AUDIT_RULES }), (plane) => plane.stop());
  const client = stack.adopt(createKubeClient(await kubeconfigFileTransport(plane.kubeconfig)), (c) => c.close());
  const system = stack.use(await startSystem({ clusters: [] }));
  stack.use(await startArgoCd(client, plane.kubeconfig, join(plane.dir, "argocd")));
  const { repository } = system;
  const key = (name: string): { namespace: string; name: string } => ({ namespace: "argocd", name });
  const data = { "resource.customizations.health.argoproj.io_Application": HEALTH };
  await client.patch(CONFIG_MAPS, key("argocd-cm"), { type: "merge", body: { data } });
  await create(client, NAMESPACES, { name: "apps" });
  await system.addCluster("c1", await Deno.readTextFile(plane.kubeconfig));

  // The root has sync waves. It applies db, web, a set, and a parent that replaces its children.
  const tags: Record<string, number> = { db: 1, web: 1, cart: 1, pay: 1, mail: 1, blog: 1 };
  const edits: Record<string, JsonObject> = {};
  const spec = (source: object, destination: object = { server: LOCAL }): object => ({
    project: "default",
    source: { repoURL: repository.url, targetRevision: "main", ...source },
    destination: { namespace: "apps", ...destination },
    syncPolicy: { automated: AUTOMATED },
  });
  const chart = (tag: unknown): object => ({ path: "chart", helm: { values: `tag: ${tag}` } });
  const manifest = (kind: string, name: string, wave: number, fields: object): string => {
    const annotations = { "argocd.argoproj.io/sync-wave": String(wave) };
    const object = argoObject(kind, name, fields, {
      annotations,
      ...kind === "Application" && { finalizers: [CASCADE] },
    });
    return JSON.stringify(mergePatch(object as JsonObject, edits[name] ?? {}));
  };
  const app = (name: string, wave: number, destination?: object): string =>
    manifest("Application", name, wave, spec(chart(tags[name]), destination));

  async function commit(changes: Record<string, number> = {}): Promise<void> {
    Object.assign(tags, changes);
    const generated = ["cart", "pay", "ship"].filter((name) => tags[name]);
    await repository.commit({
      ...CHART,
      ...edits["root"] && { "root/root.json": manifest("Application", "root", 1, {}) },
      "root/db.json": app("db", 0),
      "root/web.json": app("web", 1),
      ...tags["news"] && { "root/news.json": app("news", 0) },
      "root/shop.json": manifest("ApplicationSet", "shop", 1, {
        generators: [{
          git: { repoURL: repository.url, revision: "main", files: [{ path: "shop/*.json" }], requeueAfterSeconds: 5 },
        }],
        template: { metadata: { name: "{{name}}" }, spec: spec(chart("{{tag}}")) },
      }),
      ...Object.fromEntries(
        generated.map((name) => [`shop/${name}.json`, JSON.stringify({ name, tag: `${tags[name]}` })]),
      ),
      "root/team.json": manifest("Application", "team", 1, {
        ...spec({ path: "team" }),
        syncPolicy: { automated: AUTOMATED, syncOptions: ["Replace=true"] },
      }),
      "team/mail.json": app("mail", 0),
      "team/blog.json": app("blog", 0, { name: "in-cluster" }),
      "team/own.json": JSON.stringify({
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { name: "own" },
        data: { tag: `${tags["mail"]}` },
      }),
    });
  }

  const wait = <T>(on: string, check: () => Promise<T>) => eventually(check, { timeout: 120_000, every: 300, on });
  const read = (name: string): Promise<Application> => client.get<Application>(APPLICATIONS, key(name));
  const convoy = async (line: string, code = 0): Promise<string> => {
    const result = await runConvoy(system.ready.kubeconfig!, ...line.split(" "));
    const text = `${result.err}\n${result.out}`;
    assert.equal(result.code, code, `convoy ${line}\n${text}`);
    return text;
  };
  /** Waits until the plan has no obstacle, because Convoy compares each new commit first. */
  const run = async (line: string): Promise<void> => {
    await wait(line, async () => !/Skipped/.test(await convoy(`${line} --dry-run`)));
    await convoy(`${line} --yes`);
  };
  const readWrites = async (): Promise<{ name: string; tag: number; tool: string }[]> =>
    (await Deno.readTextFile(join(plane.dir, "audit.jsonl"))).split("\n").slice(0, -1).map((line) => JSON.parse(line))
      .filter(({ responseObject, requestURI }) => responseObject?.data?.tag && !requestURI.includes("dryRun"))
      .map(({ responseObject: { metadata, data }, userAgent }) => ({
        name: metadata.name,
        tag: Number(data.tag),
        tool: /convoy/i.test(userAgent) ? "Convoy" : "Argo CD",
      }));

  /** Commits new tags, and checks which tool has deployed each. */
  async function deploy(tools: Record<string, "Convoy" | "Argo CD">): Promise<void> {
    await commit(Object.fromEntries(Object.keys(tools).map((name) => [name, (tags[name] ?? 0) + 1])));
    await convoy("sync c1 --wait");
    for (const [name, tool] of Object.entries(tools)) {
      const first = await wait(
        `the tag of ${name}`,
        async () => (await readWrites()).find((one) => one.name === name && one.tag === tags[name]),
      );
      assert.equal(first.tool, tool, name);
    }
  }

  const listPods = async (): Promise<string[]> =>
    (await client.list(PODS, { namespace: "apps" })).items.map(({ metadata }) => metadata.uid!);
  const listSpecs = async (): Promise<unknown[]> =>
    (await system.client.list<Release>(RELEASES)).items.map(({ spec }) => spec);

  await commit();
  const entry = {
    ...spec({ path: "root" }),
    syncPolicy: { automated: AUTOMATED, syncOptions: ["ServerSideApply=true"] },
  };
  await create(client, APPLICATIONS, key("root"), { spec: entry });
  await wait(
    "the Pods",
    async () => (await listPods()).length === 6 && (await read("root")).status?.sync?.status === "Synced",
  );
  const pods = await listPods();
  await convoy(`bootstrap --from argocd --cluster c1 --git ${repository.url} --branch main`);

  await t.step("the command prints one edit for each parent, and these change no Release", async () => {
    const plan = await wait("three edits", async () => {
      const text = await convoy("switch c1 --dry-run", 1);
      return text.match(/ignore the stop/g)?.length === 3 ? text : undefined;
    });
    const before = await listSpecs();
    const body = JSON.parse(
      /kubectl -n argocd patch applications.argoproj.io root --type=merge -p '(.*)'/.exec(plan)![1]!,
    );
    await client.patch(APPLICATIONS, key("root"), { type: "merge", body });
    for (const [, name, yaml] of plan.matchAll(/ in root\/(\w+).json, .*\n((?: {6}.*\n?)+)/g)) {
      edits[name!] = [...parseDocuments(yaml!)][0]!.value as JsonObject;
    }
    Object(edits["team"]).spec.syncPolicy.syncOptions.push("Replace=true");
    await commit();
    await convoy("sync c1 --wait");
    await wait("the edits", () => convoy("switch c1 --dry-run"));
    assert.deepEqual(await listSpecs(), before);
  });

  await t.step("single applications switch, and stay stopped while their parents sync and heal", async () => {
    for (const name of ["db", "cart", "mail", "blog"]) await run(`switch ${name}.c1`);
    await deploy({
      db: "Convoy",
      web: "Argo CD",
      cart: "Convoy",
      pay: "Argo CD",
      mail: "Convoy",
      blog: "Convoy",
      news: "Argo CD",
    });
    const source = { helm: { values: "tag: 0" } };
    for (const name of ["db", "cart", "mail", "blog"]) {
      await client.patch(APPLICATIONS, key(name), { type: "merge", body: { spec: { source } } });
      await wait(`the self-heal of ${name}`, async () => JSON.stringify((await read(name)).spec).includes("tag: 2"));
      const { metadata, spec } = await read(name);
      assert.deepEqual([spec.syncPolicy?.automated, metadata.finalizers ?? []], [undefined, []]);
      assert.equal(metadata.annotations?.["argocd.argoproj.io/skip-reconcile"], "true");
    }
    await wait("the root", async () => (await read("root")).status?.sync?.status === "Synced");
  });

  await t.step("the way back restores what Git says now", async () => {
    edits["db"] = { metadata: { finalizers: null }, spec: { syncPolicy: { automated: { selfHeal: null } } } };
    await deploy({ db: "Convoy", cart: "Convoy", mail: "Convoy" });
    for (const name of ["cart", "mail", "db"]) await convoy(`switch ${name}.c1 --back --yes`);
    const { metadata, spec } = await read("db");
    assert.deepEqual([spec.syncPolicy?.automated, metadata.finalizers ?? []], [{ prune: true }, []]);
    assert.deepEqual((await read("cart")).metadata.finalizers, [CASCADE]);
    await deploy({ db: "Argo CD", cart: "Argo CD", mail: "Argo CD" });
  });

  await t.step("after the finish, Convoy deploys everything, and the set generates nothing", async () => {
    // From here on, the root manages itself.
    edits["root"] = { spec: (await read("root")).spec } as unknown as JsonObject;
    await run("switch c1");
    await deploy({ db: "Convoy", web: "Convoy", news: "Convoy", pay: "Convoy" });
    await run("switch c1 --finish");
    await deploy({ web: "Convoy", cart: "Convoy", mail: "Convoy", ship: "Convoy" });
    await wait(
      "the parent's own object",
      async () =>
        (await client.get<ConfigMap>(CONFIG_MAPS, { namespace: "apps", name: "own" })).data!["tag"] ===
          `${tags["mail"]}`,
    );
    // The error is that of a reconciliation after the commit.
    await client.patch(APPLICATION_SETS, key("shop"), { type: "merge", body: { status: { conditions: null } } }, {
      subresource: "status",
    });
    await client.patch(APPLICATION_SETS, key("shop"), {
      type: "merge",
      body: { metadata: { annotations: { "argocd.argoproj.io/application-set-refresh": "true" } } },
    });
    await wait(
      "the set",
      async () =>
        JSON.stringify(Object(await client.get(APPLICATION_SETS, key("shop"))).status).includes(
          "stopped-by-convoy-switch",
        ),
    );
    assert.equal(await ignoreNotFound(read("ship")), undefined);
  });

  await t.step("the finish can be undone", async () => {
    await convoy("switch c1 --back --yes");
    await deploy(Object.fromEntries(Object.keys(tags).map((name) => [name, "Argo CD"])));
  });

  await t.step("no Pod has restarted, and no tag has gone back", async () => {
    assert.deepEqual(new Set(pods).difference(new Set(await listPods())), new Set());
    for (const [name, writes] of Map.groupBy(await readWrites(), ({ name }) => name)) {
      const written = writes.map(({ tag }) => tag);
      assert.deepEqual(written, written.toSorted((a, b) => a - b), name);
    }
  });
});
