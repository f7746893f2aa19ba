/** Converts Argo CD Image Updater's settings to the `spec.images` of Releases. @module */
import { releaseSpec } from "../../../../shared/api/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../../shared/base/json/mod.ts";
import { normalizeImageName, parseImageEntry } from "../../../../shared/render/pipeline/mod.ts";
import { Fields } from "../../../../shared/convert/fields.ts";
import { Names } from "../../../../shared/convert/names.ts";
import { hasGeneratedValue } from "../../../../shared/convert/argocd/placeholders.ts";
import type { ApplicationContext } from "../../../../shared/convert/argocd/context.ts";
import { asArray, getField } from "../../../../shared/base/json_fields/mod.ts";
import { join } from "../../../../shared/base/paths/mod.ts";
import type { LocalSource } from "../local_sources.ts";
import { findKustomizationPath, isFile, readYamlMap } from "../local_files.ts";
import { compact } from "../../../../shared/convert/argocd/values.ts";
import { findRules, type ImageRule } from "../../../../shared/convert/argocd/image_rules.ts";

const SUBJECT = "Image Updater";

/** Adds the followed images to the Releases of an Application. An image that cannot be followed keeps its tag. */
export function convertImages(
  application: Fields,
  releases: readonly LocalSource[],
  context: ApplicationContext,
): void {
  const names = new Names();
  for (const [index, rule] of findRules(application.at("metadata"), context.updaters ?? []).entries()) {
    const [, name = "", constraint] = /^(.*?)(?::([^:/@]*))?(?:@.*)?$/s.exec(rule.image)!;
    const { host, repository } = parseName(name);
    const wanted = findWantedType(rule);
    const candidates = releases.filter((release) => getType(release) !== "Manifests");
    const release = candidates.find((release) => getType(release) === wanted) ??
      candidates.find((release) => getType(release) !== "Auto") ?? candidates[0];
    const type = release && (getType(release) === "Auto" ? wanted : getType(release));
    const image = compact({
      name: names.claim(String(index), rule.alias ?? repository.split("/").at(-1)),
      registry: "registry",
      repository,
      ...convertStrategy(rule, constraint),
      assign: type === "Helm" ? listAssignments(rule, name) : undefined,
      useDigest: rule.strategy === "digest" && undefined,
    });
    // A generated tag or range becomes an expression, which the ReleaseSet validates for each Release.
    const fixed = hasGeneratedValue(constraint) ? { ...image, ...convertStrategy(rule, "1") } : image;
    const obstacle = findObstacle(application, { ...rule, image: name, target: undefined }, name) ??
      (release ? undefined : "Image Updater does not update plain manifests") ??
      (releaseSpec.shape.images.safeParse([compact(fixed)]).success
        ? undefined
        : "its name or one of its settings is invalid");
    if (obstacle || !release) {
      application.report(SUBJECT, `"${name}" is not followed and keeps its tag, because ${obstacle}`);
      continue;
    }
    if (!type) {
      application.note(
        "spec",
        `the source's type is unknown, so "${name}" is replaced in containers instead of chart values`,
      );
    }
    if (rule.platforms?.length) application.report(SUBJECT, "Convoy selects a tag without checking its platforms");
    const secretRef = convertPullSecret(application, rule.pullSecret, context);
    image.registry = context.addSource("OCIRegistry", { url: `oci://${host}`, secretRef }, name);
    const replaces = type === "Helm" ? undefined : removeOverride(release, rule, name);
    if (replaces && replaces !== `${host}/${repository}`) image.replaces = replaces;
    const fullName = normalizeImageName(name);
    if (replaces && normalizeImageName(replaces) !== fullName && name !== fullName) {
      application.note(
        "spec",
        `"${replaces}" is replaced by the full name "${fullName}", which restarts its Pods once`,
      );
    }
    release.spec.images = [...release.spec.images as JsonObject[] ?? [], image];
    if (hasGeneratedValue([image["semver"], image["tag"]])) {
      application.note(
        "spec",
        `the tag or version range of "${name}" is generated, and a Release for which it is empty or invalid does not roll out: ` +
          "check each value",
      );
    }
    if (rule.writesToGit) {
      application.note(
        "spec",
        "Releases with spec.images deploy new images without a commit, so Git no longer shows the deployed tags",
      );
    }
    if (candidates.length > 1) {
      const source = new Fields(release.spec).at("source");
      const title = source.string("chart.name") ?? source.string("git.path") ?? source.string("oci.repository");
      application.note(
        "spec.sources",
        `Image Updater writes to one source, so "${name}" is followed only in the Release of "${title}". ` +
          "If another source uses the image, move the entry of spec.images to its Release",
      );
    }
  }
}

/**
 * Returns the source type, `Helm` or `Kustomize`, that the rule's settings imply. If they imply neither, returns
 * undefined, and Image Updater takes the first source that it can update.
 */
function findWantedType({ target, helmName, helmTag, helmSpec, kustomizeName }: ImageRule): string | undefined {
  if (target?.startsWith("kustomization")) return "Kustomize";
  if (target?.startsWith("helmvalues") || (helmName ?? helmTag ?? helmSpec)) return "Helm";
  return kustomizeName && "Kustomize";
}

function getType({ spec, folder }: LocalSource): string {
  const fields = new Fields(spec);
  const type = fields.has("source.chart") ? "Helm" : fields.string("render.type");
  if (type || !folder) return type ?? "Auto";
  return findKustomizationPath(folder) ? "Kustomize" : isFile(join(folder, "Chart.yaml")) ? "Helm" : "Manifests";
}

function parseName(name: string): { host: string; repository: string } {
  const [, host = "docker.io", path = ""] = /^(?:([^/]*[.:][^/]*|localhost)\/)?(.*)$/s.exec(name)!;
  return { host, repository: host === "docker.io" && !path.includes("/") ? `library/${path}` : path };
}

function convertStrategy(
  { strategy = "semver", allowTags }: ImageRule,
  constraint: string | undefined,
): Record<string, unknown> {
  if (strategy === "digest") return { tag: constraint };
  const pattern = /^regexp:(.+)/s.exec(allowTags ?? "")?.[1];
  return strategy === "semver" ? { semver: constraint || "*", pattern } : { order: "Alphabetical", pattern };
}

/** Returns why Convoy could select another tag than Image Updater, or deploy it with fewer checks. */
function findObstacle(application: Fields, rule: ImageRule, name: string): string | undefined {
  const { strategy = "semver", allowTags = "any", ignoreTags = [], branch } = rule;
  if (hasGeneratedValue(rule)) return "its settings are a template: write them as expressions in spec.images";
  if (!["semver", "digest", "alphabetical", "name"].includes(strategy)) {
    return `Convoy lacks the strategy ${strategy}: put a timestamp or build number in the tags, and set order and extract in spec.images`;
  }
  if (!/^(any$|regexp:.)/.test(allowTags)) return "its allowed tags are not a regexp";
  // A version range never selects a tag that starts with a word.
  if (strategy !== "digest" && ignoreTags.some((tag) => strategy !== "semver" || !/^([a-uw-z]|v[a-z])/i.test(tag))) {
    return "Convoy has no list of ignored tags: exclude them with pattern or semver in spec.images";
  }
  if (rule.hasKey && rule.verifies !== false) return "Convoy would not verify its signature";
  const tracked = [application.peek("spec.sources") ?? application.peek("spec.source")].flat().filter(isObject)
    .map(({ targetRevision }) => targetRevision || "HEAD");
  const isTracked = !branch || tracked.includes(branch) || (tracked.includes("HEAD") && /^(main|master)$/.test(branch));
  if (rule.opensPullRequests || !isTracked) {
    return "its updates go to another branch for review, and Convoy would deploy them without that review";
  }
  const running = application.peek("status.summary.images");
  const isUsed = (image: unknown): boolean =>
    [name, rule.kustomizeName].some((one) =>
      one && parseName(String(image).replace(/(:[^:/@]*)?(@.*)?$/, "")).repository === parseName(one).repository
    );
  return Array.isArray(running) && !rule.isForced && !running.some(isUsed)
    ? "no Pod uses it, so Image Updater does not update it either"
    : undefined;
}

/** The name is written as in Image Updater's settings, because another spelling would restart the Pods. */
function listAssignments({ strategy, helmName, helmTag, helmSpec }: ImageRule, name: string): JsonObject[] {
  const format = strategy === "digest" ? "{tag}@{digest}" : undefined;
  if (helmSpec) return [{ value: helmSpec, format: `${name}:${format ?? "{tag}"}` }];
  return [{ value: helmName ?? "image.name", format: name }, compact({ value: helmTag ?? "image.tag", format })];
}

/** Removes the image that Image Updater wrote to the Application. Returns the name that the containers then have. */
function removeOverride({ spec, folder }: LocalSource, rule: ImageRule, name: string): string {
  const original = rule.kustomizeName?.replace(/:[^:/]*$/, "") ?? name;
  const render = spec.render as { kustomize?: JsonObject; argocd: JsonObject };
  const parse = (entry: JsonValue) => typeof entry === "string" ? parseImageEntry(entry) : entry as JsonObject | null;
  const isWritten = (entry: JsonValue): boolean => parse(entry)?.name === original;
  for (const key of ["kustomize", "argocd"] as const) {
    const images = asArray(render[key]?.images).filter((entry) => !isWritten(entry));
    render[key] = compact({ ...render[key], images });
  }
  if (!render.argocd.images && Object.keys(render.kustomize!).every((key) => key === "mode")) delete render.kustomize;
  if (!folder) return rule.writesToGit || rule.target?.startsWith("kustomization") ? name : original;
  const overrides = [`.argocd-source-${render.argocd.application}.yaml`, ".argocd-source.yaml"]
    .map((file) => getField(readYamlMap(join(folder, file)), "kustomize", "images"));
  const entries = [
    ...asArray(overrides.find(Boolean)),
    ...asArray(readYamlMap(findKustomizationPath(folder) ?? "")?.images),
  ];
  return String(parse(entries.find(isWritten) ?? null)?.newName ?? original);
}

function convertPullSecret(
  application: Fields,
  reference: string | undefined,
  context: ApplicationContext,
): JsonObject | undefined {
  const [, type, namespace = "", name = "", key] =
    /^(pullsecret|secret):([\w.-]+)\/([\w.-]+)(?:#([\w.-]+))?$/.exec(reference ?? "") ?? [];
  if (!type || (type === "secret") !== Boolean(key)) {
    const cause = reference
      ? "its credentials do not come from a Secret"
      : "it has no pull secret, and registries.conf is not read";
    application.note("spec", `if a followed image is private, set spec.secretRef on its OCIRegistry: ${cause}`);
    return undefined;
  }
  const data = `(.data["${key}"] | @base64d | capture("(?<username>[^:]*):(?<password>.*)") | map_values(@base64))`;
  const copy = context.needSecret?.({ namespace, name, ...key && { part: { suffix: key, data } } });
  return copy ? { name: copy } : undefined;
}
