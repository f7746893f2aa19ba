import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS } from "../../../shared/api/mod.ts";
import { assertPlan, CHART, deploy, job, mergeAndRollOut, startWithFiles } from "../../harness/fixtures/plan_apps.ts";
import { planChange } from "../../harness/fixtures/plans.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { type CommandResult, runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, DEPLOYMENTS, hasCondition, NS, type System, targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

function convoy(system: System, command: string): Promise<CommandResult> {
  return runConvoy(system.ready.kubeconfig!, ...command.split(" "));
}

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const TESTED = { render: { helm: { runTests: true } } };
const RANDOM = "{{ randAlphaNum 5 | lower }}";

function annotate(hook: string, weight: number, policy = "before-hook-creation"): Record<string, string> {
  return { "helm.sh/hook": hook, "helm.sh/hook-weight": `${weight}`, "helm.sh/hook-delete-policy": policy };
}

const SCRIPT = { name: "script", namespace: "apps", annotations: annotate("test", -1, "hook-succeeded") };
const FILES = {
  "web/Chart.yaml": CHART,
  "web/values.yaml": "{app: v1, test: ok}",
  "web/templates/web.yaml": deployment("web", { image: "web:{{ .Values.app }}-start-4s" }),
  "web/templates/tests/all.yaml": [
    JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata: SCRIPT }),
    job(`api-${RANDOM}`, annotate("test-success", 2, "hook-succeeded")),
    job(`api-${RANDOM}`, annotate("test", 3, "hook-succeeded")),
    job("smoke", annotate("test", 1), "test:{{ .Values.test }}"),
    job("obsolete", annotate("test-failure", 0)),
  ].join("\n---\n"),
};

/** Returns a growing list of the Jobs that are created. Each must start after the Deployment and the script are ready. */
async function followJobs(system: System): Promise<string[]> {
  const client = await system.cluster().client();
  const events = await client.watch(JOBS, { resourceVersion: (await client.list(JOBS)).metadata.resourceVersion! });
  const names: string[] = [];
  (async () => {
    for await (const { type, object } of events) {
      if (type !== "ADDED") continue;
      await client.get(CONFIG_MAPS, SCRIPT);
      const web = await client.get(DEPLOYMENTS, { namespace: "apps", name: "web" });
      assert.partialDeepStrictEqual(web, { status: { replicas: 1, updatedReplicas: 1, availableReplicas: 1 } });
      names.push(object.metadata.name);
    }
  })().catch((error) => names.push(String(error)));
  return names;
}

Deno.test("a chart's tests run on request, after health, in Helm's order and as planned", async () => {
  await using system = await startWithFiles(FILES);
  const client = await system.cluster().client();
  const started = await followJobs(system);
  await deploy(system, "web");
  assert.equal(started.length, 0);

  await system.addRelease("web", { spec: { ...TESTED, postHooks: "AfterApply" } });
  assert.equal((await convoy(system, "wait web")).code, 0);
  const names = started.splice(0);
  assert.match(names.join(" "), /^smoke (api-\w+) (?!\1)api-\w+$/);
  assert.deepEqual((await client.list(JOBS)).items.map(({ metadata }) => metadata.name), ["smoke"]);
  await assert.rejects(client.get(CONFIG_MAPS, SCRIPT), /not found/);
  assert.equal((await client.get(DEPLOYMENTS, { namespace: "apps", name: "web" })).metadata.generation, 1);
  assert.match((await system.release("web")).status!.warnings!.join("\n"), /^.*unknown Helm hook "test-failure"$/);

  await system.repository.commit({ "web/values.yaml": "{app: v1, test: ok, unused: 1}" });
  await convoy(system, "sync web --wait");
  assert.equal(started.length, 0, "random names must not turn an edit without effect into a rollout");

  const plan = await planChange(system, { "web/values.yaml": "{app: v2, test: ok}" });
  const hooks = ["Hook ConfigMap/script", ...names.map((name) => `Hook Job/${name}`)];
  assertPlan(plan, "Changed", [...hooks, "Image Deployment/web", "Restart Deployment/web"]);
  await mergeAndRollOut(system, "web");
  assert.deepEqual(started.splice(0), names);

  await convoy(system, "suspend web --wait");
  await system.repository.commit({ "web/values.yaml": "{app: v3, test: ok}" });
  await convoy(system, "sync web --wait");
  assert.equal(started.length, 0);
  await convoy(system, "resume web --wait");
  await system.untilRolledOut("web");
  assert.deepEqual(started, names);
});

Deno.test("a failed test stops the later ones, fails the rollout and is remediated", async () => {
  await using system = await startWithFiles(FILES);
  await deploy(system, "web", TESTED);
  const started = await followJobs(system);
  await system.repository.commit({ "web/values.yaml": "{app: v2, test: broken}" });
  const { code, err } = await convoy(system, "sync web --wait");
  assert.equal(code, 1);
  assert.match(err, /hook smoke \(Test\) failed/);
  assert.ok(hasCondition(await system.release("web"), "Applied", "True"));
  assert.deepEqual(started, ["smoke"]);

  await system.addRelease("web", { spec: { ...TESTED, remediation: { retries: 1, rollback: true } } });
  await system.until(
    "web",
    ({ status }) => {
      const last = status!.history!.at(-1)!;
      return last.action === "Rollback" && last.result === "Succeeded";
    },
    "the rollback",
    120_000,
  );
  assert.match(started.join(" "), /^smoke smoke smoke api-\w+ api-\w+$/);
  assert.match(JSON.stringify(await (await system.cluster().client()).list(DEPLOYMENTS)), /web:v1/);
});

Deno.test("a kustomization's chart runs its tests, and a source without tests gets a warning", async () => {
  await using system = await startWithFiles({
    ...FILES,
    "site/kustomization.yaml": "{helmGlobals: {chartHome: ..}, helmCharts: [{name: web}]}",
    "bare/Chart.yaml": CHART,
    "bare/templates/all.yaml": configMap("bare", {}),
  });
  const started = await followJobs(system);
  assert.equal((await deploy(system, "site", TESTED)).status!.warnings, undefined);
  assert.match(started.join(" "), /^smoke api-\w+ api-\w+$/);
  await deploy(system, "bare");
  await system.addRelease("bare", { spec: TESTED });
  assert.match((await convoy(system, "wait bare")).err, /helm.runTests has no effect, because no Pod or Job is a test/);
});

Deno.test("enabling the tests of a ReleaseSet runs them, and a failure holds the next step", async () => {
  await using system = await startVirtualSystem({ clusters: ["c1", "c2"] });
  await system.repository.commit({
    ...FILES,
    "web/templates/ns.yaml": namespace(),
    "web/values.yaml": "{app: v1, test: broken}",
  });
  await system.addRepository();
  const rollOut = async (settings: object, strategy: object = {}): Promise<CommandResult> => {
    const template = { spec: { source: { git: { repository: "apps", path: "web" } }, ...settings } };
    const spec = {
      clusters: { selector: {} },
      template,
      strategy: { steps: [{ upTo: 1, soak: "1s" }, { soak: "1s" }], ...strategy },
    };
    await system.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name: "web", namespace: NS },
      spec,
    });
    return await convoy(system, "wait releaseset/web");
  };
  const production = await system.cluster("c2").client();
  assert.equal((await rollOut({})).code, 0);
  const { code, err } = await rollOut(TESTED);
  assert.equal(code, 1);
  assert.match(err, /hook smoke \(Test\) failed/);
  assert.equal((await production.list(JOBS)).items.length, 0);
  await system.repository.commit({ "web/values.yaml": "{app: v1, test: ok}" });
  assert.equal((await convoy(system, "sync releaseset/web --wait")).code, 0);
  assert.equal((await production.list(JOBS)).items.length, 1);

  await rollOut(TESTED, { onFailure: "Rollback" });
  assert.doesNotMatch((await convoy(system, "logs web-c1")).err, /rollback/);
  const broken = await system.repository.commit({ "web/values.yaml": "{app: v2, test: broken}" });
  assert.equal((await convoy(system, "sync releaseset/web --wait")).code, 1);
  await system.until(
    "web-c1",
    ({ status }) => status!.history!.at(-1)!.result === "Succeeded",
    "the rollback",
    120_000,
  );
  assert.match(
    (await convoy(system, "logs web-c1")).err,
    /the rollback has removed its log.* pin the ReleaseSet's step/,
  );
  await convoy(system, `pin releaseset/web --step 1 --revision ${broken} --wait`);
  assert.match((await convoy(system, "logs web-c1")).err, /^Job\S* apps\/smoke: /);
});
