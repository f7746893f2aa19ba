/** Checks that the manual explains the condition and event reasons that the loops report. */
import assert from "node:assert/strict";
import { findFiles } from "../../scripts/repository.ts";
import { REASONS } from "../../shared/releaseset/steps/types.ts";
import { APPLIED_REASONS } from "../../shared/api/state/mod.ts";
import { readPage } from "../support/docs/markdown.ts";

/** The reason lists are union types, which do not exist at runtime, so the test reads the source text. */
const SOURCE = findFiles(/\.ts$/)
  .filter((file) =>
    /^(controllers|observer|shared\/(cluster\/target|hub|release|releaseset))\//.test(file) &&
    !file.endsWith("_test.ts")
  )
  // The reasons of a change set never appear in a status.
  .filter((file) => !/^shared\/release\/(changes|preview)\//.test(file))
  .map(readPage).join("\n");

/** Each pattern matches code whose capitalized string literals are reasons. The example proves that it still matches. */
const PATTERNS: [example: string, pattern: RegExp][] = [
  // PeerDelayReason is internal and never appears in a status.
  ["Pruned", /\btype (?!PeerDelayReason)\w+Reason =[^;]+/g],
  ["SecretNotFound", /\btype TargetProblem =[^;]+/g],
  ["CRDNotUpgraded", /(?<="Warning",\s+)"\w+"/g],
  ["Drifted", /\breason: [^,;)\n]+/g],
  ["NeedsApproval", /\bsetWarning\("\w+", "\w+"/g],
  ["NameTaken", /\b(block|report)\((member, )?[^,)]+,/g],
  ["CheckFailed", /\bunknownCondition\(\s*"\w+"/g],
];

/** Values of a `reason` property that are internal or belong to Normal events. */
const EXEMPT = [
  "ChildNotCreated",
  "Forbidden",
  "NewArtifact",
  "NotCreated",
  "NotReadYet",
  "Pinned",
  "Reverted",
  "SetNotFound",
  "ValuesChanged",
];

/** Returns the reasons in the source that are not in the first column of a table. */
function findUndocumented(source: string, page: string): string[] {
  const firstColumns = page.match(/^\|[^|]+/gm)?.join("") ?? "";
  const code = PATTERNS.flatMap(([, pattern]) => source.match(pattern) ?? []).join("\n");
  return [...new Set(code.match(/(?<=")[A-Z]\w+(?=")/g))]
    .filter((reason) => !EXEMPT.includes(reason) && !firstColumns.includes(`\`${reason}\``));
}

Deno.test("reasons: every reason in the code has a table row", () => {
  const applied = `type AppliedReason = ${JSON.stringify(Object.keys({ ...APPLIED_REASONS, ...REASONS }))};`;
  assert.deepEqual(findUndocumented(SOURCE + applied, readPage("docs/reference/reasons.md")), []);
});

Deno.test("reasons: every pattern finds reasons in the code", () => {
  for (const [example, pattern] of PATTERNS) {
    assert.ok(SOURCE.match(pattern)?.join().includes(`"${example}"`), `${pattern} no longer finds ${example}`);
  }
});

Deno.test("reasons: a reason that is only mentioned in another row is reported", () => {
  assert.deepEqual(findUndocumented('type TestReason =\n  | "Old"\n  | "New";', "| `Old` | See `New` |"), ["New"]);
});
