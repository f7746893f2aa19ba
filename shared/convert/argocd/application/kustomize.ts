/**
 * Converts the `kustomize` settings of an Application's source. Argo CD edits the kustomization, whereas Convoy adds an
 * overlay to it. The two differ where the kustomization has the same setting.
 * @module
 */
import { existsSync } from "node:fs";
import { join } from "../../../base/paths/mod.ts";
import { isObject, type JsonObject } from "../../../base/json/mod.ts";
import type { Expand } from "./build_environment.ts";
import type { Fields } from "../../fields.ts";
import { compact, dropIfSet, isSet } from "../values.ts";
import { findKustomizationPath, readYamlMap } from "../local_files.ts";

const TARGET_FIELDS = ["group", "version", "kind", "name", "namespace", "labelSelector", "annotationSelector"];

/** Returns the Release's `spec.render.kustomize`. `folder` is the local copy of the source path, if there is one. */
export function convertKustomize(kustomize: Fields, folder: string | undefined, expand: Expand): JsonObject {
  const file = folder && findKustomizationPath(folder);
  const existing = file ? readYamlMap(file) : undefined;
  dropIfSet(kustomize, "version", "Convoy uses its built-in version of Kustomize");
  for (const key of ["kubeVersion", "apiVersions"]) dropIfSet(kustomize, key, "it cannot be set for helmCharts");
  // An overlay always replaces existing keys.
  kustomize.ignore("forceCommonLabels", "forceCommonAnnotations");
  for (const key of ["namePrefix", "nameSuffix", "images"].filter((key) => !existing && isSet(kustomize, key))) {
    kustomize.note(key, `applied after the kustomization's own ${key}, which Argo CD replaces: compare the result`);
  }
  const affix = (key: string): string | undefined => {
    const value = kustomize.string(key);
    const own = existing?.[key];
    if (!value || value === own) return undefined;
    return own ? kustomize.fail(key, `Convoy would add it to the kustomization's ${key}: remove that one`) : value;
  };
  const expandMap = (key: string): JsonObject =>
    Object.fromEntries(Object.keys(kustomize.stringMap(key) ?? {}).map((k) => [k, expand(kustomize.at(key).key(k))]));
  const labels = compact({
    pairs: expandMap("commonLabels"),
    includeSelectors: !kustomize.boolean("labelWithoutSelector") || undefined,
    includeTemplates: kustomize.boolean("labelIncludeTemplates") || undefined,
  });
  return compact({
    namespace: kustomize.string("namespace"),
    namePrefix: affix("namePrefix"),
    nameSuffix: affix("nameSuffix"),
    labels: labels.pairs && [labels],
    commonAnnotations: kustomize.boolean("commonAnnotationsEnvsubst")
      ? expandMap("commonAnnotations")
      : kustomize.stringMap("commonAnnotations"),
    images: kustomize.items("images").map((item) => convertImage(item, expand(item), existing)),
    replicas: kustomize.items("replicas").map((r) => ({
      name: r.requireString("name"),
      count: Number(r.value("count")),
    })),
    components: selectComponents(kustomize, folder),
    patches: kustomize.items("patches").map(convertPatch),
  });
}

/** Converts an argument of `kustomize edit set image`, in which `*` preserves a part of the existing entry. */
function convertImage(item: Fields, text: string, kustomization: JsonObject | undefined): JsonObject {
  const [, old, image, tag, digest] = /^(?:([^=]+)=)?([^=@]+?)(?::([^:/@]+))?(?:@(.+))?$/.exec(text) ??
    item.fail("", "must be an image such as web:1.2 or web=registry.example/web:1.2");
  const name = old ?? image!;
  const entries = Array.isArray(kustomization?.images) ? kustomization.images : [];
  const replaced = entries.filter(isObject).find((entry) => entry.name === name);
  if (!tag && !digest && (replaced?.newTag || replaced?.digest)) {
    item.fail("", "it resets the tag that the kustomization sets for this image: add a tag");
  }
  if (tag && digest && tag !== "*" && digest !== "*") {
    item.note("", "the image loses its tag and keeps its digest, which restarts the Pods unless it is followed");
  }
  // The overlay sees the name that the kustomization's entry produced.
  const current = replaced?.newName ?? name;
  const given = (part?: string) => part === "*" ? undefined : part;
  return compact({
    name: current,
    newName: image === current ? undefined : given(image),
    // A digest determines the image, and Convoy accepts only one of the two.
    newTag: given(digest) ? undefined : given(tag),
    digest: given(digest),
  });
}

function selectComponents(kustomize: Fields, folder: string | undefined): string[] {
  const components = kustomize.strings("components");
  if (!kustomize.boolean("ignoreMissingComponents")) return components;
  kustomize.drop(
    "ignoreMissingComponents",
    `a missing component fails the render${folder ? ", so only those that exist now are listed" : ""}`,
  );
  return components.filter((component) => !folder || existsSync(join(folder, component)));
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
