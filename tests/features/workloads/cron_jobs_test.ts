/** Tests which runs of a CronJob stop a step. The tests take the place of the CronJob controller. */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES } from "../../../shared/api/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { PROCESSES } from "../../harness/full_installation.ts";
import { type SimulatedFleet, startFleet, testFleet } from "../../harness/simulated_fleet.ts";
import { targetResource } from "../../harness/system.ts";
import { describeSet, expectVerdict, file, installSet, KEY, staging, version } from "./pipeline.ts";

const CRON_JOBS = targetResource("batch", "v1", "cronjobs", "CronJob");
const JOBS = targetResource("batch", "v1", "jobs", "Job");
const SOAK = { soak: "100s" };

const jobSpec = (tag: string) => ({
  template: { spec: { restartPolicy: "Never", containers: [{ name: "job", image: `job:${tag}` }] } },
});
const cronJob = (tag: string) =>
  file("batch/v1", "CronJob", "web", { spec: { schedule: "* * * * *", jobTemplate: { spec: jobSpec(tag) } } });
const app = (id: string) => ({ ...version(id), ...cronJob(id) });

/** Runs a Job on staging. Unless it `isKept`, the history limit deletes it before Convoy can see how it ended. */
async function run(fleet: SimulatedFleet, result: "fails" | "succeeds", isKept = true): Promise<void> {
  const { client } = staging(fleet);
  const now = () => rfc3339(fleet.platform.clock.now());
  const report = (status: object) =>
    client.patch(CRON_JOBS, KEY, { type: "merge", body: { status } }, { subresource: "status" });
  await fleet.run(2);
  const { uid } = (await client.get(CRON_JOBS, KEY)).metadata;
  const ownerReferences = [{ apiVersion: "batch/v1", kind: "CronJob", name: "web", uid: uid! }];
  const metadata = { ...KEY, name: `web-${Date.parse(now()) / 1000}`, ownerReferences };
  const spec = jobSpec(result === "fails" ? "broken" : "1");
  await client.create<Unstructured>(JOBS, { apiVersion: "batch/v1", kind: "Job", metadata, spec });
  await report({ lastScheduleTime: now(), active: [{ kind: "Job", name: metadata.name }] });
  await fleet.run(isKept ? 4 : 1);
  if (!isKept) await client.delete(JOBS, metadata);
  await report({ active: null, ...result === "succeeds" && { lastSuccessfulTime: now() } });
  await fleet.run(1);
}

for (
  const [name, files, before, during, verdict, isKept] of [
    ["begins to fail", app("2"), ["succeeds"], ["fails"], "rolled back", true],
    ["begins to fail without a change of its own", version("2"), ["succeeds"], ["fails", "fails"], "rolled back", true],
    ["begins to fail, and keeps no Jobs,", app("2"), [], ["fails", "fails"], "rolled back", false],
    ["had recovered before it began to fail", app("2"), ["fails", "succeeds"], ["fails"], "rolled back", true],
    ["was already failing", app("2"), ["fails"], ["fails", "fails"], "promoted", true],
    ["was already failing, and keeps no Jobs,", app("2"), ["fails"], ["fails"], "promoted", false],
    ["fails and then succeeds", app("2"), [], ["fails", "succeeds"], "promoted", true],
    ["succeeds and then fails", app("2"), [], ["succeeds", "fails"], "promoted", false],
  ] as const
) {
  testFleet(`a version with a CronJob that ${name} is ${verdict}`, app("1"), async (fleet) => {
    await installSet(fleet, SOAK);
    for (const result of before) await run(fleet, result, isKept);
    await fleet.commit(files);
    await fleet.expect({ web: "2 1" }, 5);
    for (const result of during) await run(fleet, result, isKept);
    await expectVerdict(fleet, verdict);
    if (verdict !== "promoted") return;
    const excuse = during.some((result) => result === "succeeds") ? "but another run" : "under an earlier version";
    assert.match(await describeSet(fleet), new RegExp(`not counted.* CronJob default/web: .*failed,? ${excuse}`));
  });
}

testFleet("a CronJob that was already failing is remembered across restarts and commits", app("1"), async (fleet) => {
  await installSet(fleet, { soak: "40s" });
  await run(fleet, "fails", false);
  await fleet.commit(app("3"));
  await fleet.expect({ web: "3 3" }, 5);
  for (const name of PROCESSES) fleet.convoy.killProcess(name);
  for (const name of PROCESSES) fleet.convoy.startProcess(name);
  await fleet.commit(app("2"));
  await fleet.expect({ web: "2 3" }, 5);
  await run(fleet, "fails", false);
  await fleet.expect({ web: "2 2" });
});

for (const [name, files] of [["a new", version("1")], ["an existing", app("1")]] as const) {
  testFleet(`${name} CronJob stops a version, and the next one that has the same bug`, files, async (fleet) => {
    await installSet(fleet, { soak: "40s" });
    for (const tag of ["2", "3"]) {
      await fleet.commit({ ...version("2"), ...cronJob(tag) });
      await fleet.expect({ web: "2 1" }, 5);
      await run(fleet, "fails");
      await expectVerdict(fleet, "rolled back");
      await fleet.run(15);
      assert.match(await fleet.output("status releaseset/web"), /CronJob default\/web: Job web-\d+ has failed/);
    }
  });
}

testFleet("a run that fails while production awaits its approval is named there", app("1"), async (fleet) => {
  await installSet(fleet, { soak: "40s" }, {}, { prod: { approval: "Required" } });
  await fleet.commit(app("2"));
  await fleet.until(() => describeSet(fleet), /^WaitingForApproval/);
  await run(fleet, "fails");
  await fleet.expect({ web: "2 1" }, 60);
  for (const command of ["status releaseset/web", "approve web --dry-run", "approve web"]) {
    assert.match(
      await fleet.output(command),
      /warning:.* c1: CronJob default\/web: Job web-\d+ has failed under this version/i,
    );
  }
  await fleet.expect({ web: "2 2" });
});

Deno.test("without access to Jobs, a changed CronJob waits only for a run that has not succeeded", async () => {
  await using stack = new AsyncDisposableStack();
  const denial = {
    apiVersion: "v1",
    kind: "Status",
    status: "Failure",
    code: 403,
    reason: "Forbidden",
    message: "jobs is forbidden",
  };
  const fleet = await startFleet(stack, ["c1", "c2"], {
    tamper: (inner) => ({
      close: () => inner.close(),
      request: (request) =>
        /\/jobs(\?|$)/.test(request.path)
          ? Promise.resolve({
            status: 403,
            headers: { "content-type": "application/json" },
            text: () => Promise.resolve(JSON.stringify(denial)),
            async *lines() {},
          })
          : inner.request(request),
    }),
  });
  await fleet.commit({ ...version("1"), ...cronJob("1") });
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
  await installSet(fleet, { soak: "30s" });
  await fleet.commit({ ...version("2"), ...cronJob("2") });
  await expectVerdict(fleet, "promoted");
  const record = (field: string) =>
    staging(fleet).client.patch(CRON_JOBS, KEY, {
      type: "merge",
      body: { status: { [field]: rfc3339(fleet.platform.clock.now()) } },
    }, {
      subresource: "status",
    });
  await fleet.commit({ ...version("3"), ...cronJob("3") });
  await fleet.expect({ web: "3 2" }, 10);
  await record("lastScheduleTime");
  await fleet.expect({ web: "3 2" }, 60);
  await record("lastSuccessfulTime");
  await fleet.expect({ web: "3 3" });
});
