import assert from "node:assert/strict";
import { API_VERSION } from "../../shared/api/mod.ts";
import { kubeconfigTransport } from "../../shared/kube/client/mod.ts";
import { withServer } from "../../tests/support/apiserver/server.ts";

Deno.test("a watch of the table of Releases ends its initial events with a bookmark", () =>
  withServer({}, async (server) => {
    const admin = kubeconfigTransport(await server.adminKubeconfig(), { label: "test" });
    using cleanup = new DisposableStack();
    cleanup.defer(() => admin.close());
    const query = "watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true";
    const response = await admin.request({
      method: "GET",
      path: `/apis/${API_VERSION}/releases?${query}&timeoutSeconds=1`,
      headers: { accept: "application/json;as=Table;v=v1;g=meta.k8s.io" },
    });
    assert.match(await response.text(), /^\{"type":"BOOKMARK".*initial-events-end/);
  }));
