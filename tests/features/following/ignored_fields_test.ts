/**
 * An application's ignore rules can name a field, such as the replica count. After `convoy switch` has moved the
 * application to Convoy, Convoy writes such a field only when a commit changes it.
 */
import assert from "node:assert/strict";
import { formatPlanText } from "../../../shared/api/plan/mod.ts";
import { APPLICATIONS } from "../../../cli/switch/argocd/application.ts";
import { NAMESPACES, RENDERS, SECRETS, SWITCH_RECORD } from "../../../shared/api/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { workload } from "../../support/builtin/simcluster.ts";
import { testDeployed } from "../../support/following/deployed_by_tool.ts";
import { type Files, type Followed, type FollowingRoot, testFollowing } from "../../support/following/root.ts";
import { application, REPO_URL } from "../../support/import/argocd.ts";
import { create, installKind } from "../../support/switch/argocd.ts";

const DEPLOYMENTS = { group: "apps", version: "v1", plural: "deployments", kind: "Deployment", namespaced: true };
const WEB = { namespace: "default", name: "web" };
const SWITCHED = "Application argocd/web";
const REFUSED = JSON.stringify({ apiVersion: "example.com/v1", kind: "Unknown", metadata: { name: "refused" } });

function web(replicas: number | undefined, image: string): Files {
  return { "web/web.yaml": JSON.stringify(workload("Deployment", "web", replicas ? { replicas } : {}, image)) };
}

function repository(rule: object, syncOptions: string[] = []): Followed {
  const entry = application("web", {}, {
    destination: { name: "in-cluster", namespace: "default" },
    ignoreDifferences: [{ group: "apps", kind: "Deployment", ...rule }],
    syncPolicy: { automated: { selfHeal: true }, syncOptions },
  });
  return { tool: "ArgoCD", url: REPO_URL, objects: [entry], files: web(2, "app:1") };
}

async function read({ fleet }: FollowingRoot): Promise<string> {
  const { spec } = await fleet.platform.clusters["c1"]!.client.get<Unstructured>(DEPLOYMENTS, WEB);
  const [{ image }] = getField(spec, "template", "spec", "containers") as [{ image: string }];
  return `${getField(spec, "replicas")} ${image}`;
}

async function scale({ fleet }: FollowingRoot, replicas: number): Promise<void> {
  const patch = { type: "merge", body: { spec: { replicas } } } as const;
  await fleet.platform.clusters["c1"]!.client.patch(DEPLOYMENTS, WEB, patch, { fieldManager: "autoscaler" });
  await fleet.run(10);
}

const REPLICAS = { jsonPointers: ["/spec/replicas"] };

for (const rule of [REPLICAS, { managedFieldsManagers: ["autoscaler"] }, { jsonPointers: ["/spec"] }]) {
  testFollowing(`only a change in Git writes ${JSON.stringify(rule)}`, repository(rule), async (root) => {
    const { fleet } = root;
    await root.recordSwitched(SWITCHED);
    await scale(root, 7);
    await root.push(web(2, "app:2"));
    assert.equal(await read(root), "7 app:2");

    assert.doesNotMatch(formatPlanText(await fleet.plan(web(4, "app:3"))), /will not be applied/);
    await fleet.cli("pause", "web.c1");
    await root.push(web(4, "app:3"));
    assert.match(await fleet.output("diff web.c1 --from live --revision next"), /- +replicas: 7\n\+ +replicas: 4/);
    await fleet.cli("unpause", "web.c1");
    await fleet.run(60);
    assert.equal(await read(root), "4 app:3");
    assert.match(await fleet.output("status web.c1"), /1 object matches/);
    await scale(root, 8);
    await fleet.cli("sync", "web.c1");
    await root.push(web(4, "app:4"));
    assert.equal(await read(root), "8 app:4");
    await root.push(web(undefined, "app:5"));
    assert.equal(await read(root), "8 app:5");
  });
}

testFollowing("an incomplete rollout writes an ignored field once", repository(REPLICAS), async (root) => {
  await root.recordSwitched(SWITCHED);
  await root.push({ ...web(4, "app:1"), "web/refused.yaml": REFUSED });
  assert.equal(await read(root), "4 app:1");
  await scale(root, 7);
  await root.push(web(4, "app:2"));
  await root.fleet.run(120);
  assert.equal(await read(root), "7 app:2");
  await root.push({ ...web(2, "app:1"), "web/refused.yaml": undefined });
  assert.equal(await read(root), "2 app:1");
});

testFollowing("a second takeover leaves an ignored field alone", repository(REPLICAS), async (root) => {
  await root.recordSwitched(SWITCHED);
  await root.recordSwitched();
  await root.push(web(4, "app:1"));
  await scale(root, 7);
  await root.recordSwitched(SWITCHED);
  await root.push(web(4, "app:2"));
  assert.equal(await read(root), "7 app:2");
});

testFollowing(
  "a takeover applies what a commit has changed since the tool was stopped",
  repository(REPLICAS),
  async (root) => {
    const { fleet } = root;
    const { client } = fleet.platform.clusters["c1"]!;
    const key = { namespace: "argocd", name: "web" };
    const setStopped = async (isStopped: boolean): Promise<void> => {
      const annotations = {
        [SWITCH_RECORD]: isStopped ? "{}" : null,
        "argocd.argoproj.io/skip-reconcile": `${isStopped}`,
      };
      await client.patch(APPLICATIONS, key, { type: "merge", body: { metadata: { annotations } } });
      await fleet.until(
        async () => `${(await root.get("web.c1")).status!.toolObject?.state}`,
        isStopped ? /Stopped/ : /Active/,
      );
    };
    await installKind(client, APPLICATIONS);
    await create(client, NAMESPACES, { name: "argocd" });
    await create(client, APPLICATIONS, key, { spec: {} });
    await client.create(DEPLOYMENTS, JSON.parse(web(2, "app:1")["web/web.yaml"]!), {
      fieldManager: "argocd-controller",
    });
    await scale(root, 7);
    await setStopped(true);
    await root.push(web(4, "app:1"));
    await root.push(web(4, "app:2"));
    await root.recordSwitched(SWITCHED);
    assert.equal(await read(root), "4 app:2");
    await scale(root, 8);
    await root.push(web(4, "app:3"));
    assert.equal(await read(root), "8 app:3");

    // Switch back to Argo CD, and commit a change to 5 replicas. Argo CD is responsible for that change, so Convoy must
    // not apply it after the next switch.
    await root.recordSwitched();
    await root.push(web(5, "app:3"));
    await setStopped(false);
    await scale(root, 9);
    await root.push(web(5, "app:4"));
    await setStopped(true);
    await root.push(web(5, "app:5"));
    await root.recordSwitched(SWITCHED);
    assert.equal(await read(root), "9 app:5");
    const { history, takeoverBase } = (await root.get("web.c1")).status!;
    const stored = (await fleet.convoy.client.list(RENDERS)).items.map(({ metadata }) => metadata.name);
    const isStored = history!.map(({ baseRenderRef }) => stored.includes(baseRenderRef!));
    assert.deepEqual([takeoverBase, isStored], [undefined, [false, true, false]]);
  },
);

function inflated(image: string): Files {
  return {
    ...web(2, image),
    "web/kustomization.yaml": "{resources: [web.yaml], helmCharts: [{name: tls}]}",
    "web/charts/tls/Chart.yaml": "{apiVersion: v2, name: tls, version: 1.0.0}",
    "web/charts/tls/values.yaml": JSON.stringify({ image }),
    "web/charts/tls/templates/secret.yaml": "apiVersion: v1\nkind: Secret\nmetadata: {name: web}\n" +
      'data: {ca.crt: {{ (genCAWithKey "web" 30 (genPrivateKey "ed25519")).Cert | b64enc }} }',
  };
}

const INFLATING = application("web", { kustomize: { commonAnnotations: { team: "a" } } }, {
  destination: { name: "in-cluster", namespace: "default" },
  ignoreDifferences: [{ kind: "Secret", jsonPointers: ["/data"] }],
  syncPolicy: { automated: {} },
});

testDeployed(
  "a certificate that a kustomization's chart generates is no change in Git",
  { tool: "ArgoCD", url: REPO_URL, objects: [INFLATING], files: inflated("app:1") },
  async (tool) => {
    const data = { "ca.crt": btoa("-----BEGIN CERTIFICATE-----\ndummy\n-----END CERTIFICATE-----\n") };
    await tool.deploy("argocd-controller", SECRETS, { apiVersion: "v1", kind: "Secret", metadata: WEB, data });
    await tool.root.recordSwitched(SWITCHED);
    await tool.root.push(inflated("app:2"));
    await tool.until("web.c1", "Applied", /^Applied/);
    assert.equal(await read(tool.root), "2 app:2");
    assert.deepEqual((await tool.get(SECRETS, "web")).data, data);
  },
);

const RESPECTED = repository(REPLICAS, ["RespectIgnoreDifferences=true"]);

testFollowing("with RespectIgnoreDifferences, no commit writes an ignored field", RESPECTED, async (root) => {
  await root.recordSwitched(SWITCHED);
  await root.push(web(4, "app:2"));
  assert.equal(await read(root), "2 app:2");
});
