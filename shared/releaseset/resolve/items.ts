/** Lists the items of a ReleaseSet: the entries of a list, or the directories, files or pull requests of a Git repository. @module */
import { posix } from "node:path";
import { decodeText, describeReadError } from "../../base/text/mod.ts";
import { getItemsRepository, GIT_REPOSITORIES, type ReleaseSet } from "../../api/mod.ts";
import { isCurrent } from "../../api/state/mod.ts";
import { Expander, ExpressionError } from "../../api/releaseset/mod.ts";
import { compilePathPatterns, GlobError } from "../../base/globs/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import { parseYaml } from "../../base/yaml/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { ArtifactError, type ArtifactFile } from "../../render/artifact/mod.ts";
import type { HubView } from "./hub_view.ts";
import {
  type PullRequestItem,
  type PullRequestSelection,
  readListing,
  selectPullRequests,
  toPullRequestItems,
} from "./pull_requests.ts";
import { findUsableSource } from "./usable_source.ts";
import { setLabel } from "../../hub/mod.ts";

const MAX_ITEMS = 1000;
const MAX_FILE_BYTES = 64 * 1024;
const MAX_TOTAL_BYTES = 4 * 2 ** 20;

type Items = NonNullable<ReleaseSet["spec"]["items"]>;

export interface Item extends Partial<PullRequestItem> {
  /** Identifies the item, and is part of the names of its Releases. */
  name: string;
  /** Its path or list index, for messages. */
  from: string;
  /** The value of the variable `item`. */
  value: JsonObject;
  /** Why the item's Releases cannot be updated. They still count as matched. */
  error?: string;
}

type UnnamedItem = Omit<Item, "name" | "from">;

/** `error` means that the items are unknown, which must never be treated as an empty list. */
export type ItemListing = { error: string } | {
  /** Undefined if the set has no `spec.items`. */
  items?: readonly Item[];
  /** The items come from the last artifact of a repository that is not ready. */
  isOutdated?: boolean;
  /** The revision of that artifact. */
  revision?: string;
  pullRequests?: PullRequestSelection;
};

class ListingError extends Error {}

/** Lists the items of one set. The same array is returned until the spec or the artifact changes. */
export class ItemLister {
  #cached: { key: string; items: Item[] } | undefined;

  async list(view: HubView, set: ReleaseSet): Promise<ItemListing> {
    const { items: spec } = set.spec;
    const { generation, namespace = "" } = set.metadata;
    if (!spec) return {};
    const { git, list = [] } = spec;
    const load = async (version: string, read: () => Promise<UnnamedItem[]>): Promise<ItemListing> => {
      const key = `${generation} ${version}`;
      try {
        if (this.#cached?.key !== key) this.#cached = { key, items: nameItems(spec, await read()) };
        return { items: this.#cached.items };
      } catch (error) {
        if (![ListingError, ExpressionError, GlobError, ArtifactError].some((type) => error instanceof type)) {
          throw error;
        }
        return { error: `Cannot list spec.items: ${(error as Error).message}` };
      }
    };
    const from = getItemsRepository(set);
    if (!from) return await load("", () => Promise.resolve(list.map((value) => ({ value: value as JsonObject }))));

    const ref = { resource: GIT_REPOSITORIES, namespace: from.namespace ?? namespace, name: from.repository };
    const source = findUsableSource(view.listSourceGrants ?? view.listGrants, set, view.repositories, ref);
    if (typeof source === "string") return { error: `Cannot list spec.items: ${source}` };
    if (!git) {
      const listing = view.pullRequests ?? readListing(source);
      if (typeof listing === "string") return { error: listing };
      const pullRequests = selectPullRequests(set, source, listing);
      const found = toPullRequestItems(pullRequests);
      const isOutdated = pullRequests.failure !== undefined;
      return { ...await load(JSON.stringify(found), () => Promise.resolve(found)), pullRequests, isOutdated };
    }
    const { artifact, conditions } = source.status ?? {};
    const ready = findCondition(conditions, "Ready");
    if (!artifact) {
      const cause = ready?.status === "False" ? `: ${ready.reason}: ${ready.message}` : "";
      return { error: `Waiting for GitRepository ${git.repository} to fetch${cause}` };
    }
    const listing = await load(
      artifact.digest,
      async () => await readGitItems(git, await view.artifacts.files(artifact, ".")),
    );
    const isFetched = source.spec.suspend || isCurrent(ready, source);
    return { ...listing, revision: artifact.revision, isOutdated: ready?.status !== "True" || !isFetched };
  }
}

async function readGitItems(git: NonNullable<Items["git"]>, files: ArtifactFile[]): Promise<UnnamedItem[]> {
  const compile = (field: "directories" | "files" | "exclude", patterns = git[field] ?? []) =>
    compilePathPatterns(patterns, `spec.items.git.${field}`);
  const isExcluded = compile("exclude");
  const isIncluded = compile(git.files ? "files" : "directories");
  const select = (path: string) => isIncluded(path) && !isExcluded(path);
  if (!git.files) {
    const directories = new Set<string>();
    for (const { path } of files) {
      for (let dir = posix.dirname(path); dir !== "." && !directories.has(dir); dir = posix.dirname(dir)) {
        directories.add(dir);
      }
    }
    const paths = checkCount([...directories].filter((path) => !/(^|\/)\./.test(path) && select(path)));
    return paths.map((path) => ({ value: { name: posix.basename(path), path } }));
  }
  const hasFixedName = compile("files", git.files.filter((pattern) => !/[*?[][^/]*$/.test(pattern)));
  const items: UnnamedItem[] = [];
  let total = 0;
  for (const file of checkCount(files.filter(({ path }) => select(path)))) {
    const { dir, base, name } = posix.parse(file.path);
    const value = { name: dir && hasFixedName(file.path) ? posix.basename(dir) : name, path: dir || ".", file: base };
    const bytes = (file.size ?? 0) > MAX_FILE_BYTES ? undefined : await file.read();
    if ((total += bytes?.length ?? 0) > MAX_TOTAL_BYTES) {
      throw new ListingError(`the files exceed ${MAX_TOTAL_BYTES / 2 ** 20} MiB in total; narrow spec.items.git.files`);
    }
    try {
      if (!bytes || bytes.length > MAX_FILE_BYTES) throw new Error(`it exceeds ${MAX_FILE_BYTES / 1024} KiB`);
      items.push({ value: { ...value, data: parseYaml(decodeText(bytes, file.path)).value } });
    } catch (error) {
      items.push({ value, error: `Cannot parse ${file.path}: ${describeReadError(error)}` });
    }
  }
  return items;
}

function checkCount<T>(matches: T[]): T[] {
  if (matches.length <= MAX_ITEMS) return matches;
  throw new ListingError(`${matches.length} paths match, but the limit is ${MAX_ITEMS}; narrow the patterns`);
}

/** Names the items, and sorts them by name. A name never depends on other items, so it may not be unique. */
export function nameItems({ name: template = "${{ item.name }}" }: Items, found: UnnamedItem[]): Item[] {
  const describe = ({ value }: UnnamedItem, index: number): string =>
    typeof value["path"] === "string" ? posix.join(value["path"], String(value["file"] ?? "")) : `list[${index}]`;
  return found.map((item, index) => {
    const from = item.head ? `pull request ${item.head.number}` : describe(item, index);
    const field = `spec.items.name of ${from}`;
    try {
      const name = toItemName(
        new Expander().define("item", item.value).expand(template, field, { type: "string" }) as string,
      );
      if (!name) throw new ListingError(`${field} has no letter or digit`);
      return { ...item, name, from };
    } catch (error) {
      // One pull request must not block the others.
      if (item.head) return { ...item, name: String(item.head.number), from, error: (error as Error).message };
      // The name may come from the content of a file that cannot be parsed.
      throw item.error && error instanceof ExpressionError ? new ListingError(item.error) : error;
    }
  }).sort((a, b) => a.name < b.name ? -1 : Number(a.name > b.name));
}

/** Converts text to a DNS label. The result is empty if the text has no letter or digit. */
function toItemName(text: string): string {
  return setLabel(text.toLowerCase().split(/[^a-z0-9-]/).join("-").replace(/^-+|(?<!-)-+$/g, ""));
}
