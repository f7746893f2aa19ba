/** The parts of the REST APIs of GitHub and GitLab that Convoy uses, for one repository. @module */
import { createHash } from "node:crypto";

export interface FakePullRequest {
  number: number;
  commit: string;
  branch: string;
  base: string;
  labels: string[];
  /** Only GitLab reports `locked`, while it merges. */
  state: "open" | "closed" | "merged" | "locked";
  isFork: boolean;
  createdAt: number;
  committedAt: number;
}

export interface FakeStatus {
  sha: string;
  context: string;
  state: string;
  description: string;
  pipeline: number;
}

/** The ID of the user that the token belongs to. */
export const TOKEN_USER = 7;

const fail = (status: number, message: string): Response => Response.json({ message }, { status });

/** `handle` needs no socket. `listen` also serves it on the loopback interface. */
export class FakeGitHost {
  readonly pulls = new Map<number, FakePullRequest>();
  readonly comments: { id: number; number: number; author: number; body: string }[] = [];
  readonly statuses: FakeStatus[] = [];
  /** Each request as `METHOD PATH?QUERY STATUS`. */
  readonly requests: string[] = [];
  /** The accepted token. Undefined accepts any request. One that starts with `ghs_` belongs to a GitHub App. */
  token: string | undefined;
  /** Midnight UTC on GitLab, which reports only the date. */
  tokenExpiresAt: number | undefined;
  maxPageSize = 100;
  /** The number of requests that are left until `resetAt`. */
  quota = { remaining: 1e6, resetAt: 0 };
  /** GitLab's newest pipeline, which receives a status that names neither a pipeline nor a branch. */
  pipeline = 1;
  /** GitLab's list of pipelines, newest first. */
  readonly pipelines: { id: number; sha: string; ref?: string; source?: "merge_request_event" }[] = [];
  /** The commits of GitHub's branches, by name. */
  readonly branches = new Map<string, string>();
  /** Replaces or changes responses. */
  intercept: ((request: Request, respond: () => Promise<Response>) => Response | Promise<Response>) | undefined;
  #server: Deno.HttpServer<Deno.NetAddr> | undefined;
  #lastComment = 3_000_000_000;
  #lastCreatedPipeline = 1_000;

  constructor(
    readonly type: "GitHub" | "GitLab" = "GitHub",
    readonly repository = "team/apps",
    private readonly now: () => number = () => Date.now(),
  ) {}

  listen(): this {
    this.#server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, (request) => this.handle(request));
    return this;
  }

  /** The entry for `--notification-hosts`. */
  get origin(): string {
    return `http://127.0.0.1:${this.#server!.addr.port}`;
  }

  get apiURL(): string {
    return `${this.origin}/api/${this.type === "GitHub" ? "v3" : "v4"}`;
  }

  /** Opens or changes a pull request. */
  set(number: number, fields: Partial<FakePullRequest> = {}): void {
    const pull: FakePullRequest = this.pulls.get(number) ?? {
      number,
      commit: String(number).padStart(40, "a"),
      branch: `change-${number}`,
      base: "main",
      labels: [],
      state: "open",
      isFork: false,
      createdAt: this.now(),
      committedAt: this.now(),
    };
    this.pulls.set(number, { ...pull, ...(fields.commit && { committedAt: this.now() }), ...fields });
  }

  async handle(request: Request): Promise<Response> {
    const respond = (): Promise<Response> => this.#respond(request);
    const response = await (this.intercept?.(request, respond) ?? respond());
    const { pathname, search } = new URL(request.url);
    this.requests.push(`${request.method} ${pathname}${search} ${response.status}`);
    return response;
  }

  async #respond(request: Request): Promise<Response> {
    const { method, headers } = request;
    const isGitHub = this.type === "GitHub";
    if (this.token && headers.get("authorization") !== `Bearer ${this.token}`) return fail(401, "Bad credentials");
    if (this.quota.resetAt <= this.now()) this.quota.remaining = 1e6;
    let response = this.quota.remaining > 0
      ? this.#route(method, new URL(request.url), method === "GET" ? {} : await request.json())
      : fail(isGitHub ? 403 : 429, "API rate limit exceeded");
    if (method === "GET" && response.ok) {
      const text = await response.text();
      const etag = `W/"${createHash("sha256").update(text).digest("hex")}"`;
      response = headers.get("if-none-match") === etag
        ? new Response(null, { status: 304 })
        : new Response(text, response);
      response.headers.set("etag", etag);
    }
    if (this.quota.remaining > 0 && !(isGitHub && response.status === 304)) this.quota.remaining--;
    const prefix = isGitHub ? "x-ratelimit" : "ratelimit";
    response.headers.set(`${prefix}-remaining`, String(this.quota.remaining));
    response.headers.set(`${prefix}-reset`, String(Math.ceil(this.quota.resetAt / 1000)));
    if (isGitHub && this.tokenExpiresAt) {
      const time = new Date(this.tokenExpiresAt).toISOString().replace("T", " ").replace(/\..*/, " UTC");
      response.headers.set("github-authentication-token-expiration", time);
    }
    if (response.status === 429) {
      response.headers.set("retry-after", String(Math.ceil((this.quota.resetAt - this.now()) / 1000)));
    }
    return response;
  }

  #route(method: string, url: URL, body: Record<string, string>): Response {
    const pick = <T>(gitHub: T, gitLab: T): T => this.type === "GitHub" ? gitHub : gitLab;
    if (url.pathname.endsWith("/user")) {
      return this.token?.startsWith("ghs_")
        ? fail(403, "Resource not accessible by integration")
        : Response.json({ id: TOKEN_USER });
    }
    if (url.pathname.endsWith("/v4/personal_access_tokens/self")) {
      return Response.json({
        expires_at: this.tokenExpiresAt ? new Date(this.tokenExpiresAt).toISOString().slice(0, 10) : null,
      });
    }
    if (/^(\/api)?\/graphql$/.test(url.pathname)) {
      return Response.json({ data: { viewer: { databaseId: TOKEN_USER } } });
    }
    const root = pick(`/repos/${this.repository}/`, `/projects/${encodeURIComponent(this.repository)}/`);
    const path = url.pathname.split(root)[1] ?? "";
    const id = path.split("/").findLast((part) => /^[0-9a-f]+$/.test(part)) ?? "";
    const pull = this.pulls.get(Number(id));
    const notFound = fail(404, "Not Found");
    const prefix = /^git\/matching-refs\/heads\/(.*)/.exec(decodeURIComponent(path))?.[1];
    if (prefix && this.type === "GitHub") {
      const matches = [...this.branches].filter(([name]) => name.startsWith(prefix));
      return Response.json(matches.map(([name, sha]) => ({ ref: `refs/heads/${name}`, object: { sha } })));
    }
    if (path === "pipelines" && this.type === "GitLab") return this.#paginate(url, this.pipelines);
    switch (`${method} ${path.replace(/\/[0-9a-f]+(?=\/|$)/g, "/ID")}`) {
      case pick("GET pulls", "GET merge_requests"): {
        const base = url.searchParams.get(pick("base", "target_branch"));
        const state = url.searchParams.get("state") ?? pick("open", "all");
        const pulls = [...this.pulls.values()].filter((pull) => !base || pull.base === base)
          .sort((a, b) => b.number - a.number).map((pull) => this.#formatPull(pull, url));
        return this.#paginate(url, pulls.filter((pull) => state === "all" || pull.state === state));
      }
      case pick("GET pulls/ID", "GET merge_requests/ID"): {
        // As in GitLab's PipelinesForMergeRequestFinder.
        const own = this.pipelines.filter(({ sha }) => sha === pull?.commit);
        return pull
          ? Response.json({ ...this.#formatPull(pull, url), head_pipeline: own.find(({ source }) => source) ?? own[0] })
          : notFound;
      }
      case pick("GET git/commits/ID", "GET repository/commits/ID"): {
        const head = this.pulls.values().find(({ commit }) => commit === id);
        const date = head && new Date(head.committedAt);
        return date ? Response.json(pick<object>({ committer: { date } }, { committed_date: date })) : notFound;
      }
      case pick("GET issues/ID/comments", "GET merge_requests/ID/notes"): {
        const comments = this.comments.filter(({ number }) => number === pull?.number)
          .map(({ id, author, body }) => ({ id, body, [pick("user", "author")]: { id: author } }));
        return pull ? this.#paginate(url, pick(comments, comments.toReversed())) : notFound;
      }
      case pick("POST issues/ID/comments", "POST merge_requests/ID/notes"):
        if (!pull) return notFound;
        if (body.body!.length > pick(65_536, 1e6)) return fail(422, "Body is too long");
        this.comments.push({ id: ++this.#lastComment, number: pull.number, author: TOKEN_USER, body: body.body! });
        return Response.json({ id: this.#lastComment }, { status: 201 });
      case pick("PATCH issues/comments/ID", "PUT merge_requests/ID/notes/ID"): {
        const comment = this.comments.find((comment) => comment.id === Number(id));
        if (!comment) return notFound;
        if (body.body!.length > pick(65_536, 1e6)) return fail(422, "Body is too long");
        comment.body = body.body!;
        return Response.json({ id: comment.id });
      }
      case "POST statuses/ID":
        return this.#addStatus(id, body);
      default:
        return notFound;
    }
  }

  #addStatus(sha: string, body: Record<string, string>): Response {
    const { state = "", description = "", name = "default", context = name } = body;
    const pipeline = this.#selectPipeline(sha, body.ref, Number(body.pipeline_id) || undefined);
    if (!pipeline) return fail(404, "404 Pipeline for pipeline_id, sha and ref Not Found");
    const last = this.statuses.findLast((s) => s.sha === sha && s.context === context && s.pipeline === pipeline);
    if (state === "running" && last?.state === state) {
      return fail(400, "Cannot transition status via :run from :running");
    }
    if (description.length > 140) return fail(422, "Description is too long");
    this.statuses.push({ sha, context, state, description, pipeline });
    return Response.json(this.type === "GitLab" ? { pipeline_id: pipeline } : {}, { status: 201 });
  }

  /** As in GitLab's CreateCommitStatusService. Pipelines up to the number `pipeline` exist without being listed. */
  #selectPipeline(sha: string, ref: string | undefined, id: number | undefined): number | undefined {
    if (!ref && (id ?? 0) <= this.pipeline) return id ?? this.pipeline;
    const found = this.pipelines.find((one) => one.sha === sha && (!ref || one.ref === ref) && (!id || one.id === id));
    if (found || id) return found?.id;
    this.pipelines.unshift({ id: ++this.#lastCreatedPipeline, sha, ref: ref! });
    return this.#lastCreatedPipeline;
  }

  #paginate(url: URL, items: unknown[]): Response {
    const size = Math.min(Number(url.searchParams.get("per_page") ?? 20), this.maxPageSize);
    const page = Number(url.searchParams.get("page") ?? 1);
    const last = Math.ceil(items.length / size);
    const links = Object.entries({ ...(page > 1 && { prev: page - 1 }), ...(page < last && { next: page + 1, last }) })
      .map(([relation, number]) => {
        url.searchParams.set("page", String(number));
        return `<${url}>; rel="${relation}"`;
      });
    const headers = links.length > 0 ? { link: links.join(", ") } : undefined;
    return Response.json(items.slice((page - 1) * size, page * size), { headers: new Headers(headers) });
  }

  #formatPull(pull: FakePullRequest, { origin }: URL): Record<string, unknown> {
    const { number, commit, branch, base, labels, state, isFork } = pull;
    const updatedAt = this.comments.some((comment) => comment.number === number) ? this.now() : pull.committedAt;
    const common = {
      id: 9000 + number,
      title: "A title",
      created_at: new Date(pull.createdAt),
      updated_at: new Date(updatedAt),
    };
    if (this.type === "GitHub") {
      return {
        ...common,
        number,
        state: state === "open" ? "open" : "closed",
        html_url: `${origin}/${this.repository}/pull/${number}`,
        labels: labels.map((name) => ({ name })),
        head: { ref: branch, sha: commit, repo: { id: isFork ? 2 : 1 } },
        base: { ref: base, repo: { id: 1 } },
      };
    }
    return {
      ...common,
      iid: number,
      state: state === "open" ? "opened" : state,
      web_url: `${origin}/${this.repository}/-/merge_requests/${number}`,
      labels,
      sha: commit,
      source_branch: branch,
      target_branch: base,
      source_project_id: isFork ? 2 : 1,
      target_project_id: 1,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server?.shutdown();
  }
}
