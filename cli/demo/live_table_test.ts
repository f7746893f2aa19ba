import assert from "node:assert/strict";
import type { Release } from "../../shared/api/mod.ts";
import { CONDITION_TYPES } from "../../shared/api/state/mod.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import { allConditionsTrue, formatReleaseTable, showUntilReady } from "./live_table.ts";

function release(statuses: Record<string, string>, generation = 1, observed = 1): Release {
  return {
    apiVersion: "convoy.kumodo.io/v1alpha1",
    kind: "Release",
    metadata: { name: "web", namespace: "default", generation },
    spec: { cluster: { name: "east" } } as Release["spec"],
    status: {
      observedGeneration: observed,
      source: { revision: "main@sha1:0123456789abcdef", digest: "sha256:x" },
      conditions: Object.entries(statuses).map(([type, status]) => ({
        type,
        status: status as "True",
        reason: "Because",
        observedGeneration: observed,
        message: `${type} says`,
        lastTransitionTime: "2026-01-01T00:00:00Z",
      })),
    },
  };
}

const good = Object.fromEntries(CONDITION_TYPES.map((s) => [s, "True"]));

Deno.test("allConditionsTrue() requires all four conditions at the current generation", () => {
  assert.equal(allConditionsTrue(release(good)), true);
  for (const signal of CONDITION_TYPES) {
    const { [signal]: _, ...rest } = good;
    assert.equal(allConditionsTrue(release(rest)), false, `without ${signal}`);
    assert.equal(allConditionsTrue(release({ ...good, [signal]: "False" })), false, `${signal} False`);
  }
  assert.equal(allConditionsTrue(release(good, 2, 1)), false);
});

Deno.test("formatReleaseTable() shows the conditions and the reason of the first problem", () => {
  const [head, row] = formatReleaseTable([release({ ...good, Healthy: "False" })]).split("\n");
  assert.match(head!, /^RELEASE +APPLIED +INSYNC +HEALTHY +ROLLOUT +REASON$/);
  assert.match(row!, /^web +True +True +False +True +Because$/);
});

Deno.test("showUntilReady() escapes control characters in conditions, but not its own cursor movements", async () => {
  const failed = release({ Applied: "False" });
  failed.status!.conditions![0]!.reason = "\x1b[2J\x9b";
  const client = {
    list: async () => ({ items: [failed], metadata: {} }),
    watch: async () => [{ type: "MODIFIED", object: release(good) }],
  } as unknown as KubeClient;
  for (const terminal of [true, false]) {
    let output = "";
    const write = (text: string) => void (output += text);
    await showUntilReady(client, "default", new Set(["web"]), {
      terminal,
      write,
      signal: new AbortController().signal,
    });
    assert.ok(output.includes(String.raw`\u001b[2J\u009b`), output);
    assert.equal(output.includes("\x1b[2A\x1b[0J"), terminal);
  }
});
