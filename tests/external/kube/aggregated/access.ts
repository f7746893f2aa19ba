/** Tests who can reach an aggregated server, through the host and directly. @module */
import assert from "node:assert/strict";
import {
  API_VERSION,
  CONFIG_MAPS,
  type ConfigMap,
  RELEASES,
  type Secret,
  SECRETS,
} from "../../../../shared/api/mod.ts";
import { type Credential, httpTransport, type TransportRequest } from "../../../../shared/kube/client/mod.ts";
import { createTestCa } from "../../../support/base/certs.ts";
import { type Host, PROXY_NAME, SYSTEM, until } from "./host.ts";

export async function testAccess(t: Deno.TestContext, host: Host): Promise<void> {
  const { client, kubectl, direct: { server, ca } } = host;
  using stack = new DisposableStack();
  /** Opens a direct connection, and returns a function that resolves with the status code of a request. */
  function connect(credential: Credential) {
    const credentials = { get: () => Promise.resolve(credential), invalidate: () => false };
    const transport = httpTransport({ server, tls: { ca }, credentials });
    stack.defer(transport.close);
    return async (request: Partial<TransportRequest> = {}) => {
      const response = await transport.request({
        method: "GET",
        path: `/apis/${API_VERSION}/namespaces/default/releases`,
        ...request,
      });
      await response.text();
      return response.status;
    };
  }
  const group = "cn=team, dc=example";
  const asMember = { headers: { "x-remote-user": "ann", "x-remote-group": ["other", group] } };

  await t.step("the host's RBAC decides, with group names intact", async () => {
    const rbac = { apiVersion: "rbac.authorization.k8s.io/v1", kind: "RoleBinding", metadata: { name: "team" } };
    await kubectl("create -f -", {
      ...rbac,
      roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "cluster-admin" },
      subjects: [{ kind: "Group", name: group }],
    });
    await until(
      "the binding",
      () => client.list(RELEASES, { namespace: "default", impersonate: { user: "ann", groups: [group] } }),
    );
    const proxy = connect(await host.proxyCa.client(PROXY_NAME, ["system:masters"]));
    assert.equal(await proxy(asMember), 200);
    assert.equal(await proxy({ headers: { "x-remote-user": "ann" } }), 403);
    assert.equal(await proxy({ path: "/apis", headers: { "x-remote-user": "system:anonymous" } }), 403);
    assert.equal(await proxy(), 401, "a proxy's own subject is not a user");
  });

  await t.step("identity headers count only with an allowed proxy certificate", async () => {
    assert.equal(await connect({})(asMember), 401);
    assert.equal(await connect(await host.proxyCa.client("other", ["system:masters"]))(asMember), 401);
    assert.equal(await connect(await host.userCa.client(PROXY_NAME))(asMember), 403);
    assert.equal(await connect(await host.userCa.client("ann", ["system:masters"]))(), 200);
  });

  await t.step("a new proxy CA is trusted without a restart, and a removed one is not", async () => {
    const next = await createTestCa();
    const proxy = connect(await next.client(PROXY_NAME));
    assert.equal(await proxy(asMember), 401);
    const key = { namespace: "kube-system", name: "extension-apiserver-authentication" };
    const field = "requestheader-client-ca-file";
    const old = (await client.get<ConfigMap>(CONFIG_MAPS, key)).data![field]!;
    for (const [bundle, code] of [[`${old}${next.ca}\n`, 200], [old, 401]]) {
      await client.patch(CONFIG_MAPS, key, { type: "merge", body: { data: { [field]: bundle } } });
      await until(`status ${code}`, async () => await proxy(asMember) === code);
    }
  });

  await t.step("direct requests use the host's tokens and webhook Secret, and reach only Convoy's group", async () => {
    const admin = connect({ authorization: `Bearer ${host.plane.token}` });
    const anonymous = connect({});
    assert.equal(await admin(), 200);
    assert.equal(await admin({ path: "/api/v1/secrets" }), 404);
    assert.equal(await connect({ authorization: "Bearer wrong" })(), 401);
    assert.equal(await anonymous({ path: "/readyz" }), 200);
    const { data } = await client.get<Secret>(SECRETS, { namespace: SYSTEM, name: "convoy-hooks" });
    assert.equal(await anonymous({ method: "POST", path: `/hook/${atob(data!.token!)}`, body: '{"test":true}' }), 200);
  });
}
