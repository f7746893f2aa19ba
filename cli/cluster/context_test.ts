import assert from "node:assert/strict";
import { join } from "node:path";
import { withTempDir } from "../../tests/support/apiserver/server.ts";
import { buildClusterEntry, deriveClusterName, findTargetContext } from "./context.ts";

Deno.test("context names become valid Cluster names", () => {
  const names = {
    "arn:aws-cn:eks:cn-north-1:123456789012:cluster/Prod_1": "prod-1",
    "gke_shop-123_europe-west1-b_prod": "prod",
    "ann@example.com@prod.eu-west-1.eksctl.io": "prod",
    "kubernetes-admin@kubernetes": "kubernetes-admin-kubernetes",
    "default/api-prod:6443/kube:admin": "default-api-prod-6443-kube-admin",
    "kind-test": "kind-test",
  };
  for (const [context, name] of Object.entries(names)) assert.equal(deriveClusterName(context), name);
  const [first, second] = ["a", "b"].map((end) => deriveClusterName("x".repeat(70) + end));
  assert.equal(first!.length, 63);
  assert.notEqual(first, second);
});

Deno.test("the hub gets the context's CA and proxy, but no private key or proxy password", () =>
  withTempDir(async (dir) => {
    const pem = (type: string) => `-----BEGIN ${type}-----\nAAAA\n-----END ${type}-----\n`;
    await Deno.writeTextFile(join(dir, "ca.pem"), pem("PRIVATE KEY") + pem("CERTIFICATE"));
    const targetKubeconfig = join(dir, "config");
    const server = "https://prod.example.com";
    async function withProxy(url: string) {
      await Deno.writeTextFile(
        targetKubeconfig,
        JSON.stringify({
          contexts: [{ name: "prod", context: { cluster: "prod" } }],
          clusters: [{ name: "prod", cluster: { server, "certificate-authority": "ca.pem", "proxy-url": url } }],
        }),
      );
      return await findTargetContext("prod", { targetKubeconfig });
    }
    const direct = { server, "certificate-authority-data": btoa(pem("CERTIFICATE")) };
    const proxy = "http://proxy.example.com/";
    assert.deepEqual(await buildClusterEntry(await withProxy(proxy), {}), { ...direct, "proxy-url": proxy });
    const personal = await withProxy("http://ann:password@proxy.example.com");
    await assert.rejects(buildClusterEntry(personal, {}), /contains your credentials/);
    assert.deepEqual(await buildClusterEntry(personal, { proxyUrl: "" }), direct);
    await assert.rejects(findTargetContext("prd", { targetKubeconfig }), /Cannot find context "prd" .*found: prod/);
  }));
