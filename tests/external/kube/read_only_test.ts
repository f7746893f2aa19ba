/**
 * Tests that Convoy follows an Argo CD or Flux repository, reporting on its applications without deploying them, on a
 * real control plane that was added with `convoy cluster add --read-only`.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { NAMESPACES, type Release, RELEASES, type Secret, SECRETS } from "../../../shared/api/mod.ts";
import { formatPlanText, readPlanVerdict } from "../../../shared/api/plan/mod.ts";
import { formatState, readReleaseState } from "../../../shared/api/state/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import {
  createKubeClient,
  kubeconfigTransport,
  type KubeObject,
  type Resource,
} from "../../../shared/kube/client/mod.ts";
import { createPlan, untilPlanned } from "../../harness/fixtures/plans.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { type CommandResult, runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, DEPLOYMENTS, NS, startSystem, targetResource } from "../../harness/system.ts";
import { expectOk } from "../../support/apiserver/kubectl.ts";
import { eventually } from "../../support/base/mod.ts";
import { create, installKind, LOCAL } from "../../support/switch/argocd.ts";
import { mergeKubeconfigs, realCluster } from "./suite.ts";

const APPLICATIONS = targetResource("argoproj.io", "v1alpha1", "applications", "Application");
const KUSTOMIZATIONS = targetResource("kustomize.toolkit.fluxcd.io", "v1", "kustomizations", "Kustomization");
const SOURCES = targetResource("source.toolkit.fluxcd.io", "v1", "gitrepositories", "GitRepository");
const WIDGETS = targetResource("example.com", "v1", "widgets", "Widget");
const ROLES = targetResource("rbac.authorization.k8s.io", "v1", "clusterroles", "ClusterRole", false);
const SHOP = "read-only-shop";
const WEB = deployment("web", { image: "web:1", namespace: SHOP });

function build({ group, version, kind }: Resource, namespace: string, name: string, spec: object): KubeObject {
  return { apiVersion: `${group}/${version}`, kind, metadata: { namespace, name }, spec } as KubeObject;
}

for (const tool of ["argocd", "flux"]) {
  Deno.test(`a read-only cluster with ${tool}`, async (t) => {
    await using real = await realCluster();
    await using system = await startSystem({ clusters: [] });
    const { client } = real;
    const { repository, repository: { url } } = system;
    const [home, kind] = tool === "flux" ? ["flux-system", KUSTOMIZATIONS] : ["argocd", APPLICATIONS];
    const deploy = (path: string, more: object = {}): KubeObject =>
      build(
        kind,
        home,
        path,
        tool === "flux"
          ? { path, prune: true, sourceRef: { kind: "GitRepository", name: "apps" }, ...more }
          : { project: "default", source: { repoURL: url, path }, destination: { server: LOCAL, namespace: SHOP } },
      );
    // Builds an application that Convoy can compare only by reading a Secret from the cluster. With Flux, the Secret
    // supplies a variable. With Argo CD, the Secret has the random value that the chart has generated.
    const buildReader = (name: string, size: string): Record<string, string> => ({
      [`root/${name}.yaml`]: JSON.stringify(
        deploy(name, { postBuild: { substituteFrom: [{ kind: "Secret", name: "settings" }] } }),
      ),
      ...tool === "flux" ? { [`${name}/map.yaml`]: configMap(name, { size, host: "${HOST}" }, SHOP) } : {
        [`${name}/Chart.yaml`]: `{apiVersion: v2, name: ${name}, version: 1.0.0}`,
        [`${name}/templates/map.yaml`]: configMap(name, { size, host: "hunter2" }, SHOP),
        [`${name}/templates/secret.yaml`]:
          `{apiVersion: v1, kind: Secret, metadata: {name: ${name}-settings}, stringData: {key: "{{ randAlphaNum 16 }}"}}`,
      },
    });
    const widget = build(WIDGETS, SHOP, "web", { size: 1 });
    const password = { apiVersion: "v1", kind: "Secret", metadata: { namespace: SHOP, name: "password" } };
    await repository.commit({
      "root/web.yaml": JSON.stringify(deploy("web")),
      "root/owner.yaml": JSON.stringify(deploy("owner")),
      "web/web.yaml": WEB,
      "web/widget.yaml": JSON.stringify(widget),
      "owner/secret.yaml": JSON.stringify({ ...password, stringData: { a: "one" } }),
      ...buildReader("reader", "small"),
    });
    for (const name of [home, SHOP]) await create(client, NAMESPACES, { name });
    for (const resource of [kind, SOURCES, WIDGETS]) await installKind(client, resource, { status: {} });
    if (tool === "flux") await client.create(SOURCES, build(SOURCES, home, "apps", { url, ref: { branch: "main" } }));
    await client.create(kind, deploy("root"));
    await client.create(DEPLOYMENTS, parseYaml(WEB).value as unknown as KubeObject);
    await client.create(WIDGETS, widget);
    await create(client, SECRETS, password.metadata, { stringData: { a: "one" } });
    await create(client, SECRETS, { namespace: SHOP, name: "reader-settings" }, {
      stringData: { key: "a".repeat(16) },
    });
    await create(client, SECRETS, { namespace: home, name: "settings" }, { stringData: { HOST: "hunter2" } });
    await create(client, CONFIG_MAPS, { namespace: SHOP, name: "reader" }, {
      data: { size: "small", host: "hunter2" },
    });

    const file = join(system.dir, "user.kubeconfig");
    await Deno.writeTextFile(file, JSON.stringify(mergeKubeconfigs({ "kind-kind": real.kubeconfig })));
    const convoy = (line: string): Promise<CommandResult> => runConvoy(system.ready.kubeconfig!, ...line.split(" "));
    const onTarget = (line: string): Promise<CommandResult> => convoy(`${line} --target-kubeconfig ${file}`);
    const bootstrap = `bootstrap --from ${tool} --cluster prod --git ${url}`;
    const readRole = () =>
      client.get<KubeObject & { rules: Record<string, string[]>[] }>(ROLES, { name: "convoy-reader.default.prod" });
    const untilState = (name: string, state: RegExp): Promise<unknown> =>
      eventually(async () => {
        const { items } = await system.client.list<Release>(RELEASES, { namespace: NS });
        const release = items.find(({ spec }) => spec.convertedFrom?.name === name);
        assert.match(
          release ? formatState(readReleaseState(release)) : "",
          state,
          JSON.stringify(release?.status?.conditions),
        );
        return true;
      }, { timeout: 150_000 });
    const plan = async (files: Record<string, string>): Promise<[string, string]> => {
      const [source] = (await convoy("get gitrepositories -o name")).out.trim().split("/").slice(-1);
      await repository.commitToBranch("change", files);
      const report = await untilPlanned(system.client, await createPlan(system.client, { source: { name: source! } }));
      return [readPlanVerdict(report), formatPlanText(report)];
    };

    await t.step("the role reads custom kinds, but no Secret, and changes nothing", async () => {
      const conflict = await onTarget("cluster add kind-kind --read-only --cluster-role view");
      assert.match(conflict.err, /'--read-only' cannot be used with/);
      expectOk(await onTarget("cluster add kind-kind --name prod --read-only --dry-run"));
      await assert.rejects(readRole(), /not found/);
      expectOk(await onTarget("cluster add kind-kind --name prod --read-only"));
      for (const flags of ["", " --read-only"]) {
        assert.doesNotMatch(
          expectOk(await onTarget(`cluster add kind-kind --name prod${flags}`)),
          /created|configured|deleted/,
        );
      }
      assert.doesNotMatch(JSON.stringify((await readRole()).rules), /\*|"secrets"|\//);
      const stored = await system.client.get<Secret>(SECRETS, { namespace: NS, name: "prod-kubeconfig" });
      using stack = new DisposableStack();
      const transport = kubeconfigTransport(atob(stored.data!.kubeconfig!), { label: "prod" });
      const reader = stack.adopt(createKubeClient(transport), (reader) => reader.close());
      assert.equal((await reader.list(WIDGETS)).items.length, 1);
      await assert.rejects(reader.list(SECRETS), /forbidden/);
      await assert.rejects(reader.get(SECRETS, password.metadata), /forbidden/);
      await assert.rejects(reader.delete(WIDGETS, widget.metadata), /forbidden/);
      await assert.rejects(create(reader, CONFIG_MAPS, { namespace: SHOP, name: "new" }), /forbidden/);
    });

    await t.step("bootstrap says once what is lost", async () => {
      assert.match((await convoy(`${bootstrap} --copy-secrets`)).err, /is read-only: pass .* --target-context/);
      const { code, out, err } = await convoy(bootstrap);
      assert.equal(code, 0, err);
      assert.equal((out + err).match(/read-only/g)?.length, 1, out + err);
      assert.match(out, /Are not compared, because they need a Secret of the cluster \(2\): .*owner.*, .*reader/);
      assert.doesNotMatch(out + err, /Cannot be compared|Differ|unhealthy|warning: the/);
      await untilState("web", /,Matching$/);
      assert.match((await convoy("status prod")).out, /0 of 3 failing, 2 uncompared/);
    });

    await t.step("plans pass with notes, and a broken manifest fails", async () => {
      const [verdict, text] = await plan({
        "web/web.yaml": WEB.replace("web:1", "web:2"),
        "web/widget.yaml": JSON.stringify({ ...widget, spec: { size: 2 } }),
        "owner/secret.yaml": JSON.stringify({ ...password, stringData: { a: "two" } }),
        ...buildReader("reader", "large"),
        ...buildReader("added", "small"),
      });
      assert.equal(verdict, "PassedWithNotes", text);
      assert.match(text, /web:1 -> .*2/);
      assert.match(text, /it needs the Secret "(reader-)?settings" of Cluster prod/);
      assert.match(text, /^\s*\+ +size: large/m);
      for (const path of ["web/web.yaml", tool === "flux" ? "reader/map.yaml" : "reader/templates/other.yaml"]) {
        const [verdict, text] = await plan({ [path]: `${WEB}\na: [` });
        assert.equal(verdict, "Failed", text);
      }
    });

    await t.step("a commit that adds such an application does not fail", async () => {
      const commit = await repository.commit(buildReader("added", "small"));
      expectOk(await convoy("sync prod --wait"));
      await untilState("added", /^Uncompared/);
      expectOk(await convoy(`wait prod --revision ${commit}`));
    });

    await t.step("switch names the command that grants more, and then everything is compared", async () => {
      const [ofRoot, ofApplication] = [await convoy("switch prod --yes"), await convoy("switch web --dry-run")];
      assert.deepEqual([ofRoot.code, ofApplication.err.endsWith(ofRoot.err)], [1, true]);
      expectOk(await onTarget(/run "convoy (cluster add .*)"/.exec(ofRoot.err)![1]!));
      await assert.rejects(readRole(), /not found/);
      for (const name of ["reader", "owner"]) await untilState(name, /^Ready.*Matching$/);
      assert.doesNotMatch(JSON.stringify(await convoy("switch web --dry-run")), /read-only\b[^-]|forbidden/);
    });

    await t.step("cluster remove deletes the role", async () => {
      expectOk(await onTarget("cluster add kind-kind --name other --read-only"));
      assert.match(expectOk(await onTarget("cluster remove other --yes")), /ClusterRole convoy-reader.default.other/);
      await assert.rejects(client.get(ROLES, { name: "convoy-reader.default.other" }), /not found/);
    });
  });
}
