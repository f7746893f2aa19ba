/**
 * The soak test's setup: a control plane with the real Argo CD or Flux, a Git repository to commit to, and a Convoy
 * that follows the repository.
 * @module
 */
import assert from "node:assert/strict";
import { dirname } from "node:path";
import { wait } from "../../../../scripts/bench/convoy_process.ts";
import { GIT_REPOSITORIES, NAMESPACES } from "../../../../shared/api/mod.ts";
import { createKubeClient, kubeconfigFileTransport } from "../../../../shared/kube/client/mod.ts";
import { HubUser, NS } from "../../../harness/hub_user.ts";
import { eventually } from "../../../support/base/mod.ts";
import { run } from "../../../support/node/run.ts";
import { startGitHttp } from "../../../support/sources/git_http.ts";
import { TestRepository } from "../../../support/sources/repository.ts";
import { create } from "../../../support/switch/argocd.ts";
import { pinnedProgram } from "../../kube/binaries.ts";
import { startControlPlane } from "../../kube/control_plane.ts";
import { AUDIT_RULES, AuditLog } from "./audit.ts";
import { Convoy } from "./convoy.ts";
import { type Application, NAMESPACE, ROOT, type Site, type Tool } from "./tool.ts";

/** Changes that are pushed within this time go into one commit. */
const COMMIT_MS = 4_000;

export function until<T>(on: string, check: () => T | Promise<T>): Promise<NonNullable<T>> {
  return eventually(check, { on, timeout: 240_000, every: 100 });
}

export class Fleet {
  readonly #pending = new Map<Application, number>();
  #commit = Promise.resolve();

  private constructor(readonly tool: Tool, readonly site: Site, readonly convoy: Convoy, readonly audit: AuditLog) {}

  /**
   * Starts the test setup. When it returns, Argo CD or Flux has deployed version 1 of each application, and Convoy
   * observes the applications.
   */
  static async start(tool: Tool, applications: Application[], stack: AsyncDisposableStack): Promise<Fleet> {
    const options = { controllers: false, auditRules: AUDIT_RULES };
    const plane = stack.adopt(await startControlPlane(options), (plane) => plane.stop());
    const client = stack.adopt(createKubeClient(await kubeconfigFileTransport(plane.kubeconfig)), (c) => c.close());
    const repository = await TestRepository.create(plane.dir);
    const url = `${stack.adopt(await startGitHttp(plane.dir), (server) => server.close()).url}/${repository.name}`;
    await repository.commit(
      Object.assign(tool.buildCommon(url), ...applications.map((one) => tool.build(one, 1, url))),
    );
    await create(client, NAMESPACES, { name: NAMESPACE });
    const site = { plane, client, repository, url };
    await tool.start(site, stack);
    const fleet = new Fleet(tool, site, stack.use(await Convoy.start(plane.dir)), stack.use(new AuditLog(plane.dir)));
    await until("the first sync", () => applications.every(({ name }) => fleet.audit.list(name).length > 0));
    await fleet.#bootstrap();
    return fleet;
  }

  async #bootstrap(): Promise<void> {
    const { convoy, tool, site: { plane, url } } = this;
    const user = new HubUser(convoy.client);
    await user.addCluster(ROOT, await Deno.readTextFile(plane.kubeconfig));
    const flags = ["--from", tool.from, "--cluster", ROOT, "--git", url, "--branch", "main"];
    const { code, output } = await convoy.run(["bootstrap", ...flags]);
    assert.equal(code, 0, output);
    const key = { namespace: NS, name: (await user.release(ROOT)).spec.source.git!.repository };
    await convoy.client.patch(GIT_REPOSITORIES, key, { type: "merge", body: { spec: { interval: "2s" } } });
    const environment = [`KUBECONFIG=${plane.kubeconfig}`, `PATH=${dirname(await pinnedProgram("kubectl"))}`];
    await until("a plan without obstacles", async () => {
      const { code, output } = await convoy.run(["switch", ROOT, "--dry-run"]);
      // The dry run can ask the user to `kubectl patch` the Argo CD or Flux object that deploys the applications. Run
      // that command, if it is printed.
      const edit = /^ *(kubectl .* patch .*)$/m.exec(output)?.[1];
      if (edit) await run("env", [...environment, `HOME=${plane.dir}`, "/bin/sh", "-c", edit]);
      assert.ok(code === 0 && !output.includes("Skipped:"), output);
      return true;
    });
  }

  /** Commits a version of the application, and notifies Argo CD or Flux as a webhook would. */
  push(application: Application, version: number): Promise<void> {
    const { tool, site } = this;
    if (this.#pending.size === 0) {
      this.#commit = this.#commit.then(() => wait(COMMIT_MS)).then(async () => {
        const changes = [...this.#pending];
        this.#pending.clear();
        await site.repository.commit(Object.assign({}, ...changes.map((change) => tool.build(...change, site.url))));
        await tool.announce(site, changes.map(([application]) => application));
      });
    }
    this.#pending.set(application, version);
    return this.#commit;
  }
}
