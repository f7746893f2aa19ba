/** What `convoy bootstrap --from` reads of either tool, and how it selects the entry points. @module */
import { posix } from "node:path";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { normalizeGitUrl } from "../../shared/base/net/mod.ts";
import { removeCredentials } from "../../shared/convert/credentials.ts";
import type { GroupKind } from "../../shared/convert/objects.ts";

/** A place in a Git repository that an object reads. */
export interface Use {
  url: string;
  /** A branch, a tag, a commit, a version range or HEAD. */
  revision: string;
  path: string | undefined;
}

/** An object that deploys, such as an Application or a Kustomization. */
export interface Deployer {
  object: JsonObject;
  uses: Use[];
  /** The objects that apply or generate it. It can be its own parent. */
  parents: Deployer[];
  /**
   * Whether the tracking labels or annotations of `object` say that another Argo CD or Flux object has applied it. That
   * other object may no longer exist.
   */
  isTracked: boolean;
}

/** A Secret on the cluster. `keys` maps Convoy's key to the tool's. */
export interface SecretOrigin {
  namespace: string;
  name: string;
  keys?: Record<string, string> | undefined;
}

export interface ClusterObjects {
  objects: JsonObject[];
  /** Why something could not be read, by kind or as `KIND NAMESPACE/NAME`. */
  unreadable: Map<string, string>;
  /**
   * The Argo CD or Flux objects that `convoy switch` has stopped from reconciling, as `KIND NAMESPACE/NAME`. The set
   * omits entry points. An entry point is an object that was applied by hand, such as the top Application.
   */
  stopped?: ReadonlySet<string>;
}

export interface Selection {
  deployers: Deployer[];
  /** Empty if the entry point is made up from `--path`. */
  entries: Deployer[];
  /**
   * The Argo CD or Flux objects that `convoy switch` has stopped, and that remain on the cluster although they were
   * removed from Git. They have lost their parent object, so they look like entry points. `entries` omits them.
   */
  leftovers: Deployer[];
  hasPath: boolean;
  isRepository(url: string): boolean;
}

export interface FollowedTool {
  tool: "ArgoCD" | "Flux";
  title: string;
  kinds: GroupKind[];
  /** Lists the ConfigMaps and Secrets that these objects refer to, which must be read too. */
  listReferences?(objects: readonly JsonObject[]): { kind: string; namespace: string; name: string }[];
  listDeployers(objects: readonly JsonObject[]): Deployer[];
  /** Returns the entry points and the settings, without credentials. */
  collect(cluster: ClusterObjects, selection: Selection): JsonObject[];
  /** Returns the objects that deploy a folder. The first one is the entry point. */
  buildEntry(url: string, branch: string | undefined, path: string): JsonObject[];
  /** Returns the Secret with which the tool reads the repository of an entry point. */
  findLogin(objects: readonly JsonObject[], entry: Deployer, url: string): SecretOrigin | undefined;
}

/** Removes the credentials. Argo CD also accepts `user@host/path` for SSH. */
export function toGitUrl(url: string): string {
  return removeCredentials(url).replace(/^(?=[\w.-]{1,15}@[^@:/ ]+\/)/, "ssh://");
}

/** Ignores the protocol, the user and the port. */
export function normalizeUrl(url: string): string {
  return normalizeGitUrl(toGitUrl(url).replace(/\/\.git\/?$/, "")) ?? url;
}

/** Returns a path from the root of a repository, which is ".". */
export function normalizePath(path: string): string {
  return posix.resolve("/", path).slice(1) || ".";
}

export function listAncestors({ parents }: Deployer): Set<Deployer> {
  const ancestors = new Set(parents);
  for (const ancestor of ancestors) ancestor.parents.forEach((parent) => ancestors.add(parent));
  return ancestors;
}

/** Returns the candidates that no other one leads to. Of a cycle, it returns those that are not generated. */
export function listOutermost(candidates: readonly Deployer[]): Deployer[] {
  const ancestors = new Map(candidates.map((candidate) => [candidate, listAncestors(candidate)]));
  return candidates.filter((candidate) =>
    !candidate.parents.some((parent) => parent.object["kind"] === "ApplicationSet" && ancestors.has(parent)) &&
    [...ancestors.get(candidate)!].every((ancestor) => ancestors.get(ancestor)?.has(candidate) ?? true)
  );
}

/** Returns the entry points and all that they lead to. */
export function listReached(deployers: readonly Deployer[], entries: readonly Deployer[]): Set<Deployer> {
  const starts = new Set(entries);
  return new Set(
    deployers.filter((deployer) => starts.has(deployer) || !starts.isDisjointFrom(listAncestors(deployer))),
  );
}
