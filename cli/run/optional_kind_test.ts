import assert from "node:assert/strict";
import { HEALTH_RULES } from "../../shared/api/mod.ts";
import { failure, type KubeClient } from "../../shared/kube/client/mod.ts";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { emptyWhenUndiscovered } from "./optional_kind.ts";

Deno.test("a forbidden kind counts as empty only if discovery shows that the server does not have it", async () => {
  const list = (raw: () => Promise<unknown>) => {
    const client = { raw, list: () => Promise.reject(failure(403, "Forbidden", "forbidden")) };
    return emptyWhenUndiscovered(client as unknown as KubeClient, new FakeClock()).list(HEALTH_RULES);
  };
  const serving = (name: string) => () => Promise.resolve({ resources: [{ name }] });
  assert.deepEqual((await list(serving("releases"))).items, []);
  await assert.rejects(list(serving("healthrules")), /forbidden/);
  await assert.rejects(list(() => Promise.reject(failure(503, "ServiceUnavailable", "unavailable"))), /unavailable/);
});
