/** Runs a real Gitea on the loopback interface, with the private repository team/apps and a proxy for its API. @module */
import { join } from "node:path";
import {
  API_VERSION,
  GIT_REPOSITORIES,
  type GitRepository,
  NOTIFICATIONS,
  type Secret,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { eventually } from "../base/mod.ts";
import { freePort } from "../base/ports.ts";
import { condaBin } from "../programs/conda.ts";
import { NS, type System } from "../../harness/system.ts";
import type { FakeGitHost } from "./fake_git_host.ts";

export const REPO = "repos/team/apps";
const PASSWORD = "dummy-password";
const NOBODY = 65534;

const formatConfig = (dir: string, port: number): string => `
WORK_PATH = ${dir}
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${port}
ROOT_URL = http://127.0.0.1:${port}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
SQLITE_TIMEOUT = 20000
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2_v1
[api]
MAX_RESPONSE_ITEMS = 2
[webhook]
ALLOWED_HOST_LIST = loopback
SKIP_TLS_VERIFY = true
[cron.update_checker]
ENABLED = false
[actions]
ENABLED = false
[indexer]
ISSUE_INDEXER_TYPE = db
[log]
LEVEL = Fatal
`;

export class Gitea {
  /** Replaces or changes the responses of the proxy. */
  intercept: FakeGitHost["intercept"];
  readonly proxyUrl: string;

  private constructor(readonly url: string, private readonly resources: AsyncDisposableStack) {
    const proxy = resources.use(Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, (request) => {
      const respond = (): Promise<Response> => this.#forward(request);
      return this.intercept?.(request, respond) ?? respond();
    }));
    this.proxyUrl = `http://127.0.0.1:${proxy.addr.port}`;
  }

  static async start(): Promise<Gitea> {
    await using resources = new AsyncDisposableStack();
    const dir = await Deno.makeTempDir({ prefix: "convoy-gitea-" });
    resources.defer(() => Deno.remove(dir, { recursive: true }));
    const port = await freePort();
    const program = join(dir, "gitea");
    const config = join(dir, "app.ini");
    // Gitea refuses to run as root, and another user cannot read root's cache.
    const user = Deno.uid() === 0 ? { uid: NOBODY, gid: NOBODY } : undefined;
    await Deno.copyFile(join(await condaBin("gitea"), "gitea"), program);
    await Deno.writeTextFile(config, formatConfig(dir, port));
    for (const path of user ? [dir, config] : []) await Deno.chown(path, NOBODY, NOBODY);
    const env = { HOME: dir, PATH: Deno.env.get("PATH")! };
    const command = (args: string): Deno.Command =>
      new Deno.Command(program, {
        args: ["--config", config, ...args.split(" ")],
        cwd: dir,
        env,
        clearEnv: true,
        ...user,
      });
    const admin = `admin user create --admin --username team --password ${PASSWORD} --email team@convoy.invalid`;
    for (const args of ["migrate", admin]) {
      const { success, stdout, stderr } = await command(args).output();
      if (!success) throw new Error(`gitea ${args}: ${await new Blob([stdout, stderr]).text()}`);
    }
    const server = resources.use(command("web --quiet").spawn());
    // After SIGTERM, Gitea sometimes closes its port but never exits.
    resources.defer(() => server.kill("SIGKILL"));
    const url = `http://127.0.0.1:${port}`;
    await eventually(() => callApi(url, "GET", "version"), { timeout: 60_000, every: 200, on: "Gitea" });
    await callApi(url, "POST", "user/repos", { name: "apps", private: true, default_branch: "main" });
    await callApi(url, "POST", `${REPO}/labels`, { name: "preview", color: "#000000" });
    return new Gitea(url, resources.move());
  }

  /** Calls the API as the administrator, without the proxy. */
  api<T>(method: string, path: string, body?: object): Promise<T> {
    return callApi(this.url, method, path, body) as Promise<T>;
  }

  /** The clone URL, with the administrator's password. */
  get remote(): string {
    return `${this.url.replace("//", `//team:${PASSWORD}@`)}/team/apps.git`;
  }

  async createToken(scopes = ["write:repository", "write:issue", "read:user"]): Promise<string> {
    return (await this.api<{ sha1: string }>("POST", "users/team/tokens", { name: crypto.randomUUID(), scopes })).sha1;
  }

  async push({ repository }: System, ...refspecs: string[]): Promise<void> {
    await repository.git("-c", "credential.helper=", "push", "--quiet", "--force", this.remote, ...refspecs);
  }

  /** Opens a pull request with the label `preview`. Gitea processes a push in the background. */
  async open(head: string): Promise<void> {
    const create = () => this.api("POST", `${REPO}/pulls`, { head, base: "main", title: head, labels: [1] });
    await eventually(create, { timeout: 60_000, every: 500 });
  }

  async readComments(number: number): Promise<{ id: number; body: string }[]> {
    return await this.api("GET", `${REPO}/issues/${number}/comments`);
  }

  /** Returns the newest state of each context. */
  async readStatuses(sha: string): Promise<Record<string, string>> {
    const { statuses } = await this.api<{ statuses?: Record<string, string>[] }>(
      "GET",
      `${REPO}/commits/${sha}/status`,
    );
    return Object.fromEntries((statuses ?? []).map(({ context, status }) => [context, status]));
  }

  /** Creates a webhook that sends forms, and the GitRepository and Notification `apps`, which use the proxy. */
  async connect(system: System, interval: string): Promise<void> {
    const { data } = await system.client.get<Secret>(SECRETS, { namespace: "convoy-system", name: "convoy-hooks" });
    const config = {
      url: `${system.ready.url}/hook/${atob(data!.token!)}`,
      secret: atob(data!.secret!),
      content_type: "form",
    };
    await this.api("POST", `${REPO}/hooks`, { type: "gitea", active: true, events: ["push", "pull_request"], config });
    const addToken = async (name: string, scopes: string[], key: string): Promise<{ name: string }> => {
      const stringData = { username: "team", [key]: await this.createToken(scopes) };
      await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata: { namespace: NS, name }, stringData });
      return { name };
    };
    const common = { apiVersion: API_VERSION, metadata: { namespace: NS, name: "apps" } };
    const apiURL = `${this.proxyUrl}/api/v1`;
    await system.apply<GitRepository>(GIT_REPOSITORIES, {
      ...common,
      kind: "GitRepository",
      spec: {
        url: `${this.url}/team/apps.git`,
        interval,
        secretRef: await addToken("read", ["read:repository"], "password"),
        pullRequests: { type: "Gitea", apiURL, maxAge: "24h" },
      },
    });
    await system.apply(NOTIFICATIONS, {
      ...common,
      kind: "Notification",
      spec: {
        type: "Gitea",
        secretRef: await addToken("write", ["write:repository", "write:issue", "read:user"], "token"),
        commitStatus: { source: { name: "apps" }, repository: "team/apps", apiURL, context: "convoy", plans: {} },
      },
    });
  }

  async #forward(request: Request): Promise<Response> {
    const { pathname, search } = new URL(request.url);
    const { method, headers } = request;
    const body = method === "GET" ? null : await request.text();
    const response = await fetch(this.url + pathname + search, { method, headers, body, redirect: "manual" });
    return new Response(await response.text() || null, response);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync();
  }
}

async function callApi(url: string, method: string, path: string, body?: object): Promise<unknown> {
  const headers = { authorization: `Basic ${btoa(`team:${PASSWORD}`)}`, "content-type": "application/json" };
  const response = await fetch(`${url}/api/v1/${path}`, { method, headers, body: body ? JSON.stringify(body) : null });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
  return text && response.headers.get("content-type")?.includes("json") ? JSON.parse(text) : text;
}
