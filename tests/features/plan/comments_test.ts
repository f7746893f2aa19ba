/** Tests plans for edits that leave the parsed values of a chart with a Secret input as they are. */
import assert from "node:assert/strict";
import { SECRETS } from "../../../shared/api/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { assertPlan, CHART, deploy, mergeAndRollOut, startWithFiles } from "../../harness/fixtures/plan_apps.ts";
import { planChange } from "../../harness/fixtures/plans.ts";
import { NS } from "../../harness/system.ts";

const CASES = [
  { expression: ".Values.size", files: ["web/values.yaml", "web/prod.yaml", "shared.yaml"], result: "Unchanged" },
  { expression: "randAlphaNum 9", files: ["shared.yaml"], result: "Incomplete" },
  { expression: "randAlphaNum 9", files: ["web/README.md"], result: "Incomplete" },
  { expression: ".Files.Get `prod.yaml` | sha256sum", files: ["web/prod.yaml"], result: "Incomplete" },
] as const;

for (const { expression, files, result } of CASES) {
  Deno.test(`a comment in ${files.join(", ")} is ${result} if only the real Secret enables ${expression}`, async () => {
    await using system = await startWithFiles({
      "web/Chart.yaml": CHART,
      "web/values.yaml": "size: 1",
      "web/prod.yaml": "size: 1",
      "shared.yaml": "size: 1",
      "web/templates/a.yaml": configMap("a", { a: `a{{ if eq .Values.mode \`ha\` }}{{ ${expression} }}{{ end }}` }),
    });
    const metadata = { name: "input", namespace: NS };
    await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: { values: "mode: ha" } });
    const valuesFrom = [{ kind: "Secret", name: "input", key: "values" }];
    const before = await deploy(system, "web", {
      render: { helm: { valuesFrom, valuesFiles: ["prod.yaml", "../shared.yaml"] } },
    });
    assertPlan(await planChange(system, { "shared.yaml": "size: 2" }), "Incomplete", []);

    const comments = Object.fromEntries(files.map((path) => [path, "# A comment\n{size: 1}"]));
    assertPlan(await planChange(system, comments), result, []);
    const after = await mergeAndRollOut(system, "web");
    // Only the case that hashes the edited file starts a rollout. A new random value alone starts none.
    assert.equal(after.status!.renderRef !== before.status!.renderRef, expression.startsWith(".Files"));
  });
}
