/** The queue, the expiry and the pull request loop of the plan role. The test decides when and how each fetch ends. */
import assert from "node:assert/strict";
import { createPlanRole } from "../../../controllers/plan/mod.ts";
import {
  GIT_REPOSITORIES,
  type GitRepository,
  NAMESPACES,
  type Plan,
  PLANS,
  RENDERS,
} from "../../../shared/api/mod.ts";
import type { NotFetched } from "../../../controllers/sources/plan/mod.ts";
import { orAbort } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { FakeClock } from "../../support/base/fake_clock.ts";
import { createPlan, startPlanRole, untilPlanned } from "../../harness/fixtures/plans.ts";
import { NS, startSystem } from "../../harness/system.ts";

const WAIT = { every: 10 };
const CONFLICT: NotFetched = { cause: "Failure", notFetched: "conflict" };

async function start() {
  const clock = new FakeClock(Date.now());
  const system = await startSystem({ clusters: [], flags: { role: ["apiserver"] } });
  await system.addRepository();
  const fetches: { plan: Plan; signal: AbortSignal; finish(result: NotFetched): void }[] = [];
  const role = createPlanRole(() => ({
    open: (plan, signal) =>
      orAbort(new Promise<NotFetched>((finish) => fetches.push({ plan, signal, finish })), signal),
  }));
  let stop = startPlanRole(system, role, clock);
  const list = async () => (await system.client.list<Plan>(PLANS)).items;
  return {
    system,
    clock,
    fetches,
    list,
    client: system.client,
    /** @param stepMs the fake time that passes with each attempt */
    untilFetch: (index: number, stepMs = 0) =>
      eventually(() => fetches[index] ?? clock.advance(stepMs).then(() => undefined), WAIT),
    untilReasons: (expected: string) =>
      eventually(
        async () => (await list()).map(({ status }) => status?.conditions?.[0]?.reason).sort().join() === expected,
        { ...WAIT, on: expected },
      ),
    async restart() {
      await stop();
      stop = startPlanRole(system, role, clock);
    },
    async [Symbol.asyncDispose]() {
      await stop();
      await system[Symbol.asyncDispose]();
    },
  };
}

Deno.test("a namespace runs one plan at a time, which ends when it is deleted or reaches its time limit", async () => {
  await using role = await start();
  const { client, clock } = role;
  await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "team" } });
  const first = await createPlan(client);
  const { signal } = await role.untilFetch(0);
  const second = await createPlan(client);
  await role.untilReasons("Planning,Queued");
  await createPlan(client, {}, "team");
  assert.equal((await role.untilFetch(1)).plan.metadata.namespace, "team");

  await client.delete(PLANS, first.metadata);
  assert.equal((await role.untilFetch(2)).plan.metadata.name, second.metadata.name);
  assert.ok(signal.aborted);
  await clock.advance(600_000);
  const { result, notChecked } = await untilPlanned(client, second);
  assert.deepEqual([result, notChecked], ["Incomplete", [{
    cause: "Unavailable",
    message: "The plan reached its time limit of 600 s",
  }]]);
  await role.untilReasons("TransientFailure,TransientFailure");

  await eventually(() => clock.advance(3_600_000).then(async () => (await role.list()).length === 0), WAIT);
  assert.ok(clock.now() - Date.parse(second.metadata.creationTimestamp!) >= 86_400_000);
  await eventually(async () => (await client.list(RENDERS)).items.length === 0, WAIT);
});

Deno.test("an interrupted plan starts again once, and a finished one never does", async () => {
  await using role = await start();
  const plan = await createPlan(role.client);
  await role.untilFetch(0);
  await role.restart();
  (await role.untilFetch(1)).finish(CONFLICT);
  assert.deepEqual((await untilPlanned(role.client, plan)).notChecked, [{ cause: "Failure", message: "conflict" }]);

  const unlucky = await createPlan(role.client);
  for (const index of [2, 3]) {
    await role.untilFetch(index);
    await role.restart();
  }
  assert.match((await untilPlanned(role.client, unlucky)).notChecked[0]!.message, /interrupted twice/);
  assert.equal(role.fetches.length, 4);
});

Deno.test("a pull request gets a new Plan for a new head, base or Release, and after a transient failure", async () => {
  await using role = await start();
  const { client, system } = role;
  const { metadata } = await system.addRepository({
    url: "https://git.invalid/team/apps",
    pullRequests: { type: "Gitea", limit: 5 },
  });
  const publish = async (base: string, head?: string): Promise<void> => {
    const repository = await client.get<GitRepository>(GIT_REPOSITORIES, metadata);
    const items = head ? [{ number: 42, commit: head.repeat(40), branch: "change", labels: [] }] : [];
    const status = {
      artifact: {
        revision: `main@sha1:${base.repeat(40)}`,
        digest: `sha256:${base.repeat(64)}`,
        lastUpdateTime: metadata.creationTimestamp,
      },
      pullRequests: { observedGeneration: metadata.generation, target: "git.invalid/team/apps@main", items },
    };
    await client.update(GIT_REPOSITORIES, { ...repository, status } as GitRepository, { subresource: "status" });
  };
  await publish("1", "a");
  const outdated = await role.untilFetch(0);
  assert.deepEqual([outdated.plan.metadata.namespace, outdated.plan.spec], [NS, {
    source: { name: "apps" },
    ref: "a".repeat(40),
    pullRequest: 42,
  }]);
  await publish("1", "b");
  const running = await role.untilFetch(1);
  assert.ok(outdated.signal.aborted);

  for (const base of "234") await publish(base, "b");
  running.finish(CONFLICT);
  // The first renewal needs no time to pass, but the next one in a series does.
  const immediate = await role.untilFetch(2);
  await publish("5", "b");
  immediate.finish(CONFLICT);
  const { plan: { status } } = await untilPlanned(client, immediate.plan);
  const renewed = await role.untilFetch(3, 1_000);
  assert.ok(role.clock.now() - Date.parse(status!.completionTime!) >= 20_000);
  await role.untilReasons("Incomplete,Planning");
  renewed.finish({ notFetched: "outage", cause: "Unavailable" });
  await role.untilReasons("TransientFailure");
  role.clock.shiftWallClock(-7 * 86_400_000);
  await role.restart();
  (await role.untilFetch(4, 1_000)).finish(CONFLICT);
  await role.untilReasons("Incomplete");

  await system.addRelease("new");
  const extended = await role.untilFetch(5, 1_000);
  extended.finish(CONFLICT);
  await untilPlanned(client, extended.plan);

  await role.clock.advance(7_200_000);
  await publish("5");
  await role.untilReasons("");
  assert.deepEqual(
    role.fetches.map(({ plan }) => plan.metadata.name),
    ["aaaaaaa-1", "bbbbbbb-2", "bbbbbbb-3", "bbbbbbb-4", "bbbbbbb-5", "bbbbbbb-6"].map((end) => `pr.apps-42-${end}`),
  );
});
