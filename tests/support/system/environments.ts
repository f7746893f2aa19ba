/** A system with a Git host, for the tests of environments for pull requests. @module */
import { API_VERSION, NAMESPACES, RELEASE_SETS, RELEASES, type ReleaseSet } from "../../../shared/api/mod.ts";
import { ignoreNotFound, type KubeObject, type Resource, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../base/mod.ts";
import { FakeGitHost } from "../git_host/fake_git_host.ts";
import { type CommandResult, runConvoy } from "./run_convoy.ts";
import { CONFIG_MAPS, NS, startSystem, type System } from "./system.ts";

export function until<T>(on: string, check: () => Promise<T>): Promise<unknown> {
  return eventually(check, { timeout: 60_000, every: 50, on });
}

export class Environments {
  private constructor(readonly system: System, readonly host: FakeGitHost) {}

  static async start(files: Record<string, string> = {}): Promise<Environments> {
    const host = new FakeGitHost().listen();
    const environments = new Environments(await startSystem({ flags: { notificationHosts: host.origin } }), host);
    await environments.system.repository.commit(files);
    await environments.applyRepository();
    return environments;
  }

  async applyRepository(settings: object = {}, spec: object = {}): Promise<void> {
    const { type, apiURL, repository } = this.host;
    await this.system.addRepository({ pullRequests: { type, apiURL, repository, limit: 50, ...settings }, ...spec });
  }

  /** Applies a set that deploys the directory `name` to the namespace pr-NUMBER. */
  async applySet(release: object = {}, spec: object = {}, name = "web"): Promise<void> {
    const defaults = {
      serviceAccountName: "preview",
      source: { git: { repository: "apps", path: name } },
      render: { targetNamespace: "pr-${{ item.number }}", overrideNamespace: true },
      createNamespace: { deletionPolicy: "Delete" },
    };
    await this.system.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name, namespace: NS },
      spec: {
        clusters: { selector: {} },
        items: { pullRequests: { repository: "apps", labels: ["preview"] } },
        onUnmatch: "Delete",
        template: { spec: { ...defaults, ...release } },
        ...spec,
      },
    });
  }

  /** Opens or updates a labeled pull request, and returns its head. */
  async push(number: number, files: Record<string, string | null>, branch = `change-${number}`): Promise<string> {
    const commit = await this.system.repository.commitToBranch(branch, files);
    this.host.set(number, { commit, branch, labels: ["preview"], state: "open" });
    return commit;
  }

  convoy(...args: string[]): Promise<CommandResult> {
    return runConvoy(this.system.ready.kubeconfig!, ...args);
  }

  async read(resource: Resource, name: string, namespace?: string): Promise<Unstructured | undefined> {
    return ignoreNotFound(
      (await this.system.cluster().client()).get<Unstructured>(resource, { name, ...(namespace && { namespace }) }),
    );
  }

  /** Returns the entry `value` of a ConfigMap in an environment. */
  async value(number: number, name = "web"): Promise<string | undefined> {
    return ((await this.read(CONFIG_MAPS, name, `pr-${number}`))?.["data"] as { value?: string })?.value;
  }

  async untilValue(number: number, value: string | undefined, name = "web"): Promise<void> {
    await until(`${name} of ${number} to be ${value}`, async () => await this.value(number, name) === value);
  }

  async untilRemoved(number: number): Promise<void> {
    const isOwn = ({ metadata }: KubeObject): boolean => metadata.name.endsWith(`-${number}-c1`);
    await until(
      `the removal of ${number}`,
      async () =>
        !await this.read(NAMESPACES, `pr-${number}`) && !(await this.system.client.list(RELEASES)).items.some(isOwn),
    );
  }

  /** Waits for a current condition, as `TYPE=STATUS REASON: MESSAGE`, or for a problem of the set `web`. */
  async untilSet(pattern: RegExp): Promise<void> {
    let text = "";
    await until(`${pattern}`, async () => {
      const { metadata, status } = await this.system.client.get<ReleaseSet>(RELEASE_SETS, {
        namespace: NS,
        name: "web",
      });
      const conditions = status?.conditions?.map((c) => `${c.type}=${c.status} ${c.reason}: ${c.message}`) ?? [];
      text = [...conditions, JSON.stringify(status?.problems)].join("\n");
      return status?.observedGeneration === metadata.generation && pattern.test(text);
    }).catch((error) => Promise.reject(new Error(`${error.message}\n${text}`)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.system[Symbol.asyncDispose]();
    await this.host[Symbol.asyncDispose]();
  }
}
