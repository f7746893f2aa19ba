/** `status.versions` and the columns that show it, on a simulated cluster in virtual time. */
import assert from "node:assert/strict";
import { API_VERSION, type Release, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { formatRunningVersions, listStepVersions } from "../../../shared/api/state/mod.ts";
import { Simulation } from "../../harness/simulation.ts";
import { eventually } from "../../support/base/mod.ts";
import { deployment, namespace } from "../../harness/manifests.ts";
import {
  files,
  getRelease,
  MINUTE,
  requestAction,
  SPEC as DEFAULT_SPEC,
  startWithRelease,
} from "../../harness/simulated_release.ts";
import { APPROVED_PROD, CANARY, Incident } from "../promotion/incident.ts";

const SPEC = { ...DEFAULT_SPEC, timeout: "30s" };

const web = (tag: string): Record<string, string> => ({ web: deployment("web", { image: `example.com/web:${tag}` }) });

/** Returns a cell of `kubectl get releases -o wide` once Convoy is idle. */
async function readCell(simulation: Simulation, column = "Version", idleMs = MINUTE): Promise<unknown> {
  await simulation.runUntilIdle(idleMs);
  const { columnDefinitions, rows } = await simulation.client.raw<
    { columnDefinitions: { name: string }[]; rows: { cells: unknown[] }[] }
  >({
    method: "GET",
    path: `/apis/${API_VERSION}/namespaces/default/releases`,
    accept: "application/json;as=Table;v=v1;g=meta.k8s.io",
  });
  return rows[0]!.cells[columnDefinitions.findIndex(({ name }) => name === column)];
}

function hotfix(tag: string): object {
  const jsonPatch = [{
    op: "replace",
    path: "/spec/template/spec/containers/0/image",
    value: `example.com/web:${tag}`,
  }];
  return { mutations: [{ name: "hotfix", target: { group: "apps", kind: "Deployment" }, jsonPatch }] };
}

Deno.test("a version counts as running only after its rollout has succeeded", async () => {
  await using simulation = await startWithRelease(web("1.1"), SPEC);
  const { status } = await getRelease(simulation);
  assert.deepEqual(status!.versions, { running: { renderRef: status!.renderRef, images: ["example.com/web:1.1"] } });
  assert.equal(await readCell(simulation), "web:1.1");

  await simulation.applyRelease({ ...SPEC, suspend: true });
  await simulation.push(files(web("broken")));
  assert.equal(await readCell(simulation), "web:1.1", "a held revision");
  await simulation.applyRelease(SPEC);
  assert.equal(await readCell(simulation), "web:1.1 -> web:broken (failed)");
  assert.equal(await readCell(simulation, "Images"), "example.com/web:1.1 -> example.com/web:broken (failed)");

  await simulation.applyRelease({ ...SPEC, ...hotfix("1.2-fix") });
  assert.equal(await readCell(simulation), "web:1.2-fix");
  await simulation.applyRelease({ ...SPEC, pin: { renderRef: status!.renderRef } });
  assert.equal(await readCell(simulation), "web:1.1", "a rollback");
  await simulation.push(files(web("1.3")));
  assert.equal(await readCell(simulation), "web:1.1", "a pin");
  await simulation.applyRelease(SPEC);
  assert.equal(await readCell(simulation), "web:1.3");

  // Every stored status names a running version only with the result of its rollout.
  const seen: string[] = [];
  await simulation.push(files(web("1.4")));
  for (let i = 0; i < 40; i++) {
    await simulation.runFor(250);
    const { versions, history } = (await getRelease(simulation)).status!;
    seen.push(`${history!.at(-1)!.result} ${versions!.running!.images} ${versions!.rollout?.images ?? "-"}`);
  }
  assert.deepEqual([...new Set(seen)].slice(-2), [
    "Progressing example.com/web:1.3 example.com/web:1.4",
    "Succeeded example.com/web:1.4 -",
  ]);
});

Deno.test("a stopped or retired Release has no running version, and an observing one has that of the cluster", async () => {
  await using simulation = await startWithRelease(web("1.1"), SPEC);
  await requestAction(simulation, "Suspend");
  assert.equal(await readCell(simulation), "web:1.1 (stopped)");
  await simulation.push(files(web("broken")));
  assert.equal(await readCell(simulation), "web:broken (stopped)");
  await requestAction(simulation, "Resume");
  assert.equal(await readCell(simulation), "web:broken (failed)");
  await simulation.push(files(web("1.2")));
  assert.equal(await readCell(simulation), "web:1.2");
  await requestAction(simulation, "Retire");
  assert.equal(await readCell(simulation), null);
  await requestAction(simulation, "Resume");
  assert.equal(await readCell(simulation), "web:1.2");
  await simulation.applyRelease({ ...SPEC, observeOnly: true });
  assert.equal(await readCell(simulation), "web:1.2");
  await simulation.applyRelease(SPEC);
  assert.equal(await readCell(simulation), "web:1.2");
});

Deno.test("an automatic rollback returns to the earlier version, and the list of images is bounded", async () => {
  const many = Object.fromEntries(
    Array.from({ length: 52 }, (_, i) => [`x${i}`, deployment(`x${i}`, { image: `x${i}:1` })]),
  );
  await using simulation = await startWithRelease({ ...web("1.1"), ...many }, {
    ...SPEC,
    remediation: { rollback: true },
  });
  await simulation.push(files({ ...web("broken"), ...many }));
  assert.match(String(await readCell(simulation)), /^web:1\.1,x\d+:1,x\d+:1,\+50$/);
  const { versions, history } = (await getRelease(simulation)).status!;
  assert.equal(history!.at(-1)!.action, "Rollback");
  assert.deepEqual([versions!.running!.images!.length, versions!.running!.omittedImages], [50, 3]);
});

Deno.test("a step with more images than it records has those that changed first, and counts the others", async () => {
  await using incident = await Incident.start({ steps: [CANARY, APPROVED_PROD] });
  async function commit(tags: Record<number, string>): Promise<string> {
    const containers = Array.from({ length: 24 }, (_, i) => `{name: c${i}, image: "s${i}:${tags[i] ?? 1}"}`);
    const manifest = deployment("web", { namespace: "default" })
      .replace(/containers: .*\]/, `containers: [${containers}]`);
    await incident.commitFiles({ "a/web.yaml": manifest });
    await incident.system.advance(150);
    const set = await incident.system.read();
    return formatRunningVersions(set, set.status!.steps![0]!);
  }
  await commit({});
  assert.match(await commit({ 23: "2" }), /^s23:2, /);
  assert.match(await commit({ 23: "2", 11: "2" }), /^s11:2, s23:2, /);
  const set = await incident.system.read();
  const { revision, versions } = set.status!.steps![0]!;
  assert.equal(listStepVersions(set, 1, revision)[0], "s11:2");
  assert.deepEqual([versions!.running.length, versions!.omitted], [10, 14]);
  assert.match(await commit({ 23: "2", 11: "2", 15: "broken" }), /^s15:1, .* -> s15:broken \(failed\)$/);
});

/** Helm runs in real time, so an idle simulation may still be rendering. */
async function untilCell(simulation: Simulation, column: string, expected: string): Promise<void> {
  await eventually(async () => {
    await simulation.runFor(500);
    assert.equal(await readCell(simulation, column, 0), expected);
    return true;
  }, { timeout: 60_000 });
}

function chart(version: string, tag: string): Record<string, string> {
  return {
    "shop/Chart.yaml": `apiVersion: v2\nname: shop\nversion: ${version}\nappVersion: "${tag}"\n`,
    "shop/values.yaml": "repository: team/web\nproxyTag: '9'\n",
    "shop/templates/namespace.yaml": namespace(),
    "shop/templates/a.yaml": deployment("a", {
      image: "{{ .Values.registry }}/{{ .Values.repository }}:v{{ .Chart.AppVersion }}",
    }),
    "shop/templates/b.yaml": deployment("b", { image: "proxy:{{ .Values.proxyTag }}" }),
    "shop/templates/c.yaml": deployment("c", { image: "job:{{ .Values.password | sha1sum }}" }),
  };
}

Deno.test("versions name the chart and hide what comes from a Secret, also for a pinned Render", async () => {
  await using simulation = await Simulation.start();
  const values = "registry: private.example.com\nproxyTag: '7'\npassword: hunter2hunter2\n";
  await simulation.apply(SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "values", namespace: "default" },
    data: { "values.yaml": btoa(values) },
  });
  const spec = { ...DEFAULT_SPEC, render: { helm: { valuesFrom: [{ kind: "Secret", name: "values" }] } } };
  await simulation.push(chart("0.1.0", "1.1"));
  await simulation.applyRelease(spec);
  const images = (tag: string): string => `[redacted]/team/web:v${tag},proxy:[redacted],job:[redacted]`;
  await untilCell(simulation, "Images", images("1.1"));
  assert.equal(await readCell(simulation), "shop-0.1.0,web:v1.1,proxy:[redacted],+1");
  const { renderRef } = (await getRelease(simulation)).status!;

  // The new version renders the same objects, so it starts no rollout.
  await simulation.push(chart("0.1.1", "1.1"));
  await untilCell(simulation, "Chart", "shop-0.1.1");
  await simulation.push(chart("0.2.0", "1.2"));
  await untilCell(simulation, "Images", images("1.2"));
  simulation.kill("manager");
  await simulation.applyRelease({ ...DEFAULT_SPEC, pin: { renderRef } });
  await untilCell(simulation, "Images", images("1.1"));
  await untilCell(simulation, "Chart", "shop-0.1.1");
  const stored = await simulation.client.get<Release>(RELEASES, { namespace: "default", name: "shop" });
  assert.doesNotMatch(JSON.stringify(stored.status), /private|hunter/);
});
