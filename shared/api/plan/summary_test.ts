import assert from "node:assert/strict";
import {
  formatHeadline,
  formatPlanMarkdown,
  formatPlanText,
  type PlanDiff,
  type PlannedRelease,
  type PlanReport,
  restrictReport,
  summarizePlan,
} from "./mod.ts";

const WEB = { group: "apps", kind: "Deployment", namespace: "shop", name: "web" };
const DIFF: PlanDiff = { objects: [{ ...WEB, change: "Changed" }], text: "-image: web:1\n+image: web:2\n" };

function buildFleet(length: number, edit: (i: number) => Partial<PlannedRelease> = () => ({})): PlanReport {
  const releases = Array.from({ length }, (_, i): PlannedRelease => ({
    namespace: "default",
    name: `web-eu-${i}`,
    cluster: `eu-${i}`,
    set: "web",
    action: "Update",
    consequences: [{ type: "Restart", object: WEB }],
    diff: 0,
    ...edit(i),
  }));
  return { examined: length + 2, releases, diffs: [DIFF], notChecked: [] };
}

Deno.test("formatPlanText: 1,000 clusters take a few lines, and the exceptions stand out", () => {
  const report = buildFleet(1000, (i) => ({ holds: i < 5 ? [`Cluster eu-${i} is frozen`] : [] }));
  report.releases[30]!.consequences.push({ type: "Reject", object: WEB, message: "denied" });
  report.notChecked.push({
    subject: { kind: "Release", namespace: "default", name: "web-eu-7" },
    cause: "Limitation",
    message: "new CRD",
  });
  assert.equal(
    formatPlanText(report),
    `Failing: 1 rejection, 1 part not checked. 1000 Releases change: 1000 restarts.

Rejected:
  web on eu-30
    - Deployment shop/web: denied

Pods that restart:
  web on 1000 clusters (eu-0, eu-1, eu-2 and 997 more)
    - Deployment shop/web

Not deployed immediately:
  web on 5 clusters (eu-0, eu-1, eu-2 and 2 more)
    - Cluster <cluster> is frozen

Not checked before the merge:
  web on eu-7
    - new CRD

=== web on 1000 clusters (eu-0, eu-1, eu-2 and 997 more): 1 changed
-image: web:1
+image: web:2

Failing: 1 rejection, 1 part not checked. 1000 Releases change: 1000 restarts.`,
  );
});

Deno.test("summarizePlan: a scope never places an application on a cluster where it does not change", () => {
  const readScope = (report: PlanReport) => summarizePlan(report).diffs[0]!.scope;
  assert.equal(readScope(buildFleet(2, (i) => ({ name: `web-${"ab"[i]}-eu`, cluster: "eu" }))), "web-a, web-b on eu");
  assert.equal(readScope(buildFleet(2, (i) => ({ name: `${"ab"[i]}-eu-${i}` }))), "2 Releases (a-eu-0, b-eu-1)");
  assert.equal(readScope(buildFleet(2, (i) => ({ namespace: "ab"[i]! }))), "2 Releases (a/web-eu-0, b/web-eu-1)");
});

Deno.test("an incomplete plan never reads as no changes", () => {
  const empty = { examined: 3, releases: [], diffs: [], notChecked: [] };
  assert.equal(formatHeadline(empty), "No changes: no Release is affected.");
  const cases = [
    [{}, /Failing: [^]*Not checked because of an error/],
    [{ cause: "Failure" }, /Failing: 1 error[^]*Not checked because of an error/],
    [{ cause: "Unavailable" }, /Incomplete: [^]*Plan the change again[^]*Not checked:?\n/],
    [{ cause: "Limitation" }, /Passed with notes: [^]*effects that are not shown[^]*Not checked before the merge/],
  ] as const;
  for (const [gap, expected] of cases) {
    for (const format of [formatPlanText, formatPlanMarkdown]) {
      const text = format({ ...empty, notChecked: [{ ...gap, message: "the reason" }] });
      assert.match(text, expected);
      assert.match(text, /: 1 (error|part not checked). The effect of the change is unknown[^]*the reason/);
      assert.doesNotMatch(text, /no change|0 of/i);
    }
  }
});

Deno.test("text from the change stays text", () => {
  const text = "`` @all #1 <img> [a](b)\n```\n/merge\r/close\x1b[2J\u202e";
  const report = buildFleet(1, () => ({ consequences: [{ type: "Note", message: text }] }));
  report.diffs = [{ ...DIFF, text }];
  const end = "/merge\\u000d/close\\u001b[2J\\u202e";
  const markdown = formatPlanMarkdown(report, { url: "https://convoy.example.com/a)b" });
  assert.ok(markdown.includes("\n  - ```` `` @all #1 <img> [a](b) ``` " + end + " ````\n"), markdown);
  assert.ok(markdown.includes("\n````diff\n `` @all #1 <img> [a](b)\n ```\n " + end + "\n````\n"), markdown);
  assert.ok(markdown.includes("(https://convoy.example.com/a%29b)"));
  assert.doesNotMatch(formatPlanText(report), /^\/|[^\n -~]/m);
});

Deno.test("formatPlanMarkdown: cuts long diffs, then omits diffs, and shortens the summary last", () => {
  const report = buildFleet(100, (i) => ({
    diff: i,
    consequences: [{ type: "Delete", object: { ...WEB, name: `old${i}` } }],
  }));
  report.diffs = report.releases.map((_, i) => i === 0 ? { ...DIFF, text: "+日本語\n".repeat(10_000) } : DIFF);
  report.notChecked = [{ message: "unreachable" }];
  const format = (maxLength?: number): string => {
    const markdown = formatPlanMarkdown(report, { maxLength, url: "https://convoy.example.com/" });
    assert.ok(new TextEncoder().encode(markdown).length <= (maxLength ?? 65_536));
    assert.match(markdown, /100 deletions[^]*convoy.example.com[^]*unreachable[^]*is shortened/);
    assert.equal(markdown.match(/^```diff$/gm)?.length, markdown.match(/^```$/gm)?.length);
    return markdown;
  };
  assert.equal(format().match(/web:2/g)!.length, 99);
  assert.match(format(), /日本語\n# \d+ more characters not shown/);
  assert.equal(format(10_000).match(/shop\/old/g)!.length, 100);
  assert.match(format(10_000), /Diffs[^]*\d+ of 100 not shown/);
  assert.match(format(2000), /old0[^]*\d+ of 100 not shown/);
  assert.doesNotMatch(format(2000), /Diffs/);
});

Deno.test("restrictReport: omits the text of a diff that a withheld Release shares", () => {
  const { diffs } = restrictReport(buildFleet(2), ({ name }) => name === "web-eu-1");
  assert.deepEqual(diffs, [{ objects: DIFF.objects, text: "", truncated: true }]);
});

Deno.test("new objects that are not checked for one reason take one line, and other objects keep their names", () => {
  const objects = ["a", "b", "c", "d", "e"].map((name) => ({ ...WEB, name }));
  const report = buildFleet(2, () => ({ consequences: [] }));
  report.diffs = [{ ...DIFF, objects: objects.map((one, i) => ({ ...one, change: i < 3 ? "Added" : "Removed" })) }];
  report.notChecked = report.releases.flatMap(({ namespace, name }) =>
    objects.map((object, i) => ({
      subject: { kind: "Release", namespace, name },
      object,
      message: i < 3 ? "no namespace" : "it may be deleted",
    }))
  );
  const { headline, sections } = summarizePlan(report);
  assert.deepEqual(sections[0]!.entries.map(({ scope, object, message }) => [scope, object, message]), [
    ["web on eu-0, eu-1", undefined, "3 new objects: no namespace"],
    ["web on eu-0, eu-1", "Deployment shop/d", "it may be deleted"],
    ["web on eu-0, eu-1", "Deployment shop/e", "it may be deleted"],
  ]);
  assert.match(headline, /6 parts not checked/);
  for (const format of [formatPlanText, formatPlanMarkdown]) {
    assert.equal(format(report).match(/no namespace/g)!.length, 1);
  }
});
