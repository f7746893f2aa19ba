import assert from "node:assert/strict";
import { cloneJson, type JsonObject } from "../../../shared/base/json/mod.ts";
import { releaseActions } from "../actions/mod.ts";
import { describeRequests } from "./request_events.ts";

const NOW = Date.UTC(2026, 0, 2);

/** Sends the requests to one Release in order and returns the emitted events. */
async function collectEvents(requests: [string, string, JsonObject?][]): Promise<string[]> {
  let release: JsonObject = {
    metadata: { name: "shop" },
    spec: {},
    status: { renders: [{ renderRef: "r", revision: "v1" }] },
  };
  const events: string[] = [];
  const user = { name: "alice", groups: [] };
  for (const [name, method, body] of requests) {
    const next = await releaseActions[name]!.run({
      method,
      namespace: "default",
      name: "shop",
      query: new URLSearchParams(),
      body,
      user,
      now: NOW,
      modify(change) {
        const copy = cloneJson(release);
        change(copy);
        return Promise.resolve(copy);
      },
    });
    const described = describeRequests(next, release, { subresource: name, user });
    events.push(...described.map(({ reason, message }) => `${reason}: ${message}`));
    release = next;
  }
  return events;
}

Deno.test("actions emit an event with the user and reason only when they change the Release", async () => {
  const expiresAt = "2026-01-03T00:00:00Z";
  const target = { kind: "Pod" };
  const a = { name: "a", target, mergePatch: {}, reason: "hot" };
  const b = { name: "b", target, mergePatch: {} };
  assert.deepEqual(
    await collectEvents([
      ["pin", "PUT", { revision: "v1", reason: "slow", expiresAt }],
      ["pin", "DELETE"],
      ["pin", "DELETE"],
      ["mutations", "PUT", { mutations: [a, b] }],
      ["mutations", "PUT", { mutations: [a, b] }],
      ["mutations", "PUT", { mutations: [{ ...a, reason: "hotter" }] }],
      ["mutations", "DELETE"],
      ["lifecycle", "POST", { action: "Restart", id: "1", reason: "new secret" }],
      ["lifecycle", "POST", { action: "Restart", id: "1", reason: "new secret" }],
      ["lifecycle", "POST", { action: "Suspend" }],
      ["sync", "POST"],
    ]),
    [
      `Pinned: alice pinned the Release to v1 until ${expiresAt}: slow`,
      "Unpinned: alice unpinned the Release",
      "MutationsChanged: alice set mutation a: hot; set mutation b",
      "MutationsChanged: alice set mutation a: hotter; removed mutation b",
      "MutationsChanged: alice removed mutation a",
      "RestartRequested: alice requested Restart: new secret",
      "SuspendRequested: alice requested Suspend",
    ],
  );
});
