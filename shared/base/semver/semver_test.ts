import assert from "node:assert/strict";
import { ORDER, RANGES, TEXTS, VERSIONS } from "../../../tests/support/semver/gen/masterminds.ts";
import { compareVersions, findHighestVersion, parseVersion, Range } from "./mod.ts";
import { startCpuLimit } from "../../../tests/support/base/cpu_limit.ts";

Deno.test("parseVersion() and compareVersions() agree with Masterminds/semver", () => {
  assert.deepEqual(TEXTS.filter((text) => parseVersion(text)), VERSIONS);
  const parsed = VERSIONS.map((text) => parseVersion(text)!);
  assert.deepEqual(parsed.slice(1).map((version, i) => compareVersions(parsed[i]!, version)), ORDER);
});

Deno.test("Range matches the same versions as Masterminds/semver", () => {
  const parsed = VERSIONS.map((text) => parseVersion(text)!);
  const mismatches: string[] = [];
  for (const [text, expected] of RANGES) {
    const range = Range.parse(text);
    const actual = range ? parsed.map((version) => range.has(version) ? "1" : "0").join("") : null;
    if (actual !== expected) {
      const difference = actual && expected
        ? VERSIONS.filter((_, i) => actual[i] !== expected[i]).join(" ")
        : `is a range: ${!!actual}`;
      mismatches.push(`"${text}": ${difference}`);
    }
  }
  assert.deepEqual(mismatches, []);
  assert.ok(RANGES.length > 500);
});

Deno.test("findHighestVersion() prefers an exact name, skips unrequested prereleases and is deterministic", () => {
  const tags = ["1.2", "1.2.5", "2.0.0-rc.1", "3.0.0+b1", "3.0.0+b2"];
  const newest = (a: string, b: string) => tags.indexOf(a) - tags.indexOf(b);
  const cases: [string, string | undefined][] = [
    ["1.2", "1.2"],
    ["1.2.x", "1.2.5"],
    [">=1.3.0 <3.0.0", undefined],
    [">=1.3.0-0 <3.0.0", "2.0.0-rc.1"],
    ["3.x", "3.0.0+b2"],
  ];
  for (const [range, expected] of cases) {
    assert.equal(findHighestVersion(tags, range, newest), expected, range);
    assert.equal(findHighestVersion([...tags].reverse(), range, newest), expected, range);
  }
  assert.equal(findHighestVersion(["latest", "1.0.0"], "latest"), "latest");
  assert.equal(findHighestVersion(["1.0.0"], "no range"), undefined);
});

Deno.test("Range.parse() rejects input designed to cause exponential backtracking", () => {
  const checkCpuLimit = startCpuLimit();
  for (
    const text of [
      " ".repeat(500),
      "1 ".repeat(250) + "!",
      "-".repeat(500),
      "1" + " ".repeat(500) + "!",
      `1-${"a.".repeat(250)}`,
    ]
  ) {
    assert.equal(Range.parse(text), undefined);
  }
  checkCpuLimit();
});
