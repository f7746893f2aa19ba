import assert from "node:assert/strict";
import { filterRows, listRows, splitWords } from "./diff_rows.ts";

Deno.test("listRows: pairs replaced lines, numbers both sides, and counts the folded lines", () => {
  const hunks = [
    { oldStart: 4, newStart: 4, lines: [" a", "-b", "+c", "+d"] },
    { oldStart: 10, newStart: 11, lines: ["-e", " f", "\\ No newline at end of file"] },
  ];
  const format = (isSplit: boolean): unknown[] =>
    listRows(hunks, isSplit).map((row) =>
      "lines" in row
        ? row.lines.map((line) => line && `${line.oldNumber ?? ""},${line.newNumber ?? ""}${line.sign}${line.text}`)
          .join("|")
        : Object.values(row)[0]
    );
  assert.deepEqual(format(true), [3, "4,4 a|4,4 a", "5,-b|,5+c", "|,6+d", 4, "10,-e|", "11,11 f|11,11 f"]);
  assert.deepEqual(format(false), [3, "4,4 a", "5,-b", ",5+c", ",6+d", 4, "10,-e", "11,11 f"]);
});

Deno.test("filterRows: keeps the matching lines, or all if the match is elsewhere", () => {
  const rows = listRows([{ oldStart: 1, newStart: 1, lines: ["+a", "+b", "+Cart", "+d"] }], false);
  assert.deepEqual(filterRows(rows, ["cart"]), [{ isUnmatched: true }, rows[2], { isUnmatched: true }]);
  assert.deepEqual(filterRows(rows, ["shop"]), rows);
});

Deno.test("splitWords: marks the changed words, also in a very long line", () => {
  const split = (text: string, counterpart: string): string[] => splitWords({ sign: "+", text, counterpart });
  assert.deepEqual(split("image: web:2 # new", "image: web:1 # old"), ["image: web:", "2", " # ", "new"]);
  assert.deepEqual(split("  a: b", "  c: d"), ["  a: b"]);
  const long = "word ".repeat(100_000);
  assert.deepEqual(split(`${long}new${long}`, `${long}old${long}`), [long, "new", long]);
});
