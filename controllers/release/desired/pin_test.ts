import assert from "node:assert/strict";
import type { Release, ReleaseStatus } from "../../../shared/api/mod.ts";
import { activeMutations, msUntilExpiry } from "../../../shared/cluster/apply/mod.ts";
import { assertBlocked, unblocked } from "../../../tests/support/release/blocked.ts";
import { activePin } from "../../../shared/api/state/mod.ts";
import { findPinnedRender } from "../../../shared/release/desired/mod.ts";

const NOW = Date.UTC(2026, 0, 1);
const at = (ms: number) => new Date(NOW + ms).toISOString();
const release = (spec: object) => ({ spec }) as unknown as Release;

Deno.test("pins and mutations expire exactly at expiresAt, and a reconcile is scheduled for that time", () => {
  const endingAt = (ms: number) => {
    const expiresAt = at(ms);
    const r = release({ pin: { revision: "v", expiresAt }, mutations: [{ name: "m", expiresAt }] });
    return [activePin(r, NOW) !== undefined, activeMutations(r, NOW).length, msUntilExpiry(r, NOW)];
  };
  assert.deepEqual(endingAt(1), [true, 1, 1]);
  assert.deepEqual(endingAt(0), [false, 0, Infinity]);
  assert.deepEqual(endingAt(-1), [false, 0, Infinity]);
  assert.equal(msUntilExpiry(release({ pin: { revision: "v" } }), NOW), Infinity);
});

Deno.test("findPinnedRender() returns the newest Render of a revision, and lists the stored revisions if none matches", () => {
  const row = (renderRef: string, revision: string) => ({ renderRef, revision });
  const status = { renders: [row("a", "v1"), row("b", "v2"), row("c", "v1"), row("d", "v3")] } as ReleaseStatus;
  assert.equal(unblocked(findPinnedRender({ revision: "v1" }, status)).renderRef, "c");
  assert.equal(unblocked(findPinnedRender({ renderRef: "a" }, status)).renderRef, "a");
  assertBlocked(
    findPinnedRender({ revision: "v9" }, status),
    "RenderFailed",
    /spec\.pin\.revision v9 matches no stored Render.*v3, v2, v1/,
  );
  assertBlocked(findPinnedRender({ renderRef: "z" }, {}), "RenderFailed", /stored revisions: none/);
});
