/** Runs a seeded working week, and compares each harmless commit with the same commit in a repository of its own. @module */
import assert from "node:assert/strict";
import { CONFIG_MAPS } from "../../../shared/api/mod.ts";
import { Random } from "../history/random.ts";
import { shuffle } from "../whole/pairs.ts";
import { type Application, createApplication, FORMATS } from "./application.ts";
import { type Change, type ChangeName, CHANGES } from "./changes.ts";
import { Company, FETCH_SECONDS } from "./company.ts";
import { type Disturbance, drainNodes, stopWebhook } from "./disturbances.ts";
import { runIncident } from "./incidents.ts";
import { type Merge, type Outcome, type Output, OUTPUTS, ship } from "./ship.ts";
import { type Trouble, type TroubleName, TROUBLES } from "./troubles.ts";

const TEAMS = {
  shop: ["cart", "search", "catalog", "kiosk"],
  billing: ["pay", "invoices", "tax"],
  support: ["mail", "chat", "tickets"],
};
const MERGES_PER_SHIFT = 4;

/** A harmless merge while another team's application was in trouble. */
interface Observation extends Merge {
  trouble: TroubleName;
}

/** An output that differs from the one that the application gets alone. */
export interface Finding extends Observation {
  output: Output;
  result: string;
  expected: string;
  detail: string;
}

/** @throws AssertionError if a broken commit passes, a moving object is deleted, or a repair does not end a stall */
export async function runWeek(seed: number): Promise<Finding[]> {
  const findings: Finding[] = [];
  const baselines = new Map<string, Record<Output, string>>();
  for (const [observation, outcome] of await runShifts(new Random(seed))) {
    if (awaitsRoot(observation)) continue;
    const key = `${observation.change} ${observation.after.format}`;
    const alone = baselines.get(key) ?? await runAlone(observation);
    baselines.set(key, alone);
    for (const output of OUTPUTS.filter((output) => outcome[output].result !== alone[output])) {
      findings.push({ ...observation, output, ...outcome[output], expected: alone[output] });
    }
  }
  return findings;
}

/** The only exception that the week meets: a change of the hub directory needs a root that renders. It must succeed after the repair. */
function awaitsRoot({ change, trouble }: Observation): boolean {
  return trouble === "has a syntax error in hub" && (CHANGES[change] as Change).isInHub === true;
}

/** Returns the expected results. */
async function runAlone(merge: Merge): Promise<Record<Output, string>> {
  await using stack = new AsyncDisposableStack();
  const company = await Company.start(stack, merge.before ? [merge.before] : []);
  const { plan } = (await ship(company, [{ ...merge, isOvertaken: false }]))[0]!;
  // The other results are fixed, so that a system that stalls in both runs does not pass.
  return { plan: plan.result, status: "success", wait: "passed", approval: "passed", clusters: "deployed" };
}

/** Runs one shift for each trouble. */
async function runShifts(random: Random): Promise<[Observation, Outcome][]> {
  const apps = Object.entries(TEAMS).flatMap(([team, names]) =>
    names.map((name, index) => createApplication(name, team, FORMATS[index % FORMATS.length]!))
  );
  apps.find(({ name }) => name === "kiosk")!.clusters = ["staging", "edge"];
  // These exit regularly, or once in a while, from before any change on.
  apps.find(({ name }) => name === "cart")!.worker = "recycle-200s";
  apps.find(({ name }) => name === "pay")!.worker = "restart-660s";
  await using stack = new AsyncDisposableStack();
  const company = await Company.start(stack, apps);
  const results: [Observation, Outcome][] = [];
  for (const [shift, trouble] of shuffle(random, Object.keys(TROUBLES) as TroubleName[]).entries()) {
    const { cluster = "staging" }: Trouble = TROUBLES[trouble];
    const current = shuffle(random, apps.map(({ name }) => company.apps.get(name)!));
    const troubled = current.find(({ clusters }) => clusters.includes(cluster))!;
    const teammate = current.find((app) =>
      app !== troubled && app.team === troubled.team && app.clusters.join() === troubled.clusters.join()
    );
    const others = current.filter(({ team }) => team !== troubled.team);
    const changes = shuffle(random, Object.keys(CHANGES) as ChangeName[]).slice(0, MERGES_PER_SHIFT);
    const merges = changes.map((change, index) => {
      const [before, after] = CHANGES[change].edit(others[index]!, `v${shift}${index}`);
      const isOvertaken = index < changes.length - 1 && random.chance(0.25);
      return { change, before, after, isOvertaken, trouble };
    });
    const giver = teammate && { ...teammate, movable: [...teammate.movable, `moving-${shift}`] };
    const onCall = others.slice(MERGES_PER_SHIFT).find(({ clusters }) => clusters.includes("prod"))!;
    const outcomes = await runShift(
      company,
      TROUBLES[trouble],
      troubled,
      giver,
      merges,
      () => runIncident(company, onCall, shift),
      [drainNodes, stopWebhook][shift - 2],
    );
    results.push(...merges.map((merge, index): [Observation, Outcome] => [merge, outcomes[index]!]));
  }
  return results;
}

/** @param giver the last of its movable objects goes to the troubled application before the repair */
async function runShift(
  company: Company,
  trouble: Trouble,
  troubled: Application,
  giver: Application | undefined,
  merges: Merge[],
  incident: () => Promise<void>,
  disturbance: Disturbance | undefined,
): Promise<Outcome[]> {
  const { fleet } = company;
  await company.commit(...[giver, ...merges.map(({ before }) => before)].filter((app) => app !== undefined));
  await company.settle();
  const commit = await causeTrouble(company, trouble, troubled);
  const outcomes = await ship(company, merges, disturbance);
  await incident();
  if (trouble.isBroken) {
    assert.deepEqual(await company.listDifferences({ ...troubled, clusters: troubled.clusters.slice(1) }), []);
  }

  const moving = giver?.movable.slice(-1) ?? [];
  const receiver = { ...troubled, movable: [...troubled.movable, ...moving] };
  const readUids = (): Promise<unknown> =>
    Promise.all(
      moving.flatMap((name) =>
        troubled.clusters.map(async (cluster) =>
          (await fleet.platform.clusters[cluster]!.client.get(CONFIG_MAPS, { namespace: "default", name })).metadata.uid
        )
      ),
    );
  const uids = await readUids();
  if (giver) await company.commit({ ...giver, movable: giver.movable.slice(0, -1) }, { ...receiver, ...trouble.edit });
  await fleet.run(FETCH_SECONDS);

  await company.commit(receiver);
  await trouble.toggle?.(company, troubled, false);
  for (const { change, after } of merges) {
    const line = (CHANGES[change] as Change).cleanUp?.(after);
    if (line) await fleet.output(line);
  }
  await company.settle();
  assert.deepEqual(await readUids(), uids, "A moving object was deleted");
  if (trouble.isBroken) assert.deepEqual(company.listStatuses(commit).filter(({ state }) => state === "success"), []);
  await fleet.run(20);
  for (const [index, { commit }] of outcomes.entries()) {
    const statuses = company.listStatuses(commit);
    assert.match(
      statuses.map(({ state }) => state).join(),
      /^(pending,)*success$/,
      JSON.stringify([merges[index], trouble, statuses]),
    );
  }
  return outcomes;
}

/** Returns the commit once the application is in the bad state. */
async function causeTrouble(company: Company, { toggle, edit, shown }: Trouble, app: Application): Promise<string> {
  await toggle?.(company, app, true);
  const commit = await company.commit({ ...app, ...edit });
  await company.fleet.run(FETCH_SECONDS);
  await company.fleet.until(async () => {
    await company.fleet.run(10);
    return await company.fleet.output(`status releaseset/${app.name}`);
  }, shown);
  return commit;
}

export function formatFinding(
  { change, after, isOvertaken, trouble, output, result, expected, detail }: Finding,
): string {
  return `${change} in ${after.name}${isOvertaken ? ", in a burst," : ""} while a neighbor ${trouble}: ` +
    `${output} is "${result}", not "${expected}": ${detail}`;
}
