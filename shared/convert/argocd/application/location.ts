/** Converts the `repoURL`, `targetRevision`, `path` and `chart` of an Application's source. @module */
import { posix } from "node:path";
import type { JsonObject } from "../../../base/json/mod.ts";
import type { ApplicationContext } from "../context.ts";
import type { Fields } from "../../fields.ts";
import { compact } from "../values.ts";

/** Returns the Release's `spec.source`. `resolved` is the revision that Argo CD found for `targetRevision`. */
export function convertLocation(source: Fields, context: ApplicationContext, resolved?: string): JsonObject {
  const chart = source.string("chart");
  const revision = source.string("targetRevision");
  const passCredentials = source.at("helm").boolean("passCredentials") || undefined;
  if (chart) {
    source.ignore("path");
    const url = readUrl(source);
    if (/^(?!(https?|oci):).*:\/\//.test(url)) {
      source.fail(
        "repoURL",
        "must begin with https://, http:// or oci://, or be a registry such as registry.example/team",
      );
    }
    const spec = { url: url.includes("://") ? url : `oci://${url}`, passCredentials };
    const registry = context.addSource("HelmRegistry", spec);
    return { chart: { registry, name: chart, version: revision ?? "*" } };
  }
  const path = readPath(source);
  if (!isOci(source)) return { git: { repository: addGitRepository(source, context, resolved), path } };
  const [, url, repository] = /^(oci:\/\/[^/]+)\/(.+)$/.exec(readUrl(source)) ??
    source.fail("repoURL", "must include a repository, as in oci://registry.example/team/app");
  const selector = revision?.includes(":") ? "digest" : revision && isRange(revision) ? "semver" : "tag";
  const registry = context.addSource("OCIRegistry", { url: url! }, readUrl(source));
  return { oci: compact({ registry, repository, [selector]: revision, path }) };
}

export function isOci(source: Fields): boolean {
  return source.string("repoURL")?.startsWith("oci://") ?? false;
}

function readPath(source: Fields): string {
  return posix.normalize(source.string("path") ?? ".").replace(/(?<=.)\/$/, "");
}

/** Adds the GitRepository of a source and returns its name. */
export function addGitRepository(source: Fields, context: ApplicationContext, resolved?: string): string {
  // Argo CD fetches submodules by default.
  const spec = { url: readGitUrl(source), ref: convertRevision(source, context, resolved), recurseSubmodules: true };
  return context.addSource("GitRepository", spec);
}

function readUrl(source: Fields): string {
  return source.requireString("repoURL").trim().replace(/\/+$/, "");
}

function readGitUrl(source: Fields): string {
  const url = readUrl(source);
  if (/^((https?|ssh|file):\/\/.|[^@:/ ]+@[^:/ ]+:)/.test(url)) return url;
  // Argo CD takes user@host/path for the same repository as ssh://user@host/path. A long user name may be a token.
  if (/^[\w.-]{1,15}@[^@:/ ]+\/[^@]+$/.test(url)) return `ssh://${url}`;
  return source.fail(
    "repoURL",
    "must be like https://host/path, ssh://git@host/path or git@host:path, with any credentials in a repository Secret",
  );
}

function isRange(revision: string): boolean {
  return /[*^~<>=|, ]|^v?\d+(\.\d+)?(\.[xX])+$/.test(revision);
}

/** Argo CD looks a name up among branches and tags, but a GitRepository has to state which of them it is. */
function convertRevision(
  source: Fields,
  context: ApplicationContext,
  resolved: string | undefined,
): JsonObject | undefined {
  const revision = source.string("targetRevision") ?? "HEAD";
  // Fail instead of ignoring `tagPrefix`. Without its prefix, a version such as `1.2.0` could select a Git tag that
  // belongs to another application in the same repository.
  if (source.string("tagPrefix") && (isRange(revision) || /^v?\d+(\.\d+)*([-+].*)?$/.test(revision))) {
    source.fail(
      "tagPrefix",
      "Convoy cannot select among tags with a prefix: remove it, and set targetRevision to the full name of a tag",
    );
  }
  if (revision === "HEAD") return undefined;
  if (/^([0-9a-f]{40}|[0-9a-f]{64})$/i.test(revision)) return { commit: revision.toLowerCase() };
  if (revision.startsWith("refs/")) return { name: revision };
  if (context.isFollowed?.(readGitUrl(source), revision)) return { branch: revision };
  if (isRange(revision)) return { semver: revision };
  if (/^[0-9a-f]{7,39}$/i.test(revision) && resolved?.startsWith(revision.toLowerCase())) return { commit: resolved };
  if (/^[0-9a-f]{7,39}$/i.test(revision) && !resolved) {
    source.fail("targetRevision", "looks like an abbreviated commit: use the full SHA, or refs/tags/NAME for a tag");
  }
  const isTag = /^v?\d+\.\d+(\.\d+)?([-+].*)?$|[-/_]v?\d+\.\d+\.\d+(-.*)?$/.test(revision);
  const ref = isTag ? { tag: revision } : { branch: revision };
  // Nobody corrects the guess of a following root. The name of an imported source depends on its spec, so that stays.
  if (context.isFollowed) return { ...ref, branchOrTag: true };
  if (!/^(main|master|v?\d+\.\d+\.\d+([-+].*)?)$/.test(revision)) {
    const [assumed, other] = isTag ? ["tag", "branch"] : ["branch", "tag"];
    source.note(
      "targetRevision",
      `assumed to be a ${assumed}: if it is a ${other}, change the GitRepository's spec.ref`,
    );
  }
  return ref;
}
