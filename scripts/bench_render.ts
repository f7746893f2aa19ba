/** `deno task bench:render`: compares the embedded engines with the helm and kustomize binaries. @module */
import { resolve } from "node:path";
import { Option } from "commander";
import { benchRender, benchStart } from "./bench/render.ts";
import { benchScaling } from "./bench/render_scaling.ts";
import { formatRows } from "../cli/common/output.ts";
import { createCommand, integerAtLeast } from "./command.ts";

const { rounds, chart, start, scaling, output } = createCommand(
  "bench:render",
  "Compare the render speed of the embedded engines with the helm and kustomize binaries.",
)
  .option("--rounds <N>", "number of measured renders per workload and implementation", integerAtLeast(1), 30)
  .option("--chart <DIR>", "chart to render (default: tests/inputs/charts/web)")
  .option("--start", "measure only new processes of convoy render, which needs no reference binaries")
  .option("--scaling", "measure only how the time grows with the input, which needs no reference binaries")
  .addOption(new Option("-o, --output <FORMAT>", "output format").choices(["table", "json"]).default("table"))
  .parse(Deno.args, { from: "user" })
  .opts<{ rounds: number; chart?: string; start?: boolean; scaling?: boolean; output: string }>();
const folder = chart && resolve(chart);
const isAll = !start && !scaling;
const figures = [
  ...isAll ? await benchRender(rounds, folder) : [],
  ...isAll || start ? await benchStart(rounds, folder) : [],
  ...isAll || scaling ? await benchScaling() : [],
];
const number = (n: number | undefined) => n === undefined ? "" : n < 100 ? n.toFixed(1) : String(Math.round(n));
if (output === "json") console.log(JSON.stringify(figures, undefined, 2));
else {
  console.log(formatRows([
    ["workload", "reference", "convoy", "unit", "ratio", "goal", ""],
    ...figures.map((f) => [
      f.work,
      number(f.theirs),
      number(f.ours),
      f.unit,
      f.ratio === undefined ? "" : f.ratio.toFixed(2),
      f.goal,
      f.ok ? "pass" : "MISS",
    ]),
  ]));
}
