/** Plans changes to the gates, clusters and source of a pipeline that is managed from Git. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  type Cluster,
  CLUSTERS,
  GIT_REPOSITORIES,
  RELEASE_SETS,
  type ReleaseSet,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { formatPlanText, type PlanVerdict } from "../../../shared/api/plan/mod.ts";
import { childRelease } from "../../harness/fixtures/plan_apps.ts";
import { mergeChange, planChange } from "../../harness/fixtures/plans.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { NS, type System, targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { eventually } from "../../support/base/mod.ts";
import { OWNER_ANNOTATION } from "../../../shared/cluster/target/mod.ts";

type Files = Record<string, string>;

const on = (...names: string[]) => ({ clusters: { names } });
const STAGING = { name: "staging", ...on("c1"), soak: "2s" };
const OPEN = { name: "prod", ...on("c2") };
const PROD = { ...OPEN, approval: "Required" };
const app = (version: number): Files => ({
  "web/a.yaml": deployment("web", { namespace: NS, image: `web:${version}` }),
});

function manifest(kind: string, name: string, spec: object): Files {
  return { [`hub/${name}.yaml`]: JSON.stringify({ apiVersion: API_VERSION, kind, metadata: { name }, spec }) };
}

function pipeline(steps: object[], spec: object = {}, strategy: object = {}, settings: object = {}): Files {
  const template = { spec: { source: { git: { repository: "apps", path: "web" } }, ...settings } };
  return manifest("ReleaseSet", "web", { ...on("c1", "c2"), template, strategy: { steps, ...strategy }, ...spec });
}

async function run(system: System, command: string): Promise<string> {
  const { code, out, err } = await runConvoy(system.ready.kubeconfig!, ...command.split(" "));
  assert.equal(code, 0, err);
  return `${err}\n${out}`;
}

async function start(files: Files): Promise<System> {
  const system = await startVirtualSystem({ clusters: ["c1", "c2"] });
  await system.repository.commit({ ...app(1), ...files });
  await system.addRepository();
  const body = { metadata: { annotations: { [OWNER_ANNOTATION]: `${NS}/fleet` } } };
  await system.client.patch(GIT_REPOSITORIES, { namespace: NS, name: "apps" }, { type: "merge", body });
  await system.client.patch(CLUSTERS, { namespace: NS, name: "c1" }, { type: "merge", body });
  await run(system, `bootstrap --git ${system.repository.url} --branch main --path hub -n ${NS}`);
  return system;
}

/** The role that `bootstrap` gives the root does not include pins. */
async function allowPins(system: System): Promise<void> {
  const apiGroup = "rbac.authorization.k8s.io";
  await system.apply(targetResource(apiGroup, "v1", "rolebindings", "RoleBinding"), {
    apiVersion: `${apiGroup}/v1`,
    kind: "RoleBinding",
    metadata: { namespace: NS, name: "pins" },
    roleRef: { apiGroup, kind: "ClusterRole", name: "edit" },
    subjects: [{ kind: "ServiceAccount", namespace: NS, name: "convoy-gitops" }],
  });
}

function untilSet(system: System, reason: string, generation = 1): Promise<unknown> {
  return eventually(async () => {
    const { items: [set] } = await system.client.list<ReleaseSet>(RELEASE_SETS);
    return set?.status?.conditions?.some((found) => found.reason === reason && found.observedGeneration! >= generation);
  }, { on: reason, timeout: 120_000 });
}

async function plan(system: System, files: Files, verdict: PlanVerdict = "Passed"): Promise<string> {
  const report = await planChange(system, files);
  const text = formatPlanText(report);
  assert.equal(report.plan.status!.verdict, verdict, text);
  return text;
}

Deno.test("a plan shows the waiting revision that an edit of a set lets through", async (t) => {
  await using system = await start(pipeline([STAGING, PROD]));
  await untilSet(system, "WaitingForApproval");
  await t.step("a first installation", async () => {
    assert.match(await plan(system, pipeline([STAGING, OPEN])), /^1 Release changes: 1 unblocked rollout[^]*installed/);
  });
  await run(system, "approve web --wait");
  assert.match(await plan(system, pipeline([STAGING, OPEN])), /^Objects in the hub change\./);
  const deployed = await system.repository.head();
  const head = await system.repository.commit(app(2));
  await system.repository.commit({ "README.md": "Text" }, "Merge docs");
  await untilSet(system, "WaitingForApproval");

  await t.step("the approval names the range of its commits", async () => {
    const range = `Commits: +${head.slice(0, 7)} .*\nReplaces: .*${deployed.slice(0, 7)}`;
    assert.match(await run(system, "approve web --dry-run"), new RegExp(range));
  });
  await t.step("the approval remains", async () => {
    const files = pipeline([{ ...STAGING, soak: "1s" }, { ...PROD, name: "production" }]);
    assert.match(await plan(system, files), /^Objects in the hub change\./);
  });
  const expectLifted = (hold: string, files: Files) =>
    t.step(hold, async () => {
      const text = await plan(system, files);
      assert.match(text, /^1 Release changes: 1 unblocked rollout, 1 restart\./);
      assert.match(text, new RegExp(`lets through:\n  web on c2\n.*${hold}[^]*1 -> (web:)?2[^]*\\+.*image: web:2`));
    });
  await expectLifted("approval of step 2", pipeline([STAGING, OPEN]));
  await expectLifted("rollout on c1", pipeline([{ ...STAGING, ...on("c2") }, { ...PROD, ...on("c1") }]));
  await expectLifted("commits: Follow", pipeline([STAGING, PROD], {}, { commits: "Follow" }));

  const windows = [{ schedule: "0 0 29 2 *", duration: "1m" }];
  await system.repository.commit(pipeline([{ ...STAGING, soak: "1h" }, OPEN], { suspend: true }, { windows }));
  await untilSet(system, "Suspended");
  await expectLifted("pause.*windows.*soak period of step 1", pipeline([STAGING, OPEN]));
  const { releases } = await planChange(system, pipeline([STAGING, OPEN]));
  await mergeChange(system);
  await untilSet(system, "Succeeded", 3);
  await system.until("web-c2", ({ status }) => status?.renderRef === releases.at(-1)!.renderRef, "the planned Render");
});

Deno.test("a plan shows a waiting revision that changes only settings, and names each lifted gate", async (t) => {
  await using system = await start(pipeline([STAGING, OPEN]));
  await untilSet(system, "Succeeded");
  const { status } = await system.client.get<ReleaseSet>(RELEASE_SETS, { namespace: NS, name: "web" });
  const check = { http: { secretRef: { name: "missing" } }, pass: "body.passes" };
  const staging = { ...STAGING, checks: [{ ...check, name: "errors" }] };
  const prod = { ...OPEN, checks: [{ ...check, name: "ticket", when: "Before" }] };
  const edit = (first: object, last: object, strategy: object = {}, spec: object = {}): Files =>
    pipeline([first, on("c1"), last], spec, { onChange: "Queue", ...strategy }, { timeout: "9m" });
  await system.repository.commit(edit(staging, prod));
  await system.until("web-c1", ({ spec }) => spec.timeout === "9m", "the new setting");

  const rows: Record<string, Files> = {
    "the check errors of step 1 (staging)": edit(STAGING, prod),
    "the check ticket of step 3 (prod)": edit(staging, OPEN),
    "the success of earlier steps": edit(staging, prod, { onFailure: "Continue" }),
    "older revisions (onChange: Queue)": edit(staging, prod, { onChange: "Restart" }),
  };
  for (const [hold, files] of Object.entries(rows)) {
    await t.step(hold, async () => {
      const { releases } = await planChange(system, files);
      const members = releases.filter(({ name }) => name !== "fleet");
      assert.deepEqual(members.map(({ name, consequences }) => [name, consequences]), [["web-c2", [
        { type: "Unblock", message: `It no longer waits for ${hold}` },
        { type: "Note", message: "Waiting settings: spec.timeout" },
      ]]]);
    });
  }
  await t.step("the change also reverts the setting", async () => {
    assert.doesNotMatch(await plan(system, pipeline([STAGING, OPEN])), /lets through:[^:]*web on c2/);
  });
  await t.step("a manifest cannot set a pin", async () => {
    const pins = [{ step: 3, revision: status!.revision }];
    assert.doesNotMatch(await plan(system, edit(STAGING, OPEN, {}, { pins })), /has a pin/);
  });
  const moved = edit({ ...STAGING, ...on("c1", "c2") }, OPEN);
  await t.step("a cluster moves ahead of a pinned step", async () => {
    await run(system, `pin releaseset/web --step 2 --revision ${status!.revision}`);
    assert.match(await plan(system, moved), /no longer waits for the pin of a step/);
  });
  await t.step("a pinned step keeps its own cluster", async () => {
    await run(system, `pin releaseset/web --step 3 --revision ${status!.revision}`);
    assert.doesNotMatch(await plan(system, moved), /unblocked/);
  });
  await run(system, "unpin releaseset/web --step 3");
  await mergeChange(system);
  await system.until("web-c2", ({ spec }) => spec.timeout === "9m", "the setting that has waited");
});

Deno.test("a plan shows the waiting revision that an edit of a Release lets through", async (t) => {
  const child = (spec: object = {}): Files => ({ "hub/web.yaml": childRelease("web", spec) });
  await using system = await start(child());
  await allowPins(system);
  await run(system, "wait fleet");
  async function hold(spec: object, files: Files = {}): Promise<void> {
    const { generation } = (await system.release("web")).metadata;
    await system.repository.commit({ ...child(spec), ...files });
    await system.until("web", ({ status }) => status!.observedGeneration! > generation!, "the hold");
  }
  await t.step("nothing waits", async () => {
    await hold({ suspend: true });
    assert.doesNotMatch(await plan(system, child()), /unblocked/);
  });
  await t.step("only a setting waits", async () => {
    const settings = { adoptManagers: ["kubectl"] };
    await hold({ suspend: true, ...settings });
    assert.match(await plan(system, child(settings)), /1 unblocked rollout/);
  });
  const { renderRef } = (await system.release("web")).status!;
  const rows: Record<string, object> = {
    "is paused": { suspend: true },
    "is pinned": { pin: { renderRef, reason: "incident" } },
    "waits for a sync": { syncPolicy: "Manual" },
  };
  for (const [cause, spec] of Object.entries(rows)) {
    await t.step(cause, async () => {
      await hold(spec, app(2));
      assert.match(await plan(system, child()), new RegExp(`1 unblocked rollout[^]*${cause}[^]*1 -> (web:)?2`));
    });
  }
  assert.doesNotMatch(await plan(system, child({ syncPolicy: "Manual", timeout: "9m" })), /unblocked/);
});

Deno.test("a plan shows what waits for a Cluster, and only the versions if it has Secret inputs", async () => {
  const cluster = (spec: object = {}): Files =>
    manifest("Cluster", "c1", { kubeconfigSecretRef: { name: "c1-kubeconfig" }, ...spec });
  const render = { substitute: { variablesFrom: [{ kind: "Secret", name: "login" }] } };
  await using system = await start(cluster());
  const metadata = { namespace: NS, name: "login" };
  await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: { PASSWORD: "wombat-1234" } });
  await system.repository.commit({
    "hub/web.yaml": childRelease("web", { render }),
    "web/b.yaml": configMap("b", { password: "${PASSWORD}" }, NS),
  });
  await run(system, "sync fleet --wait");
  const expiresAt = new Date(Date.now() + 86_400_000).toISOString();
  await system.repository.commit(cluster({ freeze: { reason: "sale", expiresAt } }));
  await system.until("web", ({ status }) => status?.freeze !== undefined, "the freeze");
  await system.repository.commit(app(2));
  await system.until("web", ({ status }) => status?.next !== undefined, "the pending Render");
  const text = formatPlanText(await planChange(system, cluster()));
  assert.match(text, /1 unblocked rollout[^]*freeze of its Cluster[^]*Images:/);
  assert.doesNotMatch(text, /wombat|Not deployed immediately|=== web/);

  await system.repository.commit(cluster({ suspend: true }));
  await eventually(async () => (await system.client.get<Cluster>(CLUSTERS, { ...metadata, name: "c1" })).spec.suspend);
  assert.match(await plan(system, cluster(), "PassedWithNotes"), /resumes Cluster default.c1/);
});

Deno.test("a mistyped cluster or branch fails the check, and skips no approval", async (t) => {
  await using system = await start(pipeline([STAGING, PROD]));
  await untilSet(system, "WaitingForApproval");
  const stepTypo = pipeline([STAGING, { ...PROD, ...on("c9") }]);
  const third = pipeline([STAGING, PROD], on("c1", "c2", "c3"));
  const source = { url: system.repository.url, ref: { branch: "mian" } };
  const faults: Record<string, Files> = {
    "Cluster c3 does not exist": third,
    "step 2 .prod. names Cluster c9": stepTypo,
    "step 1 .staging. names Cluster c9": pipeline([{ ...STAGING, ...on("c1", "c9") }, PROD]),
    "step 1 selects no cluster": pipeline([{ clusters: { selector: { matchLabels: { a: "b" } } } }, PROD]),
    "does not have .*mian": manifest("GitRepository", "apps", source),
  };
  for (const [message, files] of Object.entries(faults)) {
    await t.step(message, async () => assert.match(await plan(system, files, "Failed"), new RegExp(message)));
  }
  const cluster = manifest("Cluster", "c3", { kubeconfigSecretRef: { name: "c3" } });
  await plan(system, { ...third, ...cluster }, "PassedWithNotes");

  await system.repository.commit(stepTypo);
  await untilSet(system, "WaitingForApproval", 2);
  await run(system, "approve web");
  await untilSet(system, "WaitingForClusters");
  await assert.rejects(system.release("web-c2"), /not found/);
  assert.match(await plan(system, app(2)), /Not deployed immediately:\s+web on c2[^]*selects no cluster/);
});
