/** Benchmark results and their goals. @module */
import { formatRows } from "../../cli/common/output.ts";

/** One result row. `ok` is unset if the measurement has no goal. */
export interface Row {
  work: string;
  figure: number;
  unit: string;
  goal?: string;
  ok?: boolean;
}

export function createRow(work: string, figure: number, unit: string, max?: number): Row {
  return { work, figure, unit, ...(max === undefined ? {} : { goal: `≤ ${max}`, ok: figure <= max }) };
}

/** Prints the results. With `check`, a missed goal sets the exit code to 1. */
export function reportRows(rows: readonly Row[], { output, check }: { output: string; check: boolean }): void {
  const number = (n: number) => Number.isInteger(n) ? String(n) : n.toFixed(Math.abs(n) < 100 ? 2 : 0);
  const verdict = ({ ok }: Row) => ok === undefined ? "" : ok ? "pass" : "MISS";
  const cells = rows.map((row) => [row.work, number(row.figure), row.unit, row.goal ?? "", verdict(row)]);
  if (output === "json") console.log(JSON.stringify(rows, undefined, 2));
  else console.log(formatRows([["measurement", "value", "unit", "goal", ""], ...cells]));
  if (check && rows.some((row) => row.ok === false)) Deno.exitCode = 1;
}
