/** One repository with the files of `convoy bootstrap`, its applications, and Convoy in virtual time. @module */
import assert from "node:assert/strict";
import { buildRoot } from "../../../cli/create/bootstrap.ts";
import type { Repository } from "../../../cli/pipeline/repository.ts";
import { describeNotification, describeRelease, describeSource } from "../../../cli/pipeline/root_files.ts";
import { RELEASE_SETS, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { type RunningCommand, type SimulatedFleet, startFleet } from "../../harness/simulated_fleet.ts";
import { type Application, describeObjects, listFiles, readObjects, ROOT } from "./application.ts";

/** A GitRepository's default interval, with a margin. */
export const FETCH_SECONDS = 70;
const SETTLE_ROUNDS = 60;

export class Company {
  /** As in the newest commit. */
  readonly apps = new Map<string, Application>();

  private constructor(readonly fleet: SimulatedFleet) {}

  /** `stack` stops Convoy. */
  static async start(stack: AsyncDisposableStack, apps: Application[]): Promise<Company> {
    const company = new Company(await startFleet(stack, ["staging", "prod", "edge"]));
    const { fleet } = company;
    const { url } = fleet.platform.sources.specs.git as { url: string };
    const repository = { url, branch: "main" } as Repository;
    const host = { type: "GitHub", repository: "company/apps", apiURL: fleet.platform.receiver.url };
    const flags = { path: "hub", rbac: true, plans: true };
    const manifests = [
      describeSource(ROOT, repository, flags),
      describeRelease(await buildRoot({ namespace: "default", name: ROOT }, ROOT, flags), flags),
      describeNotification(ROOT, ROOT, { ...repository, host, secretName: "token" } as Repository),
    ];
    // The simulated Git host has no pull requests, so the week requests its plans itself.
    const omitPlans = (key: string, value: unknown): unknown => key === "plans" ? undefined : value;
    await fleet.commit(
      Object.fromEntries(manifests.map(({ file, objects }) => [`hub/${file}`, JSON.stringify(objects[0], omitPlans)])),
    );
    await company.commit(...apps);
    await fleet.apply(SECRETS, "token", { stringData: { token: "dummy" } });
    await company.run(`bootstrap ${ROOT} --git ${url} --branch main --path hub --no-wait`);
    await company.settle();
    return company;
  }

  async commit(...apps: Application[]): Promise<string> {
    for (const app of apps) this.apps.set(app.name, app);
    return await this.fleet.commit(Object.assign({}, ...await Promise.all(apps.map(listFiles))));
  }

  /** Runs a command that must succeed. */
  async run(line: string): Promise<void> {
    const command = this.fleet.begin(line);
    await this.finish(command);
    assert.equal(command.code, 0, `convoy ${line}: ${command.output}`);
  }

  async finish(...commands: (RunningCommand | undefined)[]): Promise<void> {
    while (commands.some((command) => command && command.code === undefined)) await this.fleet.run(1);
  }

  /** Returns the clusters whose objects differ from the application's files. */
  async listDifferences(app: Application): Promise<string[]> {
    const differences: string[] = [];
    for (const cluster of app.clusters) {
      const live = await readObjects(this.fleet.platform.clusters[cluster]!.client, app.name);
      if (live !== describeObjects(app)) differences.push(`${cluster} has [${live}], not [${describeObjects(app)}]`);
    }
    const resource = app.clusters.length > 1 ? RELEASE_SETS : RELEASES;
    const remains = app.isRemoved && await this.fleet.describe(resource, app.name, "RolloutSucceeded");
    return remains ? [...differences, `the hub still has its ${resource.kind}`] : differences;
  }

  /** Returns the statuses of a commit, oldest first. */
  listStatuses(commit: string): { state: string; description: string }[] {
    const requests = this.fleet.platform.receiver.requests.filter(({ path }) => path.endsWith(`/statuses/${commit}`));
    return requests.map(({ text }) => JSON.parse(text));
  }

  /** Approves and confirms until all clusters have the newest commit, so that one finding cannot cause the next. */
  async settle(): Promise<void> {
    await this.run(`sync gitrepo/${ROOT} --wait`);
    let open: string[] = [];
    for (let round = 0; round < SETTLE_ROUNDS; round++) {
      await this.fleet.run(10);
      open = await this.#continueRollouts();
      if (open.length === 0) return;
    }
    assert.fail(`The applications do not recover:\n${open.join("\n")}\n${await this.fleet.output(`status ${ROOT}`)}`);
  }

  /** Returns what is unfinished. */
  async #continueRollouts(): Promise<string[]> {
    const { fleet } = this;
    const root = await fleet.describe(RELEASES, ROOT, "Applied");
    if (root.startsWith("PruneBlocked")) await this.run(`sync ${ROOT} --confirm-prune`);
    const open = root.startsWith("Applied") ? [] : [`${ROOT}: ${root}`];
    for (const app of this.apps.values()) {
      const isSet = app.clusters.length > 1;
      const state = await fleet.describe(isSet ? RELEASE_SETS : RELEASES, app.name, "RolloutSucceeded");
      const problems = [
        ...await this.listDifferences(app),
        ...app.isRemoved || /^Succeeded/.test(state) ? [] : [state],
      ];
      open.push(...problems.map((problem) => `${app.name}: ${problem}`));
      const steps = isSet && state ? (await fleet.getSet(app.name)).status?.steps : [];
      if (steps?.some(({ state }) => state === "WaitingForApproval")) await fleet.approve(app.name);
    }
    return open;
  }
}
