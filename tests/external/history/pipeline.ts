/** A team's setup on loopback: a root Release, plans on merge requests and commit statuses. @module */
import assert from "node:assert/strict";
import {
  API_VERSION,
  NOTIFICATIONS,
  type Plan,
  PLANS,
  type Release,
  RELEASES,
  SECRETS,
} from "../../../shared/api/mod.ts";
import type { PlanReport } from "../../../shared/api/plan/mod.ts";
import { loadStoredObjects } from "../../../shared/hub/mod.ts";
import { type CommandResult, runConvoy } from "../../harness/run_convoy.ts";
import { condition, NS, startSystem, type System } from "../../harness/system.ts";
import { eventually } from "../../support/base/mod.ts";
import { FakeGitHost } from "../../support/git_host/fake_git_host.ts";
import { startGitHttp } from "../../support/sources/git_http.ts";
import { APPLICATION_LABELS, OWN_FOLDER } from "./applications.ts";
import { isHook, ObservedCluster, type Snapshot } from "./cluster.ts";
import { type CheckedPlan, type Failure, isOnlyUnhealthy, type Merge } from "./compare.ts";

const TIMEOUT_SECONDS = 240;

export class Pipeline {
  #snapshot: Snapshot = { objects: new Map(), created: new Set() };

  private constructor(
    readonly system: System,
    private readonly cluster: ObservedCluster,
    private readonly host: FakeGitHost,
  ) {}

  /** @param files the first commit, with the root's directory */
  static async start(stack: AsyncDisposableStack, files: Record<string, string>): Promise<Pipeline> {
    const cluster = await ObservedCluster.start(stack);
    const host = stack.use(new FakeGitHost("GitLab").listen());
    const served = stack.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
    const server = stack.adopt(await startGitHttp(served), (server) => server.close());
    // No commit can make Convoy contact another server.
    const namespaceLimits = [{
      namespaces: [NS],
      sourceHosts: [server.url, host.origin].map((url) => new URL(url).host),
    }];
    const flags = { notificationHosts: host.origin, workersPerCluster: "4" };
    const system = stack.use(await startSystem({ clusters: [], flags, namespaceLimits }));
    await Deno.symlink(system.repository.folder, `${served}/apps`);
    await system.repository.commit(files);
    await system.repository.git("checkout", "--quiet", "-b", "change");
    const pipeline = new Pipeline(system, cluster, host);
    await pipeline.#connect(`${server.url}/apps`);
    return pipeline;
  }

  async #connect(url: string): Promise<void> {
    const { system, host: { type, apiURL, repository } } = this;
    const kubeconfig = await Deno.readTextFile(this.cluster.plane.kubeconfig);
    for (const name of ["staging", "production"]) await system.addCluster(name, kubeconfig);
    const secretRef = { name: "host" };
    const metadata = { namespace: NS, ...secretRef };
    await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: { token: "dummy" } });
    const pullRequests = { type, apiURL, repository, secretRef, limit: 50 };
    await system.addRepository({ url, interval: "1h", pullRequests });
    for (const context of ["applications", "all"]) {
      const commitStatus = { source: { name: "apps" }, repository, apiURL, context };
      await system.apply(NOTIFICATIONS, {
        apiVersion: API_VERSION,
        kind: "Notification",
        metadata: { namespace: NS, name: context },
        spec: context === "all"
          ? { type, secretRef, commitStatus: { ...commitStatus, plans: {} } }
          : { type, secretRef, commitStatus, releases: { selector: { matchLabels: APPLICATION_LABELS } } },
      });
    }
    await this.#require("bootstrap", "--git", url, "--branch", "main", "--path", `${OWN_FOLDER}/hub`);
    const body = { spec: { hub: { maxDelete: "100%" } } };
    await system.client.patch(RELEASES, { namespace: NS, name: "fleet" }, { type: "merge", body });
  }

  /** Opens a merge request, and waits for its check. */
  async plan(commit: string): Promise<CheckedPlan & { comment: string | undefined }> {
    const { system: { repository, client }, host } = this;
    const number = host.pulls.size + 1;
    await repository.git("update-ref", `refs/merge-requests/${number}/head`, commit);
    host.set(number, { commit, branch: "change" });
    await this.#require("sync", "gitrepository/apps");
    const state = await this.#untilResult(commit, "all/plan");
    const { items } = await client.list<Plan>(PLANS);
    const plan = items.findLast(({ status }) => status?.result && status.headCommit === commit);
    assert.ok(plan, `No Plan for commit ${commit} has finished`);
    const { out } = await this.#run("plan", `plan/${plan.metadata.name}`, "-o", "json");
    const report: PlanReport = JSON.parse(out);
    const findComment = (): string | undefined => host.comments.find((comment) => comment.number === number)?.body;
    if (report.releases.length > 0) await eventually(findComment, { on: "the comment" });
    host.set(number, { state: "merged" });
    return { report, hasPassed: state === "success", comment: findComment() };
  }

  /** Moves the branch, and waits for the rollout. @param names the Releases of the commit's applications */
  async merge(commit: string, names: readonly string[]): Promise<Merge> {
    const { repository, client } = this.system;
    const before = this.#snapshot;
    await repository.git("update-ref", "refs/heads/main", commit);
    await this.#require("sync", "gitrepository/apps");
    await this.#untilReleases("created", (existing) => names.every((name) => existing.includes(name)));
    const failures = new Map<string, Failure>();
    const waits = Promise.all(names.map(async (name) => {
      const failure = await this.#untilFinished(name, commit);
      if (failure) failures.set(name, failure);
    }));
    // The status of an unhealthy application can stay pending.
    const isUnhealthy = (): boolean => isOnlyUnhealthy(failures);
    const first = names.length > 0 ? await this.#untilResult(commit, "applications", isUnhealthy) : "success";
    const early = first === "success" ? await this.cluster.takeSnapshot() : undefined;
    await waits;
    const applications = early ? first : await this.#untilResult(commit, "applications", isUnhealthy);
    await this.#untilResult(commit, "all", isUnhealthy);
    if (failures.size === 0) {
      await this.#require("wait", "fleet", "--revision", commit, "--timeout", String(TIMEOUT_SECONDS));
      await this.#untilReleases("deleted", (existing) => existing.length === names.length);
    }
    this.#snapshot = await this.cluster.takeSnapshot();
    const { items } = await client.list<Release>(RELEASES);
    const renders = new Map(items.map(({ metadata, status }) => [metadata.name, status?.renderRef]));
    const hooks = new Set<string>();
    for (const release of items) {
      const objects = release.status?.renderRef && await loadStoredObjects(release.status.renderRef, release, client);
      for (const { kind, metadata } of (objects || []).filter(isHook)) {
        hooks.add(`${release.metadata.name}/${kind}/${metadata.name}`);
      }
    }
    const statuses = { applications, all: this.#readState(commit, "all") };
    return { before, after: early ?? this.#snapshot, statuses, failures, renders, hooks };
  }

  async #untilReleases(change: string, isDone: (names: string[]) => boolean): Promise<void> {
    await eventually(async () => {
      const { items } = await this.system.client.list<Release>(RELEASES, { labelSelector: "replayed" });
      return isDone(items.map(({ metadata }) => metadata.name));
    }, { timeout: TIMEOUT_SECONDS * 1000, every: 100 }).catch(async () => {
      throw new Error(`A Release was not ${change}:\n${(await this.#run("status", "fleet")).out}`);
    });
  }

  async #untilFinished(name: string, commit: string): Promise<Failure | undefined> {
    const { code, err } = await this.#run("wait", name, "--revision", commit, "--timeout", String(TIMEOUT_SECONDS));
    if (code === 0) return undefined;
    const applied = condition(await this.system.release(name), "Applied");
    if (applied?.status !== "False") return { isRejected: false, message: err.split("\n").at(-1)! };
    return { isRejected: true, message: `${applied.reason}: ${applied.message}` };
  }

  #readState(commit: string, name: string): string {
    return this.host.statuses.findLast(({ sha, context }) => sha === commit && context === name)?.state ?? "running";
  }

  /** Returns `running` after the timeout. */
  async #untilResult(commit: string, context: string, givesUp = (): boolean => false): Promise<string> {
    const hasResult = (): boolean => !["running", "pending"].includes(this.#readState(commit, context));
    await eventually(() => hasResult() || givesUp(), { timeout: TIMEOUT_SECONDS * 1000, every: 50 }).catch(() => {});
    return this.#readState(commit, context);
  }

  #run(...args: string[]): Promise<CommandResult> {
    return runConvoy(this.system.ready.kubeconfig!, ...args);
  }

  async #require(...args: string[]): Promise<void> {
    const { code, err } = await this.#run(...args);
    assert.equal(code, 0, `convoy ${args.join(" ")}: ${err}`);
  }
}
