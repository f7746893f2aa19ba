/** A real Git repository whose root is a chart that generates a set for each file of tags, and Convoy in virtual time. @module */
import assert from "node:assert/strict";
import { buildAccess, buildRoot } from "../../../cli/create/bootstrap.ts";
import { describeSet } from "../../../cli/pipeline/set_files.ts";
import { API_VERSION, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import type { CommitReport } from "../../../shared/api/state/mod.ts";
import { deployment } from "../../harness/manifests.ts";
import { type CommandResult, runConvoy } from "../../harness/run_convoy.ts";
import { DEPLOYMENTS, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { FakeGitHost } from "../../support/git_host/fake_git_host.ts";
import { ROOT } from "./application.ts";

const CLUSTERS = ["staging", "prod"];

export class BusyRepository {
  private constructor(private readonly system: System, private readonly host: FakeGitHost) {}

  /** Each application starts with the tag 1. `stack` stops Convoy. */
  static async start(stack: AsyncDisposableStack, applications: readonly string[]): Promise<BusyRepository> {
    const host = stack.use(new FakeGitHost().listen());
    const flags = { notificationHosts: host.origin };
    const system = stack.use(await startVirtualSystem({ clusters: CLUSTERS, flags }));
    const { type, repository, apiURL } = host;
    const spec = { type, secretRef: { name: "token" }, commitStatus: { source: { name: ROOT }, repository, apiURL } };
    const notification = { apiVersion: API_VERSION, kind: "Notification", metadata: { name: ROOT }, spec };
    await system.repository.commit({
      "root/Chart.yaml": "{apiVersion: v2, name: root, version: 1.0.0}",
      "root/templates/sets.yaml": formatGenerator(),
      "root/templates/status.yaml": JSON.stringify(notification),
      "chart/Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}",
      "chart/templates/web.yaml": deployment("web", {
        image: "img:{{ .Values.tag }}",
        namespace: '"{{ .Release.Namespace }}"',
      }),
      ...Object.fromEntries(applications.map((name) => [`root/tags/${name}`, "1"])),
    });
    const metadata = { namespace: NS, name: "token" };
    await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: { token: "dummy" } });
    await system.addRepository({ interval: "1h" }, ROOT);
    const busy = new BusyRepository(system, host);
    for (const { resource, object } of buildAccess(NS)) await system.apply(resource, object);
    await system.apply(RELEASES, await buildRoot({ namespace: NS, name: ROOT }, ROOT, { path: "root" }));
    await busy.require(`wait ${ROOT}`);
    return busy;
  }

  /** Commits on a branch, and merges it with a merge commit, which it returns. */
  async merge(author: string, branch: string, files: Record<string, string>): Promise<string> {
    const { repository } = this.system;
    await repository.commitToBranch(branch, files);
    await repository.git(
      ...["-c", `user.name=${author}`, "-c", `user.email=${author}@convoy.invalid`, "-c", "commit.gpgsign=false"],
      ...["merge", "--quiet", "--no-ff", "-m", `Merge ${branch} into main`, branch],
    );
    return await repository.head();
  }

  /** Commits directly to the branch. */
  push(files: Record<string, string>): Promise<string> {
    return this.system.repository.commit(files);
  }

  run(line: string): Promise<CommandResult> {
    return runConvoy(this.system.ready.kubeconfig!, ...line.split(" "));
  }

  async require(line: string): Promise<string> {
    const { code, out, err } = await this.run(line);
    assert.equal(code, 0, `convoy ${line}: ${err}`);
    return out;
  }

  async readReport(commit: string): Promise<CommitReport> {
    return JSON.parse(await this.require(`status --revision ${commit} -o json`));
  }

  /** Returns the statuses of a commit, oldest first. */
  listStatuses(commit: string): { state: string; description: string }[] {
    return this.host.statuses.filter(({ sha }) => sha === commit);
  }

  async readTag(application: string, cluster: string): Promise<string | undefined> {
    const client = await this.system.cluster(cluster).client();
    const live = await client.get(DEPLOYMENTS, { namespace: application, name: "web" });
    return /img:([\w-]+)/.exec(JSON.stringify(live))?.[1];
  }
}

/** Returns a template that repeats the set of `convoy create releaseset`. */
function formatGenerator(): string {
  const name = "{{ base $path }}";
  const template = {
    source: { git: { repository: ROOT, path: "chart" } },
    render: { targetNamespace: name, helm: { values: { tag: "{{ $.Files.Get $path }}" } } },
    createNamespace: {},
  };
  const [set] = describeSet(name, { cluster: CLUSTERS, values: [], createNamespace: true }, template).objects;
  return `{{ range $path, $_ := .Files.Glob "tags/*" }}\n---\n${JSON.stringify(set)}\n{{ end }}`;
}
