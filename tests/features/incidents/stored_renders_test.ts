/** A set returns a cluster to the Render that ran there, which needs only the store and the cluster. */
import assert from "node:assert/strict";
import { join } from "node:path";
import {
  CONFIG_MAPS,
  HELM_REGISTRIES,
  type Release,
  RELEASES,
  type Secret,
  SECRETS,
  SET_RENDERS,
} from "../../../shared/api/mod.ts";
import { type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { APPROVAL, type Files, OnCall, testIncident, version } from "./on_call.ts";

const namespace = "default";
const QUICK = { staging: { soak: "2s" }, prod: APPROVAL };
const ROLLBACK = "rollback web --step prod --wait";

/** The Git host refuses every fetch, and the controllers start again without their artifacts. */
async function loseSources(fleet: SimulatedFleet, whileDown?: () => Promise<void>): Promise<void> {
  fleet.platform.sources.setDown!(true);
  fleet.convoy.killProcess("manager");
  await fleet.platform.settle();
  await whileDown?.();
  await Deno.remove(join(fleet.platform.dir, "manager"), { recursive: true });
  fleet.convoy.awaitsArtifacts = true;
  fleet.convoy.startProcess("manager");
  await fleet.run(20);
}

function getProd(fleet: SimulatedFleet): Promise<Release> {
  return fleet.convoy.client.get<Release>(RELEASES, { namespace, name: "web-c2" });
}

/** The chart copies the ConfigMap `zone` and the Secret `login` from the cluster. */
function chart(tag: string): Files {
  const read = (kind: string, name: string): string =>
    `{{ dig "data" "value" "bm9uZQ==" (lookup "v1" "${kind}" "default" "${name}") }}`;
  return {
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    ...version(tag, "web/templates"),
    "web/templates/copy.yaml": versioned("copy", "ZONE").replace("ZONE", read("ConfigMap", "zone")),
    "web/templates/login.yaml": `apiVersion: v1\nkind: Secret\nmetadata: {name: login, namespace: default}\n` +
      `data: {value: ${read("Secret", "login")}}`,
  };
}

function setOnProd(fleet: SimulatedFleet, resource: typeof SECRETS, name: string, value: string): Promise<unknown> {
  const object = { apiVersion: "v1", kind: resource.kind, metadata: { namespace, name }, data: { value } };
  return fleet.platform.clusters["c2"]!.client.apply(resource, object, { fieldManager: "operator", force: true });
}

const FORMATS: Record<string, (tag: string) => Files> = {
  "plain files": version,
  Kustomize: (tag) => ({ ...version(tag), "web/kustomization.yaml": "resources: [app.yaml]" }),
  Helm: chart,
};

for (const [format, files] of Object.entries(FORMATS)) {
  testIncident(
    `a set of ${format} is rolled back without its source, and stays so`,
    { ...QUICK, files: files("1"), template: { drift: { mode: "Correct" } } },
    async (team, fleet) => {
      await team.ship(files("2"));
      await loseSources(fleet);
      assert.deepEqual((await fleet.getSet("web")).status!.steps!.map(({ state }) => state), ["Done", "Done"]);
      assert.doesNotMatch(await team.run("get releasesets"), /Failing/);
      assert.match(await team.rollBackAnyway("web --step prod", "--dry-run"), /^\+ +- image: web:1/m);
      assert.match(await fleet.output("status"), /1 ReleaseSet: web\n {2}Next: convoy status releaseset\/web/);
      assert.doesNotMatch(await fleet.output("status"), /GitRepositories|GitRepository apps-/);
      await team.follow("rollback");
      await team.run(`wait web-c2`);
      await team.expect("2 1");
      assert.equal((await getProd(fleet)).status!.history!.at(-1)!.action, "Rollback");

      await loseSources(fleet);
      await fleet.platform.clusters["c2"]!.client.delete(CONFIG_MAPS, { namespace, name: "web" });
      await team.run("restart web-c2 --wait");
      await team.run("sync web-c2 --no-fetch --wait");
      await team.expect("2 1", 5);
      assert.match(await fleet.describe(RELEASES, "web-c2", "Applied"), /^Applied/);

      fleet.platform.sources.setDown!(false);
      await team.run("unpin releaseset/web");
      await team.expect("2 1", 30);
      await team.ship(files("3"));
      await team.expect("3 3");
    },
  );
}

testIncident(
  "a rollback applies what ran, and a sync renders again",
  { ...QUICK, files: chart("1") },
  async (team, fleet) => {
    await setOnProd(fleet, CONFIG_MAPS, "zone", "west");
    await team.ship(chart("2"));
    await fleet.expect({ copy: "bm9uZQ== west" });
    await team.run(ROLLBACK);
    await fleet.expect({ web: "2 1", copy: "bm9uZQ== bm9uZQ==" }, 30);
    await team.run("sync web-c2 --no-fetch --wait");
    await fleet.expect({ web: "2 1", copy: "bm9uZQ== west" }, 10);
  },
);

testIncident(
  "a password that the chart reads from the cluster stays",
  { ...QUICK, files: chart("1") },
  async (team, fleet) => {
    const rotated = btoa("rotated");
    const expectPassword = async (value: string): Promise<void> => {
      await fleet.run(20);
      const secret = await fleet.platform.clusters["c2"]!.client.get<Secret>(SECRETS, { namespace, name: "login" });
      assert.deepEqual(secret.data, { value });
    };
    await setOnProd(fleet, SECRETS, "login", rotated);
    const second = await team.ship(chart("2"));
    await team.run(ROLLBACK);
    await team.expect("2 1");
    await expectPassword(rotated);
    await setOnProd(fleet, SECRETS, "login", btoa("again"));
    await team.run(`pin releaseset/web --step prod --revision ${second} --wait`);
    await team.expect("2 2");
    await expectPassword(btoa("again"));
    await team.run("restart web-c2 --wait");
    await expectPassword(btoa("again"));
    assert.match(await fleet.describe(RELEASES, "web-c2", "InSync"), /^InSync/);
  },
);

testIncident("two rollbacks and their reversal outlast the retention limit", {
  ...QUICK,
  template: { retentionPolicy: { count: 1 } },
}, async (team, fleet) => {
  await team.ship(version("2"));
  await team.ship({ "web/app.yaml": `# A comment\n${version("2")["web/app.yaml"]}` });
  const third = await team.ship(version("3"));
  await loseSources(fleet);
  await team.rollBackAnyway("web --step prod");
  await team.expect("3 2");
  await team.run("wait web-c2");
  await team.rollBackAnyway("web --step prod");
  await team.expect("3 1");
  await team.run(`pin releaseset/web --step prod --revision ${third} --wait`);
  await team.expect("3 3");
  assert.equal((await getProd(fleet)).status!.history!.at(-1)!.action, "Upgrade");
  await team.rollBackAnyway("web");
  await team.expect("2 1");
});

testIncident("the last pass outlasts any number of failed revisions", {
  ...QUICK,
  strategy: { onFailure: "Stop", onChange: "Restart" },
  staging: { soak: "10m" },
  template: { retentionPolicy: { count: 1 } },
}, async (team, fleet) => {
  for (let tag = 2; tag < 12; tag++) await team.push(version(`${tag}`));
  await team.expect("11 1");
  const { status } = await fleet.convoy.client.get<Release>(RELEASES, { namespace, name: "web-c1" });
  assert.ok(status!.renders!.length < 9, "the Renders of revisions that the set has dropped are deleted");
  await loseSources(fleet);
  await team.rollBackAnyway("web --step staging");
  await team.expect("1 1");
});

testIncident("an automatic rollback needs no source", {}, async (team, fleet) => {
  await team.push(version("2-crash-30s"));
  await team.expect("2-crash-30s 1");
  await loseSources(fleet);
  await team.expect("1 1");
  await fleet.until(() => fleet.output("status releaseset/web"), /Returned to/);
});

testIncident(
  "a rollback needs no source on a frozen Cluster, or for a Release of 0.4.0",
  QUICK,
  async (team, fleet) => {
    await team.ship(version("2"));
    const body = { metadata: { annotations: { [SET_RENDERS]: null } } };
    await fleet.convoy.client.patch(RELEASES, { namespace, name: "web-c2" }, { type: "merge", body });
    await team.run("pause cluster/c2 --freeze --for 1h --reason sale");
    await loseSources(fleet, async () => {
      const release = await getProd(fleet);
      for (const row of release.status!.renders!) delete row.renderedSpec;
      await fleet.convoy.client.update(RELEASES, release, { subresource: "status" });
    });
    assert.match(await fleet.describe(RELEASES, "web-c2", "Applied"), /^Applied/);
    await team.rollBackAnyway("web --step prod", "--wait --override-freeze outage");
    await team.expect("2 1");
  },
);

testIncident("a setting that a user has added to a Release outlasts a rollback", QUICK, async (team, fleet) => {
  await team.ship(version("2"));
  const body = { spec: { render: { kustomize: { labels: [{ pairs: { tier: "gold" } }] } } } };
  await fleet.convoy.client.patch(RELEASES, { namespace, name: "web-c2" }, { type: "merge", body });
  await team.run(ROLLBACK);
  await team.expect("2 1");
  const { metadata } = await fleet.platform.clusters["c2"]!.client.get(CONFIG_MAPS, { namespace, name: "web" });
  assert.equal(metadata.labels?.["tier"], "gold");
});

testIncident("a failed source is reported where a new Render needs it", QUICK, async (team, fleet) => {
  await loseSources(fleet);
  const body = { spec: { render: { targetNamespace: "other" } } };
  await fleet.convoy.client.patch(RELEASES, { namespace, name: "web-c2" }, { type: "merge", body });
  await fleet.until(() => fleet.describe(RELEASES, "web-c2", "Applied"), /^SourceFailed/);
  assert.match(await fleet.describe(RELEASES, "web-c1", "Applied"), /^Applied/);
  assert.match(await fleet.output("status web-c1"), /connection was refused/);
  await team.expect("1 1");
});

testIncident("the return from a pin needs no source", {
  strategy: { onChange: "Restart", steps: [{ name: "prod", clusters: { names: ["c1", "c2"] }, soak: "2s" }] },
}, async (team, fleet) => {
  await team.run(`wait releaseset/web --revision ${await team.push(version("2"))}`);
  await team.run("pause cluster/c2 --freeze --for 2m --reason sale");
  await loseSources(fleet);
  await team.rollBackAnyway("web --step prod", "");
  await team.expect("1 2");
  await team.run("unpin releaseset/web");
  await team.expect("1 2", 30);
  await team.expect("1 1");
});

testFleet(
  "a chart is rolled back without its registry and the ConfigMap of its values",
  {},
  async (fleet) => {
    const team = new OnCall(fleet);
    const { sources } = fleet.platform;
    const publish = (patch: string): Promise<void> =>
      sources.publishChart("web", `1.0.${patch}`, {
        "Chart.yaml": `{apiVersion: v2, name: web, version: 1.0.${patch}}`,
        "templates/web.yaml": versioned("web", `${patch}{{ .Values.suffix }}`),
      });
    await publish("1");
    await fleet.apply(HELM_REGISTRIES, "charts", { spec: sources.specs.chart });
    await fleet.apply(CONFIG_MAPS, "values", { data: { "values.yaml": "suffix: a" } });
    await fleet.applySet("web", {
      source: { chart: { registry: "charts", name: "web", version: "1.x" } },
      render: { helm: { valuesFrom: [{ kind: "ConfigMap", name: "values" }] } },
    });
    await team.expect("1a 1a", 20);
    await publish("2");
    await team.expect("2a 2a", 20);
    await loseSources(
      fleet,
      async () => void await fleet.convoy.client.delete(CONFIG_MAPS, { namespace, name: "values" }),
    );
    await team.run("rollback web --wait");
    await team.expect("1a 1a");
  },
  undefined,
  true,
);
