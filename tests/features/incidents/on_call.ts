/** The set of the guides: `web` soaks on staging (c1), and then goes to prod (c2). Both start with version 1. @module */
import assert from "node:assert/strict";
import { RELEASE_SETS } from "../../../shared/api/mod.ts";
import { deployment } from "../../harness/manifests.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";

export type Files = Record<string, string | undefined>;

export const APPROVAL = { approval: "Required" };
export const SOAK_SECONDS = 40;
export const ROLLBACK = "rollback releaseset/web --step prod --wait";
export const UNPIN = "unpin releaseset/web";

/** `fleet.read("web")` returns the version, which is also the tag of the image. */
export function version(tag: string, folder = "web"): Files {
  return {
    [`${folder}/app.yaml`]: `${versioned("web", tag)}\n---\n${
      deployment("web", { image: `web:${tag}`, namespace: "default" })
    }`,
  };
}

/** A colleague's change to the same application. */
export function colleague(value: string, folder = "web"): Files {
  return { [`${folder}/extra.yaml`]: versioned("extra", value) };
}

export interface Setup {
  files?: Files;
  template?: object;
  strategy?: object;
  staging?: object;
  prod?: object;
  prepare?(fleet: SimulatedFleet): Promise<unknown>;
}

export class OnCall {
  constructor(readonly fleet: SimulatedFleet) {}

  /** Returns the commit once Convoy has fetched it. */
  async push(files: Files): Promise<string> {
    const commit = await this.fleet.commit(files);
    await this.fleet.run(8);
    return commit;
  }

  /** Returns the commit once it has passed staging. */
  async stage(files: Files): Promise<string> {
    const commit = await this.push(files);
    await this.run(`wait releaseset/web --step staging --revision ${commit}`);
    return commit;
  }

  async ship(files: Files): Promise<string> {
    const commit = await this.stage(files);
    await this.run(`approve web --step prod --revision ${commit} --wait`);
    return commit;
  }

  /** Returns the output of a command that must succeed. */
  async run(line: string): Promise<string> {
    const output = await this.fleet.output(line);
    assert.doesNotMatch(output, /^error/m);
    return output;
  }

  /**
   * Expects `convoy rollback` to refuse, and then runs the command that its error message suggests, with these flags.
   */
  async rollBackAnyway(target: string, flags = "--wait"): Promise<string> {
    const [, command] = /run "convoy (rollback .*)"/.exec(await this.fleet.output(`rollback ${target}`)) ?? [];
    assert.ok(command, "the rollback is refused");
    return await this.run(`${command} ${flags}`.trim());
  }

  /** Runs the first command of this kind that `convoy status` suggests. */
  async follow(verb: string, target = "releaseset/web"): Promise<void> {
    const pattern = new RegExp(`^  convoy (${verb} .*)`, "m");
    await this.fleet.until(() => this.fleet.output(`status ${target}`), pattern);
    await this.run(pattern.exec(await this.fleet.output(`status ${target}`))![1]!);
  }

  expect(web: string, seconds = 0): Promise<void> {
    return this.fleet.expect({ web }, seconds);
  }

  expectState(pattern: RegExp): Promise<void> {
    return this.fleet.until(() => this.fleet.describe(RELEASE_SETS, "web", "RolloutSucceeded"), pattern);
  }

  /** Returns the versions that production has during this time. */
  async watchProd(seconds: number): Promise<string> {
    const seen = new Set<string>();
    for (let i = 0; i < seconds; i++) {
      seen.add((await this.fleet.read("web")).split(" ")[1]!);
      await this.fleet.run(1);
    }
    return [...seen].join(" ");
  }
}

export function testIncident(
  title: string,
  setup: Setup,
  run: (team: OnCall, fleet: SimulatedFleet) => Promise<void>,
): void {
  testFleet(title, setup.files ?? version("1"), async (fleet) => {
    const apply = (...gates: (object | undefined)[]): Promise<void> => {
      const steps = ["staging", "prod"].map((name, i) => ({
        name,
        clusters: { names: [`c${i + 1}`] },
        soak: "2s",
        ...gates[i],
      }));
      const strategy = { steps, onChange: "Queue", onFailure: "Rollback", maxUnavailable: 2, ...setup.strategy };
      return fleet.applySet("web", { ...inGit("web"), timeout: "20s", ...setup.template }, { strategy });
    };
    const team = new OnCall(fleet);
    await setup.prepare?.(fleet);
    await apply();
    await team.expectState(/^Succeeded/);
    await apply({ soak: `${SOAK_SECONDS}s`, ...setup.staging }, setup.prod);
    await run(team, fleet);
  });
}

/** Deploys the versions 1 and 2 with the Release `web` on c1. */
export async function deployTwoVersions(fleet: SimulatedFleet): Promise<OnCall> {
  const team = new OnCall(fleet);
  await fleet.applyRelease("web", "c1", inGit("web"));
  await team.run("wait web");
  await team.run(`wait web --revision ${await team.push(version("2"))}`);
  return team;
}
