/** Converts a Kustomization. @module */
import { posix } from "node:path";
import type { JsonObject } from "../../base/json/mod.ts";
import { getField, getItems } from "../../base/json_fields/mod.ts";
import { FLUX_FORCE } from "../../cluster/drift/mod.ts";
import { DELETE_PATCH, hasHookAnnotation, withoutIgnored } from "../../render/pipeline/mod.ts";
import { formatNames } from "../../base/format/mod.ts";
import { parseDuration } from "../../api/mod.ts";
import { type Spec, unlessEmpty } from "../conversion.ts";
import type { Fields } from "../fields.ts";
import { getNamespacedName } from "../objects.ts";
import { findKustomization, readEdits, readKustomization } from "./build.ts";
import { createDropPatch } from "./drop_patch.ts";
import { readSourcePath } from "./locate.ts";
import { type Content, deploys, FLUX_GROUPS, FLUX_KINDS, FLUX_NAMESPACE, type FluxNode } from "./objects.ts";
import type { Overlay, Patch } from "./overlay.ts";
import {
  convertHealthRules,
  convertTargetCluster,
  readDriftIgnore,
  readServiceAccount,
  type ReleaseContext,
} from "./release.ts";
import { convertSecretRef } from "./sources.ts";
import { readPostBuild } from "./variables.ts";

const DROP_FLUX_OBJECTS: Patch[] = [{ patch: DELETE_PATCH, target: { group: FLUX_GROUPS.join("|") } }];
const DROP_ALL_BUT_REPOSITORIES: Patch[] = [{
  patch: DELETE_PATCH,
  target: {
    group: FLUX_GROUPS.join("|"),
    kind: FLUX_KINDS.filter(({ group, kind }) => FLUX_GROUPS.includes(group) && kind !== "GitRepository")
      .map(({ kind }) => kind).join("|"),
  },
}];
const DROP_CONTROLLERS: Patch[] = [
  { patch: DELETE_PATCH, target: { labelSelector: "app.kubernetes.io/part-of=flux" } },
  { patch: DELETE_PATCH, target: { kind: "FluxInstance" } },
];
const DEFAULT_TIMEOUT_MS = 300_000;

/** Whether the folder has only Flux's own objects, so that no Release is needed. */
export function isOmitted({ content }: FluxNode): boolean {
  return Boolean(
    content?.isComplete && content.objects.length === 0 && (content.hasFluxObjects || content.hasFluxControllers),
  );
}

/** Returns the spec of the Release, without `dependsOn` and `suspend`. */
export async function convertKustomization(context: ReleaseContext): Promise<Spec> {
  const { node, conversion, spec } = context;
  const { content } = node;
  const location = readSourcePath(node, spec.at("sourceRef"), spec.at("path"));
  const { source, ignore } = await context.getFolderSource(location);
  const target = spec.string("targetNamespace");
  const serviceAccountName = readServiceAccount(context, target);
  const folder = content?.folder;
  const hasKustomization = folder && findKustomization(withoutIgnored(folder.checkout, folder.ignore), folder.path);
  const render = {
    ...selectFiles(content, Boolean(hasKustomization)),
    // A kustomization names each of its files, and cannot be converted if one is ignored.
    ignore: hasKustomization ? undefined : ignore,
    targetNamespace: target ?? (serviceAccountName && node.namespace),
    overrideNamespace: target ? true : undefined,
    kustomize: await readOverlay(spec, node),
  };
  if (!content && !node.cluster.isFollowed) {
    conversion.note(
      `its folder in ${location.source} is not in the input, so Flux objects in it are not converted: add a clone with -f`,
    );
  } else if (!content && !spec.has("kubeConfig")) {
    conversion.note(
      `the root does not read ${location.source}. If the folder has Flux objects, they are left out and need their own root`,
    );
  } else if (content && !folder) {
    conversion.remind(
      "the folders were not read, so hooks, JSON files and overlays that Convoy treats differently are not detected: import a clone with -f",
    );
  }
  if (!content || (folder && !hasKustomization)) {
    conversion.remind(
      'unlike Flux, Convoy deploys a JSON file in a folder without a kustomization, unless render.exclude has "*.json". The import adds this pattern where it finds such a file',
    );
  }
  if (content?.hasFluxControllers) conversion.note("Flux's own controllers are left out of the Release", "Minor");
  const hooks = content?.objects.filter((object) => hasHookAnnotation(getField(object, "metadata", "annotations")));
  if (hooks?.length) spec.report("spec.path", `${listObjects(hooks)} will run as hooks, which Flux applies as objects`);

  const prune = spec.boolean("prune") ?? false;
  const policy = spec.string("deletionPolicy") ?? "MirrorPrune";
  if (!["MirrorPrune", "Delete", "WaitForTermination", "Orphan"].includes(policy)) {
    spec.fail("deletionPolicy", "it must be MirrorPrune, Delete, WaitForTermination or Orphan");
  }
  const force = spec.boolean("force");
  if (force) conversion.applying.force = true;
  if (!spec.string("timeout") && !waitsForHealth(spec)) conversion.applying.noTimeout = true;
  // Convoy always validates on the server.
  spec.ignore("validation");
  spec.drop("retryInterval", "Convoy retries with its own backoff", "Minor");
  readHealthChecks(node, spec);
  return {
    cluster: convertTargetCluster(context),
    source,
    render: unlessEmpty({
      ...render,
      substitute: readSubstitute(context),
      decryption: readDecryption(context),
      commonLabels: spec.stringMap("commonMetadata.labels"),
      commonAnnotations: unlessEmpty({
        ...spec.stringMap("commonMetadata.annotations"),
        ...force && !node.cluster.isFollowed && { [FLUX_FORCE]: "enabled" },
      }),
    }),
    serviceAccountName,
    interval: spec.string("interval"),
    timeout: readTimeout(spec),
    prune,
    deletionPolicy: policy === "Orphan" || (policy === "MirrorPrune" && !prune) ? "Orphan" : "Delete",
    drift: { mode: "Correct", ignore: readDriftIgnore(spec.items("ignore")) },
    healthRules: unlessEmpty(convertHealthRules(spec)),
  };
}

/** Reads the spec of an omitted Kustomization. These fields concern only its Flux objects, which are converted. */
export function readOmitted(node: FluxNode, spec: Fields): void {
  spec.ignore("sourceRef", "path", "targetNamespace", "namePrefix", "nameSuffix", "images", "commonMetadata");
  spec.ignore("patches", "patchesStrategicMerge", "patchesJson6902", "components", "ignoreMissingComponents");
  spec.ignore("postBuild", "decryption", "healthCheckExprs", "validation");
  spec.ignore("interval", "retryInterval", "timeout", "prune", "deletionPolicy", "force", "suspend");
  spec.drop(
    "serviceAccountName",
    "it limited the objects that the folder may create: restrict who may write the Releases",
  );
  spec.drop("ignore", "the Flux objects on the cluster may differ from Git, which the Releases follow");
  for (const item of spec.items("dependsOn")) node.readReference(item, node.kind);
  if (node.cluster.isFollowed) return spec.ignore("healthChecks", "wait");
  const failed = node.children.filter((child) => deploys(child) && child.problem).map(({ key }) => key);
  if (failed.length > 0) {
    spec.report("spec.path", `keep it in Flux, because nothing else applies "${formatNames(failed, 3)}"`);
  }
  readHealthChecks(node, spec);
}

/** Convoy always checks all objects of a Release, so these fields only determine the `dependsOn` of others. */
function readHealthChecks({ content, children }: FluxNode, spec: Fields): void {
  const mayBeAnywhere = spec.boolean("wait") || !content?.isComplete || children.some(deploys);
  for (const check of spec.items("healthChecks")) {
    const kind = check.string("kind");
    const name = check.string("name");
    const isOwn = content?.objects.some((object) => object.kind === kind && getNamespacedName(object).name === name);
    if (mayBeAnywhere || isOwn || deploys({ kind })) check.value();
    else check.drop("", `"${kind} ${name}" is not in the folder, and a Release checks only its own objects`);
  }
}

/** Flux never renders a chart for a Kustomization, and skips JSON files in a folder without a kustomization. */
function selectFiles(content: Content | undefined, hasKustomization: boolean): Spec {
  if (!content?.folder) return {};
  const { checkout, path, ignore } = content.folder;
  const files = withoutIgnored(checkout, ignore);
  if (hasKustomization) return files.file(posix.join(path, "Chart.yaml")) ? { type: "Kustomize" } : {};
  return files.listFiles(path).some((file) => /\.json$/i.test(file.path)) ? { exclude: ["*.json"] } : {};
}

async function readOverlay(spec: Fields, node: FluxNode): Promise<Spec | undefined> {
  const { content, children, key, cluster } = node;
  // The bootstrap Kustomization applies Flux itself, even if its folder is not available.
  const isBootstrap = key === `Kustomization ${FLUX_NAMESPACE}/${FLUX_NAMESPACE}` && !content?.isComplete;
  // A Release can read a commit that adds a Flux object before its root has converted that commit.
  const hasFluxObjects = content?.hasFluxObjects || (cluster.isFollowed && !spec.has("kubeConfig"));
  const edits = readEdits(spec);
  const patches = [
    ...edits.patches!.filter(({ target }) =>
      !hasFluxObjects || content?.hasRepositories ||
      !(deploys({ kind: target?.kind }) || FLUX_GROUPS.includes(target?.group ?? ""))
    ),
    ...content?.hasRepositories
      ? DROP_ALL_BUT_REPOSITORIES
      : hasFluxObjects || children.length > 0 || isBootstrap
      ? DROP_FLUX_OBJECTS
      : [],
    ...content?.ceded?.map((object) => createDropPatch(node, object)) ?? [],
    ...content?.hasFluxControllers || isBootstrap ? DROP_CONTROLLERS : [],
  ];
  const ignoresMissing = spec.boolean("ignoreMissingComponents") && edits.components!.length > 0;
  const overlay = unlessEmpty({
    ...edits,
    components: unlessEmpty(edits.components),
    ignoreMissingComponents: ignoresMissing || undefined,
    images: unlessEmpty(await mergeImages(spec, node, edits.images!)),
    patches: unlessEmpty(patches),
  });
  return overlay && { mode: "Edit", ...overlay };
}

/** An entry replaces that of the kustomization. Since Flux 2.9.3, it keeps the name or version that it does not set. */
async function mergeImages(
  spec: Fields,
  { content, cluster }: FluxNode,
  images: NonNullable<Overlay["images"]>,
): Promise<Spec[]> {
  const { mergesImages } = cluster.behavior;
  if (images.length === 0 || mergesImages === false || !content?.folder) return images;
  const own = getItems(await readKustomization(content.folder).catch(() => undefined), "images");
  return images.map((image) => {
    const { newName, newTag, digest } = own.find(({ name }) => name === image.name) ?? {};
    const version = image.newTag || image.digest ? undefined : { newTag, digest };
    const kept = unlessEmpty({ ...!image.newName && { newName }, ...version });
    if (kept && !(mergesImages && cluster.isFollowed)) {
      const assumption = mergesImages ? "" : ", assuming Flux 2.9.3 or later";
      spec.note("images", `${image.name} has a copy of the fields that the kustomization sets for it${assumption}`);
    }
    return { ...kept, ...image };
  });
}

function readSubstitute({ node, spec }: ReleaseContext): Spec | undefined {
  const substitute = readPostBuild(spec, node.namespace);
  if (substitute?.variablesFrom && spec.has("kubeConfig")) {
    spec.fail("postBuild.substituteFrom", "with kubeConfig, these objects are not on the target: use substitute");
  }
  return node.substitute ?? substitute;
}

function readDecryption({ node, conversion, spec }: ReleaseContext): Spec | undefined {
  if (!spec.has("decryption")) return undefined;
  if (spec.requireString("decryption.provider") !== "sops") spec.fail("decryption.provider", "it must be sops");
  if (spec.has("decryption.secretRef")) {
    return { secretRef: convertSecretRef(node, conversion, spec.at("decryption.secretRef")) };
  }
  const { defaultAgeSecret, name: cluster } = node.cluster;
  if (defaultAgeSecret) return { secretRef: { name: conversion.needSecret({ ...defaultAgeSecret, cluster }) } };
  conversion.remind("decryption without a Secret needs the sops program enabled in Convoy, with access to the keys");
  return {};
}

/**
 * Flux's default is 30 seconds less than the interval. Convoy always waits for health, so a timeout that covered only
 * the apply is not made shorter than Convoy's default.
 */
function readTimeout(spec: Fields): string | undefined {
  const timeout = spec.string("timeout");
  const waits = waitsForHealth(spec);
  if (timeout && (waits || (parseDuration(timeout) ?? Infinity) > DEFAULT_TIMEOUT_MS)) return timeout;
  if (timeout && parseDuration(timeout) !== DEFAULT_TIMEOUT_MS) {
    spec.note("timeout", "it is raised to 5m, because a Release also waits for health", "Minor");
  }
  if (timeout) return undefined;
  const ms = (parseDuration(spec.string("interval") ?? "") ?? 0) - 30_000;
  return waits && ms > DEFAULT_TIMEOUT_MS ? `${Math.floor(ms / 60_000)}m${Math.floor(ms % 60_000 / 1000)}s` : undefined;
}

function waitsForHealth(spec: Fields): boolean {
  return spec.boolean("wait") || spec.has("healthChecks");
}

function listObjects(objects: readonly JsonObject[]): string {
  return formatNames(objects.map((object) => `${object.kind} ${getNamespacedName(object).name}`), 3);
}
