/** Parses the notifications of OCI registries. Only the repository is read: the registry itself states its tags. @module */
import { Buffer } from "node:buffer";
import { getObject, getString, objectItems } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue, parseJsonObject } from "../../../shared/base/json/mod.ts";

/** Stands for the host and the start of the path, which Artifactory and Nexus do not report. */
export const ANY_REGISTRY = "*";

const HARBOR_CHANGES: readonly JsonValue[] = [
  "PUSH_ARTIFACT",
  "DELETE_ARTIFACT",
  "harbor.artifact.pushed",
  "harbor.artifact.deleted",
];

/**
 * Returns the changed repositories as `host/path`, or undefined if the body is not from a registry. Pulls are omitted,
 * because each fetch would otherwise trigger the next one.
 */
export function readRegistryPush(body: JsonObject): Set<string> | undefined {
  const references = listReferences(body)?.filter((reference) => typeof reference === "string");
  return references && new Set(references.map(normalizeRepository));
}

/** Removes the scheme, port, tag and digest of an image reference, and gives Docker Hub one name. */
export function normalizeRepository(reference: string): string {
  const [host = "", ...path] = reference.toLowerCase().replace(/^[a-z]+:\/\//, "").split("/");
  const name = host.replace(/:\d+$/, "").replace(/^(registry-1|index)\.docker\.io$/, "docker.io");
  return [name, ...path.map((part) => part.split(/[:@]/)[0]).filter(Boolean)].join("/");
}

function listReferences(body: JsonObject): (JsonValue | undefined)[] | undefined {
  if (Array.isArray(body["events"])) return objectItems(body["events"]).flatMap(readDistributionEvent);
  // Azure Container Registry
  if (getString(getObject(body, "target"), "repository")) return readDistributionEvent(body);
  // Google Artifact Registry, through Pub/Sub with and without its envelope
  if (body["subscription"] !== undefined && isObject(body["message"])) {
    const event = parseJsonObject(Buffer.from(getString(body["message"], "data"), "base64").toString());
    return [event?.["digest"], event?.["tag"]];
  }
  if (body["action"] === "INSERT" || body["action"] === "DELETE") return [body["digest"], body["tag"]];
  if (body["source"] === "aws.ecr") return readEcrEvent(body);
  // Artifactory
  if (body["domain"] === "docker") return [`${ANY_REGISTRY}/${getString(getObject(body, "data"), "image_name")}`];
  // Nexus
  if (body["repositoryName"] !== undefined && body["action"] !== undefined) {
    return isObject(body["component"]) ? [`${ANY_REGISTRY}/${getString(body["component"], "name")}`] : [];
  }
  // Docker Hub
  const name = getObject(body, "repository")["repo_name"];
  if (typeof name === "string") return [`docker.io/${name.includes("/") ? "" : "library/"}${name}`];
  // Harbor, in its default format and as CloudEvents
  const harbor = body["specversion"] === undefined ? body["event_data"] : body["data"];
  if (isObject(harbor)) {
    if (!HARBOR_CHANGES.includes(body["type"] ?? "")) return [];
    return objectItems(harbor["resources"]).map((resource) => resource["resource_url"]);
  }
  // Gitea and GitHub Packages
  const published = body["package"] ?? body["registry_package"];
  if (isObject(published) && published["type"] === "container") {
    const host = URL.parse(getString(published, "html_url"))?.host ?? ANY_REGISTRY;
    return [`${host}/${getString(getObject(published, "owner"), "login")}/${getString(published, "name")}`];
  }
  if (isObject(published)) return [getObject(published, "package_version")["package_url"]];
  // Quay
  if (body["docker_url"] !== undefined) return [body["docker_url"]];
  return typeof body["url"] === "string" && /^oci:\/\//i.test(body["url"]) ? [body["url"]] : undefined;
}

/** Scans have no action type. */
function readEcrEvent(event: JsonObject): string[] {
  const detail = getObject(event, "detail");
  const region = getString(event, "region");
  const host = `${getString(event, "account")}.dkr.ecr.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`;
  return detail["action-type"] ? [`${host}/${getString(detail, "repository-name")}`] : [];
}

/** An image's layers are pushed before its manifest, and change no tag. */
function readDistributionEvent(event: JsonObject): string[] {
  const { repository, url } = getObject(event, "target");
  const target = typeof url === "string" ? URL.parse(url) : null;
  const isBlob = /\/blobs\/[^/]+$/.test(target?.pathname ?? "");
  if (typeof repository !== "string" || isBlob || (event["action"] !== "push" && event["action"] !== "delete")) {
    return [];
  }
  // Behind a proxy, the registry's own name can differ from the one that the client used.
  const hosts = [getObject(event, "request")["host"], target?.host].filter((host) => typeof host === "string");
  return hosts.map((host) => `${host}/${repository}`);
}
