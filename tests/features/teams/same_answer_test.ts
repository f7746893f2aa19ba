/**
 * Checks that four views of a commit agree: `convoy wait`, `convoy status`, `convoy status --revision` and the commit
 * status on the Git host.
 */
import assert from "node:assert/strict";
import { HELM_REGISTRIES, parseCommit, type Release, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import type { CommitReport } from "../../../shared/api/state/mod.ts";
import { deployment } from "../../harness/manifests.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import {
  app,
  BROKEN,
  child,
  type Files,
  inOther,
  installRoot,
  manifest,
  notes,
  set,
} from "../reporting/commit_cases.ts";
import { CHART, configSet, ON_CLUSTER, onCluster, reading, sibling } from "../reporting/values_fixtures.ts";
import { folder, pipeline, testShop } from "./shop.ts";

const data = (name: string, version: string): Files => ({ [`${name}/map.yaml`]: versioned(name, version) });
const WEB = { ...child("web"), ...data("web", "1") };
const DB = { ...child("db"), ...data("db", "1") };
const API = { ...set("api"), ...data("api", "1") };

async function listStates(fleet: SimulatedFleet, commit: string | undefined): Promise<string> {
  const { applications } = JSON.parse(await fleet.output(`status --revision ${commit} -o json`)) as CommitReport;
  return applications.map(({ name, state }) => `${name} ${state}`).sort().join(", ");
}

for (const [target, files, name] of [["web", WEB, "web"], ["releaseset/api", API, "api"]] as const) {
  testFleet(`a wait for ${target} fails at once if the commit breaks its manifest`, {
    ...files,
    ...DB,
  }, async (fleet) => {
    await installRoot(fleet);
    const wait = (commit: string) => fleet.output(`wait ${target} --revision ${commit} --timeout 30`);
    const unrelated = await fleet.commit({ "hub/db.yaml": BROKEN });
    assert.doesNotMatch(await wait(unrelated), /^error/m);
    await fleet.commit(DB);
    await fleet.run(10);
    const mixed = await fleet.commit({ "hub/db.yaml": BROKEN, ...data(name, "2") });
    assert.doesNotMatch(await wait(mixed), /^error/m);
    assert.match(await fleet.read(name), /^2 /);
    await fleet.commit(DB);
    await fleet.run(10);

    const failure = new RegExp(`^error: (?!.*within 30 s).*RenderFailed.*${name}.yaml`, "m");
    for (const changes of [{}, data(name, "3")]) {
      const broken = await fleet.commit({ [`hub/${name}.yaml`]: BROKEN, ...changes });
      assert.match(await wait(broken), failure);
      assert.match(await fleet.read(name), /^2 /);
      assert.doesNotMatch(await wait(mixed), /^error/m);
      const repair = await fleet.commit({ ...files, ...data(name, "2") });
      assert.doesNotMatch(await wait(repair), /^error/m);
    }
  });
}

const toFile = (...files: Files[]): Files => ({ "hub/apps.yaml": files.flatMap(Object.values).join("\n---\n") });

for (const [target, files, name] of [["web", child("web"), "web"], ["releaseset/api", set("api"), "api"]] as const) {
  testFleet(`an error in a file that ${target} shares keeps its healthy version, unlike one in another file`, {
    ...toFile(files, child("db")),
    ...data(name, "1"),
    ...data("db", "1"),
  }, async (fleet) => {
    await installRoot(fleet);
    assert.doesNotMatch(
      await fleet.output(`wait ${target} --revision ${await fleet.commit(data(name, "2"))}`),
      /^error/m,
    );
    const broken = await fleet.commit({ "hub/apps.yaml": BROKEN });
    assert.match(await fleet.output(`wait ${target} --revision ${broken} --timeout 30`), /^error: .*RenderFailed/m);
    assert.match(await fleet.output(`rollback ${target}`), /^error: .*parent could not fetch or render/m);
    await fleet.run(10);
    assert.match(await fleet.read(name), /^2 /);

    await fleet.commit(toFile(files, child("db")));
    await fleet.run(10);
    await fleet.commit({ "hub/other.yaml": BROKEN });
    assert.match(await fleet.output("sync root --wait"), /RenderFailed/);
    assert.doesNotMatch(await fleet.output(`rollback ${target} --wait`), /^error/m);
    assert.match(await fleet.read(name), /^1 /);
  });
}

testFleet("a wait names the public image that a Release with Secret inputs cannot pull", {
  "web/app.yaml": deployment("web", { image: "example.com/team/web:broken", namespace: "default" }),
  "db/app.yaml": deployment("db", { image: "example.com/${TEAM}/db:broken", namespace: "default" }),
}, async (fleet) => {
  await fleet.apply(SECRETS, "vars", { stringData: { TEAM: "hunter2" } });
  const render = { substitute: { variablesFrom: [{ kind: "Secret", name: "vars" }] } };
  for (const name of ["web", "db"]) await fleet.applyRelease(name, "c1", { ...inGit(name), render, timeout: "20s" });
  assert.match(await fleet.output("wait web"), /^error: .*cannot pull image example.com\/team\/web:broken /m);
  const hidden = await fleet.output("wait db");
  assert.match(hidden, /^error: .*cannot pull image \[redacted\]/m);
  assert.doesNotMatch(hidden + await fleet.output("status db"), /hunter2/);
});

testFleet("the report of a commit has the application that it removes", { ...WEB, ...DB }, async (fleet) => {
  await installRoot(fleet);
  await fleet.cli("pause", "web");
  const commit = await fleet.commit({ "hub/web.yaml": undefined, ...data("db", "2") });
  await fleet.expect({ db: "2 -", web: "1 -" }, 10);
  assert.match(await listStates(fleet, commit), /^db Deployed, (root Waiting, )?web Waiting$/);
  assert.match(await fleet.output(`wait root --revision ${commit} --timeout 20`), /^error: .*convoy unpause web/m);
  await fleet.cli("unpause", "web");
  await fleet.cli("wait", "root", "--revision", commit);
  assert.equal(await fleet.read("web"), "- -");
  assert.equal(await listStates(fleet, commit), "db Deployed, web Removed");
});

for (const [title, bad] of Object.entries({ "a syntax error": { "hub/db.yaml": BROKEN }, "no error": {} })) {
  testFleet(`a root with ${title} is not failing after a rollback that an unpin has ended`, {
    ...child("web"),
    ...app("web", "1-start-20s"),
    "next/app.yaml": app("web", "2")["web/app.yaml"],
    ...DB,
  }, async (fleet) => {
    await installRoot(fleet);
    const { revision } = (await fleet.convoy.client.get<Release>(RELEASES, { namespace: "default", name: "root" }))
      .status!.source!;
    await fleet.cli("wait", "root", "--revision", await fleet.commit(child("web", inGit("next"))));
    await fleet.commit({ ...bad, ...notes("1") });
    await fleet.run(10);
    await fleet.cli("rollback", "root", "--revision", parseCommit(revision)!);
    await fleet.until(() => fleet.describe(RELEASES, "root", "LifecycleSucceeded"), /^Progressing/);
    await fleet.run(3);
    await fleet.cli("unpin", "root");
    await fleet.run(10);
    await fleet.commit({ ...child("web"), ...DB });
    await fleet.run(90);
    for (const line of ["status root", "status"]) assert.doesNotMatch(await fleet.output(line), /Failing/);
  });
}

/**
 * The Release `chart` reads its Helm values from an object. A Release or ReleaseSet named `config` deploys that object.
 * Each case starts with the files of `config`. The commits and commands after them keep `config` from applying new
 * values.
 */
const STUCK_SUPPLIERS: Record<string, [Files, ...(Files | string)[]]> = {
  "cannot render": [sibling({}), { "config/values.yaml": BROKEN }],
  "is paused": [sibling({}), "pause config", onCluster("two")],
  "was rolled back": [sibling({}), onCluster("two"), "rollback config"],
  "awaits an approval": [configSet(), configSet({ approval: "Required" }), onCluster("two")],
  "waits for a broken dependency": [
    { ...DB, ...sibling({ dependsOn: [{ name: "db" }] }) },
    { "db/map.yaml": BROKEN, ...onCluster("two") },
  ],
};

for (const [title, [supplier, ...before]] of Object.entries(STUCK_SUPPLIERS)) {
  testShop(`a commit is deployed although the supplier of an earlier one's values ${title}`, {
    ...CHART,
    ...supplier,
    ...onCluster("one"),
    ...child("chart", reading(inGit("chart"), ON_CLUSTER)),
  }, async (shop, fleet) => {
    for (const step of before) await (typeof step === "string" ? shop.run(step) : shop.push(step));
    const [commit] = await shop.push({ "chart/templates/fix.yaml": versioned("fix", "1") });
    await fleet.expect({ fix: "1 -", chart: "one -" });
    for (const target of ["root", "chart"]) {
      assert.match(await shop.run(`wait ${target} --revision ${commit} --timeout 20`), /warning: .*config.* supplies/);
    }
    assert.equal(await listStates(fleet, commit), "chart Deployed");
    await shop.expectStatus(commit, "success");
  });
}

const withWave = (files: Files): Files =>
  Object.fromEntries(
    Object.entries(files).map(([path, text]) => {
      const object = JSON.parse(text!);
      object.metadata.annotations = { "convoy.kumodo.io/wave": "1" };
      return [path, JSON.stringify(object)];
    }),
  );
const SLOW_WAVE = { ...child("first"), ...app("first", "1-start-200s") };
const ITEMS = manifest("ReleaseSet", "new", {
  clusters: { names: ["c1"] },
  items: { git: { repository: "apps", directories: ["apps/*"] } },
  template: { spec: inGit("${{ item.path }}") },
});
const IN_NEW = inGit("apps/new");
const OVERRIDE = manifest("ReleaseSet", "new", {
  clusters: { names: ["c1"] },
  template: { spec: inGit("unused") },
  overrides: [{ clusters: { names: ["c1"] }, spec: { source: { git: { path: "apps/new" } } } }],
});
const edit = (version: string): Files => ({ "apps/new/map.yaml": versioned("new", version) });

/**
 * In these cases, a Release or ReleaseSet in Git reads the folder `apps/new`, but the Release `root` has not applied
 * that manifest yet. Each case has the commits and commands that cause this, and the expected error of `convoy wait`.
 * It may also have a commit or command that unblocks `root`.
 */
const UNAPPLIED: Record<string, [before: (Files | string)[], error: RegExp, repair?: Files | string]> = {
  "a Release in a later wave": [[{ ...SLOW_WAVE, ...withWave(child("new", IN_NEW)) }], /within 10 s: .*default\/new/],
  "an item of a set in a later wave": [[{ ...SLOW_WAVE, ...withWave(ITEMS) }], /within 10 s: .*default\/new/],
  "a child that a later wave moves to them": [
    [{ ...SLOW_WAVE, ...withWave(child("web", IN_NEW)) }],
    /within 10 s: .*default\/web/,
  ],
  "an override of a set that a paused root has yet to create": [
    ["pause root", OVERRIDE],
    /convoy unpause root.*waits for a user/,
    "unpause root",
  ],
  "a Release that a paused root has yet to create": [
    ["pause root", child("new", IN_NEW)],
    /convoy unpause root.*waits for a user/,
    "unpause root",
  ],
  "a Release whose manifest was rejected": [
    [{
      ...child("new", { ...IN_NEW, timeout: "soon" }),
      ...manifest("Release", "bad", { source: { git: { path: 1 } } }),
    }],
    /waits for a user/,
    { ...child("new", IN_NEW), "hub/bad.yaml": undefined },
  ],
};

for (const [title, [before, error, repair]] of Object.entries(UNAPPLIED)) {
  testShop(
    `a commit waits for the root if it edits only the files of ${title}`,
    { ...WEB, ...DB },
    async (shop, fleet) => {
      const perform = (step: Files | string) => typeof step === "string" ? shop.run(step) : shop.push(step);
      const [prepared] = await shop.push(edit("1"));
      for (const step of before) await perform(step);
      const [commit, ...others] = await shop.push(edit("2"), data("db", "2"));
      assert.match(await fleet.output(`wait root --revision ${commit} --timeout 10`), error);
      assert.equal(await fleet.read("new"), "- -");
      assert.equal(await listStates(fleet, commit), "root Waiting");
      await shop.expectStatus(commit, "pending");
      for (const harmless of [prepared, ...others]) {
        await shop.run(`wait root --revision ${harmless} --timeout 10`);
        await shop.expectStatus(harmless, "success");
      }

      if (repair) await perform(repair);
      await shop.run(`wait root --revision ${commit} --timeout 300`);
      assert.equal(await fleet.read("new"), "2 -");
      await shop.expectStatus(commit, "success");
    },
  );
}

const editBase = (version: string): Files => ({ "base/map.yaml": versioned("new", version) });
const BASE = {
  "base/kustomization.yaml": "resources: [map.yaml]",
  ...editBase("1"),
  "apps/new/kustomization.yaml": "resources: [../../base]",
};
const TEAM = { ...child("team", { hub: {} }), ...child("new", inGit("base"), "team") };
const perCluster = (...names: string[]): Files =>
  manifest("ReleaseSet", "new", {
    clusters: { names },
    variables: {},
    template: { spec: inGit("overlays/${{ cluster.name }}") },
  });

/**
 * In these cases, the Release `root` has yet to apply a change that makes one of its descendants read the Kustomize
 * folder `base`. Each case has the initial files and that change. It may also have the versions that c1 and c2 run in
 * the end.
 */
const INDIRECT: Record<string, [files: Files, change: Files, versions?: string]> = {
  "the base of a new Release": [{}, child("new", IN_NEW)],
  "the base of a new set's item": [{}, ITEMS],
  "the base of a moved Release": [{}, child("web", IN_NEW)],
  "the files of a new parent's child": [{}, TEAM],
  "a Release's new component": [
    { "base/kustomization.yaml": "{kind: Component, resources: [map.yaml]}", ...folder("web", "1") },
    child("web", { render: { targetNamespace: "default", kustomize: { components: ["../base"] } } }),
  ],
  "the base of a set's new cluster": [
    {
      ...perCluster("c1"),
      "overlays/c1/map.yaml": versioned("other", "1"),
      "overlays/c2/kustomization.yaml": "resources: [../../base]",
    },
    perCluster("c1", "c2"),
    "- 2",
  ],
};

for (const [title, [files, change, versions = "2 -"]] of Object.entries(INDIRECT)) {
  for (const isPaused of [true, false]) {
    testShop(`a commit waits for ${isPaused ? "a paused root" : "a wave"} if it edits only ${title}`, {
      ...WEB,
      ...DB,
      ...BASE,
      ...files,
    }, async (shop, fleet) => {
      if (isPaused) await shop.run("pause root");
      await shop.push(isPaused ? change : { ...SLOW_WAVE, ...withWave(change) });
      const both = { ...editBase("2"), ...data("db", "2") };
      const [alone, mixed, readme] = await shop.push(editBase("1.5"), both, notes("1"));
      for (const commit of [alone, mixed]) {
        assert.match(
          await fleet.output(`wait root --revision ${commit} --timeout 10`),
          isPaused ? /^error: .*unpause root/m : /^error: .*will read base\/map.yaml/m,
        );
        assert.match(await listStates(fleet, commit), /root Waiting/);
        await shop.expectStatus(commit, "pending");
      }
      await shop.run(`wait root --revision ${readme} --timeout 10`);
      assert.equal(await fleet.read("new"), "- -");

      if (isPaused) await shop.run("unpause root");
      await shop.run(`wait root --revision ${mixed} --timeout 300`);
      assert.equal(await fleet.read("new"), versions);
      await shop.expectStatus(mixed, "success");
    });
  }
}

/** Each case has the initial files, and a commit that adds a second Release that uses the Kustomize folder `base`. */
const SHARED: Record<string, [files: Files, change: Files]> = {
  "a new Release": [{}, child("new", IN_NEW)],
  "a new set's item": [{}, ITEMS],
  "the child of a new parent that is a chart": [{
    "team/Chart.yaml": "{apiVersion: v2, name: team, version: 1.0.0}",
    "team/templates/new.yaml": child("new", inGit("apps/{{ .Values.name }}"))["hub/new.yaml"],
  }, child("team", { hub: {}, render: { targetNamespace: "default", helm: { values: { name: "new" } } } })],
  "a new Release with a missing file": [
    { "apps/new/kustomization.yaml": "resources: [../../base, missing.yaml]" },
    child("new", IN_NEW),
  ],
};

for (const [title, [files, change]] of Object.entries(SHARED)) {
  testShop(`a paused root holds a shared base, but no README, for ${title}`, {
    ...BASE,
    ...child("web"),
    "web/kustomization.yaml": "{resources: [../base], namePrefix: web-}",
    ...files,
  }, async (shop, fleet) => {
    await shop.run("pause root");
    await shop.push(change);
    const [shared, readme] = await shop.push(editBase("2"), notes("1"));
    await fleet.expect({ "web-new": "2 -", new: "- -" });
    assert.match(await fleet.output(`wait root --revision ${shared} --timeout 10`), /^error: .*unpause root/m);
    assert.equal(await listStates(fleet, shared), "root Waiting, web Deployed");
    await shop.expectStatus(shared, "pending");
    await shop.run(`wait root --revision ${readme} --timeout 10`);
    await shop.expectStatus(readme, "success");

    await shop.push({ "apps/new/kustomization.yaml": "resources: [../../base, ../../more]", ...folder("more", "1") });
    const [later] = await shop.push(folder("more", "2"));
    assert.equal(await listStates(fleet, later), "root Waiting");
  });
}

const TAGGED = manifest("ReleaseSet", "tagged", {
  clusters: { names: ["c1"] },
  items: { git: { repository: "apps", files: ["tags/*/tag.yaml"] } },
  template: { spec: { ...inGit("tagged"), render: { substitute: { variables: { TAG: "${{ item.data.tag }}" } } } } },
});

testShop("a child that is not created holds no commit to the files of existing applications", {
  ...BASE,
  ...TAGGED,
  "tags/one/tag.yaml": "tag: a",
  ...data("tagged", "${TAG}"),
  ...child("web"),
  "web/kustomization.yaml": "resources: [../shared]",
  "shared/kustomization.yaml": "resources: [map.yaml]",
  "shared/map.yaml": versioned("web", "1"),
}, async (shop, fleet) => {
  await shop.run("pause root");
  await shop.push({ ...child("new", IN_NEW), ...TEAM });
  for (
    const change of [
      { "shared/map.yaml": versioned("web", "2") },
      { "tags/one/tag.yaml": "tag: b" },
      folder("pay", "2"),
    ]
  ) {
    const [commit] = await shop.push(change);
    await shop.run(`wait root --revision ${commit} --timeout 60`);
    await shop.expectStatus(commit, "success");
  }
  await fleet.expect({ web: "2 -", tagged: "b -", new: "- -" });
  await shop.expect("pay/app", "2 2");
});

/** Changes that stay pending while the Release `root` is paused. They must not block a later commit to a README. */
const HARMLESS: Record<string, Files> = {
  "nothing": {},
  "another timeout of a child": child("web", { timeout: "6m" }),
  "another timeout of a set": pipeline("cart", {}, { timeout: "6m" }),
  "a child that only observes": child("new", { ...IN_NEW, observeOnly: true }),
  "a chart from a registry": child("new", { source: { chart: { registry: "charts", name: "db", version: "1.0.0" } } }),
};

for (const [title, change] of Object.entries(HARMLESS)) {
  testShop(`a commit to a README succeeds while a paused root holds ${title}`, WEB, async (shop, fleet) => {
    await shop.run("pause root");
    const [, commit] = await shop.push({ ...change, ...notes("1") }, notes("2"));
    await shop.run(`wait root --revision ${commit} --timeout 10`);
    await shop.expectStatus(commit, "success");
    assert.equal(await fleet.read("web"), "1 -");
  });
}

testShop("a commit waits for a child whose GitRepository is not created either", BASE, async (shop, fleet) => {
  await shop.run("pause root");
  await shop.push({
    ...manifest("GitRepository", "other", fleet.platform.sources.specs.git),
    ...child("new", inOther("apps/new")),
  });
  const [commit] = await shop.push(editBase("2"));
  assert.match(await fleet.output(`wait root --revision ${commit} --timeout 10`), /^error: .*unpause root/m);
  await shop.run("unpause root");
  await shop.run(`wait root --revision ${commit} --timeout 60`);
  assert.equal(await fleet.read("new"), "2 -");
});

testFleet("a commit does not wait for a set that only observes", {
  ...WEB,
  ...data("api", "1"),
  ...manifest("ReleaseSet", "api", {
    clusters: { names: ["c1", "c2"] },
    template: { spec: { ...inGit("api"), observeOnly: true } },
  }),
}, async (fleet) => {
  await installRoot(fleet);
  const commit = await fleet.commit({ ...data("web", "2"), ...data("api", "2") });
  await fleet.cli("wait", "root", "--revision", commit);
  await fleet.expect({ web: "2 -", api: "- -" });
  assert.equal(await listStates(fleet, commit), "api Observed, web Deployed");
});

for (const commits of ["Promote", "Follow"]) {
  testFleet(
    `a wait for a chart version needs every cluster, with commits: ${commits}`,
    {},
    async (fleet) => {
      const { sources } = fleet.platform;
      for (const version of ["1.0.0", "2.0.0"]) {
        await sources.publishChart("db", version, {
          "Chart.yaml": `{apiVersion: v2, name: db, version: ${version}}`,
          "templates/map.yaml": versioned("db", version),
        });
      }
      await fleet.apply(HELM_REGISTRIES, "charts", { spec: sources.specs.chart });
      const apply = (version: string) =>
        fleet.applySet("db", { source: { chart: { registry: "charts", name: "db", version } } }, {
          strategy: commits === "Follow" ? { commits } : {},
        });
      const wait = (version: string) => fleet.output(`wait releaseset/db --revision ${version} --timeout 60`);
      await apply("1.0.0");
      assert.doesNotMatch(await wait("1.0.0"), /^error/m);
      await fleet.cli("pause", "db-c2");
      await apply("2.0.0");
      assert.match(await wait("2.0.0"), /^error: (?!.*within 60 s).*db-c2/m);
      assert.equal(await fleet.read("db"), "2.0.0 1.0.0");
      await fleet.cli("unpause", "db-c2");
      assert.doesNotMatch(await wait("2.0.0"), /^error/m);
      assert.equal(await fleet.read("db"), "2.0.0 2.0.0");
    },
    undefined,
    true,
  );
}

const shrinking = (...names: string[]): Files =>
  manifest("ReleaseSet", "api", {
    clusters: { names },
    template: { spec: inGit("api") },
    onUnmatch: "Delete",
    deletionDelay: "1h",
  });

testShop("a commit does not wait for a Release that has left its set", {
  ...shrinking("c1", "c2"),
  ...data("api", "1"),
}, async (shop, fleet) => {
  const commits = [...await shop.push(shrinking("c1")), ...await shop.push(data("api", "2"))];
  await fleet.expect({ api: "2 1" });
  for (const commit of commits.toReversed()) {
    assert.match(await shop.run(`wait root --revision ${commit}`), /rolled out/);
    assert.match(await listStates(fleet, commit), /^api (Deployed|Unchanged)$/);
    await shop.expectStatus(commit, "success");
  }
});

testFleet("a revert that arrives with its commit needs no rollout of a set", API, async (fleet) => {
  await installRoot(fleet);
  await fleet.commit(data("api", "2"));
  const revert = await fleet.commit(data("api", "1"));
  await fleet.cli("wait", "releaseset/api", "--revision", revert, "--timeout", "30");
  assert.equal(await fleet.read("api"), "1 1");
  assert.equal(await listStates(fleet, revert), "api Unchanged");
});
