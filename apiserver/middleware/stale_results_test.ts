import assert from "node:assert/strict";
import { API_VERSION } from "../../shared/api/mod.ts";
import type { HeartbeatMonitor } from "../../shared/status/heartbeat/mod.ts";
import { withStaleWarnings } from "./stale_results.ts";

Deno.test("a list warns if its results were stale when it started or when it ended", async () => {
  for (const [before, after] of [[true, false], [false, true], [false, false]]) {
    let isStale = before;
    const heartbeats = { describeStale: () => isStale ? "down" : undefined } as unknown as HeartbeatMonitor;
    const handle = async () => (isStale = after, { status: 200, headers: {}, body: "{}" });
    const api = withStaleWarnings({ handle, close: async () => {} }, heartbeats);
    const user = { name: "admin", groups: [] };
    const { headers } = await api.handle({ method: "GET", path: `/apis/${API_VERSION}/releases`, headers: {}, user });
    assert.equal(/Healthy is stale: down/.test(headers["warning"] ?? ""), before || after);
  }
});
