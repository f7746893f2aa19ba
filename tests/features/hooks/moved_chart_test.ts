/** A chart that moves is installed in its new place. The plan, the dry run and the cluster agree on that. */
import assert from "node:assert/strict";
import { API_VERSION, type Release, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import type { Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { mergeChange, planChange } from "../../harness/fixtures/plans.ts";
import { deployment } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { DEPLOYMENTS, hasCondition, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { eventually } from "../../support/base/mod.ts";

const NAME = '{{ .Values.name | default (print .Release.Name "-" .Chart.Name) }}';
const NAMESPACE = "{{ .Values.namespace | default .Release.Namespace }}";
const HOOK = /(pre|post)-(install|upgrade|rollback)/g;
const INSTALL = ["post-install", "pre-install"];

function createChart(name = "app"): Record<string, string> {
  const hooks = [...INSTALL, "pre-upgrade", "pre-rollback"].map((hook) =>
    `apiVersion: v1
kind: Secret
metadata: {name: ${NAME}-${hook}, namespace: ${NAMESPACE}, annotations: {helm.sh/hook: ${hook}}}
data: {password: {{ if .Values.random }}{{ randAlphaNum 12 | b64enc }}{{ else }}Zml4ZWQ={{ end }} }
`
  );
  const image = '{{ .Values.image | default "img" }}:{{ if .Release.IsInstall }}install{{ else }}upgrade{{ end }}';
  return {
    "web/Chart.yaml": `{apiVersion: v2, name: ${name}, version: 1.0.0}`,
    "web/templates/hooks.yaml": hooks.join("---\n"),
    "web/templates/web.yaml": deployment(NAME, { namespace: NAMESPACE, image: `${image}{{ .Values.suffix }}` }),
    "web/templates/role.yaml": "{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: web}}",
    "web/templates/rejected.yaml": `{{ if .Values.rejected }}
{apiVersion: v1, kind: Secret, metadata: {name: Invalid_Name, annotations: {helm.sh/hook: pre-install}}}
{{ end }}`,
  };
}

function createSpec(targetNamespace: string, helm: object = {}, spec: object = {}): object {
  return { createNamespace: {}, prune: true, render: { targetNamespace, helm }, ...spec };
}

async function convoy(system: System, line: string, codes = [0]): Promise<string> {
  const { code, out, err } = await runConvoy(system.ready.kubeconfig!, ...line.split(" "));
  assert.ok(codes.includes(code), `${line}: ${out}${err}`);
  return out + err;
}

async function list(system: System, resource: Resource): Promise<Map<string, Unstructured>> {
  const client = await system.cluster().client();
  const { items } = await client.list<Unstructured>(resource).finally(() => client.close());
  return new Map(items.map((item) => [`${item.metadata.namespace}/${item.metadata.name}`, item]));
}

/** Waits until the cluster has only this Deployment, and checks the action of the last rollout. */
async function expectDeployed(system: System, key: string, action: string): Promise<Unstructured> {
  const isOnly = async () => [...(await list(system, DEPLOYMENTS)).keys()].join() === key;
  await eventually(isOnly, { timeout: 300_000, every: 200, on: `only ${key}` });
  const { status } = await system.until("web", ({ status }) => status?.history?.at(-1)?.result === "Succeeded", key);
  assert.equal(status!.history!.at(-1)!.action, action);
  return (await list(system, DEPLOYMENTS)).get(key)!;
}

async function install(system: System, spec: object): Promise<Release> {
  await system.repository.commit(createChart());
  await system.addRepository();
  await system.addRelease("web", { spec });
  return await system.untilRolledOut("web");
}

const listHooks = (text: string): string[] => [...new Set(text.match(HOOK))].sort();

Deno.test("the plan, the dry run and the cluster agree on whether a change installs the chart", async (t) => {
  await using system = await startVirtualSystem();
  const createFiles = (spec: object, chart?: string) => ({
    ...createChart(chart),
    "hub/web.yaml": JSON.stringify({
      apiVersion: API_VERSION,
      kind: "Release",
      metadata: { name: "web", namespace: NS },
      spec: {
        cluster: { name: "c1" },
        source: { git: { repository: "apps", path: "web" } },
        syncPolicy: "Manual",
        ...spec,
      },
    }),
  });
  await system.repository.commit(createFiles(createSpec("a")));
  await system.addRepository();
  await convoy(system, `bootstrap --git ${system.repository.url} --branch main --path hub -n ${NS}`);
  await system.untilRolledOut("fleet");
  await convoy(system, "sync web --wait");

  const values = { name: "own" };
  const changes: [title: string, helm: object, chart: string, deployed: string, action: string][] = [
    ["another namespace", {}, "app", "b/web-app", "Install"],
    ["another release name", { releaseName: "shop" }, "app", "b/shop-app", "Install"],
    ["another chart", { releaseName: "shop" }, "db", "b/shop-db", "Install"],
    ["objects that the values rename", { releaseName: "shop", values }, "db", "b/own", "Upgrade"],
    ["another release name for the same workload", { values: { ...values, image: "new" } }, "db", "b/own", "Upgrade"],
    ["a namespace from the values", { values: { ...values, namespace: "a" } }, "db", "a/own", "Install"],
  ];
  for (const [title, helm, chart, key, action] of changes) {
    await t.step(title, async () => {
      const hooks = action === "Install" ? INSTALL : ["pre-upgrade"];
      const { releases } = await planChange(system, createFiles(createSpec("b", helm), chart));
      const planned = releases.flatMap(({ consequences }) => consequences).filter(({ type }) => type === "Hook");
      assert.deepEqual(listHooks(JSON.stringify(planned)), hooks);

      const commit = await mergeChange(system);
      await convoy(system, "sync fleet --wait", [0, 1]);
      await system.until(
        "web",
        ({ metadata, status }) =>
          status?.observedGeneration === metadata.generation && status?.next?.revision.endsWith(commit) === true,
        "a pending Render",
      );
      assert.deepEqual(listHooks(await convoy(system, "sync web --dry-run")), hooks);

      await convoy(system, "sync web --wait");
      assert.match(JSON.stringify((await expectDeployed(system, key, action)).spec), new RegExp(`:${action}`, "i"));
      const secrets = [...(await list(system, SECRETS)).keys()];
      assert.deepEqual(listHooks(secrets.filter((name) => name.startsWith(key)).join()), hooks);
    });
  }
});

Deno.test("a rollback and a move back across a move keep the generated passwords of both places", async () => {
  await using system = await startVirtualSystem();
  const helm = { values: { random: true } };
  const { status } = await install(system, createSpec("a", helm));
  // Earlier versions did not record the Helm release.
  await convoy(system, "pause web");
  const renders = JSON.parse(JSON.stringify(status!.renders, (key, value) => key === "release" ? undefined : value));
  await system.client.patch(
    RELEASES,
    { namespace: NS, name: "web" },
    { type: "merge", body: { status: { renders } } },
    { subresource: "status" },
  );
  await system.addRelease("web", { spec: createSpec("b", helm) });
  await convoy(system, "unpause web");
  await expectDeployed(system, "b/web-app", "Install");
  const readPasswords = async () => {
    const secrets = await list(system, SECRETS);
    return ["a", "b"].map((namespace) => secrets.get(`${namespace}/web-app-pre-install`)!.data);
  };
  const passwords = await readPasswords();

  await convoy(system, "rollback web --wait");
  await expectDeployed(system, "a/web-app", "Rollback");
  await convoy(system, "unpin web");
  const held = await system.until("web", ({ status }) => !!status?.next, "the rolled-back Render");
  await convoy(system, `sync web --revision ${held.status!.next!.renderRef}`);
  await expectDeployed(system, "b/web-app", "Install");
  await system.addRelease("web", { spec: createSpec("a", helm) });
  await expectDeployed(system, "a/web-app", "Install");
  assert.deepEqual(await readPasswords(), passwords);
});

Deno.test("a failed move leaves the old installation alone, and its fix is still an install", async () => {
  await using system = await startVirtualSystem();
  const remedy = { timeout: "20s", remediation: { rollback: true } };
  await install(system, createSpec("a", {}, remedy));
  const readUids = async () =>
    [...await list(system, SECRETS), ...await list(system, DEPLOYMENTS)]
      .filter(([key]) => /^a\/.*(app|install)$/.test(key)).map(([, { metadata }]) => metadata.uid);
  const uids = await readUids();
  const failHook = async () => {
    await system.addRelease("web", { spec: createSpec("b", { values: { rejected: true } }) });
    await system.until("web", ({ status }) => status?.history?.at(-1)?.result === "HookFailed", "a failed hook");
  };

  await system.addRelease("web", { spec: createSpec("b", { values: { suffix: "-start-900s" } }, remedy) });
  await system.until(
    "web",
    (release) => hasCondition(release, "Applied", "False", "RolledBack"),
    "a rollback",
    300_000,
  );
  await expectDeployed(system, "a/web-app", "Rollback");

  await failHook();
  await system.addRelease("web", { spec: createSpec("a") });
  await expectDeployed(system, "a/web-app", "Upgrade");
  assert.deepEqual(await readUids(), uids);

  await failHook();
  await system.addRelease("web", { spec: createSpec("b") });
  await expectDeployed(system, "b/web-app", "Install");
});

Deno.test("a chart that moves onto the objects of another Release runs no hook", async () => {
  await using system = await startVirtualSystem();
  await install(system, createSpec("old"));
  await system.repository.commit({ "other/web.yaml": deployment("web-app", { namespace: "new" }) });
  await system.addRelease("other", { spec: { createNamespace: {}, render: { targetNamespace: "new" } } });
  await convoy(system, "sync other --wait");
  const body = { spec: { render: { targetNamespace: "new" } } };
  await system.client.patch(RELEASES, (await system.release("web")).metadata, { type: "merge", body });
  assert.match(await convoy(system, "wait web", [1]), /OwnershipConflict/);
  assert.deepEqual([...(await list(system, SECRETS)).keys()].filter((key) => key.startsWith("new/")), []);
});
