import assert from "node:assert/strict";
import { CHARTS_DIR } from "../tests/inputs/mod.ts";
import { needsEngines } from "./needs_engines.ts";

Deno.test("only a command that renders locally starts an engine in advance", () => {
  const chart = `${CHARTS_DIR}/web`;
  for (const args of [["render", "-n", "team", chart], ["plan", "--local"]]) assert.ok(needsEngines(args), args.join());
  for (const args of [[], ["render", "release/web"], ["render", CHARTS_DIR], ["plan", "web"], ["status", chart]]) {
    assert.ok(!needsEngines(args), args.join());
  }
});
