/** A wait for a commit has that commit's result, whatever later commits do to the Release or to its children. */
import assert from "node:assert/strict";
import { waitForRollout } from "../../../cli/wait/rollout.ts";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import { createKubeClient, failure, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { inGit, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import {
  app,
  BROKEN,
  canary,
  type Case,
  child,
  FILES,
  installRoot,
  manifest,
  NESTED,
  notes,
  PASSED,
  set,
  settings,
  testCommitCases,
} from "./commit_cases.ts";

const CASES: Record<string, Case> = {
  "fails if a child could not render it, and no one saw that before the repair": {
    commits: [{ ...child("web", { timeout: "40s" }), ...app("web", BROKEN) }, app("web", "2")],
    isUnobserved: true,
    expected: /error: Release default\/web could not render revision \w+: .*app.yaml/,
  },
  "fails if the repair is a revert, which starts no rollout": {
    commits: [app("web", BROKEN), app("web", "1")],
    expected: /error: Release default\/web could not render revision \w+: .*app.yaml/,
  },
  "fails if an earlier commit had broken the child": {
    before: [app("web", BROKEN)],
    commits: [{ "web/README.md": "Notes" }, app("web", "1")],
    isUnobserved: true,
    expected: /error: Release default\/web could not render revision \w+: .*app.yaml/,
  },
  "fails if the repair stops reading the broken file": {
    files: {
      "web/kustomization.yaml": "resources: [app.yaml, ../lib]",
      "lib/kustomization.yaml": "resources: [map.yaml]",
      "lib/map.yaml": versioned("lib", "1"),
    },
    commits: [{ "lib/map.yaml": BROKEN }, { "web/kustomization.yaml": "resources: [app.yaml]" }],
    expected: /error: Release default\/web could not render revision \w+: .*map.yaml/,
  },
  "fails if the repair removes the broken child from a parent below the root": {
    files: NESTED,
    commits: [app("api", BROKEN), { "team/api.yaml": undefined }],
    expected: /error: .* was superseded by .* Release default\/team/,
  },
  "fails if it added optional values with which the child could not render": {
    files: {
      ...child("chart", {
        render: { helm: { valuesFrom: [{ kind: "ConfigMap", name: "settings", key: "version", optional: true }] } },
      }),
      "chart/Chart.yaml": "{apiVersion: v2, name: chart, version: 1.0.0}",
      "chart/templates/map.yaml": versioned("chart", "1"),
      "chart/templates/check.yaml": '{{ if .Values.old }}{{ fail "old is not supported" }}{{ end }}',
    },
    commits: [settings("old: true"), {
      "chart/templates/check.yaml": undefined,
      "chart/templates/map.yaml": versioned("chart", "2"),
    }],
    isUnobserved: true,
    pause: 20,
    expected: /error: Release default\/chart could not render revision \w+: .*old is not supported/,
  },
  "fails if a child has rolled it back": {
    files: child("web", { timeout: "5s", remediation: { rollback: true } }),
    commits: [app("web", "broken"), app("web", "2")],
    pause: 30,
    expected: /error: The rollout of revision \w+ has failed in Release default\/web: .*cannot pull image/,
  },
  "fails if a user has rolled the child back": {
    commits: [app("web", "broken"), "rollback web"],
    isLive: true,
    expected: /error: The rollout of revision \w+ has failed in Release default\/web: .*cannot pull image/,
  },
  "does not pass while a user has paused its rollout in a child": {
    commits: [app("web", "broken"), "pause web"],
    isLive: true,
    isUnobserved: true,
    expected: /error: .*its rollout in Release default\/web has not finished: The Release is paused/,
  },
  "fails if a user has paused the child that could not render it": {
    commits: [app("web", BROKEN), "pause web", app("web", "2")],
    expected: /error: Release default\/web could not render revision \w+: .*app.yaml/,
  },
  "fails if a user has rolled back the Release of a set that follows the branch": {
    files: { ...set("api", { commits: "Follow" }), ...app("api", "1") },
    commits: [app("api", "broken"), "rollback api-c1", "rollback api-c2"],
    expected: /error: The rollout of revision \w+ has failed in Release default\/api-c1: .*cannot pull image/,
  },
  "fails at once for a child that could not render it, and says why": {
    commits: [app("web", BROKEN), app("web", "1")],
    targets: ["web"],
    expected: /error: Release default\/web could not render revision \w+: .*app.yaml/,
  },
  "passes with a warning if a later commit has broken another child": {
    commits: [app("web", "2"), app("db", BROKEN)],
    expected: /rolled out.*warning: Release default\/db is failing/s,
    isGreen: true,
  },
  "passes with a warning if a later commit has broken the same child": {
    commits: [app("web", "2"), app("web", BROKEN)],
    expected: /rolled out.*warning: A later revision than \w+ has failed: Release "web" was not applied/s,
  },
  "passes with a warning if a later commit is unhealthy, and a user has paused it": {
    commits: [app("web", "2"), app("web", "3-crash-8s"), "pause web"],
    pause: 40,
    targets: ["root", "web"],
    expected: /rolled out.*warning: .*Healthy was last reported as False: .*crashed/s,
  },
  "passes with a warning if a later commit is unhealthy in the Release of a set": {
    files: { ...set("api"), ...app("api", "1") },
    commits: [app("api", "2"), app("api", "3-crash-8s"), "mutate api-c1 --image img:4-crash-8s", "pause api-c1"],
    pause: 80,
    targets: ["root", "api-c1", "releaseset/api"],
    expected: /rolled out.*warning: .*last reported as (not healthy|.*crashed)/s,
  },
  "fails if a set got a later commit while its Pods could not start": {
    files: { ...set("api"), ...app("api", "1") },
    commits: [{ ...settings("1"), ...app("api", "broken") }, app("api", "2")],
    expected: /error: The rollout of revision \w+ has failed in Release default\/api-c1: .*cannot pull image/,
  },
  "fails if a set's canary never passed it, although the set now awaits approval": {
    files: { ...set("api", canary({}, { approval: "Required" })), ...app("api", "1") },
    commits: [{ ...settings("1"), ...app("api", "broken") }, app("api", "2")],
    expected: /error: The rollout of revision \w+ has failed in Release default\/api-c1: .*cannot pull image/,
  },
  "fails if the Release of a set that follows the branch could not render it": {
    files: { ...set("api", { commits: "Follow" }), ...app("api", "1") },
    commits: [{ ...settings("1"), ...app("api", BROKEN) }, app("api", "1")],
    expected: /error: Release default\/api-c1 could not render revision \w+: .*app.yaml/,
  },
  "fails if a set that follows the branch cannot render it, and the health loop is behind": {
    files: { ...set("api", { commits: "Follow" }), ...app("api", "1") },
    commits: [app("api", BROKEN)],
    pause: 0,
    expected: /error: Release "api-c1" was not applied: RenderFailed/,
  },
  "passes if a later commit has changed a parent below the root": {
    files: {
      ...manifest("Release", "values", { hub: {}, cluster: { name: "c1" }, ...inGit("values") }),
      "values/map.yaml": versioned("values", "1"),
    },
    commits: [{ "values/map.yaml": versioned("values", "2") }, { "values/map.yaml": versioned("values", "1") }],
    expected: PASSED,
  },
  "fails for a child whose spec it broke, if the later commit changes only the parent": {
    commits: [child("web", inGit("missing")), child("web")],
    targets: ["web"],
    expected: /error: /,
  },

  "passes if it changed a child, and a later commit changes none": {
    commits: [app("web", "2"), notes("1")],
    expected: PASSED,
  },
  "passes if a later commit arrives during its rollout": {
    commits: [app("web", "2-start-20s"), notes("1"), app("db", "2")],
    isLive: true,
    expected: PASSED,
  },
  "passes if later commits have changed children that had run it": {
    commits: [{ ...settings("1"), ...app("web", "2") }, notes("1"), app("db", "2"), app("web", "3"), app("db", "3")],
    pause: 25,
    expected: PASSED,
  },
  "passes if the other children had not recorded it yet": {
    commits: [{ ...settings("1"), ...app("web", "2") }, app("db", "2"), notes("1")],
    shards: [undefined],
    expected: PASSED,
  },
  "passes with shards too": {
    files: child("db", { cluster: { name: "c2" } }),
    commits: [app("web", "2"), app("db", "2"), notes("1")],
    shards: [0, 1, 2],
    expected: PASSED,
  },
  "passes if a child waited for its dependency until after a later commit": {
    files: child("web", { dependsOn: [{ name: "db" }] }),
    commits: [{ ...app("db", "2-start-20s"), ...app("web", "2") }, notes("1")],
    isLive: true,
    expected: PASSED,
  },
  "passes if a child's optional values stay missing": {
    files: child("web", {
      render: { substitute: { variablesFrom: [{ kind: "Secret", name: "none", optional: true }] } },
    }),
    commits: [{ ...settings("1"), ...app("db", "2") }, notes("1"), app("web", "2")],
    expected: PASSED,
  },
  "passes if later commits break another child and revert that": {
    commits: [app("web", "2"), app("db", BROKEN), app("db", "1")],
    expected: PASSED,
  },
  "passes if later commits break the root and revert that": {
    commits: [app("web", "2"), { "hub/bad.yaml": BROKEN }, { "hub/bad.yaml": undefined }],
    shards: [undefined],
    expected: PASSED,
  },
  "passes with a warning if a child was rolled back before it": {
    before: [app("web", "broken"), "rollback web"],
    commits: [app("db", "2"), notes("1")],
    expected: /rolled out.*warning: Release default\/web still waits: it is pinned/s,
  },
  "passes through a parent below the root": {
    files: NESTED,
    commits: [app("web", "2"), app("api", "2")],
    expected: PASSED,
  },
  "passes if a later commit changes a set that had finished": {
    files: { ...set("api"), ...app("api", "1") },
    commits: [app("web", "2"), app("api", "2")],
    expected: PASSED,
  },
  "does not pass if a later commit replaces a revision that awaited approval": {
    files: { ...set("api", canary({}, { approval: "Required" })), ...app("api", "1") },
    commits: [app("api", "2"), app("api", "3")],
    pause: 60,
    timeout: 10,
    expected: /error: .*ReleaseSet default\/api: not deployed on cluster c2: .*approval/,
  },
  "does not pass if a later commit replaces a revision that it saw soaking": {
    files: { ...set("api", canary({ soak: "1h" })), ...app("api", "1") },
    commits: [{ ...app("web", "2-start-40s"), ...app("api", "2") }, app("api", "3")],
    pause: 30,
    timeout: 120,
    isLive: true,
    expected: /error: .*ReleaseSet default\/api: not deployed on cluster c2: .*Soaking/,
  },
  "passes for a child that neither it nor the later commit changes": {
    commits: [app("db", "2"), notes("1")],
    targets: ["web"],
    expected: PASSED,
  },
};

testCommitCases(CASES);

testFleet("a wait for an earlier commit needs no permission for the source or the parent", FILES, async (fleet) => {
  await installRoot(fleet);
  const revision = await fleet.commit(app("db", "2"));
  await fleet.run(6);
  await fleet.commit(notes("1"));
  await fleet.run(6);
  const viewer = createKubeClient(fleet.convoy.viewer);
  const get: KubeClient["get"] = (resource, key, options) =>
    key.name === "web" ? viewer.get(resource, key, options) : Promise.reject(failure(403, "Forbidden", "denied"));
  const limited = { get, raw: viewer.raw.bind(viewer) } as KubeClient;
  const web = await viewer.get<Release>(RELEASES, { namespace: "default", name: "web" });
  const options = { clock: fleet.platform.clock, timeoutMs: 1_000, timeoutMessage: "web", revision };
  const [done] = await Promise.all([waitForRollout(limited, web, options), fleet.run(2)]);
  assert.equal(done.metadata.name, "web");
});
