/** Convoy with a root Release and a commit status, and the three ways to ask it about a commit. @module */
import assert from "node:assert/strict";
import { buildAccess } from "../../../../cli/create/bootstrap.ts";
import { WritePacer } from "../../../../controllers/notifier/pacing.ts";
import { API_VERSION, NOTIFICATIONS, type Release, RELEASES, SECRETS } from "../../../../shared/api/mod.ts";
import type { CommitReport } from "../../../../shared/api/state/mod.ts";
import { patch } from "../../../harness/platform/patch.ts";
import { type CommandResult, runConvoy } from "../../../harness/run_convoy.ts";
import { NS, startSystem, type System } from "../../../harness/system.ts";
import { eventually } from "../../../support/base/mod.ts";
import { FakeGitHost } from "../../../support/git_host/fake_git_host.ts";
import { startGitHttp } from "../../../support/sources/git_http.ts";
import type { Answers } from "./answers.ts";
import { ROOT } from "./oracle.ts";

const STATUS_SECONDS = 30;

export class Hub {
  #source = "";

  private constructor(
    private readonly system: System,
    private readonly host: FakeGitHost,
    private readonly url: string,
  ) {}

  static async start(stack: AsyncDisposableStack): Promise<Hub> {
    const host = stack.use(new FakeGitHost().listen());
    const served = stack.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
    const server = stack.adopt(await startGitHttp(served), (server) => server.close());
    // The mock has no rate limit, so the pause after each status would only be idle time.
    stack.use(patch(WritePacer.prototype, "run", () => (_account, write) => write()));
    // No commit can make Convoy contact another server.
    const sourceHosts = [server.url, host.origin].map((url) => new URL(url).host);
    const flags = { notificationHosts: host.origin, workersPerCluster: "4" };
    const namespaceLimits = [{ namespaces: [NS], sourceHosts }];
    const system = stack.use(await startSystem({ clusters: [], flags, namespaceLimits }));
    await Deno.symlink(system.repository.folder, `${served}/apps`);
    return new Hub(system, host, `${server.url}/apps`);
  }

  /** The repository that Convoy fetches. */
  get folder(): string {
    return this.system.repository.folder;
  }

  /** Creates the root, with the Cluster and the GitRepository that it names. */
  async bootstrap(root: Release, kubeconfig: string, commit: string): Promise<void> {
    const { system, host: { type, apiURL, repository } } = this;
    const name = this.#source = root.spec.source.git!.repository;
    await this.#moveBranch(commit);
    await system.addCluster(root.spec.cluster.name, kubeconfig);
    await system.addRepository({ url: this.url, interval: "1h" }, name);
    const metadata = { namespace: NS, name: "host" };
    await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: { token: "dummy" } });
    const spec = { type, secretRef: { name: "host" }, commitStatus: { source: { name }, repository, apiURL } };
    await system.apply(NOTIFICATIONS, { apiVersion: API_VERSION, kind: "Notification", metadata, spec });
    for (const { resource, object } of buildAccess(NS)) await system.apply(resource, object);
    await system.apply(RELEASES, root);
  }

  async fetch(commit: string): Promise<void> {
    await this.#moveBranch(commit);
    const { code, err } = await this.run("sync", `gitrepository/${this.#source}`);
    assert.equal(code, 0, err);
  }

  /** The commit status is awaited only after the wait has ended, and for a short time. */
  async ask(commit: string, timeoutSeconds: number): Promise<Answers> {
    const wait = await this.run("wait", ROOT, "--revision", commit, "--timeout", String(timeoutSeconds));
    const report = await this.run("status", "--revision", commit, "-o", "json");
    const list = (): Answers["statuses"] => this.host.statuses.filter(({ sha }) => sha === commit);
    const timeout = Math.min(timeoutSeconds, STATUS_SECONDS) * 1000;
    await eventually(() => (list().at(-1)?.state ?? "pending") !== "pending", { timeout, every: 25 }).catch(() => {});
    return {
      wait: { hasPassed: wait.code === 0, message: wait.err.split("\n").at(-1)! },
      statuses: list(),
      applications: report.code === 0 ? (JSON.parse(report.out) as CommitReport).applications : report.err,
    };
  }

  run(...args: string[]): Promise<CommandResult> {
    return runConvoy(this.system.ready.kubeconfig!, ...args);
  }

  async #moveBranch(commit: string): Promise<void> {
    await Deno.writeTextFile(`${this.folder}/.git/next`, `${commit}\n`);
    await Deno.rename(`${this.folder}/.git/next`, `${this.folder}/.git/refs/heads/main`);
  }
}
