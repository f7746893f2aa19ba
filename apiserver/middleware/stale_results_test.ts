import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { API_VERSION } from "../../shared/api/mod.ts";
import type { HeartbeatMonitor } from "../../shared/status/heartbeat/mod.ts";
import { StaleHistory } from "./stale_history.ts";
import { withStaleWarnings } from "./stale_results.ts";

function createHistory(cause: string | undefined) {
  let notify = () => {};
  const monitor = {
    describeStale: () => cause,
    snapshot: (frozen = cause) => ({ describeStale: () => frozen }),
    onChange: (handler: () => void) => notify = handler,
  };
  const storage = { revision: 100, isDown: false };
  const currentRevision = () => storage.isDown ? Promise.reject(new Error("down")) : Promise.resolve(storage.revision);
  const change = async (next?: string) => {
    cause = next;
    storage.revision++;
    notify();
    await setImmediate();
  };
  return { history: new StaleHistory(monitor as unknown as HeartbeatMonitor, { currentRevision }), storage, change };
}

Deno.test("a list warns if its results were stale at any time while it was read", async () => {
  for (const [before, during, after] of [["down"], [undefined, "down"], [undefined, undefined, "down"], []]) {
    const { history, change } = createHistory(before);
    const handle = async () => (await change(during), await change(after), { status: 200, headers: {}, body: "{}" });
    const api = withStaleWarnings({ handle, close: async () => {} }, history);
    const user = { name: "admin", groups: [] };
    const { headers } = await api.handle({ method: "GET", path: `/apis/${API_VERSION}/releases`, headers: {}, user });
    assert.equal(/Healthy is stale: (\w+)/.exec(headers["warning"] ?? "")?.[1], before ?? during ?? after);
  }
});

Deno.test("results become current again after the store was unavailable or went back to an earlier revision", async () => {
  const { history, storage, change } = createHistory("down");
  storage.isDown = true;
  await change();
  for (const revision of [200, 50]) {
    Object.assign(storage, { isDown: false, revision });
    assert.equal(history.describeStale("health", undefined, revision), "down");
    await setImmediate();
    assert.equal(history.describeStale("health", undefined, revision), undefined);
  }
});
