/** A commit that changes a ConfigMap has the result of the Releases and sets that read their values from it. */
import assert from "node:assert/strict";
import { inGit, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import { CHART, IN_HUB, onCluster, reading, set, sibling, SLOW } from "./values_fixtures.ts";
import {
  app,
  BROKEN,
  canary,
  type Case,
  child,
  FILES,
  type Files,
  inOther,
  installRoot,
  manifest,
  notes,
  PASSED,
  testCommitCases,
} from "./commit_cases.ts";

const overrides = [{ configMap: { name: "values", as: "HelmValues", optional: true } }];

/** The files, and the folder that has the ConfigMap. */
const READERS: Record<string, [Files, string]> = {
  "a sibling": [{ ...IN_HUB, ...child("chart", reading(inGit("chart"))) }, "config"],
  "a chart of another source": [child("chart", reading(inOther("chart"))), "hub"],
  "a chart on the same cluster": [
    { ...sibling({}), ...child("chart", reading(inOther("chart"), { clusterNamespace: "default" })) },
    "config",
  ],
  "a set": [{ ...IN_HUB, ...set(reading(inGit("chart"))) }, "config"],
  "a set of another source": [set(reading(inOther("chart"))), "hub"],
  "a set that reads its clusters": [{
    ...sibling({}),
    ...set(reading(inOther("chart"), { clusterNamespace: "default" })),
  }, "config"],
  "a set's override": [set(inOther("chart"), { overrides }), "hub"],
};

for (const [reader, [setup, folder]] of Object.entries(READERS)) {
  const values = (version?: string): Files => ({
    [`${folder}/values.yaml`]: version &&
      JSON.stringify({ ...JSON.parse(versioned("values", "")), data: { c1: `version: ${version}` } }),
  });
  const absent = { files: { ...CHART, ...setup }, other: CHART, isLive: true, pause: 0 };
  const present = { ...absent, files: { ...absent.files, ...values("one") } };
  const fails = { expected: /error: .*chart/, isGreen: false };
  const passes = (version: string) => ({ expected: PASSED, isGreen: true, deployed: { chart: `${version} -` } });
  const late = { ...present, isLive: false, pause: 20 };
  const cases: Record<string, Case> = {
    "fails if it adds bad values": { ...absent, commits: [values("bad")], ...fails },
    "fails with shards if it breaks the values": { ...present, commits: [values("bad")], shards: [0, 1, 2], ...fails },
    "fails if a later commit repairs its values": {
      ...late,
      commits: [values("bad"), values("one")],
      ...fails,
      expected: /error: /,
    },
    "fails if a user rolls back the values": {
      ...late,
      commits: [values("bad"), `rollback ${folder === "hub" ? "root" : folder}`],
      ...fails,
      expected: /error: /,
    },
    "passes once it has changed the values": { ...present, commits: [values("two")], ...passes("two") },
    "passes once it has removed the values": { ...present, commits: [values()], ...passes("default") },
    "passes if it repairs the values": {
      ...late,
      before: [values("bad")],
      commits: [values("two"), notes("1")],
      ...passes("two"),
    },
    "passes while it repairs the values": {
      ...late,
      isLive: true,
      before: [values("bad")],
      commits: [values("two")],
      ...passes("two"),
    },
    "needs the values despite the pause": {
      ...present,
      before: [
        reader.includes("set") ? "pause releaseset/chart" : "pause chart",
      ],
      commits: [values("two")],
      expected: reader.endsWith("clusters") ? PASSED : /error: .*chart.* is paused/,
      deployed: { chart: reader.endsWith("clusters") ? "two -" : "one -" },
    },
  };
  testCommitCases(Object.fromEntries(Object.entries(cases).map(([title, one]) => [`${title} of ${reader}`, one])));
}

const SINGLE = {
  files: {
    ...CHART,
    ...onCluster("one"),
    ...sibling({ dependsOn: [{ name: "db" }] }),
    ...child("chart", reading(inGit("chart"), { clusterNamespace: "default" })),
  },
  targets: ["chart"],
  isLive: true,
  pause: 0,
};
const SINGLE_SET = {
  ...SINGLE,
  files: { ...SINGLE.files, ...set(reading(inGit("chart"), { clusterNamespace: "default" })) },
  targets: ["releaseset/chart"],
};
const FROM_SET = {
  ...onCluster("one"),
  ...manifest("ReleaseSet", "config", { clusters: { names: ["c1"] }, template: { spec: inGit("config") } }),
  ...child("chart", reading(inOther("chart"), { clusterNamespace: "default" })),
};

testCommitCases({
  "fails for one Release if a slower supplier breaks its values": {
    ...SINGLE,
    commits: [{ ...SLOW, ...onCluster("bad") }],
    expected: /error: .*not supported/,
  },
  "passes for one Release once a slower supplier has changed its values": {
    ...SINGLE,
    commits: [{ ...SLOW, ...onCluster("two") }],
    expected: PASSED,
    deployed: { chart: "two -" },
  },
  "fails for one set if a slower supplier breaks its values": {
    ...SINGLE_SET,
    commits: [{ ...SLOW, ...onCluster("bad") }],
    expected: /error: .*not supported/,
  },
  "passes for one set once a slower supplier has changed its values": {
    ...SINGLE_SET,
    commits: [{ ...SLOW, ...onCluster("two") }],
    expected: /rolled out/,
    deployed: { chart: "two -" },
  },
  "passes if a slower supplier repairs the values": {
    ...SINGLE,
    targets: ["root"],
    pause: 10,
    before: [onCluster("bad")],
    commits: [{ ...SLOW, ...onCluster("two") }],
    expected: PASSED,
    isGreen: true,
  },
  "fails if a later commit repairs the values that a set supplies": {
    files: FROM_SET,
    other: CHART,
    pause: 20,
    commits: [onCluster("bad"), onCluster("two")],
    expected: /error: Release default\/chart could not render revision/,
    isGreen: false,
  },
  "passes if a set supplies the values, and has no change for them": {
    files: FROM_SET,
    other: CHART,
    pause: 20,
    commits: [app("web", "2"), notes("1")],
    expected: PASSED,
    isGreen: true,
  },
  "passes if it starts a second rollout in a set's Release during the first": {
    files: { ...SINGLE.files, ...set(reading(inOther("chart"), { clusterNamespace: "default" })) },
    other: {
      ...CHART,
      ...Object.fromEntries(Object.entries(CHART).map(([path, text]) => [`next/${path}`, text])),
      "next/chart/templates/app.yaml": app("api", "1-start-20s")["api/app.yaml"],
    },
    commits: [{
      ...app("db", "2-start-10s"),
      ...onCluster("two"),
      ...set(reading(inOther("next/chart"), { clusterNamespace: "default" })),
    }],
    pause: 30,
    expected: PASSED,
    isGreen: true,
  },
  "fails for one set if a later commit repairs its values": {
    ...SINGLE_SET,
    isLive: false,
    pause: 40,
    commits: [onCluster("bad"), onCluster("two")],
    expected: /error: Release default\/chart-c\d could not render revision/,
  },
  "fails for one Release if a user rolls its supplier back": {
    ...SINGLE,
    isLive: false,
    pause: 10,
    commits: [onCluster("bad"), "rollback config"],
    expected: /error: Release default\/config supplies values/,
  },
  "passes for one set if later commits leave its values alone": {
    ...SINGLE_SET,
    isLive: false,
    pause: 10,
    commits: [notes("1"), app("web", "2")],
    expected: /rolled out/,
  },
  "does not end for one Release if a set has yet to promote its values": {
    ...SINGLE,
    files: { ...FROM_SET, ...CHART, ...child("chart", reading(inGit("chart"), { clusterNamespace: "default" })) },
    before: ["pause releaseset/config"],
    commits: [onCluster("two")],
    expected: /error: .*within 60 s: Release default\/config-c1 supplies/,
  },
  "passes for one Release whose supplier is unaffected": {
    ...SINGLE,
    commits: [notes("1")],
    shards: [undefined],
    expected: PASSED,
  },
  "does not end for one Release if a paused supplier has its values": {
    ...SINGLE,
    before: ["pause config"],
    commits: [onCluster("two")],
    expected: /error: .*within 60 s: Release default\/config supplies/,
  },
  "fails for the root if a paused supplier has its values": {
    ...SINGLE,
    targets: ["root"],
    before: ["pause config"],
    commits: [onCluster("two")],
    expected: /error: .*Release config on cluster c1 is paused/,
  },
  "passes for one Release with a warning if an earlier commit has broken its supplier": {
    ...SINGLE,
    pause: 10,
    before: [{ "config/values.yaml": BROKEN }],
    commits: [{ "chart/templates/fix.yaml": versioned("fix", "1") }],
    expected: /rolled out.*warning: Release default\/config .*RenderFailed/s,
  },
  "passes for one Release with a warning if its supplier was rolled back earlier": {
    ...SINGLE,
    pause: 10,
    before: [onCluster("bad"), "rollback config"],
    commits: [{ "chart/templates/fix.yaml": versioned("fix", "1") }],
    expected: /rolled out.*warning: Release default\/config/s,
  },
});

testFleet(
  "a plan does not promise an approval for values that bypass the steps",
  { ...CHART, ...onCluster("one") },
  async (fleet) => {
    await fleet.applyRelease("config", "c1", inGit("config"));
    await fleet.applySet("chart", reading(inGit("chart"), { clusterNamespace: "default" }), {
      clusters: { names: ["c1"] },
      strategy: { steps: [{ approval: "Required" }] },
    });
    await fleet.approve("chart");
    await fleet.expect({ chart: "one -" }, 10);
    const plan = async (files: Files) => JSON.stringify(await fleet.plan(files));
    const template = { "chart/templates/extra.yaml": versioned("extra", "1") };
    const summarize = (report: string) => [/needs an approval/.test(report), /bypasses the steps/.test(report)];
    assert.deepEqual(summarize(await plan(onCluster("two"))), [false, true]);
    assert.deepEqual(summarize(await plan(template)), [true, false]);
    assert.deepEqual(summarize(await plan({ ...template, ...onCluster("two") })), [true, true]);
    await fleet.commit(onCluster("two"));
    await fleet.expect({ chart: "two -" });
  },
);

const APPROVED = canary({}, { approval: "Required" });
const FROM_CLUSTER = reading(inGit("chart"), { clusterNamespace: "default" });

testFleet(
  "values on a cluster wait for the approval of the set that applies them",
  { ...CHART, ...onCluster("one") },
  async (fleet) => {
    const fields = { clusters: { names: ["c1", "c2"] }, strategy: APPROVED };
    for (const [name, spec] of Object.entries({ config: inGit("config"), chart: FROM_CLUSTER })) {
      await fleet.applySet(name, spec, fields);
      await fleet.approve(name);
    }
    await fleet.expect({ chart: "one one" }, 10);
    const revision = await fleet.commit(onCluster("two"));
    await fleet.expect({ chart: "two one" }, 90);
    const wait = (flags = "") => fleet.output(`wait releaseset/chart --revision ${revision} --timeout 30${flags}`);
    assert.match(await wait(" --step 1"), /^(?!.*warning).*passed step 1/s);
    assert.match(await wait(), /error: .*config-c2 .*WaitingForApproval/);
    await fleet.approve("config");
    assert.match(await wait(), /^(?!.*(warning|error)).*rolled out/s);
    assert.equal(await fleet.read("chart"), "two two");
    const unrelated = await fleet.commit({ "config/marker.yaml": versioned("marker", "1") });
    assert.match(
      await fleet.output(`wait releaseset/chart --revision ${unrelated}`),
      /^(?!.*(warning|error)).*rolled out/s,
    );
  },
);

const inSecret = (version: string): Files => ({
  "config/values.yaml": JSON.stringify({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "values", namespace: "default" },
    stringData: { c1: `version: ${version}` },
  }),
});

testFleet(
  "a plan says that a Secret on the cluster bypasses the steps",
  { ...CHART, ...inSecret("first") },
  async (fleet) => {
    await fleet.applyRelease("config", "c1", inGit("config"));
    await fleet.applySet("chart", reading(inGit("chart"), { kind: "Secret", clusterNamespace: "default" }), {
      clusters: { names: ["c1"] },
    });
    await fleet.expect({ chart: "first -" }, 10);
    assert.match(JSON.stringify(await fleet.plan(inSecret("second"))), /Secret default\/values bypasses the steps/);
  },
);

testFleet("a set gets one warning when it combines steps with values on its clusters", CHART, async (fleet) => {
  const apply = async (spec: object, strategy: object): Promise<boolean> => {
    const warnings: string[] = [];
    const object = JSON.parse(set(spec, { strategy })["hub/chart.yaml"]!);
    object.metadata.namespace = "default";
    await fleet.convoy.client.apply(RELEASE_SETS, object, {
      fieldManager: "test",
      onWarning: (text) => warnings.push(text),
    });
    return warnings.some((text) => text.includes("without this set's steps"));
  };
  assert.equal(await apply(reading(inGit("chart")), { steps: [{}] }), false);
  assert.equal(await apply(FROM_CLUSTER, {}), false);
  assert.equal(await apply(FROM_CLUSTER, { steps: [{}] }), true);
  assert.equal(await apply(FROM_CLUSTER, { steps: [{ soak: "1m" }] }), false);
});

testFleet("a rollback of values in the hub says that their readers need one too", {
  ...FILES,
  ...CHART,
  ...IN_HUB,
  ...onCluster("one"),
  ...child("chart", reading(inGit("chart"))),
}, async (fleet) => {
  await installRoot(fleet);
  await fleet.commit(onCluster("two"));
  await fleet.expect({ chart: "two -" }, 10);
  assert.match(await fleet.output("rollback config --wait"), /warning: .*Roll them back too/);
  await fleet.until(() => fleet.describe(RELEASES, "chart", "Applied"), /The parent is pinned: revert/);
  assert.doesNotMatch(await fleet.output("rollback chart --wait"), /warning|error/);
  assert.equal(await fleet.read("chart"), "one -");
});
