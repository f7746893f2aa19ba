/** Converts the pull request generator to `spec.items.pullRequests` and the settings of a GitRepository. @module */
import type { GitHostType } from "../../../../api/mod.ts";
import { removeCredentials } from "../../../credentials.ts";
import type { Fields } from "../../../fields.ts";
import { dropIfSet } from "../../values.ts";
import type { Parameters, PullRequestItems, SetContext } from "./parameters.ts";
import { hasGeneratedValue, NeedsExpansion, quote } from "../../placeholders.ts";

const HOSTS: Record<string, { type: GitHostType; apiPath: string; origin?: string }> = {
  github: { type: "GitHub", apiPath: "api/v3", origin: "https://github.com" },
  gitlab: { type: "GitLab", apiPath: "api/v4", origin: "https://gitlab.com" },
  gitea: { type: "Gitea", apiPath: "api/v1" },
};

const EXPRESSIONS = {
  number: "string(item.number)",
  branch: "item.branch",
  target_branch_slug: "item.targetBranchSlug",
  head_sha: "item.commit",
  head_short_sha: "item.commit.substring(0, 8)",
  head_short_sha_7: "item.shortCommit",
};

/** A jq expression that gives a GitHub App's Secret the keys that Convoy reads. */
const APP_DATA = "(.data | {githubAppID, githubAppInstallationID, githubAppPrivateKey, " +
  "githubAppBaseURL: .githubAppEnterpriseBaseUrl} | with_entries(select(.value)))";
const APP_KEYS = {
  githubAppID: "githubAppID",
  githubAppInstallationID: "githubAppInstallationID",
  githubAppPrivateKey: "githubAppPrivateKey",
  githubAppBaseURL: "githubAppEnterpriseBaseUrl",
};

export function generateFromPullRequests(generator: Fields, context: SetContext): Parameters[] {
  const { placeholders } = context;
  if (hasGeneratedValue(generator.peek())) {
    throw new NeedsExpansion("a pull request generator depends on another generator");
  }
  const seconds = generator.number("requeueAfterSeconds");
  dropIfSet(
    generator,
    "continueOnRepoNotFoundError",
    "if the repository is not found, Convoy reports it and deletes nothing",
  );
  const { branch, where } = readFilters(generator);
  const pullRequests: PullRequestItems = {
    ...readHost(generator, context),
    branch,
    interval: seconds ? `${seconds}s` : undefined,
    differences: new Map(),
  };
  const values = new Map(Object.entries(EXPRESSIONS).map(([name, cel]) => [name, placeholders.create({ cel })]));
  values.set("target_branch", placeholders.create({ cel: "item.targetBranch", constant: branch ?? "HEAD" }));
  const lookup = (name: string): string | undefined => {
    if (name === "title" || name === "author") {
      pullRequests.differences.set(name, "a ReleaseSet cannot read it, so it is replaced with pr-NUMBER");
      return `pr-${values.get("number")}`;
    }
    if (name === "branch_slug") {
      const cases = "more than 50 characters, or others than ASCII letters, digits and / . _ -";
      pullRequests.differences.set(name, `item.branchSlug can differ from it for a branch with ${cases}`);
      return placeholders.create({ cel: "item.branchSlug" });
    }
    const [isLabel, index] = context.isGo && /^labels(?:\.(\d+))?$/.exec(name) || [];
    if (!isLabel) return undefined;
    pullRequests.differences.set("labels", "item.labels is sorted by name");
    return placeholders.create({ cel: index ? `item.labels[${index}]` : "item.labels" });
  };
  return [{ values, lookups: [lookup], where, pullRequests }];
}

function readHost(generator: Fields, context: SetContext): Pick<PullRequestItems, "listing" | "origin"> {
  const key = Object.keys(HOSTS).find((key) => generator.has(key)) ??
    generator.fail("", "Convoy lists pull requests only on github, gitlab and gitea: write spec.items.list from CI");
  const host = generator.at(key);
  const { type, apiPath, origin: fallback } = HOSTS[key]!;
  const api = removeCredentials(host.string("api") ?? fallback ?? host.requireString("api"));
  let origin = api.replace(/(\/api\/v\d)?\/*$/, "");
  let apiURL = `${origin}/${apiPath}`;
  if (type === "GitHub" && /^https:\/\/(api\.|github\.com$)/.test(origin)) {
    origin = origin.replace("//api.", "//");
    apiURL = origin.replace("//", "//api.");
  }
  const path = type === "GitLab"
    ? String(host.value("project") ?? host.fail("project", "is required")).replace(/%2f/gi, "/")
    : `${host.requireString("owner")}/${host.requireString("repo")}`;
  const state = type === "GitLab" ? host.string("pullRequestState") : "opened";
  if (state === undefined) host.note("pullRequestState", "it is not set, but Convoy lists only open merge requests");
  else if (state !== "opened") host.fail("pullRequestState", "Convoy lists only open merge requests");
  for (const field of ["insecure", "caRef"]) {
    dropIfSet(host, field, "Convoy verifies the server with ca.crt in the Secret of spec.pullRequests: add that key");
  }
  const labels = host.strings("labels");
  const secret = readSecret(host, context);
  return {
    origin,
    listing: {
      type,
      apiURL,
      // GitLab also accepts the ID of a project.
      repository: path.includes("/") ? path : undefined,
      labels: labels.length > 0 ? labels : undefined,
      secretRef: secret === undefined ? undefined : { name: secret },
    },
  };
}

function readSecret(host: Fields, context: SetContext): string | undefined {
  const app = host.string("appSecretName");
  host.ignore("tokenRef");
  if (app) return context.copySecret({ name: app, part: { suffix: "app", data: APP_DATA }, keys: APP_KEYS });
  if (!host.has("tokenRef")) return undefined;
  const key = host.requireString("tokenRef.key");
  if (!/^[-.\w]+$/.test(key)) host.fail("tokenRef.key", "is not the key of a Secret");
  const part = { suffix: key, data: `{token: .data["${key}"]}` };
  return context.copySecret({ name: host.requireString("tokenRef.secretName"), part, keys: { token: key } });
}

/** A pull request must satisfy all fields of any one filter. */
function readFilters(generator: Fields): { branch: string | undefined; where: string[] } {
  const filters = generator.items("filters");
  const alternatives = filters.map((filter) => {
    // Without the filter, pull requests that it excludes would be deployed.
    if (filter.has("titleMatch")) filter.fail("titleMatch", "a ReleaseSet cannot read titles: select by a label");
    return ["branch", "targetBranch"].flatMap((field) => {
      const pattern = filter.string(`${field}Match`);
      return pattern ? `item.${field}.matches(${quote(pattern)})` : [];
    }).join(" && ");
  });
  const targets = new Set(
    filters.map((filter) => /^\^?([-\w/]+)\$?$/.exec(filter.string("targetBranchMatch") ?? "")?.[1]),
  );
  const isUnfiltered = alternatives.length === 0 || alternatives.includes("");
  return {
    branch: targets.size === 1 ? [...targets][0] : undefined,
    where: isUnfiltered ? [] : [`(${alternatives.join(" || ")})`],
  };
}
