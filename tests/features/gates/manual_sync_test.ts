/** Under `spec.syncPolicy: Manual`, each sync request deploys at most one new Render. */
import assert from "node:assert/strict";
import { type Release, RELEASES, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import { ignoreNotFound, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, hasCondition, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const KEY = { namespace: NS, name: "web" };

async function start(spec: object = {}) {
  const system = await startVirtualSystem();
  const target = await system.cluster().client();
  const commit = (value: string) => system.repository.commit({ "web/a.yaml": configMap("web", { value }, NS) });
  await system.repository.commit({ "web/b.yaml": deployment("web", { namespace: NS }) });
  const first = await commit("1");
  await system.addRepository();
  await system.addRelease("web", { spec: { syncPolicy: "Manual", ...spec } });
  /** Waits until the commit waits for a sync, and the last request is handled. */
  const untilWaiting = (sha: string) =>
    system.until(
      "web",
      (r) =>
        hasCondition(r, "Applied", "Unknown", "WaitingForSync") && r.status?.next?.revision.endsWith(sha) === true &&
        r.status.handledSyncRequest === r.metadata.annotations?.[SYNC_REQUESTED_AT],
      `${sha} to wait`,
    );
  await untilWaiting(first);
  return {
    system,
    target,
    commit,
    untilWaiting,
    convoy: (...args: string[]) => runConvoy(system.ready.kubeconfig!, ...args),
    value: async () => Object((await ignoreNotFound(target.get<Unstructured>(CONFIG_MAPS, KEY)))?.data).value,
    async [Symbol.asyncDispose]() {
      target.close();
      await system[Symbol.asyncDispose]();
    },
  };
}

Deno.test("each Render waits with its diff, while the deployed one is still corrected", async () => {
  await using t = await start({ drift: { mode: "Correct" } });
  const { system, convoy } = t;
  assert.equal(await t.value(), undefined);
  assert.match((await convoy("diff", "web")).out, /^\+ +value: ['"]1['"]$/m);
  assert.match((await convoy("diff", "web", "--from", "none", "--revision", "next")).out, /^\+ +value: ['"]1['"]$/m);
  assert.equal((await convoy("sync", "web", "--wait")).code, 0);

  const second = await t.commit("2");
  const waiting = await t.untilWaiting(second);
  assert.ok(hasCondition(waiting, "RolloutSucceeded", "Unknown", "WaitingForSync"));
  assert.match((await convoy("diff", "web")).out, /^- +value: ['"]1['"]\n\+ +value: ['"]2['"]$/m);
  assert.ok((await convoy("status", "web")).out.includes(`sync web --revision ${waiting.status!.next!.renderRef}`));
  await t.target.patch(CONFIG_MAPS, KEY, { type: "merge", body: { data: { value: "edited" } } });
  await eventually(async () => await t.value() === "1", { on: "the correction", timeout: 60_000 });

  // A lifecycle action requests a sync too, but approves nothing.
  assert.equal((await convoy("restart", "web", "--wait")).code, 0);
  await t.untilWaiting(second);
  assert.equal(await t.value(), "1");

  await t.commit("1");
  assert.deepEqual((await system.untilRolledOut("web")).status?.history?.map((row) => row.result), ["Succeeded"]);
  await t.untilWaiting(await t.commit("3"));
  const annotations = { [SYNC_REQUESTED_AT]: "now" };
  await system.client.patch(RELEASES, KEY, { type: "merge", body: { metadata: { annotations } } });
  await system.untilRolledOut("web");
  assert.equal(await t.value(), "3");
});

Deno.test("a sync that names a revision deploys no other one, and a rollback needs no sync", async () => {
  await using t = await start();
  const { convoy } = t;
  const reviewed = await t.commit("2");
  await t.untilWaiting(await t.commit("3"));
  const stale = await convoy("sync", "web", "--revision", reviewed, "--wait");
  assert.deepEqual([stale.code, await t.value()], [1, undefined]);
  assert.match(stale.err, /was superseded by/);
  assert.match((await convoy("sync", "web", "--revision", reviewed, "--no-fetch")).err, /is pending; review it/);
  assert.equal((await convoy("sync", "web", "--revision", "main")).code, 2);

  for (const value of ["4", "5"]) {
    const synced = await convoy("sync", "web", "--revision", await t.commit(value), "--wait");
    assert.deepEqual([synced.code, await t.value()], [0, value], synced.err);
  }
  assert.equal((await convoy("rollback", "web", "--wait")).code, 0);
  await convoy("unpin", "web");
  await t.untilWaiting("");
  assert.equal(await t.value(), "4");
});

Deno.test("an approval that cannot be used yet covers its own Render and no later commit", async () => {
  await using t = await start();
  const { system, convoy } = t;
  const approveWhilePaused = async () => {
    await convoy("pause", "web");
    await convoy("sync", "web");
    await system.until("web", (r) => r.status?.approval?.renderRef !== undefined, "the approval");
  };
  await approveWhilePaused();
  await convoy("unpause", "web");
  await system.untilRolledOut("web");

  await t.untilWaiting(await t.commit("2"));
  await approveWhilePaused();
  assert.ok(hasCondition(await system.release("web"), "RolloutSucceeded", "Unknown"));
  const later = await t.commit("3");
  await system.until("web", (r) => r.status?.next?.revision.endsWith(later) === true, "the later commit");
  await convoy("unpause", "web");
  await t.untilWaiting(later);
  assert.equal(await t.value(), "1");
});

Deno.test("a request from before the switch to manual sync approves nothing", async () => {
  await using t = await start();
  const { system, convoy } = t;
  const patch = (body: object) => system.client.patch(RELEASES, KEY, { type: "merge", body: body as never });
  assert.equal((await convoy("sync", "web", "--wait")).code, 0);
  const requests = [
    () => convoy("restart", "web"),
    () => convoy("sync", "web", "--no-fetch"),
    () => patch({ metadata: { annotations: { [SYNC_REQUESTED_AT]: "now" } } }),
  ];
  for (const [index, request] of requests.entries()) {
    await patch({ spec: { syncPolicy: "Automatic", suspend: true } });
    await request();
    const head = await t.commit(`${index + 2}`);
    await system.until("web", (r) => r.status?.next?.revision.endsWith(head) === true, "the commit");
    await patch({ spec: { syncPolicy: "Manual", suspend: false } });
    await t.untilWaiting(head);
    assert.equal(await t.value(), "1");
  }
});

for (const [outage, faults] of Object.entries({ "is down": { down: true }, "does not answer": { slow: 600_000 } })) {
  Deno.test(`a sync while the cluster ${outage} deploys what waited, but no later edit`, async () => {
    await using t = await start();
    const { system, convoy } = t;
    /** Requests a sync of a new commit while the target cluster is unavailable, and then changes the Release's spec. */
    async function syncAndEdit(value: string, spec: object) {
      const head = await t.commit(value);
      const waiting = await t.untilWaiting(head);
      system.cluster().faults.set(faults);
      // The first sync keeps the controller busy, so it sees the second sync and the spec edit at the same time.
      await convoy("sync", "web", "--no-fetch", "--revision", waiting.status!.renderRef!);
      assert.equal((await convoy("sync", "web")).code, 0);
      await system.client.patch(RELEASES, KEY, { type: "merge", body: { spec } as never }, {
        fieldManager: "kubectl-patch",
      });
      system.cluster().faults.set({});
      const isDecided = (r: Release) =>
        r.status?.handledSyncRequest === r.metadata.annotations?.[SYNC_REQUESTED_AT] &&
        (hasCondition(r, "Applied", "Unknown", "WaitingForSync") || hasCondition(r, "RolloutSucceeded", "True"));
      await system.until("web", isDecided, "the sync", 900_000);
      return await t.target.get<Unstructured>(CONFIG_MAPS, KEY);
    }
    assert.equal((await convoy("sync", "web", "--wait")).code, 0);
    assert.deepEqual((await syncAndEdit("2", { timeout: "20m" })).data, { value: "2" });
    const live = await syncAndEdit("3", { render: { commonLabels: { reviewed: "no" } } });
    assert.equal(live.metadata.labels?.reviewed, undefined);

    assert.equal((await convoy("sync", "web", "--wait")).code, 0);
    assert.equal((await t.target.get<Unstructured>(CONFIG_MAPS, KEY)).metadata.labels?.reviewed, "no");
  });
}
