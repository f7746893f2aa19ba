/** Three days on which bots merge tags faster than they roll out, and each application is approved once a day. @module */
import type { VirtualClock } from "../../harness/platform/clock.ts";
import { eventually } from "../../support/base/mod.ts";
import { getTestTime } from "../../support/base/test_time.ts";
import { Random } from "../history/random.ts";
import { shuffle } from "../whole/pairs.ts";
import { ROOT } from "./application.ts";
import { BusyRepository } from "./busy_repository.ts";

const APPLICATIONS = ["cart", "pay", "search"];
const DAYS = 3;
const DAY_MS = 86_400_000;
const BROKEN_TAG = "broken";

/** Without an application, it is a tag of another environment, which is in the root's chart but in none of its sets. */
interface Update {
  application?: string;
  tag: string;
}

interface Commit extends Update {
  sha: string;
}

/** Returns what the authors of the commits saw, but should not have. */
export async function runBusyWeek(seed: number): Promise<string[]> {
  await using stack = new AsyncDisposableStack();
  const week = new BusyWeek(await BusyRepository.start(stack, APPLICATIONS), new Random(seed));
  return await week.run();
}

class BusyWeek {
  readonly #commits: Commit[] = [];
  readonly #findings: string[] = [];

  constructor(private readonly repository: BusyRepository, private readonly random: Random) {}

  async run(): Promise<string[]> {
    for (const name of APPLICATIONS) await this.repository.require(`approve ${name} --step prod --wait`);
    for (let day = 0; day < DAYS; day++) {
      const [busy, other] = shuffle(this.random, APPLICATIONS) as [string, string];
      const update = (application: string, index: number): Update => ({ application, tag: `v${day}-${index}` });
      if (day === 1) await this.#runMinute([{ application: busy, tag: BROKEN_TAG }]);
      await this.#runMinute(shuffle(this.random, [update(busy, 1), update(busy, 2), update(other, 3)]));
      await this.#runMinute(shuffle(this.random, [update(busy, 4), { tag: `v${day}-5` }]));
      // Simulating each second of the day would cost more than the rest of the run.
      const clock = getTestTime().clock as VirtualClock;
      clock.moveTo(clock.now() + DAY_MS);
      for (const name of [busy, other]) await this.#approve(name);
    }
    for (const commit of this.#commits) await this.#checkResult(commit);
    return this.#findings;
  }

  /**
   * Pushes the updates and makes Convoy fetch them together. Then runs `convoy wait` for each commit, as CI would. It
   * waits for the staging step of the commit's application, or for the Release `ROOT` if the commit has no application.
   */
  async #runMinute(updates: readonly Update[]): Promise<void> {
    const commits: Commit[] = [];
    for (const update of updates) commits.push({ ...update, sha: await this.#commit(update) });
    this.#commits.push(...commits);
    await this.repository.require(`sync gitrepo/${ROOT} --wait`);
    for (const commit of commits) {
      await this.#expectWait(commit, commit.application ? `releaseset/${commit.application} --step staging` : ROOT);
      await this.#expectReport(commit);
    }
  }

  #commit({ application, tag }: Update): Promise<string> {
    const files = { [application ? `root/tags/${application}` : "root/test-tags/cart"]: tag };
    return this.random.chance(0.75)
      ? this.repository.merge("tag-bot", `update-tag/${tag}`, files)
      : this.repository.push(files);
  }

  async #approve(name: string): Promise<void> {
    const newest = this.#commits.findLast(({ application }) => application === name)!;
    const { code, err } = await this.repository.run(`approve ${name} --step prod --revision ${newest.sha} --wait`);
    if (code !== 0) {
      this.#report(newest, `its approval fails: ${err.split("\n").at(-1)}`);
      // One finding must not cause the next.
      await this.repository.require(`approve ${name} --step prod --wait`);
      return;
    }
    const tag = await this.repository.readTag(name, "prod");
    if (tag !== newest.tag) this.#report(newest, `production runs ${tag} after its approval`);
  }

  /** The wait, the report and the commit status give one answer, also days later. */
  async #checkResult(commit: Commit): Promise<void> {
    const isGood = commit.tag !== BROKEN_TAG;
    await this.#expectWait(commit, ROOT);
    if (commit.application) await this.#expectWait(commit, `releaseset/${commit.application}`);
    await this.#expectReport(commit, isGood ? "Deployed" : "Failed");
    const list = () => this.repository.listStatuses(commit.sha);
    await eventually(() => list().some(({ state }) => state !== "pending"), { timeout: 60_000 }).catch(() => {});
    const states = list().map(({ state }) => state).join();
    if (!(isGood ? /^(pending,)*(success,?)+$/ : /^(pending,)*(failure,?)+$/).test(states)) {
      this.#report(commit, `its statuses are ${states}: ${list().at(-1)?.description}`);
    }
  }

  async #expectWait(commit: Commit, target: string): Promise<void> {
    const { code, err } = await this.repository.run(`wait ${target} --revision ${commit.sha} --timeout 600`);
    if (code !== (commit.tag === BROKEN_TAG ? 1 : 0)) {
      this.#report(commit, `wait ${target} exits with ${code}: ${err.split("\n").at(-1)}`);
    }
  }

  /** The report lists the commit's application, and no other team's. */
  async #expectReport(commit: Commit, state?: string): Promise<void> {
    const { applications } = await this.repository.readReport(commit.sha);
    const listed = applications.filter(({ name, state }) => name !== ROOT || !/Deployed|Unchanged/.test(state));
    const actual = listed.map((one) => state ? `${one.name} ${one.state}` : one.name).join(", ");
    const expected = commit.application ? [commit.application, state].filter(Boolean).join(" ") : "";
    if (actual !== expected) this.#report(commit, `status --revision lists [${actual}], not [${expected}]`);
  }

  #report({ application = "another environment", tag }: Commit, finding: string): void {
    this.#findings.push(`The tag ${tag} of ${application}: ${finding}`);
  }
}
