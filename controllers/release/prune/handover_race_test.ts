import assert from "node:assert/strict";
import { RELEASE_SET } from "../../../shared/api/mod.ts";
import { awaitPendingHandovers } from "./handover.ts";

Deno.test("a conflict with a Release that its set has just deleted is confirmed before it is reported", () => {
  const applyCache = { results: new Map() };
  const release = { metadata: { namespace: "shop", labels: { [RELEASE_SET]: "web" } } };
  const apply = (owner: string) => {
    applyCache.results.set("Service", { state: "conflict", detail: "", owner });
    awaitPendingHandovers({ release, applyCache, peers: { list: () => [] } } as never);
    return applyCache.results.get("Service").state;
  };
  assert.equal(apply("shop/other"), "conflict");
  assert.deepEqual([1, 2, 3].map(() => apply("shop/web-old-c1")), ["waiting", "waiting", "conflict"]);
});
