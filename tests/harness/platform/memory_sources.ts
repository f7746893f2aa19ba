/** Runs the real source controllers on repositories in memory. Only git and the registry clients are replaced. @module */
import { MAX_BATCH, storeEarlierFiles, summarizeFiles } from "../../../shared/hub/unaffected/mod.ts";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createPlanRole } from "../../../controllers/plan/mod.ts";
import {
  connectionFailure,
  getHostLimit,
  registryRole,
  type RegistrySession,
  SourceFailure,
} from "../../../controllers/sources/common/mod.ts";
import { withDependencies } from "../../../controllers/sources/dependencies/mod.ts";
import type { fetchChange, fetchSource, History } from "../../../controllers/sources/git/mod.ts";
import { createGitRepositoryRole } from "../../../controllers/sources/gitrepository/mod.ts";
import { createPlanSources } from "../../../controllers/sources/plan/mod.ts";
import { HELM_REGISTRIES, OCI_REGISTRIES, parseCommit } from "../../../shared/api/mod.ts";
import type { Resource } from "../../../shared/kube/client/mod.ts";
import type { ArtifactStore, NewEntry } from "../../../shared/render/artifact/mod.ts";
import type { Role } from "../../../shared/role/mod.ts";
import type { Files } from "../../random/whole/model/fixtures.ts";
import type { Sources } from "./platform.ts";

interface Published {
  /** The commit, the chart version or the tag. */
  version: string;
  hash: string;
  files: Files;
  /** The digest in the artifact store. */
  stored?: string;
  /** The commit before it on `main`. */
  previous?: Published | undefined;
}

/** A fetch below this URL ends only when it is canceled. */
export const HANGING_URL = "https://git.invalid/hanging";
const MAIN = "refs/heads/main";
const HOST = "sources.invalid";
const interval = "15s";

export class MemorySources implements Sources {
  readonly specs = {
    git: { url: "https://git.invalid/apps.git", ref: { branch: "main" }, interval },
    chart: { url: "https://charts.invalid", interval },
    oci: { url: "oci://registry.invalid/apps", interval },
  };
  readonly roles: Role[];
  /** The revisions of each chart and OCI repository by name, and those of the Git repository under "". */
  readonly #published = new Map<string, Published[]>();
  /** The commits of the other branches, each with the files of its parent. */
  readonly #branches: (Published & { parent: Files })[] = [];
  /** The newest commit of `main`. */
  #head: Published | undefined;
  unlimitedFetches = 0;
  /** The commits that were requested by their hash. */
  readonly requestedCommits: string[] = [];
  #isDown = false;
  #failing: readonly string[] = [];

  constructor(usesRegistries: boolean) {
    const plan = createPlanRole((ctx) =>
      createPlanSources(ctx, {
        fetchSource: this.#fetchSource,
        fetchChange: this.#fetchChange,
        openRegistry: async () => this.#openRegistry(ctx.artifacts),
      })
    );
    this.roles = [createGitRepositoryRole(this.#fetchSource), plan];
    if (!usesRegistries) return;
    this.roles.push(this.#createRole(HELM_REGISTRIES, "HelmRegistry"), this.#createRole(OCI_REGISTRIES, "OCIRegistry"));
  }

  async commit(files: Files): Promise<string> {
    const hash = this.#publish("", "main", files, "sha1");
    this.#head = Object.assign(this.#published.get("")!.at(-1)!, { previous: this.#head });
    return hash;
  }

  reset(commit: string): Files {
    this.#head = this.#published.get("")!.find(({ hash }) => hash === commit)!;
    return this.#head.files;
  }

  async commitToBranch(branch: string, files: Files): Promise<string> {
    const hash = createHash("sha1").update(`branch ${this.#branches.length}`).digest("hex");
    this.#branches.push({ version: branch, hash, files, parent: this.#head!.files });
    return hash;
  }

  async publishChart(name: string, version: string, files: Files): Promise<void> {
    this.#publish(name, version, files, "sha256");
  }

  async pushArtifact(name: string, files: Files): Promise<string> {
    return this.#publish(name, "latest", files, "sha256");
  }

  pushImage(name: string, tag: string): string {
    return `registry.invalid/apps/${name}:${tag}@sha256:${this.#publish(name, tag, {}, "sha256")}`;
  }

  setDown(isDown: boolean): void {
    this.#isDown = isDown;
  }

  setFailing(names: readonly string[]): void {
    this.#failing = names;
  }

  #publish(name: string, version: string, files: Files, algorithm: string): string {
    const all = this.#published.get(name) ?? [];
    const hash = createHash(algorithm).update(`${name} ${all.length}`).digest("hex");
    this.#published.set(name, [...all, { version, hash, files }]);
    return hash;
  }

  /** Returns the revision that the reference names exactly, or else the newest. */
  #find(name: string, reference = ""): Published {
    this.#checkHost();
    if (this.#isDown) throw new SourceFailure("FetchFailed", "Cannot fetch: the connection was refused");
    if (this.#failing.includes(name)) throw new SourceFailure("NotFound", `Cannot fetch ${name}: not found`);
    const all = this.#published.get(name)!;
    return [...all, ...this.#branches].find(({ hash, version }) => reference.endsWith(hash) || reference === version) ??
      (name === "" ? this.#head! : all.at(-1)!);
  }

  /** Reads the host limit as git's wrapper and the HTTP client do. */
  #checkHost(): void {
    const limit = getHostLimit();
    if (!limit) this.unlimitedFetches++;
    try {
      limit?.checkHost(HOST);
    } catch (error) {
      throw connectionFailure(error, HOST);
    }
  }

  readonly #fetchSource: typeof fetchSource = async ({ url, ref }, _secrets, previous, { artifacts }, signal) => {
    if (url.startsWith(HANGING_URL)) {
      if (!signal.aborted) await once(signal, "abort");
      throw signal.reason;
    }
    if (ref?.commit) this.requestedCommits.push(ref.commit);
    const found = this.#find("", ref?.commit);
    const revision = `${ref?.commit ? "" : "main@"}sha1:${found.hash}`;
    const digest = await store(artifacts, found);
    const result = { revision, digest, ref: ref?.commit ? "" : MAIN, message: `Fetched ${revision}`, pointers: [] };
    if (!previous || previous.revision === revision) return result;
    const old = parseCommit(previous.revision)!;
    if (ref?.commit || !previous.revision.startsWith("main@")) {
      const dropped = [found.hash, found.previous?.hash].includes(old) ? 0 : undefined;
      return { ...result, history: { commits: [{ revision }], dropped } };
    }
    return { ...result, history: await readHistory(artifacts, found, await previous.listKnown?.() ?? [old]) };
  };

  /** Merges whole files, because no script changes a file on both sides. */
  readonly #fetchChange: typeof fetchChange = async (_spec, _secrets, { ref }, { artifacts }) => {
    const base = this.#find("");
    const head = this.#branches.findLast(({ hash, version }) => ref === hash || ref === version);
    if (!head) throw new SourceFailure("InvalidReference", `${ref} not found`);
    const entries = Object.keys({ ...base.files, ...head.files })
      .map((path) => [path, (head.files[path] === head.parent[path] ? base : head).files[path]]);
    const files = Object.fromEntries(entries.filter(([, text]) => text !== undefined));
    const hash = createHash("sha1").update(base.hash + head.hash).digest("hex");
    return {
      ref: MAIN,
      headCommit: head.hash,
      base: { revision: `main@sha1:${base.hash}`, digest: await store(artifacts, base) },
      merged: { revision: `main@sha1:${hash}`, digest: await store(artifacts, { version: "main", hash, files }) },
      holds: [],
    };
  };

  #openRegistry(artifacts: ArtifactStore): RegistrySession {
    return {
      check: async () => {},
      close() {},
      selectImage: async ({ name }) => {
        const { version, hash } = this.#find(name);
        return { version, revision: `registry.invalid/apps/${name}:${version}@sha256:${hash}` };
      },
      fetch: async ({ name, reference }) => {
        const found = this.#find(name, reference);
        const { version, hash } = found;
        return { version, revision: `${version}@sha256:${hash}`, digest: await store(artifacts, found) };
      },
    };
  }

  #createRole(resource: Resource, kind: "HelmRegistry" | "OCIRegistry"): Role {
    const role = registryRole({
      name: kind.toLowerCase(),
      resource: { ...resource, kind },
      prepare: async ({ artifacts }) => async () => this.#openRegistry(artifacts),
    });
    return withDependencies(role, kind);
  }
}

async function readHistory(artifacts: ArtifactStore, head: Published, known: readonly string[]): Promise<History> {
  const line: Published[] = [];
  let base: Published | undefined = head;
  for (; base && !known.includes(base.hash); base = base.previous) line.push(base);
  const dropped = base ? known.indexOf(base.hash) : known.length;
  if (!base || line.length === 0) return { commits: [{ revision: `main@sha1:${head.hash}` }], dropped };
  const changes = line.map(({ hash, files, previous }) =>
    Object.keys({ ...previous!.files, ...files })
      .map((path) => ({ commit: hash, path, before: previous!.files[path], after: files[path] }))
      .filter(({ before, after }) => before !== after)
  );
  const commits = line.map(({ hash }, age) => ({
    revision: `main@sha1:${hash}`,
    ...summarizeFiles(
      changes[age]!.map(({ path, before, after }) => ({ path, before: `${before}`, after: `${after}` })),
    ),
  }));
  if (line.length < 2 || line.length > MAX_BATCH) return { commits, dropped };
  const earlier = changes.slice(0, -1).flat().map(({ commit, path, before }) => ({
    commit,
    entry: before === undefined ? { path } : { path, executable: false, data: new TextEncoder().encode(before) },
  }));
  return { commits, dropped, earlierFiles: await storeEarlierFiles(artifacts, earlier) };
}

async function store(artifacts: ArtifactStore, published: Published): Promise<string> {
  if (published.stored && await artifacts.has(published.stored)) return published.stored;
  async function* listEntries(): AsyncIterable<NewEntry> {
    for (const [path, text] of Object.entries(published.files)) {
      yield { path, executable: false, data: new TextEncoder().encode(text) };
    }
  }
  return published.stored = await artifacts.putEntries(listEntries());
}
