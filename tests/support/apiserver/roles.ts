/** Gives a test user only the permissions that a test names. @module */
import { GROUP } from "../../../shared/api/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";

const RBAC = "rbac.authorization.k8s.io";

/** Gives the user `ci` rules in the namespace `default`. */
export async function allow(admin: KubeClient, ...rules: object[]): Promise<void> {
  const post = (kind: string, fields: object) =>
    admin.raw({
      method: "POST",
      path: `/apis/${RBAC}/v1/namespaces/default/${kind.toLowerCase()}s`,
      body: { apiVersion: `${RBAC}/v1`, kind, metadata: { name: "ci" }, ...fields },
    });
  await post("Role", { rules: rules.map((rule) => ({ apiGroups: [GROUP], verbs: ["*"], ...rule })) });
  const subjects = [{ apiGroup: RBAC, kind: "User", name: "ci" }];
  await post("RoleBinding", { roleRef: { apiGroup: RBAC, kind: "Role", name: "ci" }, subjects });
}
