/** Tests the chart's alert rules with promtool. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { metricsReference } from "../../../../scripts/docs/metrics.ts";
import { durationMs } from "../../../../shared/api/mod.ts";
import { withTempDir } from "../../../support/apiserver/server.ts";
import { readPage } from "../../../support/docs/markdown.ts";
import { hasMicromamba } from "../../../support/programs/conda.ts";
import { renderMonitoring, type Rules, runProgram, TARGET_LABELS } from "./chart.ts";

type Labels = Record<string, string>;
type Series = { series: string; values: string };

interface AlertCase {
  /** Inputs that each fire the alert with these labels and this summary. */
  firing: Series[][];
  labels: Labels;
  summary: string;
  /** Inputs that must not fire it. */
  quiet: Series[][];
}

const ONE = "1+0x90";
const ZERO = "0+0x90";
const WEB = { release_namespace: "shop", release_name: "web", target_cluster: "prod" };

/** Returns a series with one sample per minute, in promtool's notation. */
function series(name: string, labels: Labels, values = ONE): Series {
  const pairs = Object.entries({ ...TARGET_LABELS, instance: "a", ...labels }).map(([k, v]) => `${k}="${v}"`);
  return { series: `${name}{${pairs.join()}}`, values };
}

function conditionCase(kind: string, type: string, status: string, text: string, ...ignored: Labels[]): AlertCase {
  const labels = kind === "Release" ? WEB : { kind, object_namespace: "shop", object_name: "web" };
  const name = kind === "Release" ? "convoy_release_condition" : "convoy_object_condition";
  const condition = (more: Labels, values?: string) => series(name, { ...labels, type, status, ...more }, values);
  const failover = [condition({}, "1 1 1 stale"), condition({ instance: "b", reason: "Other" }, `_ _ _ _ ${ONE}`)];
  return {
    firing: [[condition({})], failover],
    labels,
    summary: `${kind} shop/web ${text}`,
    quiet: [
      [condition({ status: status === "True" ? "False" : "True" })],
      [condition({}, "1 1 stale")],
      [condition({ namespace: "another-installation" })],
      ...ignored.map((more) => [condition(more)]),
    ],
  };
}

function valueCase(name: string, labels: Labels, firing: string, quiet: string, summary: string): AlertCase {
  return { firing: [[series(name, labels, firing)]], quiet: [[series(name, labels, quiet)]], labels, summary };
}

function ratioCase(name: string, labels: Labels, bad: Labels, good: Labels, summary: string): AlertCase {
  const input = (percent: number) => [
    series(name, { ...labels, ...bad }, `0+${percent}x90`),
    series(name, { ...labels, ...good }, `0+${100 - percent}x90`),
  ];
  return { firing: [input(12)], quiet: [input(4)], labels, summary };
}

const role = (role: string, values = ONE, instance = "a") => series("convoy_role_running", { role, instance }, values);
const observer = [role("drift"), role("health")];
const heartbeat = (values: string, instance = "a") =>
  series("convoy_observer_up", { loop: "health", instance }, values);
const buckets = (count: number, instance = "a") =>
  series("convoy_shard_buckets", { group: "observer", instance }, `${count}+0x90`);
const depth = (keys: number) => series("convoy_queue_depth", { queue: "release" }, `${keys}+0x90`);
const expiries = (days: number) =>
  ["apiserver", "client"].map((owner) => [
    series(`convoy_${owner}_certificate_expiration_timestamp_seconds`, {}, `${days * 86400}+0x90`),
  ]);
const stalled = conditionCase("Release", "Healthy", "Unknown", "has an Unknown condition.");
for (const [status, reason] of [["Unknown", "Suspended"], ["Unknown", "Retired"], ["False", "ApplyFailed"]] as const) {
  const applied = series("convoy_release_condition", { ...WEB, type: "Applied", status, reason });
  stalled.quiet.push([...stalled.firing[0]!, applied]);
}

const stalledSet = conditionCase("ReleaseSet", "RolloutSucceeded", "Unknown", "cannot continue its rollout.");
const waitingSet = (reason: string) => [
  series("convoy_object_condition", { ...stalledSet.labels, type: "RolloutSucceeded", status: "Unknown", reason }),
];
stalledSet.firing = ["WaitingForClusters", "WaitingForChecks", "PinOutdated"].map(waitingSet);
stalledSet.quiet = ["WaitingForApproval", "Soaking", "Pinned", "Frozen"].map(waitingSet);

const CASES: Record<string, AlertCase> = {
  ConvoyReleaseNotApplied: conditionCase("Release", "Applied", "False", "cannot be applied.", { type: "Healthy" }),
  ConvoyReleaseUnhealthy: conditionCase("Release", "Healthy", "False", "is unhealthy.", { type: "InSync" }),
  ConvoyReleaseDrifted: conditionCase("Release", "InSync", "False", "has drifted.", { type: "Healthy" }),
  ConvoyRolloutFailed: conditionCase("Release", "RolloutSucceeded", "False", "failed to roll out.", { type: "InSync" }),
  ConvoyReleaseStalled: stalled,
  ConvoyReleaseSetFailed: conditionCase("ReleaseSet", "RolloutSucceeded", "False", "failed to roll out."),
  ConvoyReleaseSetStalled: stalledSet,
  ConvoySourceNotReady: conditionCase("GitRepository", "Ready", "False", "cannot be fetched.", { reason: "Suspended" }),
  ConvoyNotificationFailing: conditionCase("Notification", "Ready", "False", "cannot deliver."),
  ConvoyClusterUnreachable: conditionCase("Cluster", "Reachable", "False", "is unreachable.", { reason: "Suspended" }),
  ConvoyClusterCredentialsExpiring: conditionCase("Cluster", "CredentialsExpiring", "True", "needs new credentials."),
  ConvoyProcessDown: valueCase("up", { instance: "a" }, ZERO, ONE, "Convoy at a cannot be scraped."),
  ConvoyRoleNotRunning: {
    firing: [observer, [...observer, role("release", ZERO)]],
    quiet: [[...observer, role("release", ZERO), role("release", ONE, "b")]],
    labels: { role: "release" },
    summary: "No process runs the release role.",
  },
  ConvoyClustersUnassigned: {
    firing: [[buckets(128), buckets(127, "b"), series("convoy_shard_buckets", { group: "other" }, "256+0x90")]],
    quiet: [[buckets(128), buckets(128, "b")], observer],
    labels: { group: "observer" },
    summary: "No replica of the observer works on some Clusters.",
  },
  ConvoyObserverDown: {
    firing: [[heartbeat(ZERO), series("convoy_observer_up", { loop: "drift" })]],
    quiet: [[heartbeat(`0 ${ONE}`)], [heartbeat(ZERO), heartbeat(ONE, "b")]],
    labels: { loop: "health" },
    summary: "The health loop or one of its shards sends no heartbeats, so its results are stale.",
  },
  ConvoyResultsStale: {
    firing: [[series("convoy_release_condition", { ...WEB, type: "InSync", reason: "Stale" })]],
    quiet: [[series("convoy_release_condition", { ...WEB, type: "InSync", reason: "NotChecked" })]],
    labels: { type: "InSync" },
    summary: "The InSync condition of some Releases is stale.",
  },
  ConvoyRoleCrashLooping: valueCase(
    "convoy_role_crashes_total",
    { role: "drift" },
    "0+3x90",
    `0 ${ONE}`,
    "The drift role keeps crashing.",
  ),
  ConvoyWatchDown: valueCase(
    "convoy_watch_live",
    { instance: "a" },
    ZERO,
    ONE,
    "Convoy at a cannot watch its API server.",
  ),
  ConvoyReconcileErrors: ratioCase("convoy_reconcile_total", { loop: "release" }, { result: "error" }, {
    result: "conflict",
  }, "More than 10% of the reconciles of the release loop fail."),
  ConvoyQueueBacklog: {
    firing: [[depth(101), role("release")]],
    quiet: [[depth(100), role("release")], [depth(101), role("release", ZERO), role("release", ONE, "b")]],
    labels: { queue: "release" },
    summary: "More than 100 keys are waiting in the release queue.",
  },
  ConvoyAPIErrors: ratioCase(
    "convoy_apiserver_requests_total",
    {},
    { code: "503" },
    { code: "404" },
    "More than 5% of API requests fail.",
  ),
  ConvoyCertificateExpiring: {
    firing: expiries(13),
    quiet: expiries(15),
    labels: { instance: "a" },
    summary: "A certificate of Convoy at a expires within 14 days.",
  },
  ConvoyKeySyncErrors: valueCase(
    "convoy_apiserver_key_sync_errors_total",
    { task: "keys" },
    "0+30x90",
    `0 ${ONE}`,
    "The API server cannot update its keys or certificates (keys).",
  ),
  ConvoyCompactionFailing: valueCase(
    "convoy_storage_compaction_failing",
    {},
    ONE,
    `1+0x10 ${ZERO}`,
    "Convoy cannot compact etcd, which grows until it rejects writes.",
  ),
};

// Debian's prometheus package includes promtool, and conda-forge's does not.
const hasPromtool = spawnSync("promtool", ["--version"]).status === 0;

Deno.test("the chart's alerts", { ignore: !hasMicromamba || !hasPromtool }, async (t) => {
  const objects = await renderMonitoring();
  const { spec } = objects<{ spec: Rules }>("PrometheusRule")[0]!;
  const rules = spec.groups.flatMap((group) => group.rules);

  await t.step("each alert fires after its delay, and only for its own cause", () =>
    withTempDir(async (dir) => {
      assert.deepEqual(rules.map((rule) => rule.alert), Object.keys(CASES));
      // Each rule gets its own file, because promtool evaluates all loaded rules for every case.
      const files = rules.map(async (rule) => {
        const { firing, quiet, labels, summary } = CASES[rule.alert]!;
        const delay = Math.ceil(durationMs(rule.for) / 60_000);
        const alert = { exp_labels: { ...TARGET_LABELS, ...rule.labels, ...labels }, exp_annotations: { summary } };
        const test = (expected: object[]) => (input: Series[]) => ({
          interval: "1m",
          input_series: input,
          alert_rule_test: [
            { alertname: rule.alert, eval_time: `${delay - 1}m`, exp_alerts: [] },
            { alertname: rule.alert, eval_time: `${delay + 2}m`, exp_alerts: expected },
          ],
        });
        const tests = [...firing.map(test([alert])), ...quiet.map(test([]))];
        const file = join(dir, rule.alert);
        await Deno.writeTextFile(`${file}.rules`, JSON.stringify({ groups: [{ name: "convoy", rules: [rule] }] }));
        await Deno.writeTextFile(file, JSON.stringify({ rule_files: [`${file}.rules`], tests }));
        return file;
      });
      await runProgram("promtool", "test", "rules", ...await Promise.all(files));
    }));

  await t.step("each alert is documented and selects only metrics and labels that Convoy declares", () => {
    const reference = metricsReference().join("\n").split("\n");
    const page = readPage("docs/operations/monitoring.md");
    for (const { alert, expr, for: delay, labels } of rules) {
      assert.ok(page.includes(`**\`${alert}\`** (${labels.severity}, ${delay})`), `${alert} is not documented`);
      for (const [, name, selector] of expr.matchAll(/(\w+)\{(.*?)\}/g).filter(([, name]) => name !== "up")) {
        const row = reference.find((line) => line.startsWith(`| \`${name}\``));
        assert.ok(row, `${alert}: ${name} does not exist`);
        for (const label of selector!.match(/\w+(?=!?=)/g)!) {
          assert.ok(label in TARGET_LABELS || row.includes(`\`${label}\``), `${name} has no label ${label}`);
        }
      }
    }
  });

  await t.step("the ServiceMonitor selects one Service, which selects the metrics port of every pod", () => {
    type Named = { name: string; targetPort?: string };
    type Pod = { metadata: { labels: Labels }; spec: { containers: { ports: Named[] }[] } };
    type Monitor = { spec: { selector: { matchLabels: Labels }; endpoints: { port: string }[] } };
    const selects = (selector: Labels, labels: Labels = {}) =>
      Object.keys(selector).every((k) => labels[k] === selector[k]);
    const monitor = objects<Monitor>("ServiceMonitor")[0]!;
    assert.equal(monitor.metadata.labels?.release, "prometheus");
    const services = objects<{ spec: { selector: Labels; ports: Named[] } }>("Service")
      .filter(({ metadata }) => selects(monitor.spec.selector.matchLabels, metadata.labels));
    assert.deepEqual(services.map(({ metadata }) => metadata.name), [TARGET_LABELS.job]);
    const { selector, ports } = services[0]!.spec;
    const { targetPort } = ports.find(({ name }) => name === monitor.spec.endpoints[0]!.port)!;
    const scraped = objects<{ spec: { template: Pod } }>("Deployment", "StatefulSet").map(({ spec: { template } }) =>
      selects(selector, template.metadata.labels) &&
      template.spec.containers[0]!.ports.some((p) => p.name === targetPort)
    );
    assert.deepEqual(scraped, [true, true, true]);
  });
});
