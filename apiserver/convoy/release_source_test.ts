/** Tests who may ask about the suppliers of values. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASES } from "../../shared/api/mod.ts";
import { collectionPath, type KubeClient } from "../../shared/kube/client/mod.ts";
import { allow } from "../../tests/support/apiserver/roles.ts";
import { withServer } from "../../tests/support/apiserver/server.ts";
import { eventually } from "../../tests/support/base/mod.ts";

Deno.test("releases/source: a role for one Release cannot select others", () =>
  withServer({}, async (_, as) => {
    const admin = await as("root", "system:masters");
    const path = collectionPath(RELEASES, "default");
    const spec = { cluster: { name: "prod" }, source: { git: { repository: "apps", path: "web" } } };
    await admin.raw({
      method: "POST",
      path,
      body: { apiVersion: API_VERSION, kind: "Release", metadata: { name: "web" }, spec },
    });
    await allow(admin, { resources: ["releases/source"], resourceNames: ["web"] });
    const read = async (client: KubeClient, query = "") =>
      (await client.raw<{ lags: object[] }>({ method: "GET", path: `${path}/web/source?part=supply${query}` })).lags;
    const ci = await as("ci");
    assert.deepEqual(await eventually(() => read(ci)), []);
    for (const query of ["&releases=", "&releases=team"]) {
      await assert.rejects(read(ci, query), { code: 403 });
      assert.deepEqual(await read(await as("viewer", "convoy:view"), query), []);
    }
  }));
