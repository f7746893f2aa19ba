/** Runs the scenarios in `argocd/` in a network namespace. */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { needingArgoCd, runInNamespace } from "./argocd/network_namespace.ts";

async function runScenarios(file: string): Promise<void> {
  const scenarios = fileURLToPath(new URL(`argocd/${file}`, import.meta.url));
  const { code, output } = await runInNamespace(["test", "-A", "--no-check", scenarios]);
  console.log(output);
  assert.equal(code, 0, output);
}

Deno.test(needingArgoCd("convoy switch with the real Argo CD"), () => runScenarios("scenarios.ts"));
Deno.test(
  needingArgoCd("convoy switch of a following root with the real Argo CD"),
  () => runScenarios("following_scenarios.ts"),
);
