/** Decides how a Release can set a field that a Flux marker updates. @module */
import { getField } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { normalizeImageName } from "../../../shared/render/pipeline/mod.ts";
import type { Spec } from "../../../shared/convert/conversion.ts";
import { ConversionError } from "../../../shared/convert/fields.ts";
import { formatMarkerPath, listStrings } from "../markers.ts";
import type { Policy } from "./image_policies.ts";
import { type FileMarker, removeVersion, type Tracer, type Use } from "./trace.ts";

export type Target =
  | { type: "Containers"; name: string; useDigest: boolean }
  | { type: "Assignment"; assignment: Spec }
  /** A chart's version or an artifact's tag. `apply` writes the policy's range to the Flux object. */
  | { type: "Range"; apply(): void };

/** Returns the text with `{tag}` and `{digest}`, or undefined if it depends on a marker that is not converted. */
type Format = (text: string) => string | undefined;

const VERSION_FIELDS: Record<string, RegExp> = {
  HelmRelease: /^spec\.chart\.spec\.(version|ref\.(tag|semver))$/,
  HelmChart: /^spec\.version$/,
  OCIRepository: /^spec\.ref\.(tag|semver)$/,
};

/**
 * @param converted the markers of the same policy that are converted too
 * @throws ConversionError if the meaning would change
 */
export function findTarget(use: Use, policy: Policy, converted: ReadonlySet<FileMarker>, tracer: Tracer): Target {
  const toFormat: Format = (text) =>
    tracer.resolve(text, (marker) => {
      if (!converted.has(marker)) return undefined;
      return marker.part ? `{${marker.part}}` : policy.hasDigest ? "{tag}@{digest}" : "{tag}";
    });
  const { node, object, path } = use;
  const field = formatMarkerPath(path);
  const format = toFormat(use.text);
  if (!format) throw new ConversionError("its value is transformed, or combined with a marker that is not converted");
  if (object && isImageField(use)) return findContainers(use, format, policy, toFormat, tracer);
  const assign = (target: Spec): Target => ({
    type: "Assignment",
    assignment: { ...target, format: format === "{tag}" ? undefined : format },
  });
  if (!object) {
    if (/^(variables|spec\.postBuild\.substitute)\./.test(field)) return assign({ variable: path.at(-1) });
    if (VERSION_FIELDS[node.kind]?.test(field)) return findRange(use, format, policy);
    if (node.kind === "HelmRelease" && path[1] === "values" && !format.includes("${")) {
      const steps = path.slice(2).map((key) =>
        typeof key === "number" ? `[${key}]` : `.${key.replace(/[\\.,=[\]]/g, "\\$&")}`
      );
      return assign({ value: steps.join("").slice(1) });
    }
    if (path[1] === "images" || path[1] === "postRenderers") {
      throw new ConversionError("the import cannot see which containers have the image");
    }
  }
  throw new ConversionError("a Release writes a tag only to images, inline chart values and variables");
}

/** The fields to which a Release writes a followed image. */
function isImageField({ path }: Pick<Use, "path">): boolean {
  return path[0] === "spec" && (path.at(-1) === "image" || path.slice(-2).join(".") === "image.reference");
}

/** Outside a container, a Release does not replace a name without a version, such as that of an ImageRepository. */
function isReplaced({ path, text }: Pick<Use, "path" | "text">): boolean {
  const parent = path.slice(0, -1).findLast((key) => typeof key === "string");
  return isImageField({ path }) &&
    (path.at(-1) === "reference" || /containers$/i.test(String(parent)) || removeVersion(text) !== text);
}

function findContainers({ node }: Use, format: string, policy: Policy, toFormat: Format, tracer: Tracer): Target {
  const name = removeVersion(format);
  if (normalizeImageName(name) !== policy.image) {
    throw new ConversionError("its policy scans an image other than the deployed one");
  }
  const version = format.slice(name.length).replace(`:${policy.selection.tag}@`, ":{tag}@");
  if (!/^(:\{tag\}|(:\{tag\})?@\{digest\})$/.test(version)) {
    throw new ConversionError(
      "a part of the image's tag or digest is written as a literal, and does not come from the policy",
    );
  }
  if (!node.content?.isComplete) {
    throw new ConversionError(
      "the kustomization's remote resources were not read, and may use the same image without a marker",
    );
  }
  const others = tracer.listObjects(node).flatMap((object) => listStrings(object)).filter(isReplaced)
    .filter(({ text }) => normalizeImageName(removeVersion(text)) === policy.image);
  if (others.some(({ text }) => toFormat(text) !== format)) {
    throw new ConversionError("another use of the image in the same Release would start to follow the policy too");
  }
  return { type: "Containers", name, useDigest: version.includes("@") };
}

function findRange({ node, path }: Use, format: string, { image, selection }: Policy): Target {
  const holder = getField(node.object, ...path.slice(0, -1) as string[]) as JsonObject;
  const chart = node.kind === "HelmRelease" ? node.spec.at("chart.spec") : node.spec;
  const isArtifact = chart.has("url");
  const url = isArtifact
    ? chart.string("url")
    : `${
      node.cluster.find(node.readReference(chart.at("sourceRef")))?.spec.string("url")?.replace(/\/+$/, "")
    }/${holder.chart}`;
  if (!url?.startsWith("oci://") || normalizeImageName(url.slice("oci://".length)) !== image) {
    throw new ConversionError("its policy scans a repository other than the deployed one");
  }
  if (format !== "{tag}" || !selection.semver || selection.pattern || (isArtifact && Object.keys(holder).length > 1)) {
    throw new ConversionError("a chart or an artifact can follow only a version range without a filter");
  }
  return { type: "Range", apply: () => void (holder[isArtifact ? "semver" : "version"] = String(selection.semver)) };
}
