/** Compares the authentication and authorization responses of Convoy and kube-apiserver by status code and body. */
import assert from "node:assert/strict";
import { request } from "node:https";
import { join } from "node:path";
import { startApiServer } from "../../../apiserver/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { startReferencePlane } from "./control_plane.ts";
import { ownControlPlane } from "./suite.ts";

interface Reply {
  code: number;
  body: unknown;
}

type Send = (
  method: string,
  path: string,
  options?: {
    body?: unknown;
    as?: string;
    groups?: string[];
    token?: string;
    headers?: Record<string, string | string[]>;
  },
) => Promise<Reply>;

function createSender(url: string, adminToken: string): Send {
  return (method, path, { body, as, groups = [], token = adminToken, headers: extraHeaders = {} } = {}) =>
    new Promise((resolve, reject) => {
      const headers: Record<string, string | string[]> = {
        authorization: `Bearer ${token}`,
        accept: "application/json",
        ...extraHeaders,
      };
      if (body !== undefined) headers["content-type"] = "application/json";
      if (as) headers["impersonate-user"] = as;
      if (groups.length > 0) headers["impersonate-group"] = groups;
      const outgoing = request(url + path, { method, headers, rejectUnauthorized: false, agent: false }, (response) => {
        let text = "";
        response.setEncoding("utf8").on("data", (chunk) => text += chunk).on("error", reject).on("end", () => {
          const type = String(response.headers["content-type"]);
          resolve({
            code: response.statusCode!,
            body: type.startsWith("application/json") ? normalize(JSON.parse(text)) : text,
          });
        });
      });
      outgoing.on("error", reject).end(body === undefined ? undefined : JSON.stringify(body));
    });
}

/** Masks the values that differ between runs, such as UIDs, timestamps and tokens. */
function normalize(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(normalize);
  if (typeof value === "string") {
    return value.replace(/[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}/g, "UID");
  }
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).filter(([key]) => key !== "managedFields").map(([key, inner]) => [
      key,
      ["resourceVersion", "uid", "creationTimestamp", "token", "expirationTimestamp"].includes(key) && inner
        ? key
        : normalize(inner),
    ]),
  );
}

const RBAC = "/apis/rbac.authorization.k8s.io/v1";
const NS = `${RBAC}/namespaces/default`;
const AUTHZ = "/apis/authorization.k8s.io/v1";
const AUTHN = "/apis/authentication.k8s.io/v1";
const role = (rules: unknown, name = "r") => ({ metadata: { name }, rules });
const binding = (kind: string, to: string, name = "b", subjects: unknown[] = [{ kind: "User", name: "ann" }]) => ({
  metadata: { name },
  roleRef: { apiGroup: "rbac.authorization.k8s.io", kind, name: to },
  subjects,
});
const SECRETS = [{ verbs: ["get", "list"], apiGroups: [""], resources: ["secrets", "configmaps"] }];

ownControlPlane.test("access: denials, RBAC validation, escalation checks, reviews and TokenRequests match kube-apiserver", async () => {
  const folder = await Deno.makeTempDir({ prefix: "convoy-access-" });
  const reference = await startReferencePlane();
  try {
    await Deno.writeTextFile(join(folder, "tokens"), "our-token,admin,admin,system:masters");
    const convoy = await startApiServer({ tokenFile: join(folder, "tokens") });
    try {
      const sendToConvoy = createSender(convoy.url, "our-token");
      const sendToReference = createSender(reference.url, reference.token);
      const differences: string[] = [];
      const compare = async (...args: Parameters<Send>) => {
        const [a, b] = await Promise.all([sendToConvoy(...args), sendToReference(...args)]);
        try {
          assert.deepEqual(a, b);
        } catch {
          differences.push(
            `${args[0]} ${args[1]} ${JSON.stringify(args[2] ?? {})}\n Convoy: ${JSON.stringify(a)}\n kube-apiserver: ${
              JSON.stringify(b)
            }`,
          );
        }
      };
      const ann = { as: "ann", groups: ["dev"] };
      for (
        const [method, path] of [
          ["GET", "/api/v1/secrets"],
          ["GET", "/api/v1/namespaces/default/secrets"],
          ["GET", "/api/v1/namespaces/default/secrets/s"],
          ["GET", "/api/v1/namespaces/default"],
          ["GET", "/api/v1/namespaces/default/secrets?watch=true"],
          ["DELETE", "/api/v1/namespaces/default/configmaps"],
          ["DELETE", "/api/v1/namespaces/default/configmaps/c"],
          ["PUT", `${RBAC}/clusterroles/x`],
          ["GET", "/apis/coordination.k8s.io/v1/leases"],
          ["GET", "/apis/nope.example/v1/things"],
          ["GET", "/metrics"],
          ["GET", "/nope"],
        ] as const
      ) await compare(method, path, { ...ann, ...(method === "PUT" ? { body: role(SECRETS, "x") } : {}) });
      await compare("POST", "/api/v1/namespaces/default/serviceaccounts/x/token", { ...ann, body: {} });
      // Impersonation.
      await compare("GET", "/api/v1/secrets", { groups: ["dev"] });
      await compare("GET", "/api/v1/secrets", { as: "system:serviceaccount:default:bot" });
      const selfReviews = `${AUTHN}/selfsubjectreviews`;
      const extras = { "impersonate-uid": "u-7", "impersonate-extra-a": ["1", "2"], "impersonate-extra-b%2fc": "3" };
      await compare("POST", selfReviews, { as: "ann", headers: extras, body: {} });
      await compare("POST", selfReviews, { headers: { "impersonate-uid": "u-7" }, body: {} });
      await compare("POST", selfReviews, { headers: { "impersonate-extra-a": "1" }, body: {} });
      await compare("POST", selfReviews, { headers: extras, groups: ["g"], body: {} });
      await compare("POST", selfReviews, { as: "ann", headers: { "impersonate-extra-b%zz": "3" }, body: {} });
      await compare("POST", selfReviews, { as: "system:anonymous", headers: extras, body: {} });
      // Roles and bindings.
      await compare("POST", `${RBAC}/clusterroles`, { body: role([{ verbs: [], apiGroups: [""], resources: ["a"] }]) });
      await compare("POST", `${RBAC}/clusterroles`, { body: role([{ verbs: ["get"] }]) });
      await compare("POST", `${RBAC}/clusterroles`, {
        body: role([{ verbs: ["get"], apiGroups: [""], nonResourceURLs: ["/x"] }]),
      });
      await compare("POST", `${NS}/roles`, { body: role([{ verbs: ["get"], nonResourceURLs: ["/x"] }]) });
      await compare("POST", `${RBAC}/clusterroles`, { body: { metadata: { name: "a" }, aggregationRule: {} } });
      await compare("POST", `${NS}/rolebindings`, { body: binding("Nope", "x") });
      await compare("POST", `${RBAC}/clusterrolebindings`, { body: binding("Role", "x") });
      await compare("POST", `${NS}/rolebindings`, { body: binding("Role", "", "b", [{ kind: "User", name: "" }]) });
      await compare("POST", `${RBAC}/clusterroles`, {
        body: role(
          [{ verbs: ["get", "create", "update"], apiGroups: ["rbac.authorization.k8s.io"], resources: ["*"] }],
          "writer",
        ),
      });
      await compare("POST", `${RBAC}/clusterrolebindings`, { body: binding("ClusterRole", "writer", "ann-writes") });
      await compare("POST", `${RBAC}/clusterroles`, { body: role(SECRETS, "secrets") });
      // The authorizers read roles and bindings from caches that are updated asynchronously.
      for (const send of [sendToConvoy, sendToReference]) {
        const isAllowed = async () => (await send("GET", `${RBAC}/clusterroles/secrets`, ann)).code === 200;
        await eventually(isAllowed, { timeout: 60_000, on: "the ClusterRoleBinding to take effect" });
      }
      // Escalation.
      await compare("POST", `${NS}/roles`, { ...ann, body: role(SECRETS) });
      await compare("POST", `${NS}/roles`, { ...ann, body: role([{ ...SECRETS[0], resourceNames: ["n"] }]) });
      await compare("POST", `${RBAC}/clusterroles`, {
        ...ann,
        body: role([{ verbs: ["get"], nonResourceURLs: ["/x", "/y"] }]),
      });
      await compare("POST", `${RBAC}/clusterroles`, {
        ...ann,
        body: { metadata: { name: "agg" }, aggregationRule: { clusterRoleSelectors: [{ matchLabels: { a: "b" } }] } },
      });
      await compare("POST", `${NS}/rolebindings`, { ...ann, body: binding("ClusterRole", "secrets") });
      await compare("POST", `${NS}/rolebindings`, { ...ann, body: binding("ClusterRole", "nope") });
      await compare("POST", `${NS}/rolebindings`, { ...ann, body: binding("Role", "nope") });
      await compare("POST", `${NS}/roles`, {
        ...ann,
        body: role([{ verbs: ["get"], apiGroups: ["rbac.authorization.k8s.io"], resources: ["roles"] }]),
      });
      // Reviews.
      const attributes = { verb: "get", resource: "secrets", namespace: "default" };
      for (
        const spec of [
          { user: "ann", resourceAttributes: attributes },
          {
            user: "ann",
            resourceAttributes: { verb: "create", group: "rbac.authorization.k8s.io", resource: "roles" },
          },
          { user: "root", groups: ["system:masters"], resourceAttributes: attributes },
          { groups: ["system:authenticated"], nonResourceAttributes: { path: "/apis", verb: "get" } },
          { user: "ann" },
          { user: "ann", resourceAttributes: attributes, nonResourceAttributes: { path: "/" } },
          { resourceAttributes: attributes },
        ]
      ) await compare("POST", `${AUTHZ}/subjectaccessreviews`, { body: { spec } });
      await compare("POST", `${AUTHZ}/selfsubjectaccessreviews`, {
        ...ann,
        body: { spec: { resourceAttributes: attributes } },
      });
      await compare("POST", `${AUTHZ}/namespaces/default/localsubjectaccessreviews`, {
        body: { spec: { user: "a", resourceAttributes: attributes } },
      });
      await compare("POST", `${AUTHZ}/namespaces/default/localsubjectaccessreviews`, {
        body: { spec: { user: "a", resourceAttributes: { ...attributes, namespace: "other" } } },
      });
      await compare("POST", `${AUTHZ}/selfsubjectrulesreviews`, { ...ann, body: { spec: {} } });
      await compare("POST", `${AUTHN}/selfsubjectreviews`, { ...ann, body: {} });
      await compare("POST", `${AUTHN}/tokenreviews`, { body: { spec: {} } });
      await compare("POST", `${AUTHN}/tokenreviews`, { body: { spec: { token: "wrong" } } });
      await compare("GET", `${AUTHZ}/subjectaccessreviews`);
      await compare("GET", `${AUTHZ}/subjectaccessreviews/x`);
      await compare("GET", AUTHN);
      // ServiceAccount tokens.
      await compare("POST", "/api/v1/namespaces/default/serviceaccounts", { body: { metadata: { name: "bot" } } });
      const token = "/api/v1/namespaces/default/serviceaccounts/bot/token";
      await compare("POST", token, { body: { spec: { audiences: ["a"], expirationSeconds: 700 } } });
      await compare("POST", token, { body: { spec: { audiences: ["a"], expirationSeconds: 5 } } });
      await compare("POST", token, { body: { metadata: { name: "other" }, spec: { audiences: ["a"] } } });
      await compare("POST", token, {
        body: { spec: { audiences: ["a"], boundObjectRef: { kind: "Thing", apiVersion: "v1", name: "x" } } },
      });
      await compare("POST", token.replace("bot", "nope"), { body: { spec: { audiences: ["a"] } } });
      await compare("GET", "/api/v1/secrets", { token: "wrong" });
      assert.equal(differences.length, 0, `${differences.length} differences:\n${differences.join("\n")}`);
    } finally {
      await convoy.close();
    }
  } finally {
    await reference.stop();
    await Deno.remove(folder, { recursive: true });
  }
});
