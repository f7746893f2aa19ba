/** The wait and the status for one Release or set cover the Releases that apply its values, and no others. */
import assert from "node:assert/strict";
import { CONFIG_MAPS } from "../../../shared/api/mod.ts";
import { waitForSet } from "../../../cli/set/wait.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import {
  app,
  BROKEN,
  type Case,
  child,
  denyRequests,
  FILES,
  type Files,
  inOther,
  installRoot,
  manifest,
  notes,
  testCommitCases,
  waitWithout,
} from "./commit_cases.ts";
import {
  CHART,
  chart,
  configSet,
  exhaustWatches,
  MARKER,
  ON_CLUSTER,
  onCluster,
  reading,
  set,
  sibling,
  SLOW,
  WITHOUT_WARNING,
} from "./values_fixtures.ts";

const AFTER_DB = { dependsOn: [{ name: "db" }] };
const IN_HUB_SPEC = { hub: {}, cluster: { name: "convoy-hub" } };
const SLOW_CONFIG = app("config", "2-start-5s");

function inSecondWave(files: Files): Files {
  const object = JSON.parse(files["hub/config.yaml"]!);
  object.metadata.annotations = { "convoy.kumodo.io/wave": "1" };
  const first = { ...child("first"), ...app("first", "1-start-20s") };
  return { ...files, ...first, "hub/config.yaml": JSON.stringify(object) };
}

const createValues = (fleet: SimulatedFleet) =>
  fleet.platform.clusters["c1"]!.client.create(CONFIG_MAPS, JSON.parse(onCluster("one")["config/values.yaml"]!));

interface Supplier extends Partial<Case> {
  /** Returns the awaited commit. */
  supply(version: string): Files;
  reference?: object;
}

const adding = (files: Files) => (version: string): Files => ({ ...files, ...onCluster(version) });
const substituting = (substitute: object) => sibling({ ...inOther("config"), render: { substitute } });

const SUPPLIERS: Record<string, Supplier> = {
  "a sibling": { files: sibling(AFTER_DB), supply: adding(SLOW) },
  "a sibling in the hub": {
    files: sibling({ ...AFTER_DB, ...IN_HUB_SPEC }),
    supply: adding(SLOW),
    reference: {},
  },
  "a sibling that adopts them": { files: sibling(AFTER_DB), prepare: createValues, supply: adding(SLOW) },
  "a new sibling": { supply: adding({ ...SLOW, ...sibling(AFTER_DB) }) },
  "a new sibling in a later wave": { supply: adding(inSecondWave(sibling({}))) },
  "a set": { files: configSet(), supply: adding(SLOW_CONFIG) },
  "a new set": { supply: adding({ ...configSet(), ...SLOW_CONFIG }) },
  "a set that adopts them": { files: configSet(), prepare: createValues, supply: adding(SLOW_CONFIG) },
  "a later wave that adopts them": { prepare: createValues, supply: adding(inSecondWave(sibling({}))) },
  "a new set that soaks": { supply: adding(configSet({}, { soak: "15s" })) },
  "the set that has them": { files: { ...configSet(), ...onCluster("one") }, supply: adding(SLOW_CONFIG) },
  "the spec of a sibling": {
    files: substituting({ variables: { V: "one" } }),
    other: onCluster("${V}"),
    supply: (V) => inSecondWave(substituting({ variables: { V } })),
  },
  "the variables of a sibling": {
    files: {
      ...substituting({ variablesFrom: [{ kind: "ConfigMap", name: "vars", ...ON_CLUSTER }] }),
      ...child("vars", AFTER_DB),
      "vars/map.yaml": versioned("vars", "one"),
    },
    other: onCluster("${version}"),
    supply: (version) => ({ ...SLOW, "vars/map.yaml": versioned("vars", version) }),
  },
};

const READERS = [
  { title: "one Release", name: "chart" },
  { title: "one set", name: "chart-set", fields: {} },
  { title: "a set that follows commits", name: "chart-follower", fields: { strategy: { commits: "Follow" } } },
];
/** Readers in one installation can hide each other's faults, so these cases also run with each reader alone. */
const ALONE = /values from (a sibling|a new set)$|may add its values/;

for (const readers of [READERS, ...READERS.map((reader) => [reader])]) {
  const reader = readers === READERS ? "each reader" : readers[0]!.title;
  const testReaders = (cases: Record<string, Case>) =>
    testCommitCases(
      Object.fromEntries(Object.entries(cases).filter(([title]) => readers === READERS || ALONE.test(title))),
    );
  const forReaders = (build: (reader: typeof READERS[number]) => Files): Files =>
    Object.assign({}, ...readers.map(build));
  const hasVersion = (version: string) => (target: string) => ({ [target.split("/").at(-1)!]: `${version} -` });
  const withFiles = (files: Files = {}, reference: object = ON_CLUSTER) => ({
    targets: readers.map(({ name, fields }) => fields ? `releaseset/${name}` : name),
    selected: readers.map(({ name, fields }) => [fields ? `${name}-c1` : name]),
    files: {
      ...files,
      ...forReaders(({ name, fields }) => {
        const spec = reading(inGit(name), reference);
        return { ...chart(name), ...fields ? set(spec, fields, name) : child(name, spec) };
      }),
    },
    isLive: true,
    pause: 0,
  });
  for (const [supplier, { files, supply, reference, ...rest }] of Object.entries(SUPPLIERS)) {
    const base = { ...withFiles(files, reference), ...rest };
    testReaders({
      ...ALONE.test(`values from ${supplier}`) && {
        [`fails for ${reader} with bad values from ${supplier}`]: {
          ...base,
          commits: [supply("bad")],
          expected: /error: .*not supported/,
          isGreen: false,
        },
      },
      [`passes for ${reader} once it has the values from ${supplier}`]: {
        ...base,
        commits: [supply("two")],
        expected: WITHOUT_WARNING,
        deployed: hasVersion("two"),
        isGreen: true,
      },
    });
  }

  const stuck = (name: string) => app(name, "2-start-500s");
  const supplied = withFiles({ ...sibling(AFTER_DB), ...onCluster("one") });
  const marker = (version: string) => ({ "config/marker.yaml": versioned("marker", version) });
  const harmless: Record<string, Omit<Case, "expected">> = {
    "a neighbor is slow": { ...withFiles(), commits: [stuck("web")] },
    "an earlier commit has broken its neighbors": {
      ...withFiles(),
      pause: 10,
      before: [{ ...app("web", BROKEN), ...child("new"), ...app("new", BROKEN) }],
      commits: [notes("1")],
    },
    "a set is slow with other objects": { ...withFiles(configSet()), commits: [stuck("config")] },
    "a new set with other objects awaits approval": { ...withFiles(), commits: [configSet({ approval: "Required" })] },
    "a paused Release in the hub has other objects": {
      ...withFiles(sibling(IN_HUB_SPEC)),
      before: ["pause config"],
      commits: [marker("2")],
    },
    "it repairs the values through a set that soaks": {
      ...withFiles({ ...configSet({}, { soak: "15s" }), ...onCluster("one") }),
      pause: 50,
      timeout: 120,
      before: [onCluster("bad")],
      commits: [onCluster("two")],
    },
    "a later wave cannot add values to the hub": {
      ...withFiles({}, {}),
      commits: [{ ...inSecondWave(sibling({})), ...stuck("first") }],
      isGreen: undefined,
    },
    "a neighbor is paused": { ...withFiles(), before: ["pause web"], commits: [app("web", "2")] },
    "a neighbor waits for its dependency": {
      ...withFiles(sibling(AFTER_DB)),
      commits: [{ ...stuck("db"), ...marker("2") }],
    },
    "a set awaits approval": { ...withFiles(configSet({ approval: "Required" })), commits: [marker("2")] },
    "a set is slow with an earlier commit": {
      ...withFiles(configSet()),
      pause: 10,
      before: [stuck("config")],
      commits: [notes("1")],
    },
    "a set is slow, and no Release applies the values": {
      ...withFiles(configSet()),
      prepare: createValues,
      commits: [stuck("config")],
    },
    "its supplier waits with other objects": { ...supplied, commits: [{ ...stuck("db"), ...marker("2") }] },
    "its supplier is paused with other objects": { ...supplied, before: ["pause config"], commits: [marker("2")] },
    "its supplier has changed other objects since": {
      ...supplied,
      isLive: false,
      pause: 10,
      commits: [marker("2"), marker("3")],
    },
    "it repairs the values": {
      ...supplied,
      pause: 10,
      before: [onCluster("bad")],
      commits: [{ ...SLOW, ...onCluster("two") }],
    },
  };
  for (const [title, one] of Object.entries(harmless)) {
    testReaders({ [`passes for ${reader} if ${title}`]: { isGreen: true, ...one, expected: WITHOUT_WARNING } });
  }
  testReaders({
    [`passes for ${reader} with a warning if it adds a set that has no source`]: {
      ...withFiles(),
      commits: [manifest("ReleaseSet", "new", { clusters: { names: ["c1"] }, template: { spec: inOther("new") } })],
      expected: /rolled out.*warning: ReleaseSet default\/new .*WaitingForSource/s,
    },
    [`fails for ${reader} if a user rolls back the set that supplies its values`]: {
      ...withFiles({ ...configSet(), ...onCluster("one") }),
      isLive: false,
      pause: 40,
      commits: [onCluster("bad"), "rollback releaseset/config"],
      expected: /error: /,
      isGreen: false,
    },
    [`fails for ${reader} if it breaks the spec of a supplier of another source`]: {
      ...withFiles(substituting({ variables: { V: "one" } })),
      other: onCluster("${V}"),
      commits: [substituting({ variables: { W: "two" } })],
      expected: /error: Release default\/config .*RenderFailed/,
      isGreen: false,
    },
    [`does not end for ${reader} while its first values await approval`]: {
      ...withFiles(configSet({ approval: "Required" })),
      pause: 30,
      before: ["approve releaseset/config"],
      commits: [onCluster("two")],
      expected: /error: .*config-c1 supplies .*WaitingForApproval/,
      isGreen: false,
    },
    [`passes for ${reader} with a warning if a neighbor, which may add its values, cannot render`]: {
      ...withFiles(),
      commits: [app("web", BROKEN)],
      expected: /rolled out.*warning: Release default\/web .*RenderFailed/s,
      isGreen: true,
    },
    [`passes for ${reader} with a warning if a neighbor, which may adopt its values, cannot render`]: {
      ...withFiles(),
      prepare: createValues,
      commits: [app("web", BROKEN)],
      expected: /rolled out.*warning: Release default\/web .*RenderFailed/s,
      isGreen: true,
    },
    [`passes for ${reader} with a warning after an earlier rollback of the set that supplies its values`]: {
      ...withFiles({ ...configSet(), ...onCluster("one") }),
      pause: 40,
      before: [onCluster("two"), "rollback releaseset/config"],
      commits: [forReaders(({ name }) => ({ [`${name}/templates/fix.yaml`]: versioned(`${name}-fix`, "1") }))],
      expected: /rolled out.*warning: Release default\/config-c1/s,
    },
    [`fails for ${reader} if the removal of its supplier is blocked`]: {
      ...supplied,
      commits: [{ "hub/config.yaml": undefined, "hub/web.yaml": undefined }],
      expected: /error: Release default\/root .*PruneBlocked/,
    },
    [`fails for ${reader} if its supplier cannot render the values`]: {
      ...supplied,
      commits: [{ "config/values.yaml": BROKEN }],
      expected: /error: Release default\/config .*RenderFailed/,
      isGreen: false,
    },
    [`passes for ${reader} only after its values are pruned`]: {
      ...supplied,
      commits: [{ ...SLOW_CONFIG, "config/values.yaml": undefined }],
      expected: WITHOUT_WARNING,
      deployed: hasVersion("default"),
    },
    [`fails for ${reader} if a later commit removes the bad values that it has added`]: {
      ...withFiles(sibling({})),
      isLive: false,
      pause: 20,
      commits: [onCluster("bad"), { "config/values.yaml": undefined }],
      expected: /error: /,
      isGreen: false,
    },
  });
}

const REMOVALS = { deleted: { "hub/config.yaml": undefined }, retired: sibling({ desiredState: "Retired" }) };

for (const [title, removal] of Object.entries(REMOVALS)) {
  for (const target of ["root", "chart"]) {
    testCommitCases({
      [`passes for the ${target} only after the values of a ${title} supplier are gone`]: {
        files: {
          ...sibling({}),
          ...CHART,
          ...onCluster("one"),
          ...child("chart", reading(inGit("chart"), ON_CLUSTER)),
          "filler/map.yaml": versioned("filler-${name}", "1"),
        },
        prepare: exhaustWatches,
        targets: [target],
        isLive: true,
        pause: 0,
        timeout: 120,
        commits: [removal],
        expected: title === "retired" ? /rolled out.*config is retired/s : WITHOUT_WARNING,
        deployed: { chart: "default -" },
      },
    });
  }
}

testCommitCases({
  "passes if it removes the Release that has applied values to the hub": {
    files: { ...CHART, ...sibling(IN_HUB_SPEC), ...onCluster("one"), ...child("chart", reading(inGit("chart"))) },
    commits: [REMOVALS.deleted],
    expected: WITHOUT_WARNING,
    deployed: { chart: "one -" },
    isGreen: true,
  },
});

for (const [version, expected] of Object.entries({ bad: /error: .*not supported/, two: WITHOUT_WARNING })) {
  testCommitCases({
    [`has the result of the value ${version} that a child gets from outside its family`]: {
      files: { ...CHART, ...MARKER, ...child("chart", reading(inGit("chart"), ON_CLUSTER)), ...app("outer", "1") },
      async prepare(fleet) {
        await fleet.applyRelease("outer", "c1", inGit("outer"));
        await fleet.applyRelease("config", "c1", { ...inGit("config"), dependsOn: [{ name: "outer" }] });
      },
      isLive: true,
      commits: [{ ...app("outer", "2-start-20s"), ...onCluster(version) }],
      expected,
      isGreen: version === "two",
    },
  });
}

const SUPPLIED = {
  ...FILES,
  ...CHART,
  ...sibling(AFTER_DB),
  ...onCluster("one"),
  ...child("chart", reading(inGit("chart"), ON_CLUSTER)),
};

testFleet("a wait covers a supplier that the user may not read", SUPPLIED, async (fleet) => {
  await installRoot(fleet);
  let count = 0;
  const wait = async (denied: RegExp, version: string) =>
    waitWithout(
      fleet,
      denied,
      await fleet.commit({ ...app("db", `${++count}-start-20s`), ...onCluster(version) }),
      "chart",
    );
  const others = /releases(\/config|\?|$)|renders/;
  assert.match(await wait(others, "bad"), /not supported/);
  assert.equal(await wait(others, "two"), "passed");
  // A kube-apiserver with Convoy's CRDs has no such subresource.
  const withoutServer = /\/source|renders|v1alpha1\/releases/;
  assert.match(await wait(withoutServer, "bad"), /not supported/);
  assert.equal(await wait(withoutServer, "three"), "passed");
  assert.match(await wait(/\/source|releases(\/config|\?|$)/, "four"), /Cannot check the Releases .* role view/);
});

testFleet("a wait without a revision covers the values of the fetched commit", SUPPLIED, async (fleet) => {
  await installRoot(fleet);
  await fleet.commit({ ...SLOW, ...onCluster("bad") });
  await fleet.run(5);
  assert.match(await fleet.output("wait chart --timeout 60"), /error: .*not supported/);
});

testFleet("a sync waits for the values of the commit that it fetches", SUPPLIED, async (fleet) => {
  await installRoot(fleet);
  await fleet.commit({ ...SLOW, ...onCluster("bad") });
  await fleet.run(5);
  assert.doesNotMatch(await fleet.output("sync chart --no-fetch --wait --timeout 10"), /error/);
  assert.match(await fleet.output("sync chart --wait --timeout 60"), /error: .*not supported/);
});

testFleet("a narrow role fails a wait only if the values can come from the commit", {
  ...SUPPLIED,
  "config/values.yaml": undefined,
}, async (fleet) => {
  await installRoot(fleet);
  const denied = /\/source|releases(\?|$)/;
  assert.match(await waitWithout(fleet, denied, await fleet.commit(notes("1")), "chart"), /Cannot check the Releases/);
  await createValues(fleet);
  assert.match(await waitWithout(fleet, denied, await fleet.commit(notes("2")), "chart"), /^passed: warning/);
});

for (const [reference, expected] of [[ON_CLUSTER, /Cannot check the Releases/], [{}, /^passed$/]] as const) {
  const files = {
    ...FILES,
    ...CHART,
    ...sibling(IN_HUB_SPEC),
    ...onCluster("one"),
    ...set(reading(inGit("chart"), reference)),
  };
  testFleet(`a wait for a set whose Releases the user may not list ends with ${expected}`, files, async (fleet) => {
    await installRoot(fleet);
    const { clock } = fleet.platform;
    const options = {
      clock,
      startedAt: clock.monotonic(),
      timeoutMs: 30_000,
      revision: await fleet.commit(notes("1")),
      report: () => {},
    };
    const result = waitForSet(denyRequests(fleet, /releases\b/), await fleet.getSet("chart"), options).then(
      () => "passed",
      ({ message }) => message,
    );
    await fleet.run(31);
    assert.match(await result, expected);
  });
}
