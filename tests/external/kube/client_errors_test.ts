/** The client must recognize the errors of the real kube-apiserver, although it rejects those of a proxy. */
import assert from "node:assert/strict";
import { type Cluster, CLUSTERS } from "../../../shared/api/mod.ts";
import { createKubeClient, hasReason, kubeconfigFileTransport } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { CONFIG_MAPS, NS, startSystem, targetResource } from "../../harness/system.ts";
import { startControlPlane } from "./control_plane.ts";
import { ownControlPlane } from "./suite.ts";

const CRDS = targetResource(
  "apiextensions.k8s.io",
  "v1",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);
const WIDGETS = targetResource("x.test", "v1", "widgets", "Widget");
const KEY = { namespace: NS, name: "w" };
const WAIT = { timeout: 30_000, every: 50 };

function widgetDefinition(served: string) {
  const schema = { openAPIV3Schema: { type: "object" } };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: CRDS.kind,
    metadata: { name: "widgets.x.test" },
    spec: {
      group: WIDGETS.group,
      scope: "Namespaced",
      names: { plural: WIDGETS.plural, kind: WIDGETS.kind },
      versions: ["v1", "v2"].map((name) => ({ name, schema, served: name === served, storage: name === "v1" })),
    },
  };
}

ownControlPlane.test("errors of kube-apiserver", async (t) => {
  await using stack = new AsyncDisposableStack();
  const plane = stack.adopt(await startControlPlane({ controllers: false }), (plane) => plane.stop());
  const client = stack.adopt(createKubeClient(await kubeconfigFileTransport(plane.kubeconfig)), (c) => c.close());
  const options = { fieldManager: "test" };

  await t.step("missing objects, namespaces, kinds and groups are NotFound", async () => {
    const unserved = [WIDGETS, { ...CONFIG_MAPS, plural: "things" }, targetResource("apps", "v9", "things", "Thing")];
    for (const resource of [CONFIG_MAPS, targetResource("events.k8s.io", "v1", "events", "Event"), ...unserved]) {
      await assert.rejects(client.get(resource, KEY), { reason: "NotFound" });
      await assert.rejects(client.delete(resource, KEY), { reason: "NotFound" });
      await assert.rejects(client.patch(resource, KEY, { type: "merge", body: {} }), { reason: "NotFound" });
    }
    for (const resource of unserved) await assert.rejects(client.watch(resource), { reason: "NotFound" });
    const homeless = { apiVersion: "v1", kind: "ConfigMap", metadata: { namespace: "none", name: "w" } };
    await assert.rejects(client.apply(CONFIG_MAPS, homeless, options), { reason: "NotFound" });
  });

  await t.step("an object is not absent when its version is withdrawn, but when its CRD is deleted", async () => {
    /** Waits for an error, and fails on any result that `isWrong` rejects on the way. */
    async function untilError(isExpected: (error: Error) => boolean, isWrong: (error: Error) => boolean) {
      const wrong: Error[] = [];
      await eventually(async () => {
        const error = await client.get(WIDGETS, KEY).then(() => undefined, (error: Error) => error);
        if (error && (error.name !== "StatusError" || isWrong(error))) wrong.push(error);
        return error && isExpected(error);
      }, { ...WAIT, every: 1 });
      assert.deepEqual(wrong, []);
    }
    const isNotFound = (error: Error): boolean => hasReason(error, "NotFound");
    await client.apply(CRDS, widgetDefinition("v1"), options);
    await eventually(
      () => client.apply(WIDGETS, { apiVersion: "x.test/v1", kind: "Widget", metadata: KEY }, options),
      WAIT,
    );
    await Promise.all([
      client.apply(CRDS, widgetDefinition("v2"), options),
      // Several readers make it likely that one of them sees discovery between the two versions.
      ...Array.from(
        { length: 4 },
        () => untilError((error) => error.message.includes("served in version v2"), isNotFound),
      ),
    ]);
    await client.delete(CRDS, { name: "widgets.x.test" });
    await untilError(isNotFound, () => false);
  });

  await t.step("a rejected token is reported with its Secret, and a new one is used at once", async () => {
    await using system = await startSystem({ clusters: [] });
    const kubeconfig = await Deno.readTextFile(plane.kubeconfig);
    const untilReachable = (pattern: RegExp) =>
      eventually(async () => {
        const { status } = await system.client.get<Cluster>(CLUSTERS, { namespace: NS, name: "prod" });
        const found = findCondition(status?.conditions, "Reachable");
        assert.match(`${found?.reason}: ${found?.message}`, pattern);
        return true;
      }, WAIT);
    await system.addCluster("prod", kubeconfig.replace(plane.token, "revoked"));
    await untilReachable(/^CredentialsRefused: .*\(401 Unauthorized\); renew .* Secret default\/prod-kubeconfig/);
    await system.addCluster("prod", kubeconfig);
    await untilReachable(/^Connected/);
  });
});
