/** Runs the chart's dashboard and alert queries on a real Prometheus that scrapes Convoy. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { RELEASES } from "../../../../shared/api/mod.ts";
import { eventually } from "../../../support/base/mod.ts";
import { freePort } from "../../../support/base/ports.ts";
import { condaBin, hasMicromamba } from "../../../support/programs/conda.ts";
import { configMap, namespace } from "../../../harness/manifests.ts";
import { NS, startSystem } from "../../../harness/system.ts";
import { renderMonitoring, type Rules, TARGET_LABELS } from "./chart.ts";

interface Dashboard {
  templating: { list: { name: string; type: string; query: string }[] };
  panels: { targets: { expr: string; legendFormat?: string }[] }[];
}
type Sample = { metric: Record<string, string>; value: [number, string] };

Deno.test("Prometheus scraping Convoy", { ignore: !hasMicromamba }, async (t) => {
  const objects = await renderMonitoring();
  const bin = await condaBin("prometheus");
  await using system = await startSystem();
  const address = `127.0.0.1:${await freePort()}`;
  const config = join(system.dir, "prometheus.json");
  const labels = { namespace: TARGET_LABELS.namespace, pod: "convoy-0", cluster: "hub", release: "convoy" };
  await Deno.writeTextFile(
    config,
    JSON.stringify({
      global: { scrape_interval: "1s" },
      scrape_configs: [{ job_name: TARGET_LABELS.job, static_configs: [{ targets: [system.ready.metrics], labels }] }],
    }),
  );
  await using _prometheus = new Deno.Command(join(bin, "prometheus"), {
    args: [`--config.file=${config}`, `--web.listen-address=${address}`, "--log.level=error"],
    cwd: system.dir,
  }).spawn();

  async function query(expr: string): Promise<Sample[]> {
    const body = await (await fetch(`http://${address}/api/v1/query?query=${encodeURIComponent(expr)}`)).json();
    assert.equal(body.status, "success", body.error);
    return body.data.result.filter((sample: Sample) => sample.value[1] !== "NaN");
  }
  const untilData = (expr: string) =>
    eventually(async () => (await query(expr))[0], { timeout: 60_000, every: 200, on: expr });

  await system.repository.commit({ "web/namespace.yaml": namespace(), "web/config.yaml": configMap("web", {}) });
  await system.addRepository();
  await system.addRepository({ ref: { branch: "missing" }, interval: "1h" }, "broken");
  await system.addCluster("broken", "not a kubeconfig");
  await system.addRelease("broken");
  // A rate needs a sample from before the rollout.
  await untilData("up == 1");
  await system.addRelease("web");
  await system.untilRolledOut("web");

  await t.step("a Release has one series per condition, and its labels do not clash with the target's", async () => {
    await untilData('count(convoy_release_condition{release_name="web", status="True"}) == 4');
    const samples = await query(
      'convoy_release_condition{release_namespace="default", release_name="web", target_cluster="c1"}',
    );
    assert.equal(samples.length, 4);
    assert.doesNotMatch(JSON.stringify(samples), /exported_/);
    await untilData('convoy_release_rollout_duration_seconds_count{result="Succeeded"} == 1');
  });

  await t.step("every variable and panel of the dashboard returns data", async () => {
    const { data } = objects<{ data: Record<string, string> }>("ConfigMap").find((o) =>
      o.metadata.labels?.grafana_dashboard
    )!;
    const { templating, panels }: Dashboard = JSON.parse(data["convoy.json"]!);
    const variables: Record<string, string | undefined> = { __rate_interval: "5m" };
    const expand = (expr: string) => expr.replace(/\$(\w+)/g, (_, name) => variables[name] ?? assert.fail(name));
    for (const { name, query } of templating.list.filter(({ type }) => type === "query")) {
      const [, selector, label] = /^label_values\((.*), (\w+)\)$/.exec(query)!;
      variables[name] = (await untilData(expand(selector!))).metric[label!];
    }
    assert.ok(panels.length > 0);
    for (const { expr, legendFormat } of panels.flatMap((panel) => panel.targets)) {
      const { metric } = await untilData(expand(expr));
      for (const label of legendFormat?.match(/\w+/g) ?? []) assert.ok(metric[label], `${expr} has no ${label}`);
    }
  });

  await t.step("the alert expressions find the broken objects", async () => {
    const rules = objects<{ spec: Rules }>("PrometheusRule")[0]!.spec.groups.flatMap((group) => group.rules);
    const exprOf = (name: string) => rules.find((rule) => rule.alert === `Convoy${name}`)!.expr;
    for (const name of ["ReleaseNotApplied", "SourceNotReady", "ClusterUnreachable"]) {
      const { metric } = await untilData(exprOf(name));
      assert.equal(metric.release_name ?? metric.object_name, "broken");
    }
    assert.deepEqual(await query(exprOf("CertificateExpiring")), []);
  });

  await t.step("the series of a deleted Release disappear", async () => {
    await system.client.delete(RELEASES, { namespace: NS, name: "web" });
    await untilData('absent(convoy_release_condition{release_name="web"}) and on () up == 1');
  });
});
