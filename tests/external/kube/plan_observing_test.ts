/** Plans for the objects of Argo CD and Flux on a real control plane. */
import assert from "node:assert/strict";
import { NAMESPACES } from "../../../shared/api/mod.ts";
import { formatPlanText, readPlanVerdict } from "../../../shared/api/plan/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { createAs, resourceOf, TOOLS } from "../../support/cluster/other_tools.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { assertPlan, readText } from "../../harness/fixtures/plan_apps.ts";
import { planChange } from "../../harness/fixtures/plans.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { hasCondition, startSystem } from "../../harness/system.ts";
import { realCluster } from "./suite.ts";

const NAMESPACE = "observed";
/** The server warns about the repeated variable. */
const web = (name: string, image = "img:1", more = ""): string =>
  deployment(name, { namespace: NAMESPACE, image })
    .replace("name: c,", `name: c, env: [${more}{name: A, value: a}, {name: A, value: b}],`);
const parse = (text: string): Unstructured => parseYaml(text).value as unknown as Unstructured;

Deno.test("a plan for an observing Release has the answers of a real cluster, and writes nothing", async (t) => {
  await using real = await realCluster();
  await using system = await startSystem({ clusters: [] });
  const { client } = real;
  await system.addCluster("c1", real.kubeconfigText);
  await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE } });
  await system.repository.commit({ "README.md": "" });
  await system.addRepository();

  for (const [name, tool] of Object.entries(TOOLS)) {
    await t.step(name, async () => {
      const [file, config] = [`${name}/web.yaml`, `${name}/config.yaml`];
      // Server-Side Apply rejects a repeated variable.
      const build: typeof web = (...args) =>
        tool.applies ? web(...args).replace(", {name: A, value: b}", "") : web(...args);
      const files = { [file]: build(name), [config]: configMap(name, { a: "1" }, NAMESPACE) };
      const objects = Object.values(files).map(parse);
      for (const object of objects) await createAs(tool, client, object);
      await system.repository.commit(files);
      await system.addRelease(name, { spec: { observeOnly: true } });
      await system.until(name, (release) => hasCondition(release, "Healthy", "True"), "the observation");
      const read = (): Promise<unknown> =>
        Promise.all(objects.map(async (object) => {
          const { metadata, spec, data } = await client.get<Unstructured>(resourceOf(object), object.metadata);
          return [metadata.uid, metadata.labels, metadata.managedFields?.map(({ manager }) => manager), spec, data];
        }));
      const before = await read();

      const label = (value: string): string =>
        build(name).replace(`${NAMESPACE}}`, `${NAMESPACE}, labels: {v: ${value}}}`);
      assertPlan(await planChange(system, { [file]: label("v2") }), "Changed", []);
      const invalid = await planChange(system, { [file]: label("v 2") });
      assertPlan(invalid, "Failing", [`Reject Deployment/${name}`]);
      assert.match(readText(invalid), /Invalid value: "v 2": a valid label must/);
      assert.equal(
        (await runConvoy(system.ready.kubeconfig!, "plan", "apps", "--ref", "change", "--check")).code,
        1,
      );
      const upgrade = await planChange(system, {
        [file]: build(name, "img:2", "{name: B, value: b}, "),
        [config]: null,
      });
      assertPlan(upgrade, "Changed", [
        `Image Deployment/${name}`,
        `Restart Deployment/${name}`,
        `Delete ConfigMap/${name}`,
      ]);
      if (!tool.applies) {
        assert.match(formatPlanText(upgrade), /1 warning that the cluster also gives/);
        assert.doesNotMatch(formatPlanText(upgrade), /hides previous/);
      }
      const added = "{name: B, value: b}, ";
      const warned = await planChange(system, {
        [file]: build(name, "img:1", added).replace(
          "spec: {containers",
          "spec: {nodeSelector: {beta.kubernetes.io/os: linux}, containers",
        ),
      });
      assert.match(formatPlanText(warned), /the cluster warns: .*deprecated/);
      assert.deepEqual(await read(), before);
    });
  }

  await t.step("read-only credentials", async () => {
    const group = "rbac.authorization.k8s.io";
    await client.create({
      group,
      version: "v1",
      kind: "ClusterRoleBinding",
      plural: "clusterrolebindings",
      namespaced: false,
    }, {
      apiVersion: `${group}/v1`,
      kind: "ClusterRoleBinding",
      metadata: { name: "plan-reader" },
      roleRef: { apiGroup: group, kind: "ClusterRole", name: "view" },
      subjects: [{ kind: "User", name: "plan-reader" }],
    });
    const kubeconfig = parseYaml(real.kubeconfigText).value as { users: { user: object }[] };
    Object.assign(kubeconfig.users[0]!.user, { as: "plan-reader" });
    await system.addCluster("reader", JSON.stringify(kubeconfig));
    const manifest = deployment("read", { namespace: NAMESPACE });
    await createAs(TOOLS["flux-kustomize"], client, parse(manifest));
    await system.repository.commit({ "read/web.yaml": manifest });
    await system.addRelease("read", { cluster: "reader", spec: { observeOnly: true } });
    await system.until("read", (release) => hasCondition(release, "Healthy", "True"), "the observation");
    const plan = await planChange(system, {
      "read/web.yaml": manifest.replace("img:1", "img:2"),
      "read/new.yaml": configMap("new", {}, NAMESPACE),
    });
    assertPlan(plan, "Incomplete", ["Image Deployment/read", "Restart Deployment/read"]);
    assert.equal(readPlanVerdict(plan), "PassedWithNotes");
    assert.match(readText(plan), /had no dry run/);
  });
});
