import assert from "node:assert/strict";
import fc from "fast-check";
import { type PeerClaims, planHandover } from "./handover.ts";

Deno.test("planHandover(): hands over claimed objects and waits for possible claims", () => {
  const stale = new Set(["x", "y"]);
  const plan = (others: PeerClaims[], waits = true) => Object.fromEntries(planHandover(stale, others, waits));
  const b: PeerClaims = { name: "b", ids: ["x", "z"] };
  const behind: PeerClaims = { name: "c", ids: [], behind: true };
  const held: PeerClaims = { name: "d", ids: [], next: { ids: new Set(["y"]), reason: "Pinned" } };
  assert.deepEqual(plan([]), {});
  assert.deepEqual(plan([b]), { x: { to: "b" } });
  assert.deepEqual(plan([held]), { y: { waitsFor: "d", reason: "Pinned" } });
  assert.deepEqual(plan([behind, b]), { x: { to: "b" }, y: { waitsFor: "c", reason: "NotReadYet" } });
  assert.deepEqual(plan([behind, held, b], false), { x: { to: "b" } });
});

Deno.test("planHandover(): never frees an object that a peer claims or may claim", () => {
  const ids = fc.uniqueArray(fc.constantFrom("a", "b", "c", "d", "e"));
  const other = fc.record({
    ids,
    behind: fc.boolean(),
    next: fc.option(ids.map((list) => ({ ids: new Set(list), reason: "Pinned" as const })), { nil: undefined }),
  });
  fc.assert(fc.property(ids, fc.array(other, { maxLength: 4 }), (stale, claims) => {
    const others = claims.map((peer, i) => ({ name: `r${i}`, ...peer }));
    const result = planHandover(new Set(stale), others, true);
    for (const id of stale) {
      const isClaimed = others.some((peer) => peer.ids.includes(id) || peer.next?.ids.has(id) || peer.behind);
      assert.equal(result.has(id), isClaimed);
      const decision = result.get(id);
      if (decision && "to" in decision) assert.ok(others.find((peer) => peer.name === decision.to)!.ids.includes(id));
      else assert.ok(!others.some((peer) => peer.ids.includes(id)));
    }
    assert.ok([...result.keys()].every((id) => (stale as string[]).includes(id)));
  }));
});
