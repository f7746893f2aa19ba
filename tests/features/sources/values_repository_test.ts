/** A registry chart with values files from a GitRepository. */
import assert from "node:assert/strict";
import { join } from "node:path";
import {
  API_VERSION,
  GIT_REPOSITORIES,
  GRANTS,
  HELM_REGISTRIES,
  NAMESPACES,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import type { Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { configMap } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { condition, CONFIG_MAPS, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

/** The random value makes every repeated render start a rollout. */
const TEMPLATE = configMap("{{ .Release.Name }}", { color: "{{ .Values.color }}", salt: "{{ randAlpha 9 }}" }, NS);
const source = { chart: { registry: "charts", name: "web", version: "1.x" } };
const helm = {
  releaseName: "web",
  valuesRepository: "apps",
  valuesFiles: ["$values/web.yaml", "$values/extra.yaml"],
  ignoreMissingValuesFiles: true,
};

const apply = (system: System, { kind, ...resource }: Resource, name: string, spec: object, namespace = NS) =>
  system.apply({ kind, ...resource }, { apiVersion: API_VERSION, kind, metadata: { namespace, name }, spec });

async function publishChart(system: System, charts: ChartRepository): Promise<void> {
  await charts.add("web", "1.0.0", { "templates/a.yaml": TEMPLATE });
  await apply(system, HELM_REGISTRIES, "charts", { url: charts.url });
}

async function readColor(system: System, cluster = "c1"): Promise<string> {
  const target = await system.cluster(cluster).client();
  const { data } = await target.get<Unstructured>(CONFIG_MAPS, { namespace: NS, name: "web" }).finally(target.close);
  return (data as { color: string }).color;
}

Deno.test("only a commit that changes the values files rolls out, and sync, pin, wait and diff follow it", async () => {
  await using charts = await ChartRepository.start();
  await using system = await startVirtualSystem();
  const convoy = async (...args: string[]) => {
    const result = await runConvoy(system.ready.kubeconfig!, ...args);
    assert.equal(result.code, 0, `${args.join(" ")}: ${result.err}`);
    return result.out;
  };
  await publishChart(system, charts);
  const red = await system.repository.commit({ "web.yaml": "color: red" });
  await system.addRelease("web", { spec: { source, render: { helm } } });
  const isMissing = /GitRepository default\/apps not found: .* spec.render.helm.valuesRepository/;
  await system.until("web", (r) => isMissing.test(condition(r, "Applied")?.message ?? ""), "a missing repository");
  // Only a sync fetches the repository.
  await system.addRepository({ interval: "1h" });
  await system.untilRolledOut("web");
  assert.equal(await readColor(system), "red");

  const unrelated = await system.repository.commit({ "other.yaml": "color: green" });
  await convoy("sync", "web", "--wait");
  const { status } = await system.release("web");
  assert.equal(status!.source!.valuesRevision, `main@sha1:${unrelated}`);
  assert.deepEqual(status!.history!.map((row) => row.valuesRevision), [`main@sha1:${red}`]);

  const blue = await system.repository.commit({ "extra.yaml": "color: blue" });
  await convoy("sync", "web", "--wait");
  assert.equal(await readColor(system), "blue");
  await convoy("wait", "web", "--revision", blue);
  assert.match(
    await convoy("history", "web"),
    new RegExp(`values main@sha1:${red.slice(0, 7)} [^]*values main@sha1:${blue.slice(0, 7)} `),
  );
  assert.match(await convoy("status", "web"), new RegExp(`Values: +main@sha1:${blue}`));

  const chart = join(system.dir, "chart");
  await Deno.mkdir(join(chart, "templates"), { recursive: true });
  await Deno.writeTextFile(join(chart, "Chart.yaml"), "apiVersion: v2\nname: web\nversion: 1.0.0\n");
  await Deno.writeTextFile(join(chart, "templates/a.yaml"), TEMPLATE);
  await Deno.writeTextFile(join(system.dir, "web.yaml"), "color: pink");
  const diff = (...args: string[]) => runConvoy(system.ready.kubeconfig!, "diff", "web", "-f", chart, ...args);
  assert.match((await diff()).err, /--values-dir/);
  assert.match((await diff("--values-dir", system.dir)).out, /^\+ +color: pink/m);

  await convoy("pin", "web", "--revision", red.slice(0, 8));
  await system.until("web", (r) => r.status?.source?.valuesRevision === `main@sha1:${red}`, "the pinned commit");
  assert.equal(await readColor(system), "red");
});

Deno.test("a values commit needs a Grant, and reaches only the canary until the next step is approved", async () => {
  await using charts = await ChartRepository.start();
  await using system = await startVirtualSystem({ clusters: ["c1", "c2"] });
  await publishChart(system, charts);
  await system.repository.commit({ "web.yaml": "color: red" });
  await system.addRepository();
  await system.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "team" } });
  const key = { namespace: "team", name: "web" };
  const spec = { source: { namespace: NS, ...source }, render: { helm } };
  const grant = (isShared: boolean, ...urls: string[]) =>
    apply(system, GRANTS, "team", {
      namespaces: ["team"],
      clusters: { selector: {} },
      targetNamespaces: [NS],
      sources: [{ kind: "HelmRegistry", name: "charts" }, ...isShared ? [{ kind: "GitRepository", name: "apps" }] : []],
      sourceURLs: [charts.url, ...urls],
    });
  const untilDenied = (message: RegExp) =>
    eventually(
      async () => message.test(condition(await system.client.get<Release>(RELEASES, key), "Applied")?.message ?? ""),
      {
        timeout: 60_000,
        on: String(message),
      },
    );
  await grant(false);
  await apply(system, RELEASES, "web", { cluster: { namespace: NS, name: "c1" }, ...spec }, "team");
  await untilDenied(/No Grant allows namespace team to use GitRepository default\/apps/);
  await grant(true);
  await untilDenied(/does not allow the URL of GitRepository default\/apps/);
  await system.client.delete(RELEASES, key);
  await grant(true, system.repository.url);

  const untilSet = (reason: string, commit = "") =>
    eventually(async () => {
      const { status } = await system.client.get<ReleaseSet>(RELEASE_SETS, key);
      const isFetched = status?.sources?.some(({ revision }) => revision?.endsWith(commit));
      return isFetched && status?.conditions?.some((c) => c.reason === reason) ? status : undefined;
    }, { timeout: 60_000, every: 50, on: `the set reports ${reason}` });
  const approve = () =>
    system.client.raw({
      method: "POST",
      path: `/apis/${API_VERSION}/namespaces/team/releasesets/web/approve`,
      body: {},
    });
  const readColors = () => Promise.all([readColor(system), readColor(system, "c2")]);
  await apply(system, RELEASE_SETS, "web", {
    clusters: { namespace: NS, selector: {} },
    template: { spec },
    strategy: { steps: [{ clusters: { names: ["c1"] } }, { approval: "Required" }] },
  }, "team");
  await untilSet("WaitingForApproval");
  await approve();
  const { revision } = await untilSet("Succeeded");
  const unrelated = await system.repository.commit({ "other.yaml": "" });
  assert.equal((await untilSet("Succeeded", unrelated)).revision, revision);

  await untilSet("WaitingForApproval", await system.repository.commit({ "web.yaml": "color: blue" }));
  assert.deepEqual(await readColors(), ["blue", "red"]);
  const countRepositories = async () => (await system.client.list(GIT_REPOSITORIES)).items.length;
  assert.equal(await countRepositories(), 3, "the snapshot that c2 uses is retained");
  await approve();
  await untilSet("Succeeded");
  assert.deepEqual(await readColors(), ["blue", "blue"]);
  assert.equal(await countRepositories(), 3, "a rollback needs the previous snapshot");
});

Deno.test("under manual sync, the suggested command deploys the reviewed values and no later ones", async () => {
  await using charts = await ChartRepository.start();
  await using system = await startVirtualSystem();
  const convoy = (line: string) => runConvoy(system.ready.kubeconfig!, ...line.split(" "));
  const commit = (color: string) => system.repository.commit({ "web.yaml": `color: ${color}` });
  const setValues = (text: string) =>
    system.apply(CONFIG_MAPS, {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { namespace: NS, name: "values" },
      data: { "values.yaml": text },
    });
  /** Waits until the color is pending, and returns the command that both diff and status suggest. */
  const review = (color: string) =>
    eventually(async () => {
      const { out, err } = await convoy("diff web");
      const command = /sync web --revision \S+/.exec(err)?.[0];
      const isShown = command && new RegExp(`^\\+ +color: "?${color}`, "m").test(out);
      return isShown && (await convoy("status web")).out.includes(command) ? command : undefined;
    }, { timeout: 60_000, every: 50, on: `${color} to wait` });
  await publishChart(system, charts);
  await setValues("{}");
  await commit("red");
  await system.addRepository();
  const render = { helm: { ...helm, valuesFrom: [{ kind: "ConfigMap", name: "values" }] } };
  await system.addRelease("web", { spec: { source, render, syncPolicy: "Manual" } });
  const red = await review("red");
  const blueCommit = await commit("blue");
  const blue = await review("blue");
  assert.match((await convoy(red)).err, /is pending; review it/);
  await setValues("color: pink");
  const pink = await review("pink");
  assert.match((await convoy(blue)).err, /is pending; review it/);
  const synced = await convoy(`${pink} --wait`);
  assert.deepEqual([synced.code, await readColor(system)], [0, "pink"], synced.err);
  assert.doesNotMatch(synced.err, /warning/);

  await setValues("{}");
  await review("blue");
  const greenCommit = await commit("green");
  await review("green");
  await convoy(`sync web --revision ${blueCommit} --wait`);
  assert.equal(await readColor(system), "pink");
  const byCommit = await convoy(`sync web --revision ${greenCommit} --wait`);
  assert.deepEqual([byCommit.code, await readColor(system)], [0, "green"], byCommit.err);
  assert.match(byCommit.err, /warning: .* only one input/);
});
