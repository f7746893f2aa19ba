import assert from "node:assert/strict";
import { API_VERSION, GIT_REPOSITORIES, GROUP, NOTIFICATIONS } from "../../../../shared/api/mod.ts";
import type { Resource } from "../../../../shared/kube/client/mod.ts";
import { withServer } from "../../../../tests/support/apiserver/server.ts";
import { eventually } from "../../../../tests/support/base/mod.ts";

const RBAC = "rbac.authorization.k8s.io";
const metadata = { namespace: "default", name: "apps" };

Deno.test("posting plans needs the permission to read diffs, and listing pull requests the one to read the Secrets", () =>
  withServer({}, async (_, as) => {
    const admin = await as("root", "system:masters");
    const writer = await as("writer");
    const grant = async (name: string, ...rules: object[]): Promise<void> => {
      const binding = { roleRef: { apiGroup: RBAC, kind: "Role", name }, subjects: [{ kind: "User", name: "writer" }] };
      for (const [kind, fields] of Object.entries({ Role: { rules }, RoleBinding: binding })) {
        const resource = { group: RBAC, version: "v1", kind, plural: `${kind.toLowerCase()}s`, namespaced: true };
        await admin.create(resource, { apiVersion: `${RBAC}/v1`, kind, metadata: { ...metadata, name }, ...fields });
      }
    };
    const write = (resource: Resource, spec: object, client = writer) => {
      const object = { apiVersion: API_VERSION, kind: resource.kind, metadata, spec };
      return client.apply(resource, object, { fieldManager: "test" });
    };
    const notify = (fields: object, client = writer) => {
      const commitStatus = { source: { name: "apps" }, repository: "team/apps", ...fields };
      return write(NOTIFICATIONS, { type: "GitHub", secretRef: { name: "own" }, commitStatus }, client);
    };
    await grant(
      "write",
      { apiGroups: [GROUP], resources: ["notifications", "gitrepositories"], verbs: ["*"] },
      { apiGroups: [""], resources: ["secrets"], resourceNames: ["own"], verbs: ["get"] },
    );
    await eventually(() => notify({}));
    const denied = { code: 403, message: /releases\/diff/ };
    await assert.rejects(notify({ plans: {} }), denied);
    await grant("diff", { apiGroups: [GROUP], resources: ["releases/diff"], verbs: ["get"] });
    await eventually(() => notify({ plans: {} }));
    for (const namespace of ["other", "*"]) {
      await assert.rejects(notify({ plans: { namespaces: [namespace] } }), denied);
    }
    await notify({ plans: { namespaces: ["*"] } }, admin);
    await assert.rejects(notify({ plans: { namespaces: ["*"] }, repository: "team/mine" }), denied);

    const url = "https://git.example.com/team/apps";
    const secretRef = { name: "prod" };
    await write(GIT_REPOSITORIES, { url, secretRef }, admin);
    for (
      const spec of [{ secretRef, pullRequests: { type: "Gitea" } }, { pullRequests: { type: "Gitea", secretRef } }]
    ) {
      await assert.rejects(write(GIT_REPOSITORIES, { url, ...spec }), { code: 403, message: /uses Secret "prod"/ });
    }
  }));
