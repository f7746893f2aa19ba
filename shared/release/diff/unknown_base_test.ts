import assert from "node:assert/strict";
import { assessBase } from "./unknown_base.ts";

Deno.test("a diff has a warning if its old side is presented as deployed, but may not be on the cluster", () => {
  const renders = (...names: string[]): object[] => names.map((renderRef) => ({ renderRef }));
  const applied = { renderRef: "a", renders: renders("old", "a") };
  const partial = { renderRef: "a", renders: renders("a", "b"), applyingGeneration: 1 };
  const cases: [status: object, from: string, to: string, expected: RegExp][] = [
    [applied, "a", "c", /^$/],
    [{}, "none", "c", /^$/],
    [partial, "a", "c", /not completely applied/],
    [partial, "b", "a", /not completely applied/],
    [partial, "a", "b", /^$/],
    [{ renders: renders("a") }, "none", "c", /not completely applied/],
    [{ ...applied, applyingGeneration: 1 }, "a", "c", /not completely applied/],
    [{ ...applied, applyingGeneration: 1 }, "old", "a", /^$/],
    [{ ...applied, interruptedBy: "Retirement" }, "a", "c", /retired/],
    [{ renders: renders("a"), interruptedBy: "Retirement" }, "none", "c", /^$/],
    [{ observedSince: "2026-01-01T00:00:00Z", next: { renderRef: "a" } }, "a", "c", /only observes/],
  ];
  for (const [index, [status, from, to, expected]] of cases.entries()) {
    const release = { metadata: { generation: 1 }, spec: {}, status } as never;
    assert.match(assessBase(release, from, to).warning ?? "", expected, `case ${index}`);
  }
});
