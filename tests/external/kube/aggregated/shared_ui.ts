/** Tests the shared UI's listener with an OIDC issuer that the host does not trust. @module */
import assert from "node:assert/strict";
import { API_VERSION, NAMESPACES, type Release, RELEASES } from "../../../../shared/api/mod.ts";
import { release } from "../../../support/apiserver/server.ts";
import { type Host, until } from "./host.ts";

const NS = "shared-ui";
const RELEASE = `/apis/${API_VERSION}/namespaces/${NS}/releases/web`;
const EVENTS = `/api/v1/namespaces/${NS}/events`;

type Send = (path: string, init?: { method?: string; body?: object; headers?: object }) => Promise<Response>;

export async function testSharedUi(t: Deno.TestContext, host: Host): Promise<void> {
  const { client, kubectl, issuer, direct: { uiUrl, auditLog } } = host;
  const withToken = (token: string): Send => (path, { method = "GET", body, headers } = {}) =>
    fetch(uiUrl + path, {
      method,
      headers: {
        ...token ? { authorization: `Bearer ${token}` } : {},
        "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json",
        ...headers,
      },
      body: body ? JSON.stringify(body) : null,
    });
  async function statusOf(sending: Promise<Response>): Promise<number> {
    const response = await sending;
    await response.body?.cancel();
    return response.status;
  }
  issuer.register(uiUrl);
  issuer.groups = { ann: ["editors"], bob: ["system:masters"] };
  const annToken = await issuer.fetchIdToken(uiUrl, "ann");
  const ann = withToken(annToken);
  const bob = withToken(await issuer.fetchIdToken(uiUrl, "bob"));
  await host.create(NAMESPACES, { name: NS });
  await client.create(RELEASES, release("web", NS));
  const rules = [
    { apiGroups: ["convoy.kumodo.io"], resources: ["releases"], verbs: ["get"] },
    { apiGroups: ["convoy.kumodo.io"], resources: ["releases", "releases/sync"], verbs: ["patch", "create"] },
    { apiGroups: [""], resources: ["events", "secrets"], verbs: ["list", "watch"] },
  ];
  const roles = [
    { name: "editors", rules, subject: { kind: "Group", name: "editors" } },
    { name: "bob", rules: rules.slice(0, 1), subject: { kind: "User", name: "bob@example.com" } },
  ];
  const items = roles.flatMap(({ name, rules, subject }) => {
    const common = { apiVersion: "rbac.authorization.k8s.io/v1", metadata: { name, namespace: NS } };
    const binding = {
      kind: "RoleBinding",
      roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "Role", name },
      subjects: [subject],
    };
    return [{ ...common, kind: "Role", rules }, { ...common, ...binding }];
  });
  await kubectl("create -f -", { apiVersion: "v1", kind: "List", items });
  for (const user of [ann, bob]) await until("the bindings", async () => await statusOf(user(RELEASE)) === 200);

  await t.step("the host's RBAC decides for each user of the shared UI, who is also recorded", async () => {
    const sync = { method: "POST", body: {} };
    assert.equal(await statusOf(bob(`${RELEASE}/sync`, sync)), 403);
    assert.equal(await statusOf(ann(`${RELEASE}/sync`, sync)), 200);
    assert.match(
      JSON.stringify(await client.get<Release>(RELEASES, { namespace: NS, name: "web" })),
      /ann@example.com/,
    );
    await until("the audit log", async () => {
      const events = (await Deno.readTextFile(auditLog)).trim().split("\n").map((line) => JSON.parse(line));
      const syncs = events.filter((event) => event.requestURI === `${RELEASE}/sync` && event.responseStatus);
      const found = syncs.map((event) => `${event.user.username} ${event.responseStatus.code}`);
      assert.deepEqual(found, ["bob@example.com 403", "ann@example.com 200"]);
      return true;
    });
    const spec = { render: { substitute: { variablesFrom: [{ kind: "Secret", name: "private" }] } } };
    const denied = await ann(RELEASE, { method: "PATCH", body: { spec } });
    assert.match((await denied.json()).message, /ann@example.com/);
    assert.equal(denied.status, 403);

    for (const [user, allowed] of [[ann, true], [bob, false]] as const) {
      const resourceAttributes = { verb: "patch", group: "convoy.kumodo.io", resource: "releases", namespace: NS };
      const body = { spec: { resourceAttributes } };
      const review = await user("/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", { method: "POST", body });
      assert.equal((await review.json()).status.allowed, allowed);
    }
    const self = await bob("/apis/authentication.k8s.io/v1/selfsubjectreviews", { method: "POST", body: {} });
    const { username, groups } = (await self.json()).status.userInfo;
    assert.deepEqual([username, groups], ["bob@example.com", ["system:authenticated"]]);
  });

  await t.step(
    "the shared UI serves the host's Events and Namespaces after a review, and nothing else",
    async () => {
      const { metadata } = await (await ann(EVENTS)).json();
      const watch = await ann(`${EVENTS}?watch=true&resourceVersion=${metadata.resourceVersion}&labelSelector=new`);
      await kubectl("create -f -", {
        apiVersion: "v1",
        kind: "Event",
        metadata: { name: "later", namespace: NS, labels: { new: "true" } },
        involvedObject: { namespace: NS },
      });
      const reader = watch.body!.pipeThrough(new TextDecoderStream()).getReader();
      assert.match((await reader.read()).value!, /^{"type":"ADDED".*"name":"later"/);
      await reader.cancel();
      for (const path of [EVENTS, `${EVENTS}?watch=true`]) assert.equal(await statusOf(bob(path)), 403, path);
      const others = ["/api/v1/events", "/api/v1/namespaces", `/api/v1/namespaces/${NS}/secrets`];
      for (const path of others) assert.equal(await statusOf(ann(path)), 403, path);

      const admin = withToken(host.plane.token);
      assert.match(await (await admin("/api/v1/namespaces")).text(), /"kube-system"/);
      for (const path of ["/api/v1/secrets", `/api/v1/namespaces/${NS}%2Fsecrets%3F/events`]) {
        assert.equal(await statusOf(admin(path)), 403, path);
      }
      assert.equal(await statusOf(admin("/api/v1/namespaces/a%3Fb/events")), 400);
    },
  );

  await t.step("only a token identifies a user of the shared UI", async () => {
    const headers = { "x-remote-user": "admin", "x-remote-group": "system:masters" };
    assert.equal(await statusOf(withToken("")(RELEASE, { headers })), 401);
    assert.equal(await statusOf(bob(EVENTS, { headers })), 403);
    assert.equal(await statusOf(withToken(await issuer.fetchIdToken(uiUrl, "system:admin"))(RELEASE)), 401);
    await assert.rejects(kubectl(`get releases -n ${NS} --token=${annToken}`), /Unauthorized|logged in/);
  });
  await client.delete(RELEASES, { namespace: NS, name: "web" });
}
