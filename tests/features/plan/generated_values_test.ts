/** Plans edits of generated values for a chart whose own source does not change. */
import assert from "node:assert/strict";
import { CHART, generate, untilValue } from "../../harness/fixtures/generated_values.ts";
import { configMap } from "../../harness/manifests.ts";
import { mergeChange, planChange } from "../../harness/fixtures/plans.ts";
import { NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

async function deploy(system: System, kind: string, files: Record<string, string>): Promise<void> {
  await system.repository.commit({ ...CHART, ...files });
  await system.repository.git("branch", "charts");
  await system.addRepository();
  await system.addRepository({ ref: { branch: "charts" } }, "charts");
  // Without pruning, only the generator's new Render can trigger the chart's Release.
  await system.addRelease("apps", { spec: { prune: false } });
  const valuesFrom = [{ kind, name: "values", clusterNamespace: NS, generatedBy: "apps", optional: true }];
  const source = { git: { repository: "charts", path: "web" } };
  await system.addRelease("web", { spec: { source, render: { helm: { valuesFrom } } } });
  for (const name of ["apps", "web"]) await system.untilRolledOut(name);
}

Deno.test("a plan shows the chart's diff for an edit of a generated ConfigMap, and does not check its removal", async () => {
  await using system = await startVirtualSystem();
  await deploy(system, "ConfigMap", generate("one"));
  const removal = await planChange(system, {
    "apps/kustomization.yaml": "resources: [other.yaml]",
    "apps/other.yaml": configMap("other", {}, NS),
  });
  assert.match(JSON.stringify(removal.notChecked), /Release apps no longer generates ConfigMap default\/values/);

  const { releases, diffs, notChecked } = await planChange(system, generate("two"));
  assert.deepEqual([releases.map(({ name }) => name), notChecked], [["apps", "web"], []]);
  assert.match(diffs[releases[1]!.diff!]!.text, /^-.*value: one\n\+.*value: two/m);
  await mergeChange(system);
  await untilValue(system, "two");
  await system.until("web", ({ status }) => status?.renderRef === releases[1]!.renderRef, "the planned Render");
});

Deno.test("a plan reports an edit of a generated Secret as not checked, without its data", async () => {
  await using system = await startVirtualSystem();
  await deploy(system, "Secret", generate("Xq7zebraKw9", {}, "secretGenerator"));
  const plan = await planChange(system, { "apps/values.yaml": "value: Pw4quartzLm2" });
  assert.match(JSON.stringify(plan.notChecked), /does not read new or changed values from Secret default\/values/);
  assert.doesNotMatch(JSON.stringify(plan), /zebra|quartz/);
});
