/** Selects the entry points of a repository, and builds `render.convert` from them. @module */
import type { ConvertSettings } from "../../shared/api/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { getObjectKey } from "../../shared/convert/objects.ts";
import { UsageError } from "../common/output.ts";
import { removeCredentials } from "../../shared/convert/credentials.ts";
import {
  type ClusterObjects,
  type Deployer,
  type FollowedTool,
  listOutermost,
  normalizePath,
  normalizeUrl,
  type SecretOrigin,
  type Selection,
  toGitUrl,
  type Use,
} from "./entry.ts";

/** A commit, another ref than a branch, or a range of versions. */
const PINNED = /^[0-9a-f]{40,64}$|^refs\/|[*^~<>= ]/;

export interface EntryRequest {
  tool: FollowedTool;
  cluster: ConvertSettings["cluster"];
  /** The addresses of the repository, without credentials. */
  urls: string[];
  path: string | undefined;
}

export class EntryPoints {
  readonly #selection: Selection;
  /** Where the entry points read this repository. */
  readonly #uses: Use[];

  /** @throws Error if there is no entry point, and no path to make one from */
  constructor(private readonly request: EntryRequest, private readonly live: ClusterObjects) {
    const { tool, urls, path } = request;
    const deployers = tool.listDeployers(live.objects);
    const addresses = new Set(urls.map(normalizeUrl));
    const isRepository = (url: string): boolean => addresses.has(normalizeUrl(url));
    const hasPath = (use: Use): boolean =>
      path === undefined || (use.path !== undefined && normalizePath(use.path) === path);
    const all = deployers.flatMap(({ uses }) => uses);
    if (path !== undefined && !all.some(({ url }) => isRepository(url))) {
      // The cluster may read a mirror or a fork, or reach the host under another name.
      const names = [...addresses].map((address) => address.split("/").at(-1));
      const others = all.filter(hasPath).map(({ url }) => normalizeUrl(url));
      for (const other of others) if (names.includes(other.split("/").at(-1))) addresses.add(other);
    }
    const leftovers = deployers.filter(({ object, parents, isTracked }) =>
      path === undefined && isTracked && parents.length === 0 && live.stopped?.has(getObjectKey(object))
    );
    const entries = listOutermost(
      deployers.filter(({ uses }) => uses.some((use) => isRepository(use.url) && hasPath(use))),
    ).filter((entry) => !leftovers.includes(entry));
    if (entries.length === 0 && path === undefined) throw new Error(this.#explainAbsence(deployers));
    this.#selection = { deployers, entries, leftovers, hasPath: path !== undefined, isRepository };
    this.#uses = entries.flatMap(({ uses }) => uses).filter(({ url }) => isRepository(url));
  }

  describe(): string {
    const names = this.#selection.entries.map(({ object }) => getObjectKey(object));
    const { path } = this.request;
    if (names.length === 0) {
      return `the folder ${path} with default settings, because no object on the cluster deploys it`;
    }
    const left = this.#selection.leftovers.map(({ object }) => getObjectKey(object));
    const omitted = left.length > 0
      ? `. Omitted, because convoy switch has stopped them and they were removed from Git: ${formatNames(left)}`
      : "";
    return `${formatNames(names, 3)}${path ? `, for the folder ${path}` : ""}${omitted}`;
  }

  /**
   * Returns the revisions of the entry points that may be branches, starting with the best one to follow.
   * @throws UsageError if they follow other branches than the requested one
   */
  listBranches(requested: string | undefined, current: string | undefined): string[] {
    const names = this.#uses.map(({ revision }) => revision.replace(/^refs\/heads\//, "")).filter((name) =>
      !PINNED.test(name)
    );
    const groups = [...Map.groupBy(names, (name) => name)];
    const branches = groups.sort(([a, as], [b, bs]) => +(b === current) - +(a === current) || bs.length - as.length)
      .map(([name]) => name);
    if (requested === undefined) return branches;
    if (branches.length === 0 || branches.includes(requested) || branches.includes("HEAD")) return [requested];
    throw new UsageError(
      `Cannot follow the branch "${requested}": the entry point follows ${formatNames(branches)}. Omit --branch`,
    );
  }

  /** Returns the Secret with which the tool reads the repository, and the URL that it belongs to. */
  findLogin(): { url: string; origin: SecretOrigin } | undefined {
    const { entries, isRepository } = this.#selection;
    for (const entry of entries) {
      for (const { url } of entry.uses.filter(({ url }) => isRepository(url))) {
        const origin = this.request.tool.findLogin(this.live.objects, entry, url);
        if (origin) return { url: toGitUrl(url), origin };
      }
    }
    return undefined;
  }

  /** @param branch unset for the default branch, if its name is not known */
  buildSettings(url: string, branch: string | undefined, isDefault: boolean): ConvertSettings {
    const { tool, cluster, urls, path } = this.request;
    const madeUp = this.#selection.entries.length === 0 ? tool.buildEntry(url, branch, path!) : [];
    const taken = madeUp.map(getObjectKey);
    const found = tool.collect(this.live, this.#selection).filter((object) => !taken.includes(getObjectKey(object)));
    return {
      tool: tool.tool,
      cluster,
      urls: [...new Set([...this.#uses.map(({ url }) => removeCredentials(url)), url, ...urls])],
      revisions: [...branch ? [branch] : [], ...isDefault ? ["HEAD"] : []],
      objects: [...madeUp, ...found],
    };
  }

  #explainAbsence(deployers: readonly Deployer[]): string {
    const { tool, cluster, urls } = this.request;
    const start = `Cannot find ${tool.title}'s entry point (the top object that deploys the repository) for ${
      urls[0]
    } on Cluster "${cluster.name}"`;
    const [denial] = this.live.unreadable.values();
    if (denial) return `${start}: ${denial}. Pass other credentials with --target-context, or its folder with --path`;
    const found = listOutermost(deployers.filter(({ uses }) => uses.length > 0)).map(({ object, uses: [use] }) =>
      `  ${getObjectKey(object)}: ${removeCredentials(use!.url)}${use!.path ? `, path ${use!.path}` : ""}`
    );
    if (found.length === 0) {
      return `${start}: no object of ${tool.title} reads a Git repository there. Correct --from or --cluster, ` +
        "or pass the entry point's folder with --path";
    }
    return [
      `${start}. It has these entry points:`,
      ...found.slice(0, 10),
      ...found.length > 10 ? [`  and ${found.length - 10} more`] : [],
      "Pass one of these repositories with --git, or the entry point's folder with --path",
    ].join("\n");
  }
}
