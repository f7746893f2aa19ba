/** Connects the sources of an ApplicationSet's template to the GitRepository that lists its pull requests. @module */
import { MAX_PULL_REQUESTS } from "../../../../api/mod.ts";
import { isObject, type JsonObject, parseJson, stringifyJson } from "../../../../base/json/mod.ts";
import { removeCredentials } from "../../../credentials.ts";
import { ConversionError, Fields } from "../../../fields.ts";
import { addGitRepository, isOci } from "../../application/location.ts";
import type { Parameters, PullRequestItems, SetContext } from "./parameters.ts";
import { hasGeneratedValue, NeedsExpansion } from "../../placeholders.ts";

/** Stands for the head of the pull request in a source's `targetRevision`. */
export const HEAD_REF = "refs/pull-request-head";

/** The revisions that name the head, with each expression in angle brackets. */
const HEAD_COMMIT = /^<item\.(commit|shortCommit)[^>]*>$/;
const HEAD_NAME =
  /^(refs\/heads\/)?<item\.branch(Slug)?>$|^(refs\/)?(pull|merge-requests)\/<string\(item\.number\)>\/(head|merge)$/;
const REVISION_PARAMETERS: Record<string, string> = {
  "": "head_sha",
  _SHORT: "head_short_sha_7",
  _SHORT_8: "head_short_sha",
};

/** Adds that GitRepository and returns its name. The sources that read the head get the revision {@link HEAD_REF}. */
export function addListingRepository(sources: JsonObject[], parameters: Parameters, context: SetContext): string {
  const { listing, origin, branch, interval, differences } = parameters.pullRequests!;
  const git = sources.filter((source) => !source["chart"] && !isOci(new Fields(source)));
  const isListed = ({ repoURL }: JsonObject): boolean =>
    removeCredentials(String(repoURL)).toLowerCase().replaceAll(":", "/").replace(/(\.git)?\/*$/, "")
      .endsWith(`/${listing.repository?.toLowerCase()}`);
  let repoURL: string | undefined;
  for (const source of git) {
    const revision = context.placeholders.replace(String(source["targetRevision"]), ({ cel }) => `<${cel}>`);
    if (!HEAD_COMMIT.test(revision) && !HEAD_NAME.test(revision)) continue;
    if (hasGeneratedValue(source["repoURL"])) throw new NeedsExpansion("the Applications differ in their repoURL");
    // A commit is the same in a mirror, but a branch of another repository has other content.
    if (HEAD_NAME.test(revision) && listing.repository && !isListed(source)) {
      throw new ConversionError("targetRevision follows the pull request in another repository than the generator's");
    }
    if (revision.endsWith("/merge")) differences.set("targetRevision", "Convoy deploys the head, not the merge result");
    repoURL ??= String(source["repoURL"]);
    source["targetRevision"] = HEAD_REF;
    expandRevision(source, parameters);
  }
  if (!listing.repository) {
    if (!repoURL) throw new ConversionError("gitlab.project is an ID: replace it with the path, such as team/app");
    differences.set("gitlab.project", "the ID is assumed to be the project of the source's repoURL");
  }
  repoURL ??= String(git.find(isListed)?.["repoURL"] ?? `${origin}/${listing.repository}.git`);
  if (!repoURL.includes(URL.parse(origin)?.host ?? origin)) {
    differences.set("api", "it is not on the host of repoURL: allow it with convoy run --notification-hosts");
  }
  const settings = { ref: branch && { branch }, interval, pullRequests: { ...listing, limit: MAX_PULL_REQUESTS } };
  return addGitRepository(new Fields({ repoURL }), {
    ...context,
    addSource: (kind, spec) => context.addSource(kind, { ...spec, ...settings }),
  });
}

/** Replaces the revision variables of the build environment in the fields where Argo CD expands them. */
function expandRevision(source: JsonObject, { values }: Parameters): void {
  const variable = /(?<!\$)\$(?:\{ARGOCD_APP_REVISION(|_SHORT|_SHORT_8)\}|ARGOCD_APP_REVISION(|_SHORT|_SHORT_8)\b)/g;
  const fields = [["helm", "parameters"], ["kustomize", "images"], ["kustomize", "commonLabels"], [
    "directory",
    "jsonnet",
  ]] as const;
  for (const [tool, field] of fields) {
    const settings = source[tool];
    if (!isObject(settings) || !settings[field]) continue;
    settings[field] = parseJson(
      stringifyJson(settings[field]).replace(
        variable,
        (_, braced, bare) => String(values.get(REVISION_PARAMETERS[braced ?? bare]!)),
      ),
    );
  }
}

/** Reports what the ReleaseSet does differently, and what it needs before it deploys. */
export function reportPullRequests(set: Fields, { branch, differences }: PullRequestItems, spec: JsonObject): void {
  for (const [subject, reason] of differences) set.report(`pullRequest ${subject}`, reason);
  set.report(
    "pullRequest",
    `Convoy lists at most ${MAX_PULL_REQUESTS} pull requests, only those into ${
      branch ?? "the default branch"
    }, and none from forks`,
  );
  set.report(
    "serviceAccountName",
    "a pull request may not use the Cluster's credentials, so nothing is deployed until you create a Grant with " +
      "serviceAccounts or set spec.template.spec.serviceAccountName",
  );
  if (spec["createNamespace"]) {
    set.note(
      "template",
      "as in Argo CD, the namespace stays after the pull request is closed: set createNamespace.deletionPolicy: Delete to delete it",
      "Minor",
    );
  }
}
