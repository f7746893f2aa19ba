/** Parses push payloads from GitHub, GitLab, Gitea, Bitbucket, Azure DevOps and generic clients. @module */
import { unescape } from "node:querystring";
import { asArray, getObject, objectItems } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { normalizeGitUrl } from "../../../shared/base/net/mod.ts";

export interface Push {
  /** The repository's URLs as lowercase `host/path`. The host is `*` if the payload omits it. */
  addresses: Set<string>;
  /** The full names of the updated refs. Undefined means that any ref may have changed. */
  refs: Set<string> | undefined;
  defaultBranch: string | undefined;
}

const MAX_REFS = 10_000;
/** Bounds the memory of a parsed body. A push of 25 MB that lists file names has about half as many values. */
const MAX_VALUES = 1_000_000;

/**
 * Parses a JSON body, or a form with JSON in its `payload` field.
 * @throws SyntaxError if the body is invalid, or RangeError if it has too many values
 */
export function parseWebhookBody(text: string, contentType: string | undefined): JsonObject {
  const json = readJsonText(text, contentType);
  for (let values = 0, separator = /[,[{]/g; separator.test(json);) {
    if (++values > MAX_VALUES) throw new RangeError(`The request body exceeds the limit of ${MAX_VALUES} values`);
  }
  const value: JsonValue = JSON.parse(json || "{}");
  if (!isObject(value)) throw new SyntaxError("The request body is not a JSON object");
  return value;
}

/** Returns the `payload` field of a form, or else the body itself. */
export function readJsonText(text: string, contentType: string | undefined): string {
  const isForm = contentType?.split(";")[0]?.trim().toLowerCase() === "application/x-www-form-urlencoded";
  // `curl -d` labels any data as a form.
  if (!isForm || /^\s*\{/.test(text)) return text;
  return unescape((/(?:^|&)payload=([^&]*)/.exec(text)?.[1] ?? "").replaceAll("+", " "));
}

export function readPush(event: JsonObject): Push {
  // Azure DevOps wraps the push in "resource".
  const body = isObject(getObject(event, "resource")["repository"]) ? getObject(event, "resource") : event;
  // GitLab uses "project", other providers use "repository", and generic clients send "url" at the top level.
  const [repository, project] = [getObject(body, "repository"), getObject(body, "project")];
  const addresses = new Set<string>();
  for (const url of [...collectUrls(repository), ...collectUrls(project), ...collectUrls(body)]) {
    const address = normalizeGitUrl(url);
    if (address) addresses.add(address);
  }
  for (const address of dataCenterAddresses(repository, addresses)) addresses.add(address);
  for (const address of azureAddresses(repository)) addresses.add(address);
  const defaultBranch = nonEmptyString(repository["default_branch"]) ?? nonEmptyString(project["default_branch"]) ??
    nonEmptyString(repository["defaultBranch"])?.replace(/^refs\/heads\//, "");
  return { addresses, refs: collectRefs(body), defaultBranch };
}

/** Reports whether a normalized GitRepository URL matches the pushed repository. */
export function matchesRepository(address: string, { addresses }: Push): boolean {
  // Bitbucket Data Center's HTTPS URLs have the prefix /scm, which may follow a context path.
  const short = address.replace(/\/(?:.*\/)?scm(?=\/[^/]+\/[^/]+$)/, "/scm");
  return addresses.has(address) || addresses.has(short) || addresses.has(`*${short.slice(short.indexOf("/"))}`);
}

const URL_FIELDS = [
  "url",
  "clone_url",
  "html_url",
  "ssh_url",
  "git_url",
  "web_url",
  "http_url",
  "git_http_url",
  "git_ssh_url",
  "remoteUrl",
  "sshUrl",
];

function collectUrls(object: JsonObject): string[] {
  const links = getObject(object, "links");
  const linked = [links["html"], links["clone"], links["self"]].flat().map((link) => isObject(link) && link["href"]);
  return [...URL_FIELDS.map((key) => object[key]), ...linked].filter((url) => typeof url === "string");
}

/** Builds URLs from a Bitbucket Data Center project key and slug. Its payloads include the host only in links. */
function dataCenterAddresses(repository: JsonObject, addresses: ReadonlySet<string>): string[] {
  const key = nonEmptyString(getObject(repository, "project")["key"])?.toLowerCase();
  const slug = nonEmptyString(repository["slug"])?.toLowerCase();
  if (!key || !slug) return [];
  const hosts = new Set([...addresses].map((address) => address.split("/")[0]!));
  if (hosts.size === 0) hosts.add("*");
  return [...hosts].flatMap((host) => [`${host}/${key}/${slug}`, `${host}/scm/${key}/${slug}`]);
}

/** Azure DevOps accepts the name or the ID of a project and a repository, and no project if their names are equal. */
function azureAddresses(repository: JsonObject): string[] {
  const [projects, names] = [getObject(repository, "project"), repository].map((object) =>
    [object["name"], object["id"]].flatMap((text) => nonEmptyString(text) ?? [])
      .map((text) => encodeURIComponent(text.toWellFormed()).toLowerCase())
  ) as [string[], string[]];
  const segments = normalizeGitUrl(nonEmptyString(repository["remoteUrl"]) ?? "")?.split("/") ?? [];
  if (segments.at(-2) !== "_git") return [];
  const collection = segments.slice(0, projects.includes(segments.at(-3)!) ? -3 : -2).join("/");
  const parents = [
    ...projects.map((project) => `${collection}/${project}`),
    ...projects[0] === names[0] ? [collection] : [],
  ];
  return parents.flatMap((parent) => names.map((name) => `${parent}/_git/${name}`));
}

function collectRefs(body: JsonObject): Set<string> | undefined {
  const refs = new Set<string>();
  const add = (name: JsonValue | undefined, type?: JsonValue) => {
    if (typeof name !== "string" || name === "" || refs.size >= MAX_REFS) return;
    if (name.startsWith("refs/")) refs.add(name);
    else {
      if (type !== "tag") refs.add(`refs/heads/${name}`);
      if (type === "tag" || type === undefined) refs.add(`refs/tags/${name}`);
    }
  };
  add(body["ref"], body["ref_type"]);
  // GitLab system hooks list the refs in "refs".
  for (const ref of asArray(body["refs"])) add(ref);
  // Azure DevOps uses "refUpdates".
  for (const update of objectItems(body["refUpdates"])) add(update["name"]);
  // Bitbucket Data Center uses "changes", and Bitbucket Cloud uses "push.changes".
  for (const change of objectItems(body["changes"])) add(getObject(change, "ref")["id"] ?? change["ref"]);
  for (const change of asArray(getObject(body, "push")["changes"])) {
    const moved = isObject(change) ? getObject(change, isObject(change["new"]) ? "new" : "old") : {};
    add(moved["name"], moved["type"] ?? "branch");
  }
  const number = isObject(body["pull_request"]) ? body["number"] : body["pullRequestId"];
  if (typeof number === "number") { for (const end of ["head", "merge"]) refs.add(`refs/pull/${number}/${end}`); }
  const request = body["object_kind"] === "merge_request" ? getObject(body, "object_attributes")["iid"] : undefined;
  if (typeof request === "number") {
    for (const end of ["head", "merge"]) refs.add(`refs/merge-requests/${request}/${end}`);
  }
  return refs.size > 0 ? refs : undefined;
}

function nonEmptyString(value: JsonValue | undefined): string | undefined {
  return typeof value === "string" && value !== "" ? value : undefined;
}
