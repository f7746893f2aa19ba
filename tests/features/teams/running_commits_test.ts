/**
 * Tests that `convoy status --revision` and `convoy wait` agree with what the clusters run, after a Release was rolled
 * back, pinned to a version or blocked.
 */
import assert from "node:assert/strict";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import { type CommitReport, describePlacement } from "../../../shared/api/state/mod.ts";
import type { SimulatedFleet } from "../../harness/simulated_fleet.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";
import { addOtherRepository, app, canary, child, type Files, inOther, manifest } from "../reporting/commit_cases.ts";
import { APP_CHART } from "../reporting/generating_root.ts";
import { testShop } from "./shop.ts";

interface Subject {
  files(version: string): Files;
  /** The targets of `convoy wait`. The last one is the Release on c2. */
  targets: string[];
}

const timeout = "20s";
const inSet = (spec: object): Files =>
  manifest("ReleaseSet", "web", {
    clusters: { names: ["c1", "c2"] },
    template: { spec: { timeout, ...spec } },
    strategy: canary({ soak: "1s" }, { soak: "1s" }),
  });
const source = (path: string): object => ({ source: { git: { repository: "apps", path } } });
const chart = (tag: string): object => ({
  ...inOther("app"),
  render: { type: "Helm", targetNamespace: "default", helm: { releaseName: "web", values: { tag } } },
});
const onC2 = { cluster: { name: "c2" }, timeout };
const SET_TARGETS = ["root", "releaseset/web", "web-c2"];

const SUBJECTS = {
  "a set": { files: (version) => ({ ...inSet(source("web")), ...app("web", version) }), targets: SET_TARGETS },
  "a Release": { files: (version) => ({ ...child("web", onC2), ...app("web", version) }), targets: ["root", "web"] },
  "a generated Release": {
    files: (version) => child("web", { ...onC2, ...chart(version) }),
    targets: ["root", "web"],
  },
  "a generated set": { files: (version) => inSet(chart(version)), targets: SET_TARGETS },
} satisfies Record<string, Subject>;

/**
 * One step of a scenario in `HISTORIES`. Each scenario begins once version 2 runs everywhere.
 * - `CRASH` crashes the Pods of `web` on c2, and `FORGET` removes the Render names from `status.commitLog`.
 * - Any other string is a `convoy` command. If it ends with `&`, the test does not wait for its rollout.
 * - A number commits that version.
 * - An array is a check. `version` is the version that c2 must run. `place` and `state` are what
 *   `convoy status --revision` must say for the commit of version 2, about c2 and about the whole application.
 */
type Step = string | number | [version: number, place: string, state: string, message?: RegExp];

const STEP_BACK = "rollback releaseset/web --step 2";
const GONE: Step = [1, "rolled back", "RolledBack"];
const waits = (message: RegExp): Step => [2, "deployed (rollback waits)", "Deployed", message];

const HISTORIES: [title: string, subject: keyof typeof SUBJECTS, steps: Step[]][] = [
  ["one Release is rolled back before a fix", "a set", [
    "rollback web-c2",
    [1, "rolled back", "RolledBack", /^Release web-c2: Pinned/],
    3,
    GONE,
    "unpin web-c2",
    [3, "included", "Deployed"],
  ]],
  ["one Release is pinned", "a set", ["pin web-c2 --revision FIRST", GONE, "unpin web-c2", [
    2,
    "deployed",
    "Deployed",
  ]]],
  ["the Release is paused", "a set", ["pause web-c2", STEP_BACK, waits(/c2 has not started/), "unpause web-c2", GONE]],
  ["the Cluster is paused", "a set", ["pause cluster/c2", STEP_BACK, waits(/suspended/), "unpause cluster/c2", GONE]],
  ["the set is paused", "a set", ["pause releaseset/web", STEP_BACK, waits(/paused/), "unpause releaseset/web", GONE]],
  ["the Cluster is frozen", "a set", ["pause cluster/c2 --freeze --for 1h --reason sale", STEP_BACK, waits(/c2/)]],
  ["a pause holds the fix", "a set", [STEP_BACK, "pause web-c2", 3, "unpin releaseset/web --revision NEWEST", GONE]],
  ["a rollback fails halfway", "a set", ["CRASH", STEP_BACK, [
    1,
    "rollback failed",
    "RollbackFailed",
    /^Release web-c2: .*Deployment/,
  ]]],
  ["only a later commit is rolled back", "a set", [3, "rollback web-c2", [2, "deployed", "Deployed"]]],
  ["it is retired and resumed", "a Release", ["rollback web", "retire web --yes", "resume web", GONE]],
  ["it is paused", "a Release", ["pause web", "rollback web", waits(/c2 has not started/), "unpause web", GONE]],
  ["the history has dropped both versions", "a Release", [
    ...Array.from({ length: 11 }, () => ["pin web --revision NEWEST --wait", "pin web --revision FIRST --wait"]).flat(),
    GONE,
    "FORGET",
    [1, "unknown", "Unknown", /records do not go back far enough/],
    "pin web --revision NEWEST",
    [2, "deployed", "Deployed"],
  ]],
  ["it is rolled back while retired", "a generated Release", [
    "retire web --yes",
    "rollback web",
    "resume web",
    GONE,
  ]],
  ["it is rolled back", "a generated Release", [
    "rollback web &",
    [1, "rolling back", "RollingBack"],
    "status web",
    GONE,
  ]],
  ["its parent is rolled back", "a generated Release", [
    "pause web",
    "rollback root",
    waits(/c2 has not started/),
    "unpause web",
    GONE,
  ]],
  ["its parent is rolled back", "a generated set", ["rollback root", GONE]],
];

async function readVersion(fleet: SimulatedFleet): Promise<number> {
  const { items } = await fleet.platform.clusters["c2"]!.client.list(DEPLOYMENTS, { namespace: "default" });
  return Number(/"image":"img:(\d+)"/.exec(JSON.stringify(items))?.[1]);
}

/** Removes the Render names from the rows of `status.commitLog`, because Convoy 0.5.0 did not record them. */
async function forgetRenders({ convoy: { client } }: SimulatedFleet): Promise<void> {
  const key = { namespace: "default", name: "web" };
  const { status } = await client.get<Release>(RELEASES, key);
  const commitLog = status!.commitLog!.map((row) => row.split(" ").slice(0, 3).join(" "));
  await client.patch(RELEASES, key, { type: "merge", body: { status: { commitLog } } }, { subresource: "status" });
}

for (const [title, subject, steps] of HISTORIES) {
  const { files, targets } = SUBJECTS[subject];
  testShop(`the report follows the cluster of ${subject} if ${title}`, {}, async (shop, fleet) => {
    await addOtherRepository(fleet, APP_CHART);
    const commits: string[] = [];
    for (const step of [1, 2, [2, "deployed", "Deployed"] satisfies Step, ...steps]) {
      if (typeof step === "number") commits.push(await fleet.commit(files(String(step))));
      else if (step === "CRASH") fleet.platform.clusters["c2"]!.crash!(["web"]);
      else if (step === "FORGET") await forgetRenders(fleet);
      else if (typeof step === "string") {
        await shop.run(step.replace(" &", "").replace("FIRST", commits[0]!).replace("NEWEST", commits.at(-1)!));
      } else {
        const [version, place, state, message] = step;
        const report: CommitReport = JSON.parse(await fleet.output(`status --revision ${commits[1]} -o json`));
        const found = report.applications.find(({ name }) => name === "web")!;
        const described = describePlacement(found.clusters.find(({ names }) => names.includes("c2"))!);
        assert.deepEqual([await readVersion(fleet), described.split(" in ")[0], found.state], [version, place, state]);
        if (message) assert.match(found.message, message);
        for (const target of version === 1 ? targets : []) {
          assert.match(await fleet.output(`wait ${target} --revision ${commits[1]} --timeout 5`), /^error: /m, target);
        }
        continue;
      }
      if (!String(step).endsWith("--wait")) await fleet.run(String(step).endsWith("&") ? 0.5 : 50);
    }
  });
}
