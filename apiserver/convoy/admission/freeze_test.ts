import assert from "node:assert/strict";
import { API_VERSION, CLUSTERS, GRANTS, NAMESPACES, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import { silentLogger } from "../../../shared/base/runtime/mod.ts";
import { collectionPath, createKubeClient, type Resource } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../../tests/support/base/mod.ts";
import { inProcessTransport } from "../../generic/mod.ts";
import { startApiServer } from "../../mod.ts";

const RBAC = "rbac.authorization.k8s.io";
const BINDINGS: Resource = {
  group: RBAC,
  version: "v1",
  plural: "rolebindings",
  kind: "RoleBinding",
  namespaced: true,
};

Deno.test("a tenant overrides a freeze only with a permission in the Cluster's namespace", async () => {
  await using stack = new AsyncDisposableStack();
  const server = stack.adopt(await startApiServer({ logger: silentLogger }), (server) => server.close());
  const connect = (name: string, group: string) =>
    createKubeClient(inProcessTransport(server.handler, { name, groups: [group] }));
  const admin = connect("admin", "system:masters");
  const tenant = connect("ann", "system:authenticated");
  const create = (client: typeof admin, resource: Resource, namespace: string, name: string, spec: object) =>
    client.create(
      resource,
      { apiVersion: API_VERSION, kind: resource.kind, metadata: { namespace, name }, spec } as never,
    );
  const allowEdit = (namespace: string) =>
    admin.create(BINDINGS, {
      apiVersion: `${RBAC}/v1`,
      kind: "RoleBinding",
      metadata: { namespace, name: "ann" },
      roleRef: { apiGroup: RBAC, kind: "ClusterRole", name: "convoy:aggregate-to-edit" },
      subjects: [{ apiGroup: RBAC, kind: "User", name: "ann" }],
    });
  for (const name of ["fleet", "team"]) {
    await admin.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name } });
  }
  await allowEdit("team");
  const freeze = { reason: "sale", expiresAt: "2099-01-01T00:00:00Z" };
  await create(admin, CLUSTERS, "fleet", "prod", { kubeconfigSecretRef: { name: "prod" }, freeze });
  const source = { git: { repository: "apps", path: "web" } };
  const spec = { cluster: { namespace: "fleet", name: "prod" }, source };
  await create(admin, RELEASES, "team", "web", spec);
  const sync = (query = "") =>
    tenant.raw({ method: "POST", path: `${collectionPath(RELEASES, "team")}/web/sync${query}` });

  // Without a Grant, the response does not reveal the freeze.
  await eventually(sync);
  await create(admin, GRANTS, "fleet", "team", {
    namespaces: ["team"],
    clusters: { selector: {} },
    targetNamespaces: ["*"],
  });
  await assert.rejects(sync(), { code: 409 });
  await assert.rejects(sync("?overrideFreeze="), { code: 400 });
  const requests = [
    () => sync("?overrideFreeze=outage"),
    () => create(tenant, RELEASES, "team", "new", { ...spec, freezeOverride: { id: "1", reason: "outage" } }),
    () =>
      create(tenant, RELEASE_SETS, "team", "web", {
        clusters: { namespace: "fleet", selector: {} },
        template: { spec: { source } },
        pins: [{ step: 1, revision: "abc", reason: "outage", overrideFreeze: true }],
      }),
  ];
  for (const request of requests) await assert.rejects(request(), { code: 403, message: /clusters\/freeze-override/ });
  await allowEdit("fleet");
  for (const request of requests) await eventually(request);
});
