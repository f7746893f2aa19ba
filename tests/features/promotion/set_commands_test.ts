/** Tests the commands that take a ReleaseSet, against what its clusters run. */
import assert from "node:assert/strict";
import {
  CLUSTERS,
  GIT_REPOSITORIES,
  HELM_REGISTRIES,
  NOTIFICATIONS,
  RELEASE_SETS,
  RELEASES,
  SECRETS,
} from "../../../shared/api/mod.ts";
import type { Condition } from "../../../shared/kube/client/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { SET, SimulatedSet, step } from "../../harness/simulated_set.ts";

const OPEN = { steps: [step("staging"), step("prod")] };
const GATED = { steps: [step("staging"), step("prod", { approval: "Required" })] };

/** Starts a set whose clusters both run version 1. */
async function startDeployed(strategy: object): Promise<SimulatedSet> {
  const system = await SimulatedSet.start(OPEN);
  await system.run("wait releaseset/web");
  await system.applySet(strategy);
  return system;
}

/** The simulated endpoint responds with 204. */
function checked(status: number, name = "staging"): object {
  const check = {
    name: "errors",
    http: { secretRef: { name: "endpoint" } },
    pass: `status == ${status}`,
    interval: "5s",
  };
  return step(name, { soak: "20s", checks: [check] });
}

Deno.test("an approval shows and names one revision, and with Queue a new commit does not void the review", async () => {
  await using system = await startDeployed({ ...GATED, onChange: "Queue" });
  const reviewed = await system.push("2");
  assert.match(await system.run("sync releaseset/web --step staging --wait"), /passed step 1 \(staging\)\nrevision: /);
  assert.match(
    await system.run("status web"),
    /2 prod +WaitingForApproval[^]*convoy approve web --step prod --revision /,
  );
  const newest = await system.push("3");
  await system.run("sync releaseset/web --step 1 --wait");
  assert.match(await system.run("approve web --step qa", 1), /has no step "qa": use one of staging, prod, final/);
  assert.match(await system.run("approve web --revision 0123456789", 1), /has no revision "0123456789"/);

  const approved = await system.run(`approve web --revision ${reviewed.slice(0, 7)} --reason reviewed --wait`);
  assert.match(approved, new RegExp(`Revision: +\\w+ \\(${reviewed.slice(0, 7)}\\)[^]*Clusters: +prod\n`));
  await system.advance(10);
  assert.equal(await system.readVersions(), "3 2");
  assert.match(await system.run(`wait releaseset/web --revision ${newest} --timeout 5`, 1), /WaitingForApproval/);
  assert.match(
    await system.run("history releaseset/web --step prod"),
    new RegExp(`\n2 prod .* Passed +\\w+ +${reviewed.slice(0, 7)} +Promotion +admin +reviewed$`),
  );
  assert.match(
    await system.run("tree releaseset/web"),
    /Step 1 staging.*\n└─ web-staging .*\nStep 2 prod.*\n└─ web-prod /,
  );

  const review = await system.run("approve web --dry-run");
  assert.match(review, /=== web on prod: 1 changed\n.*ConfigMap\/apps\/web[^]*\(dry run\)$/);
  await system.advance(10);
  assert.equal(await system.readVersions(), "3 2");
  await system.run("approve web --wait");
  assert.equal(await system.readVersions(), "3 3");
  assert.match(await system.run(`approve web --step prod --revision ${reviewed}`, 1), /review it before approving/);
  // The same commit with another template is another revision.
  await system.client.patch(RELEASE_SETS, SET, {
    type: "merge",
    body: { spec: { template: { spec: { render: { commonAnnotations: { team: "shop" } } } } } },
  });
  await system.run("wait releaseset/web --step staging");
  await system.run("sync web-prod --wait --timeout 20");
  assert.match(
    await system.run(`approve web --revision ${newest}`, 1),
    /Pass one of these IDs:\n {2}\w{12} .*\n {2}\w{12} /,
  );
});

Deno.test("a rollback pins a step or the whole set, goes further back when repeated, and voids the approval", async () => {
  await using system = await startDeployed(GATED);
  assert.match(await system.run("rollback releaseset/web", 1), /no earlier revision has passed it/);
  let commit = "";
  for (const version of ["2", "3"]) {
    commit = await system.push(version);
    await system.run("sync releaseset/web --step staging --wait");
    await system.run("approve web --wait");
  }
  assert.match(await system.run("rollback web-prod --dry-run"), /convoy rollback releaseset\/web/);
  assert.match(
    await system.run("rollback releaseset/web --step prod --dry-run"),
    /dry run\)\n {2}step 2 \(prod\) changes from/,
  );
  assert.equal((await system.read()).spec.pins, undefined);

  await system.run("rollback releaseset/web --step prod --reason errors --for 1m --wait");
  assert.match(
    await system.run("status releaseset/web"),
    /Step 2 \(prod\) was rolled back by \S*admin, and is pinned to/,
  );
  assert.equal(await system.readVersions(), "3 2");
  assert.match(await system.run(`wait releaseset/web --revision ${commit}`, 1), /step 2 \(prod\) is pinned/);
  await system.applySet(GATED);
  assert.match(
    await system.run("status releaseset/web"),
    /Pin: .* set by admin until .*: errors[^]*convoy unpin releaseset/,
  );
  await system.advance(90);
  assert.equal(await system.readVersions(), "3 2", "the expired rollback waits for a new approval");
  assert.match(
    await system.run("status"),
    /still has the changes that were rolled back\s+Next: convoy diff releaseset\/web/,
  );

  await system.run("rollback releaseset/web --wait");
  assert.equal(await system.readVersions(), "2 2");
  await system.run("rollback releaseset/web --wait");
  assert.equal(await system.readVersions(), "1 1");
  await system.run("unpin releaseset/web --step staging --reason fixed");
  await system.advance(10);
  assert.equal(await system.readVersions(), "1 1");
  await system.run("approve web --step staging --wait");
  assert.equal(await system.readVersions(), "3 1");
  assert.match(
    await system.run("events releaseset/web"),
    /Pinned .*admin pinned step 2 \(prod\) to revision .*: errors[^]*admin unpinned step 1 \(staging\)/,
  );
  assert.match(
    await system.run("history releaseset/web --step staging"),
    /Rollback +admin .*\n.*Rollback +admin .*\n.*Unpin +admin +fixed/,
  );
});

Deno.test("a version that has failed a check is rolled back although a later commit cannot be rendered", async () => {
  await using system = await startDeployed({ steps: [step("staging"), checked(200, "prod")] });
  await system.push("2");
  assert.match(await system.run("sync releaseset/web --wait", 1), /CheckFailed/);
  await system.push("broken");
  assert.match(await system.run("sync releaseset/web --wait", 1), /RenderFailed/);
  await system.run("rollback web-prod --dry-run");
  await system.run("rollback releaseset/web --step prod --wait");
  assert.equal(await system.readVersions(), "2 1");
});

Deno.test("a hotfix is fetched and pinned past the earlier steps, but past a freeze only with an override", async () => {
  await using system = await startDeployed({ steps: [step("staging", { soak: "1h" }), step("prod")] });
  const freeze = { reason: "sale", expiresAt: new Date(Date.now() + 3_600_000).toISOString() };
  await system.client.patch(CLUSTERS, { ...SET, name: "prod" }, { type: "merge", body: { spec: { freeze } } });
  await system.advance(5);
  const pin = `pin releaseset/web --step prod --revision ${await system.push("fix")}`;
  assert.match(
    await system.run(`${pin} --wait --timeout 20`, 1),
    /on frozen Clusters.*web-prod[^]*has stored the pin, but Cluster prod is frozen .*--override-freeze REASON/,
  );
  assert.equal(await system.readVersions(), "fix 1");
  await system.run(`${pin} --override-freeze outage --wait`);
  assert.equal(await system.readVersions(), "fix fix");
  assert.match(await system.run("history releaseset/web --step prod"), /Deployed .* Pin +admin/);
  assert.match(await system.run("pin releaseset/web --revision 0123456789", 1), /has no revision "0123456789"/);
  await system.run("unpin releaseset/web");
  await system.run("unpause cluster/prod --freeze");
  await system.advance(20);
  assert.equal(await system.readVersions(), "fix fix");
});

Deno.test("after a push, a sync never succeeds at the old commit", async () => {
  await using system = await startDeployed(GATED);
  const commit = await system.push("2");
  assert.match(
    await system.run(`wait releaseset/web --revision ${commit} --timeout 5`, 1),
    /has not reached.*"convoy sync releaseset\/web"/,
  );
  assert.match(await system.run("wait releaseset/web --revision main", 2), /could match the previous content/);
  assert.match(await system.run("sync web-staging --wait"), new RegExp(`revision: sha1:${commit}`));
  assert.equal(await system.readVersions(), "2 1");
  assert.match(await system.run("sync web-prod --wait --timeout 20", 1), /WaitingForApproval.*--no-fetch$/);
  await system.run("sync web-prod --no-fetch --wait");
  await system.run("approve web --wait");

  const unrelated = await system.push("2", { "README.md": "text" });
  assert.match(await system.run("sync gitrepo/apps --wait"), new RegExp(`revision: main@sha1:${unrelated}`));
  await system.run(`wait releaseset/web --revision ${unrelated} --timeout 20`);
  await system.run("sync web-prod --wait --timeout 20");

  await system.run("suspend web-prod --wait");
  await system.push("held");
  assert.match(await system.run("sync web-prod --wait", 1), /it is stopped\. Run "convoy resume web-prod"/);
  await system.push("pushed");
  await system.run("wait releaseset/web --step staging");
  assert.equal(await system.readVersions(), "pushed 2");

  await system.push("3");
  system.platform.sources.setDown!(true);
  for (const target of ["releaseset/web", "web-staging", "gitrepo/apps"]) {
    assert.match(await system.run(`sync ${target} --wait`, 1), /Cannot fetch GitRepository apps: FetchFailed/);
  }
  assert.match(await system.run("sync web-prod releaseset/web", 2), /run one command for each kind/);
});

Deno.test("a sync fetches the newest chart version of a set", async () => {
  await using system = await SimulatedSet.start(OPEN, { chart: { registry: "charts", name: "web", version: "1.x" } });
  const publish = (version: string): Promise<void> =>
    system.platform.sources.publishChart("web", version, {
      "Chart.yaml": `{apiVersion: v2, name: web, version: ${version}}`,
      "templates/ns.yaml": "{apiVersion: v1, kind: Namespace, metadata: {name: apps}}",
      "templates/web.yaml": configMap("web", { version }),
    });
  await publish("1.0.0");
  await system.apply(HELM_REGISTRIES, "charts", { spec: { ...system.platform.sources.specs.chart, interval: "24h" } });
  await system.run("wait releaseset/web --revision 1.0.0");
  await publish("1.1.0");
  assert.match(await system.run("sync releaseset/web --wait"), /revision: \w+ \(1\.1\.0\)/);
  assert.equal(await system.readVersions(), "1.1.0 1.1.0");
});

Deno.test("with commits: Follow, a wait checks the commit on each Release", async () => {
  await using system = await startDeployed({ ...OPEN, commits: "Follow" });
  await system.run("wait releaseset/web");
  const commit = await system.push("2");
  assert.match(await system.run(`wait releaseset/web --revision ${commit} --timeout 5`, 1), /has not reached/);
  assert.match(await system.run("sync releaseset/web --wait"), new RegExp(`source: main@sha1:${commit}`));
  assert.equal(await system.readVersions(), "2 2");
  assert.match(await system.run("rollback releaseset/web", 1), /its revisions contain no commits/);
  await system.push("broken");
  assert.match(await system.run("sync releaseset/web --wait", 1), /RenderFailed/);
  await system.advance(10);
  await system.push("3");
  await system.run("sync releaseset/web --wait");
  assert.equal(await system.readVersions(), "3 3");
});

Deno.test("a wait for a commit that a step has skipped names the commit that carried it, and the revision that runs", async () => {
  const steps = [step("staging", { soak: "30s" }), step("prod")];
  await using system = await startDeployed({ steps, onChange: "Queue" });
  const push = async (version: string): Promise<string> => {
    const commit = await system.push(version);
    await system.run("sync gitrepo/apps");
    await system.advance(8);
    return commit;
  };
  const passed = await push("2");
  const superseded = await push("3");
  const forCommit = system.begin(`wait releaseset/web --revision ${superseded}`);
  const forNewest = system.begin("wait releaseset/web");
  await system.advance(2);
  let newest = "";
  for (let version = 4; !forNewest.result; version++) newest = await push(`${version}`);
  assert.equal(forCommit.result?.code, 0, forCommit.result?.err);
  assert.match(forCommit.result.out, /rolled out with \w{7}\n.*\ncommit: \w{40}/);
  assert.equal(forNewest.result.code, 0, "without --revision, endless commits do not starve the wait");
  assert.match(forNewest.result.out, /this revision has superseded/);
  assert.ok(Number((await system.readVersions()).split(" ")[1]) > 3);
  await system.run("wait releaseset/web");
  const running = `step 2 \\(prod\\) is at revision \\w+ \\(${newest.slice(0, 7)}`;
  assert.match(await system.run(`wait releaseset/web --revision ${superseded}`), new RegExp(running));
  assert.match(await system.run(`wait releaseset/web --revision ${passed}`), new RegExp(running));

  // An edit of the template starts a revision that still has the commit.
  await system.applySet({ steps });
  const forEdited = system.begin(`wait releaseset/web --revision ${await push("edited")}`);
  await system.advance(2);
  await system.client.patch(RELEASE_SETS, SET, {
    type: "merge",
    body: { spec: { template: { spec: { render: { commonAnnotations: { team: "shop" } } } } } },
  });
  while (!forEdited.result) await system.advance(5);
  assert.equal(forEdited.result.code, 0, forEdited.result.err);
  assert.equal(await system.readVersions(), "edited edited");

  const good = await push("good");
  await system.run("wait releaseset/web");
  const reverted = await push("bad");
  await push("good");
  await system.run("wait releaseset/web");
  assert.match(
    await system.run(`wait releaseset/web --revision ${reverted}`, 1),
    /was reverted by/,
  );
  assert.ok((await system.run("history releaseset/web --step prod")).includes(good.slice(0, 7)));
});

Deno.test("a failed check ends the wait and the commit's status, and only a sync without a fix retries it", async () => {
  await using system = await startDeployed({ steps: [checked(200), step("prod")], onFailure: "Rollback" });
  const { url, requests } = system.platform.receiver;
  await system.apply(SECRETS, "github", { stringData: { token: "dummy" } });
  const commitStatus = { source: { name: "apps" }, repository: "shop/apps", apiURL: url };
  await system.apply(NOTIFICATIONS, "commits", {
    spec: { type: "GitHub", secretRef: { name: "github" }, commitStatus },
  });
  const countAttempts = async (): Promise<number> =>
    (await system.read()).status!.history!.filter(({ result }) => result === "Failed").length;
  const commit = await system.push("2");
  assert.match(
    await system.run("sync releaseset/web --wait", 1),
    /failed in step 1 \(staging\): RolledBack: Check errors/,
  );
  await system.advance(20);
  assert.equal(await system.readVersions(), "1 1");
  const states = requests.filter(({ path }) => path.endsWith(commit)).map(({ text }) => JSON.parse(text).state);
  assert.deepEqual(states.filter((state) => state !== "pending"), ["failure"]);
  assert.match(await system.run("status web"), /1 staging +RolledBack[^]*convoy sync releaseset\/web/);

  assert.match(await system.run("approve web --step prod", 1), /which has failed in step 1 \(staging\)/);
  await system.run("sync web-staging --wait", 1);
  await system.run("pin releaseset/web --revision 0123456789", 1);
  assert.equal(await countAttempts(), 1, "a fetch for another command retries nothing");
  await system.run("sync releaseset/web --wait", 1);
  assert.equal(await countAttempts(), 2);

  await system.applySet({ steps: [checked(204), step("prod")], onFailure: "Rollback" });
  await system.push("3");
  await system.run("sync releaseset/web --wait");
  assert.equal(await system.readVersions(), "3 3");
  const started = (await system.read()).status!.history!.filter(({ step, trigger }) =>
    step === 1 && trigger === "Promotion"
  );
  assert.equal(started.length, 4, "version 2 was not deployed a third time");
  assert.match(await system.run(`wait releaseset/web --revision ${commit}`, 1), /failed in step 1/);
});

Deno.test("an approval whose wait times out says that it is stored", async () => {
  await using system = await startDeployed({ steps: [step("staging", { approval: "Required", soak: "1h" })] });
  await system.push("2");
  await system.run("sync releaseset/web");
  await system.advance(10);
  assert.match(await system.run("approve web --wait --timeout 5", 1), /within 5 s: .*\. The approval is stored/);
});

Deno.test("a check is waived and a step is skipped for one revision, with a reason", async () => {
  await using system = await startDeployed({ steps: [checked(200), step("prod")] });
  await system.push("2");
  assert.match(await system.run("sync releaseset/web --wait", 1), /CheckFailed/);
  assert.match(
    await system.run("status web"),
    /Check: +errors is Failed[^]*--step staging --waive errors --reason TEXT/,
  );
  assert.match(await system.run("approve web --waive errors", 2), /without a reason/);
  assert.match(await system.run("approve web --waive other --reason x", 1), /no step with the check "other"/);
  await system.run("approve web --waive errors --reason flaky --wait");
  await system.run("wait releaseset/web");
  assert.equal(await system.readVersions(), "2 2");

  await system.run("pause web-staging");
  await system.push("3");
  assert.match(await system.run("sync releaseset/web --wait --timeout 20", 1), /can validate the revision/);
  await system.run("approve web --skip --reason maintenance");
  assert.match(
    await system.run("wait releaseset/web"),
    /held .*web-staging[^]*not validated: Skipped by admin: maintenance/,
  );
  assert.equal(await system.readVersions(), "2 3");
});

Deno.test("a set from Git keeps its pins and approvals, and a commit cannot set them", async () => {
  await using system = await startDeployed(GATED);
  const { url } = system.platform.sources.specs.git as { url: string };
  const { apiVersion, kind, spec } = await system.read();
  const manifest = (more: object = {}): Record<string, string> => {
    const metadata = { ...SET, annotations: { "convoy.kumodo.io/release": "default/root" } };
    return { "hub/set.yaml": JSON.stringify({ apiVersion, kind, metadata, spec: { ...spec, ...more } }) };
  };
  await system.push("2", manifest());
  await system.run("sync releaseset/web --step staging --wait");
  const annotations = { "convoy.kumodo.io/release": "default/root" };
  await system.client.patch(RELEASE_SETS, SET, { type: "merge", body: { metadata: { annotations } } });
  await system.run(`bootstrap root --git ${url} --branch main --path hub --no-wait`);
  await system.advance(10);
  await system.run("pin releaseset/web --step staging --reason hold");

  const { revision } = (await system.read()).status!;
  await system.push(
    "2",
    manifest({ approvals: { step: { step: 2, revision } }, pins: [{ step: 2, revision }], maxDelete: 5 }),
  );
  await system.run("sync root");
  await system.advance(20);
  const { approvals, pins, maxDelete } = (await system.read()).spec;
  assert.deepEqual([approvals, pins?.map(({ reason }) => reason), maxDelete], [undefined, ["hold"], 5]);
  assert.equal(await system.readVersions(), "2 1");
  assert.match(JSON.stringify(await system.client.get(RELEASES, { ...SET, name: "root" })), /"reason":"InSync"/);
});

Deno.test("a set that is created before its Clusters and its source has no failure in its history", async () => {
  await using system = await SimulatedSet.start(OPEN);
  await system.client.delete(RELEASE_SETS, SET);
  const clusters = { selector: { matchLabels: { tier: "web" } } };
  const template = { spec: { source: { git: { repository: "late", path: "web" } } } };
  await system.apply(RELEASE_SETS, SET.name, {
    spec: { clusters, template, strategy: { ...OPEN, onChange: "Queue" } },
  });
  await system.advance(10);
  for (const name of ["staging", "prod"]) {
    const body = { metadata: { labels: { tier: "web" } } };
    await system.client.patch(CLUSTERS, { ...SET, name }, { type: "merge", body });
  }
  await system.advance(10);
  await system.apply(GIT_REPOSITORIES, "late", { spec: system.platform.sources.specs.git });
  await system.advance(10);
  await system.run("wait releaseset/web");
  assert.equal(await system.readVersions(), "1 1");
  const { history } = (await system.read()).status!;
  assert.deepEqual(history!.map(({ step, result }) => `${step} ${result}`), ["1 Passed", "2 Passed"]);
});

Deno.test("the set's reason names a failed hotfix before an earlier step's finished rollback", async () => {
  await using system = await startDeployed({ ...OPEN, onFailure: "Rollback" });
  const commit = await system.push("broken");
  await system.run("sync releaseset/web --wait", 1);
  await system.run(`pin releaseset/web --step prod --revision ${commit} --wait`, 1);
  const [{ reason, message }] = (await system.read()).status!.conditions! as [Condition];
  assert.match(`${reason}: ${message}`, /^Failed: Pinned to .* failed on 1 cluster: prod/);
});

Deno.test("the set's reason names a step that is stuck before another step's approval", async () => {
  await using system = await startDeployed({ ...GATED, onChange: "Queue" });
  await system.push("2");
  await system.run("sync releaseset/web --step staging --wait");
  await system.run("pause web-staging");
  await system.push("3");
  await system.run("sync releaseset/web");
  await system.advance(15);
  const { steps, conditions } = (await system.read()).status!;
  assert.deepEqual(steps!.map(({ reason }) => reason), ["WaitingForClusters", "WaitingForApproval"]);
  assert.equal(conditions![0]!.reason, "WaitingForClusters");
});
