import assert from "node:assert/strict";
import { checkHistory } from "./check.ts";
import { ANOMALIES } from "./anomalies.ts";
import { Random } from "./random.ts";
import { syntheticHistory } from "./synthetic.ts";
import type { History, Operation } from "./types.ts";

Deno.test("checkHistory accepts correct histories with unknown outcomes, resumed watches and expired watches", () => {
  for (let seed = 1; seed <= 150; seed++) {
    const history = syntheticHistory({ seed, unknown: seed % 3 === 0 ? 0.15 : 0.04 });
    assert.deepEqual(checkHistory(history), [], `seed ${seed}`);
  }
});

Deno.test("checkHistory accepts correct histories in which 30% of the outcomes are unknown", () => {
  for (let seed = 1; seed <= 40; seed++) {
    assert.deepEqual(checkHistory(syntheticHistory({ seed, unknown: 0.3 })), [], `seed ${seed}`);
  }
});

for (const [name, inject] of Object.entries(ANOMALIES)) {
  Deno.test(`checkHistory detects an injected anomaly: ${name}`, () => {
    let injected = 0;
    for (let seed = 1; seed <= 40; seed++) {
      const history = syntheticHistory({ seed });
      if (!inject(history, new Random(seed))) continue;
      injected++;
      assert.notDeepEqual(checkHistory(history), [], `seed ${seed}`);
    }
    assert.ok(injected >= 10, `the anomaly could be injected into only ${injected} histories`);
  });
}

const op = (fields: Partial<Operation> & Pick<Operation, "id" | "effect" | "invoked">): Operation => ({
  client: 0,
  key: "r/a",
  returned: fields.invoked + 1,
  outcome: "ok",
  ...fields,
});
const seen = (revision: number, content: string) => ({ revision, content, uid: "u" });
const createHistory = (...operations: Operation[]): History => ({ operations, lists: [], watches: [], final: [] });

Deno.test("linearize allows a write with an unknown outcome to take effect at any later time, or never", () => {
  const create = op({ id: "1", effect: "create", invoked: 1, response: seen(2, "1|") });
  const lost = op({ id: "2", effect: "main", invoked: 3, returned: Infinity, outcome: "unknown" });
  const old = op({ id: "3", effect: "get", invoked: 5, response: seen(2, "1|") });
  const fresh = op({ id: "4", effect: "get", invoked: 7, response: seen(3, "2|") });
  assert.deepEqual(checkHistory(createHistory(create, lost, old, fresh)), []);
  assert.deepEqual(checkHistory(createHistory(create, lost, old)), []);
  const stale = op({ id: "5", effect: "get", invoked: 9, response: seen(2, "1|") });
  assert.deepEqual(checkHistory(createHistory(create, lost, fresh, stale)).map((v) => v.rule), ["linearizable"]);
});

Deno.test("linearize checks rejected requests against the state", () => {
  const create = op({ id: "1", effect: "create", invoked: 1, response: seen(2, "1|") });
  const rejected = (reason: Operation["reason"], more: Partial<Operation> = {}) =>
    op({ id: "2", effect: "main", invoked: 3, outcome: "rejected", ...(reason ? { reason } : {}), ...more });
  assert.equal(checkHistory(createHistory(create, rejected("NotFound"))).length, 1);
  assert.equal(checkHistory(createHistory(create, rejected("Conflict", { expected: 2 }))).length, 1);
  assert.deepEqual(checkHistory(createHistory(create, rejected("Conflict", { expected: 1 }))), []);
  assert.deepEqual(checkHistory(createHistory(create, rejected("AlreadyExists", { effect: "create" }))), []);
  const deletion = op({ id: "3", effect: "delete", invoked: 2.5, returned: Infinity, outcome: "unknown" });
  assert.deepEqual(checkHistory(createHistory(create, deletion, rejected("NotFound"))), []);
});
