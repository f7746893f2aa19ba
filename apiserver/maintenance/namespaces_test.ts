/** Tests the default ServiceAccount of each namespace. */
import assert from "node:assert/strict";
import type { KubeClient, KubeObject } from "../../shared/kube/client/mod.ts";
import { NAMESPACES } from "../../shared/api/mod.ts";
import { eventually } from "../../tests/support/base/mod.ts";
import { withServer } from "../../tests/support/apiserver/server.ts";

const ACCOUNTS = { group: "", version: "v1", plural: "serviceaccounts", kind: "ServiceAccount", namespaced: true };
const getAccountUid = async (client: KubeClient, namespace: string) =>
  (await client.list<KubeObject>(ACCOUNTS, { namespace })).items.find((a) => a.metadata.name === "default")?.metadata
    .uid;

Deno.test("every namespace gets a default ServiceAccount, which is recreated after deletion", () =>
  withServer({}, async (_server, as) => {
    const admin = await as("root", "system:masters");
    const [first] = await Promise.all(["default", "convoy-system"].map(async (namespace) => {
      const uid = await getAccountUid(admin, namespace);
      assert.ok(uid, `${namespace} should have a default ServiceAccount at startup`);
      return uid;
    }));
    await admin.delete(ACCOUNTS, { namespace: "default", name: "default" });
    await eventually(async () => {
      const uid = await getAccountUid(admin, "default");
      return uid !== undefined && uid !== first;
    });
    await admin.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "shop" } } as KubeObject);
    await eventually(() => getAccountUid(admin, "shop"));
    await admin.delete(NAMESPACES, { name: "shop" });
    await eventually(async () => {
      const names = (await admin.list<KubeObject>(NAMESPACES)).items.map((n) => n.metadata.name);
      // The deletion completes only if the ServiceAccount is not recreated in the terminating namespace.
      return !names.includes("shop");
    });
  }));
