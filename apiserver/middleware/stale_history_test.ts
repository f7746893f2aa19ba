import assert from "node:assert/strict";
import { API_VERSION, SYSTEM_NAMESPACE } from "../../shared/api/mod.ts";
import { LEASES } from "../../shared/kube/controller/mod.ts";
import { formatOverdue, heartbeatLeaseName, OVERDUE_ANNOTATION } from "../../shared/status/heartbeat/lease.ts";
import { withServer } from "../../tests/support/apiserver/server.ts";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { putRelease } from "../../tests/support/ui/fleet.ts";

Deno.test("a table of an earlier revision stays stale after the health loop recovers", (t) => {
  const clock = new FakeClock();
  return withServer({ monitorObserver: true, clock }, async (server, as) => {
    const admin = await as("admin", "system:masters");
    for (const name of ["a", "b", "c"]) await putRelease(admin, name, "east");

    async function beat(...overdue: string[]) {
      const annotations = { [OVERDUE_ANNOTATION]: formatOverdue(overdue.map((name) => `default/${name}-east`)) };
      const lease = {
        apiVersion: "coordination.k8s.io/v1",
        kind: "Lease",
        metadata: { namespace: SYSTEM_NAMESPACE, name: heartbeatLeaseName("health"), annotations },
        spec: { holderIdentity: "observer", renewTime: new Date(clock.now()).toISOString().replace("Z", "000Z") },
      };
      await admin.apply(LEASES, lease, { fieldManager: "test" });
      await clock.advance(2_000);
    }
    async function read(suffix: string) {
      const { body } = await server.handler.handle({
        method: "GET",
        path: `/apis/${API_VERSION}/namespaces/default/releases${suffix}`,
        headers: { accept: "application/json;as=Table;v=v1;g=meta.k8s.io" },
        user: { name: "admin", groups: ["system:masters"] },
      });
      if (typeof body === "string") return JSON.parse(body);
      for await (const text of body as AsyncIterable<string>) return JSON.parse(text.split("\n")[0]!).object;
    }
    async function readHealth(suffix = "") {
      const { columnDefinitions, rows } = await read(suffix);
      const column = columnDefinitions.findIndex(({ name }: { name: string }) => name === "Healthy");
      return rows.map(({ cells }: { cells: string[] }) => cells[column]).join();
    }
    const startList = async () => `?continue=${(await read("?limit=1")).metadata.continue}`;

    await t.step("after an outage, on later pages and in replayed events", async () => {
      await clock.advance(40_000);
      const nextPage = await startList();
      const { resourceVersion } = (await read("")).metadata;
      await putRelease(admin, "d", "east");
      await beat();
      assert.equal(await readHealth(nextPage), "Stale,Stale");
      assert.equal(await readHealth(`?watch=true&resourceVersion=${resourceVersion}`), "Stale");
      assert.equal(await readHealth(), "True,True,True,True");
      assert.equal(await readHealth("/a-east"), "True");
      assert.equal(await readHealth("?watch=true"), "True");
    });

    await t.step("after a backlog, only for the Releases that were overdue", async () => {
      await beat("b");
      const nextPage = await startList();
      await beat();
      assert.equal(await readHealth(nextPage), "Stale,True,True");
    });

    await t.step("for all Releases if the revision is older than the history", async () => {
      await beat("b");
      const nextPage = await startList();
      for (let i = 0; i < 70; i++) await beat(`other-${i}`);
      assert.equal(await readHealth(nextPage), "Stale,Stale,Stale");
      assert.equal(await readHealth(), "True,True,True,True");
    });
  });
});
