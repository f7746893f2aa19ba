/** Converts the `kustomize` settings of an Application's source. @module */
import type { JsonObject } from "../../../base/json/mod.ts";
import { parseImageEntry } from "../../../render/pipeline/mod.ts";
import type { Expand } from "./build_environment.ts";
import type { Fields } from "../../fields.ts";
import { compact, dropIfSet, isSet } from "../values.ts";

const TARGET_FIELDS = ["group", "version", "kind", "name", "namespace", "labelSelector", "annotationSelector"];

/** Returns the Release's `spec.render.kustomize`, and fields of `spec.render.argocd`. */
export function convertKustomize(kustomize: Fields, expand: Expand): { kustomize: JsonObject; argocd: JsonObject } {
  dropIfSet(kustomize, "version", "Convoy uses its built-in version of Kustomize");
  // Convoy always replaces existing keys.
  kustomize.ignore("forceCommonLabels", "forceCommonAnnotations");
  const expandMap = (key: string): JsonObject =>
    Object.fromEntries(Object.keys(kustomize.stringMap(key) ?? {}).map((k) => [k, expand(kustomize.at(key).key(k))]));
  const labels = compact({
    pairs: expandMap("commonLabels"),
    includeSelectors: !kustomize.boolean("labelWithoutSelector") || undefined,
    includeTemplates: kustomize.boolean("labelIncludeTemplates") || undefined,
  });
  const images = kustomize.items("images").map((item) => {
    const text = expand(item);
    const entry = parseImageEntry(text) ??
      item.fail("", "must be an image such as web:1.2 or web=registry.example/web:1.2");
    return { text, entry, isPlain: !text.includes("*") && !(entry.newTag && entry.digest) };
  });
  // The last entry for an image replaces the others.
  const distinct = [...new Map(images.map((image) => [image.entry.name, image])).values()];
  const settings = compact({
    namespace: kustomize.string("namespace"),
    namePrefix: kustomize.string("namePrefix"),
    nameSuffix: kustomize.string("nameSuffix"),
    labels: labels.pairs && [labels],
    commonAnnotations: kustomize.boolean("commonAnnotationsEnvsubst")
      ? expandMap("commonAnnotations")
      : kustomize.stringMap("commonAnnotations"),
    images: distinct.filter(({ isPlain }) => isPlain).map(({ entry }) => entry),
    replicas: kustomize.items("replicas").map((r) => ({
      name: r.requireString("name"),
      count: Number(r.value("count")),
    })),
    components: kustomize.strings("components"),
    ignoreMissingComponents: kustomize.boolean("ignoreMissingComponents") || undefined,
    patches: kustomize.items("patches").map(convertPatch),
  });
  return {
    kustomize: images.length + Object.keys(settings).length > 0 ? { mode: "Edit", ...settings } : {},
    argocd: compact({ images: distinct.filter(({ isPlain }) => !isPlain).map(({ text }) => text) }),
  };
}

function convertPatch(patch: Fields): JsonObject {
  if (isSet(patch, "path")) patch.fail("path", "a Release has only inline patches: move the file's content to patch");
  const pick = (key: string, names: string[], read: "string" | "boolean"): JsonObject =>
    compact(Object.fromEntries(names.map((name) => [name, patch.at(key)[read](name)])));
  return compact({
    patch: patch.string("patch"),
    target: pick("target", TARGET_FIELDS, "string"),
    options: pick("options", ["allowNameChange", "allowKindChange"], "boolean"),
  });
}
