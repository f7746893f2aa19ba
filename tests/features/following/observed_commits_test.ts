/** The result of a commit in applications that another tool deploys. */
import assert from "node:assert/strict";
import { waitForRollout } from "../../../cli/wait/rollout.ts";
import { addUnrecordedCommits, readSources } from "../../../cli/wait/sources.ts";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import { createKubeClient, failure, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { RESTART_MODE } from "../../harness/restarts.ts";
import { BROKEN, notes } from "../reporting/commit_cases.ts";
import { content, converted, testObserved } from "./observed_children.ts";

const RENDERED = "success: Left to Argo CD to deploy. Rendered for 1 application";

testObserved("only the commit that breaks an observed application fails", {}, async (shop, fleet) => {
  const [good] = await shop.push(content("web", "2"));
  await shop.expectStatus(good, RENDERED);
  const report = await shop.run(`status --revision ${good}`);
  assert.match(
    report,
    /^web on c1: Observed\n +c1 +observed, not deployed by Convoy\n +It is unknown whether Argo CD deploys .* differ/m,
  );

  const [before, broken, other] = await shop.push(notes("1"), { "web/app.yaml": BROKEN }, content("db", "2"));
  await shop.expectStatus(before, "success: Changes no application");
  await shop.expectStatus(broken, "failure: 1 of 1 Release failed: web on c1. .*app.yaml");
  await shop.expectStatus(other, RENDERED);
  assert.match(await fleet.output(`wait root --revision ${broken}`), /^error: .*web.prod could not render .*app.yaml/m);
  assert.match(await shop.run(`wait root --revision ${other}`), /warning: Release default\/web.prod is failing/);
  assert.match(await shop.run("wait root"), /warning: Release default\/web.prod is not rendered/);
  assert.match(await shop.run(`status web --revision ${broken}`), /^web on c1: Failed/m);
  assert.match(await shop.run("status web"), new RegExp(`cannot be rendered since ${broken!.slice(0, 7)}`));

  const [later] = await shop.push({ "web/more.yaml": "" });
  await shop.expectStatus(later, "success: Left to Argo CD to deploy. Not rendered for web on c1");
  const [fix] = await shop.push(content("web", "3"));
  await shop.expectStatus(fix, RENDERED);
  await shop.expectStatus(broken, "failure");
  assert.match(await fleet.output(`wait root --revision ${broken}`), /^error: .*app.yaml/m);
  await shop.run(`wait root --revision ${good}`);
});

testObserved(
  "no result needs the write of an observing Release that a commit does not affect",
  {},
  async (shop, fleet) => {
    const { convoy, platform: { clock } } = fleet;
    convoy.killProcess("manager");
    convoy.maxUndeferredReleases = 0;
    convoy.startProcess("manager");
    await fleet.run(20);
    const viewer = createKubeClient(convoy.viewer);
    const read = () => viewer.get<Release>(RELEASES, { namespace: "default", name: "db.prod" });
    const before = await read();
    const commit = await fleet.commit({ ...notes("1"), ...content("web", "2") });
    await fleet.run(7);
    await shop.expectStatus(commit, RENDERED);
    await shop.run(`wait root --revision ${commit} --timeout 2`);

    // This user may read only the Release and its subresources.
    const get: KubeClient["get"] = (resource, key, options) =>
      key.name === "db.prod" ? viewer.get(resource, key, options) : Promise.reject(failure(403, "Forbidden", "denied"));
    const limited = { get, raw: viewer.raw.bind(viewer) } as KubeClient;
    const options = { clock, timeoutMs: 1_000, timeoutMessage: "db", revision: commit };
    await Promise.all([
      assert.rejects(waitForRollout(limited, before, options), /not applied: ObserveOnly/),
      fleet.run(2),
    ]);
    // A controller that restarts writes the commit to the status at once.
    if (!RESTART_MODE) {
      const { signal } = new AbortController();
      const carried = await addUnrecordedCommits(limited, before, await readSources(limited, before), { signal });
      assert.ok(carried.status!.next!.revision.endsWith(commit));
      assert.equal((await read()).metadata.resourceVersion, before.metadata.resourceVersion);
    }
    // The status of `web` shows each new commit at once, because `web` still waits for Argo CD or Flux to deploy a
    // change. `db` has no pending change, so its status may show the commit with a delay.
    const later = await fleet.commit(notes("2"));
    const compared = new RegExp(`Compared with: .*${later.slice(0, 7)}`);
    await fleet.run(6);
    assert.match(await shop.run("status web"), compared);
    await fleet.run(30);
    assert.match(await shop.run("status db"), compared);

    for (const fault of [{ "db/app.yaml": BROKEN }, converted("web", { error: "has no path" })]) {
      const broken = await fleet.commit(fault);
      assert.match(await fleet.output(`wait root --revision ${broken} --timeout 12`), /^error: .*could not render/m);
    }
  },
);

testObserved("a failed conversion is the result of its own commit, and an old fault keeps none pending", {
  ...converted("plugin", { error: "uses a plugin" }),
  ...converted("remote", {}, { cluster: { name: "unknown" } }),
  ...converted("chart", {}, { source: { chart: { registry: "absent", name: "chart", version: "1.0.0" } } }),
}, async (shop, fleet) => {
  await shop.run("wait root");
  await fleet.cli("pause", "db.prod");
  const chart = { source: { chart: { registry: "absent", name: "chart", version: "2.0.0" } } };
  const [old] = await shop.push({
    ...content("plugin", "2"),
    ...content("remote", "2"),
    ...content("db", "2"),
    ...converted("chart", {}, chart),
  });
  await shop.expectStatus(old, "success: .*Not rendered for chart on c1, plugin on c1, remote on u");

  const [, broken, other] = await shop.push(notes("1"), converted("web", { error: "has no path" }), notes("2"));
  await shop.expectStatus(broken, "failure: .*argo/web.yaml: has no path");
  await shop.expectStatus(other, "success");
  const [added] = await shop.push(converted("api", { error: "has no source" }));
  await shop.expectStatus(added, "failure: .*argo/api.yaml: has no source");
  const [fix] = await shop.push(converted("web"));
  await shop.expectStatus(fix, "success: .*Rendered for 1 application");
});
