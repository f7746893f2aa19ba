import assert from "node:assert/strict";
import type { ReleaseSet, ReleaseSetSpec, SetRevisionStatus } from "../../../shared/api/mod.ts";
import { findRevisions, formatArchived, selectApproval } from "../../../shared/api/state/mod.ts";
import type { Progress } from "../../../shared/releaseset/steps/mod.ts";
import { applyRetention, selectArchived } from "./retention.ts";

const SPEC = { strategy: { onChange: "Queue", steps: [{}, { name: "prod", approval: "Required" }] } } as ReleaseSetSpec;
const toCommit = (number: number): string => String(number).padStart(7, "0").padEnd(40, "a");

/** Production runs revision 0, and the later ones have passed staging. */
function createSet(count: number, change: (entry: SetRevisionStatus) => void = () => {}): ReleaseSet {
  const revisions = Array.from({ length: count + 1 }, (_, age): SetRevisionStatus => ({
    revision: `r${count - age}`.padEnd(12, "x"),
    sequence: count - age,
    createdAt: "2026-01-01T00:00:00Z",
    renderRef: `sha256-${count - age}`,
    passedSteps: 1,
    sources: [{ kind: "GitRepository", name: "apps", revision: `main@sha1:${toCommit(count - age)}` }],
  }));
  revisions.forEach(change);
  const steps = [revisions[0]!, revisions.at(-1)!].map(({ revision }, i) => ({ step: i + 1, revision }));
  const progress = { revisions, steps, history: [] } as unknown as Progress;
  const kept = applyRetention(SPEC, progress);
  const lines = selectArchived(SPEC, progress, kept, () => true).map((entry) => formatArchived(entry, undefined));
  const status = { revision: revisions[0]!.revision, revisions: kept.revisions, steps, archive: { revisions: lines } };
  return { spec: SPEC, status } as unknown as ReleaseSet;
}

function canApprove(set: ReleaseSet, number: number): boolean {
  const [found] = findRevisions(set, toCommit(number));
  return found !== undefined && typeof selectApproval(set, { step: 2, revision: found.revision }, 0) !== "string";
}

Deno.test("200 waiting revisions can be approved, and only 10 of them keep their snapshots", () => {
  const set = createSet(250);
  assert.deepEqual([50, 51, 240, 250].map((number) => canApprove(set, number)), [false, true, true, true]);
  assert.equal(set.status!.revisions!.filter(({ renderRef }) => renderRef).length, 11);
  assert.ok(JSON.stringify(set.status!.archive).length < 15_000);
  assert.match(
    selectApproval(set, { step: 2, revision: "r50" }, 0) as string,
    /up to 200 revisions .* oldest that can be approved for .*prod.* is r51x+ \(0000051\)/,
  );
});

Deno.test("an old revision cannot be approved once its pass is withdrawn, or the steps are edited", () => {
  const set = createSet(40, (entry) => {
    if (entry.sequence === 3) entry.passedSteps = 0;
    if (entry.sequence === 4) entry.discarded = true;
  });
  assert.deepEqual([2, 3, 4].map((number) => canApprove(set, number)), [true, false, false]);
});
