/** Resolves `spec.ref` against the output of `git ls-remote`. @module */
import { SourceFailure } from "../common/mod.ts";
import type { GitRepositorySpec } from "../../../shared/api/mod.ts";
import { compareVersions, parseVersion, Range, type Version } from "../../../shared/base/semver/mod.ts";

export type RefSpec = NonNullable<GitRepositorySpec["ref"]>;

export interface ResolvedRef {
  /** The name used in the revision: a branch, tag, other full ref or `HEAD`. Empty for `spec.ref.commit`. */
  name: string;
  /** The full ref, such as `refs/heads/main`. Empty for `spec.ref.commit`. */
  ref: string;
  commit: string;
}

interface Tag {
  name: string;
  commit: string;
}

/**
 * Returns the patterns for `git ls-remote`, or undefined for a commit, which needs no lookup.
 * @throws SourceFailure (InvalidReference)
 */
export function refPatterns(ref: RefSpec): string[] | undefined {
  if (ref.commit !== undefined) return undefined;
  const either = ref.branchOrTag && (ref.branch ?? ref.tag);
  if (either) return [...refPatterns({ branch: either })!, ...refPatterns({ tag: either })!];
  if (ref.branch !== undefined) return [`refs/heads/${checkName(ref.branch, "branch")}`];
  if (ref.tag !== undefined) {
    const tag = checkName(ref.tag, "tag");
    return [`refs/tags/${tag}`, `refs/tags/${tag}^{}`];
  }
  if (ref.name !== undefined) {
    const name = checkName(ref.name, "name");
    if (!name.startsWith("refs/")) throw invalidRef(name, "name", "full ref such as refs/pull/42/head");
    return [name, `${name}^{}`];
  }
  return ref.semver !== undefined ? ["refs/tags/*"] : ["HEAD"];
}

/** Applies the rules of git-check-ref-format, so that git cannot interpret a name as an option or refspec. */
export function isInvalidName(name: string): boolean {
  return name === "" || name.length > 512 || name.startsWith("-") || name.endsWith(".") || name.includes("@{") ||
    // deno-lint-ignore no-control-regex
    /[\x00-\x20\x7f~^:?*[\\]|\.\.|^\/|\/$|\/\/|(^|\/)\.|\.lock(\/|$)/.test(name);
}

function checkName(name: string, field: string): string {
  if (isInvalidName(name)) throw invalidRef(name, field, field === "name" ? "ref" : `${field} name`);
  return name;
}

function invalidRef(name: string, field: string, subject: string): SourceFailure {
  return new SourceFailure(
    "InvalidReference",
    `Cannot use spec.ref.${field}: "${name.slice(0, 100)}" is not a valid ${subject}`,
  );
}

/** Parses the output of `git ls-remote --symref`. */
function parseRefs(text: string): { refs: Map<string, string>; head: string | undefined } {
  const refs = new Map<string, string>();
  let head: string | undefined;
  for (const line of text.split("\n")) {
    const [value = "", name] = line.split("\t");
    if (name === undefined) continue;
    if (value.startsWith("ref: ")) { if (name === "HEAD") head = value.slice(5); }
    else if (/^([0-9a-f]{40}|[0-9a-f]{64})$/.test(value)) refs.set(name, value);
  }
  return { refs, head };
}

/**
 * Returns the refs that match `spec.ref`, with annotated tags peeled to their commits. There are several only if
 * versions differ just in build metadata.
 * @throws SourceFailure (RefNotFound, InvalidReference)
 */
export function pickRef(ref: RefSpec, text: string): ResolvedRef[] {
  if (ref.commit !== undefined) return [{ name: "", ref: "", commit: ref.commit }];
  const { refs, head } = parseRefs(text);
  if (ref.branchOrTag) {
    const { branch, tag } = ref;
    if (branch && !refs.has(`refs/heads/${branch}`) && peelTag(refs, branch)) ref = { tag: branch };
    if (tag && !peelTag(refs, tag) && refs.has(`refs/heads/${tag}`)) ref = { branch: tag };
  }
  if (ref.branch !== undefined) {
    const commit = refs.get(`refs/heads/${ref.branch}`);
    if (!commit) throw refNotFound(`the branch "${ref.branch}"`, "push it or correct spec.ref.branch");
    return [{ name: ref.branch, ref: `refs/heads/${ref.branch}`, commit }];
  }
  if (ref.tag !== undefined) {
    const commit = peelTag(refs, ref.tag);
    if (!commit) throw refNotFound(`the tag "${ref.tag}"`, "push it or correct spec.ref.tag");
    return [{ name: ref.tag, ref: `refs/tags/${ref.tag}`, commit }];
  }
  if (ref.semver !== undefined) return pickVersion(refs, ref.semver);
  if (ref.name !== undefined) {
    const commit = refs.get(`${ref.name}^{}`) ?? refs.get(ref.name);
    if (!commit) throw refNotFound(`the ref "${ref.name}"`, "push it or correct spec.ref.name");
    return [{ name: ref.name.replace(/^refs\/(heads|tags)\//, ""), ref: ref.name, commit }];
  }
  const commit = refs.get("HEAD");
  if (!commit) throw refNotFound("any commit at HEAD", "push a first commit, or set spec.ref.branch");
  const branch = head?.startsWith("refs/heads/") ? head.slice("refs/heads/".length) : undefined;
  return [{ name: branch ?? "HEAD", ref: branch ? head! : "HEAD", commit }];
}

function pickVersion(refs: Map<string, string>, range: string): ResolvedRef[] {
  const tags: Tag[] = [];
  for (const name of refs.keys()) {
    if (!name.startsWith("refs/tags/") || name.endsWith("^{}")) continue;
    const tag = name.slice("refs/tags/".length);
    tags.push({ name: tag, commit: peelTag(refs, tag)! });
  }
  const found = tagsInRange(tags, range);
  if (!found) {
    throw new SourceFailure(
      "InvalidReference",
      `Cannot use spec.ref.semver: "${range.slice(0, 100)}" is not a valid version range such as ">=1.2.0 <2"`,
    );
  }
  if (found.length === 0) {
    throw refNotFound(
      `a tag in the range "${range}" among ${tags.length} tags`,
      "push one or correct spec.ref.semver (pre-releases match only if the range includes one, as in >=1.0.0-0)",
    );
  }
  return found.map((tag) => ({ name: tag.name, ref: `refs/tags/${tag.name}`, commit: tag.commit }));
}

function peelTag(refs: Map<string, string>, tag: string): string | undefined {
  return refs.get(`refs/tags/${tag}^{}`) ?? refs.get(`refs/tags/${tag}`);
}

function refNotFound(subject: string, hint: string): SourceFailure {
  return new SourceFailure("RefNotFound", `Cannot fetch: the remote does not have ${subject}; ${hint}`);
}

/** Formats a revision as `main@sha1:HEX`, or as `sha1:HEX` if there is no ref name. */
export function formatRevision(resolved: { name: string; commit: string }): string {
  const id = `${resolved.commit.length === 64 ? "sha256" : "sha1"}:${resolved.commit}`;
  return resolved.name ? `${resolved.name}@${id}` : id;
}

export function parseRevision(revision: string): { name: string; commit: string } {
  const at = revision.lastIndexOf("@");
  const id = revision.slice(at + 1);
  return { name: at < 0 ? "" : revision.slice(0, at), commit: id.slice(id.indexOf(":") + 1) };
}

/**
 * Returns the tags with the highest version in `range`, sorted by name. There are several only if they differ just in
 * build metadata. A tag whose name equals `range` takes precedence. Returns undefined if the range is invalid.
 */
export function tagsInRange(tags: readonly Tag[], range: string): Tag[] | undefined {
  const exact = tags.find((tag) => tag.name === range);
  if (exact) return [exact];
  const parsedRange = Range.parse(range);
  if (!parsedRange) return undefined;
  let best: { tags: Tag[]; version: Version } | undefined;
  for (const tag of tags) {
    const version = parseVersion(tag.name);
    if (!version || !parsedRange.has(version)) continue;
    const order = best ? compareVersions(version, best.version) : 1;
    if (order > 0) best = { tags: [tag], version };
    else if (order === 0) best!.tags.push(tag);
  }
  return (best?.tags ?? []).sort((a, b) => a.name < b.name ? -1 : 1);
}
