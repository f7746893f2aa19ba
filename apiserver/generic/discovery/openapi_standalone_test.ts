import assert from "node:assert/strict";
import { kubeconfigTransport } from "../../../shared/kube/client/mod.ts";
import { withServer } from "../../../tests/support/apiserver/server.ts";

const GROUP_VERSION = "/apis/convoy.kumodo.io/v1alpha1";

Deno.test("the standalone server's OpenAPI documents list every subresource of Release and ReleaseSet", () =>
  withServer({}, async (server) => {
    const transport = kubeconfigTransport(await server.kubeconfigFor("root", ["system:masters"]), { label: "test" });
    try {
      for (const path of ["/openapi/v2", `/openapi/v3${GROUP_VERSION}`]) {
        const response = await transport.request({ method: "GET", path });
        assert.equal(response.status, 200, path);
        const { paths } = JSON.parse(await response.text()) as { paths: Record<string, object> };
        const listSubresources = (plural: string) => {
          const prefix = `${GROUP_VERSION}/namespaces/{namespace}/${plural}/{name}/`;
          const keys = Object.keys(paths).filter((key) => key.startsWith(prefix));
          return Object.fromEntries(keys.map((key) => [key.slice(prefix.length), Object.keys(paths[key]!).sort()]));
        };
        assert.deepEqual(listSubresources("releases"), {
          status: ["get", "patch", "put"],
          sync: ["post"],
          pin: ["delete", "put"],
          mutations: ["delete", "put"],
          lifecycle: ["post"],
          render: ["get"],
          values: ["get"],
          diff: ["get"],
          source: ["get"],
          objects: ["get"],
          log: ["get"],
        });
        assert.deepEqual(listSubresources("releasesets"), {
          source: ["get"],
          status: ["get", "patch", "put"],
          approve: ["post"],
          diff: ["get"],
          pin: ["delete", "put"],
          sync: ["post"],
        });
      }
    } finally {
      transport.close();
    }
  }));
