/** Converts a Kustomization. @module */
import { equalJson, type JsonObject } from "../../base/json/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { finishObjects, hasHookAnnotation, type RenderSettings } from "../../render/pipeline/mod.ts";
import { formatNames } from "../../base/format/mod.ts";
import { parseDuration } from "../../api/mod.ts";
import { type Spec, unlessEmpty } from "../conversion.ts";
import { ConversionError, type Fields } from "../fields.ts";
import { getNamespacedName } from "../objects.ts";
import { findKustomization, readComponents } from "./build.ts";
import { readSourcePath } from "./locate.ts";
import { type Content, deploys, FLUX_GROUPS, FLUX_NAMESPACE, type FluxNode } from "./objects.ts";
import { convertOverlayImages, type Patch, readPatches, readStrings } from "./overlay.ts";
import {
  convertHealthRules,
  convertTargetCluster,
  readDriftIgnore,
  readServiceAccount,
  type ReleaseContext,
} from "./release.ts";
import { convertSecretRef } from "./sources.ts";
import { readPostBuild } from "./variables.ts";

const DELETE = "{apiVersion: v1, kind: Any, metadata: {name: any}, $patch: delete}";
const DROP_FLUX_OBJECTS: Patch[] = [{ patch: DELETE, target: { group: FLUX_GROUPS.join("|") } }];
const DROP_CONTROLLERS: Patch[] = [
  { patch: DELETE, target: { labelSelector: "app.kubernetes.io/part-of=flux" } },
  { patch: DELETE, target: { kind: "FluxInstance" } },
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
  const source = await context.getFolderSource(location);
  const target = spec.string("targetNamespace");
  const serviceAccountName = readServiceAccount(context, target);
  const render = {
    ...selectFiles(content),
    targetNamespace: target ?? (serviceAccountName && node.namespace),
    overrideNamespace: target ? true : undefined,
    kustomize: readOverlay(spec, node),
  };
  if (content?.folder) await compareWithFlux(content.folder, render as RenderSettings);
  if (!content) {
    conversion.note(
      `its folder in ${location.source} is not in the input, so Flux objects in it are not converted: add a clone with -f`,
    );
  } else if (!content.folder) {
    conversion.remind(
      "the folders were not read, so hooks, JSON files and overlays that Convoy treats differently are not detected: import a clone with -f",
    );
  }
  const folder = content?.folder;
  if (!content || (folder && !findKustomization(folder.checkout, folder.path))) {
    conversion.remind(
      'unlike Flux, Convoy deploys a JSON file in a folder without a kustomization, unless render.exclude has "*.json". The import sets that where it sees one',
    );
  }
  if (content?.hasFluxControllers) conversion.note("Flux's own controllers are left out of the Release", "Minor");
  const hooks = content?.folder?.objects.filter((object) =>
    hasHookAnnotation(getField(object, "metadata", "annotations"))
  );
  if (hooks?.length) spec.report("spec.path", `${listObjects(hooks)} will run as hooks, which Flux applies as objects`);

  const prune = spec.boolean("prune") ?? false;
  const policy = spec.string("deletionPolicy") ?? "MirrorPrune";
  if (!["MirrorPrune", "Delete", "WaitForTermination", "Orphan"].includes(policy)) {
    spec.fail("deletionPolicy", "it must be MirrorPrune, Delete, WaitForTermination or Orphan");
  }
  const force = spec.boolean("force") ? { "kustomize.toolkit.fluxcd.io/force": "enabled" } : {};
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
      commonAnnotations: unlessEmpty({ ...spec.stringMap("commonMetadata.annotations"), ...force }),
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
function selectFiles(content: Content | undefined): Spec {
  if (!content?.folder) return {};
  const { checkout, path } = content.folder;
  if (findKustomization(checkout, path)) return checkout.file(`${path}/Chart.yaml`) ? { type: "Kustomize" } : {};
  const hasJson = checkout.listFiles(path).some((file) => /\.json$/i.test(file.path));
  return hasJson ? { exclude: ["*.json"] } : {};
}

function readOverlay(spec: Fields, { content, children, key }: FluxNode): Spec | undefined {
  // The bootstrap Kustomization applies Flux itself, even if its folder is not available.
  const isBootstrap = key === `Kustomization ${FLUX_NAMESPACE}/${FLUX_NAMESPACE}` && !content?.isComplete;
  const target = spec.string("targetNamespace");
  // Unlike overrideNamespace, Flux's targetNamespace also renames a Namespace object.
  const renames = target && content?.objects.some(({ kind }) => kind === "Namespace");
  const patches = [
    ...readPatches(spec).filter(({ target }) =>
      !content?.hasFluxObjects || (target?.kind !== "HelmRelease" && target?.kind !== "Kustomization")
    ),
    ...renames
      ? [{ patch: `- {op: replace, path: /metadata/name, value: "${target}"}`, target: { kind: "Namespace" } }]
      : [],
    ...content?.hasFluxObjects || children.length > 0 || isBootstrap ? DROP_FLUX_OBJECTS : [],
    ...content?.hasFluxControllers || isBootstrap ? DROP_CONTROLLERS : [],
  ];
  const overlay = {
    ...readStrings(spec, ["namePrefix", "nameSuffix"]),
    components: unlessEmpty(readComponents(spec, content?.folder)),
    images: unlessEmpty(convertOverlayImages(spec)),
  };
  // With plain manifests, the overlay takes effect only if patches is set.
  return patches.length > 0 || unlessEmpty(overlay) ? { ...overlay, patches } : undefined;
}

function readSubstitute({ node, spec }: ReleaseContext): Spec | undefined {
  const substitute = readPostBuild(spec, node.namespace);
  if (substitute?.variablesFrom && spec.has("kubeConfig")) {
    spec.fail("postBuild.substituteFrom", "with kubeConfig, these objects are not on the target: use substitute");
  }
  return substitute;
}

function readDecryption({ node, conversion, spec }: ReleaseContext): Spec | undefined {
  if (!spec.has("decryption")) return undefined;
  if (spec.requireString("decryption.provider") !== "sops") spec.fail("decryption.provider", "it must be sops");
  if (spec.has("decryption.secretRef")) {
    return { secretRef: convertSecretRef(node, conversion, spec.at("decryption.secretRef")) };
  }
  conversion.remind("decryption without a Secret needs the sops program enabled in Convoy, with access to the keys");
  return {};
}

/**
 * Flux's default is 30 seconds less than the interval. Convoy always waits for health, so a timeout that covered only
 * the apply is not made shorter than Convoy's default.
 */
function readTimeout(spec: Fields): string | undefined {
  const timeout = spec.string("timeout");
  const waits = spec.boolean("wait") || spec.has("healthChecks");
  if (timeout && (waits || (parseDuration(timeout) ?? Infinity) > DEFAULT_TIMEOUT_MS)) return timeout;
  if (timeout && parseDuration(timeout) !== DEFAULT_TIMEOUT_MS) {
    spec.note("timeout", "it is raised to 5m, because a Release also waits for health", "Minor");
  }
  if (timeout) return undefined;
  const ms = (parseDuration(spec.string("interval") ?? "") ?? 0) - 30_000;
  return waits && ms > DEFAULT_TIMEOUT_MS ? `${Math.floor(ms / 60_000)}m${Math.floor(ms % 60_000 / 1000)}s` : undefined;
}

/**
 * Flux edits the folder's kustomization, while a Release adds an overlay, and the results can differ.
 * @throws ConversionError if they do
 */
async function compareWithFlux(folder: NonNullable<Content["folder"]>, render: RenderSettings): Promise<void> {
  const { checkout, path, objects, isIncluded } = folder;
  const { targetNamespace } = render;
  const built = await checkout.build(path, render, {}, { isIncluded });
  const finish = (objects: readonly JsonObject[], overrideNamespace: boolean): Map<string, JsonObject> => {
    const located = objects.map((object) => ({ object: object as unknown as Unstructured, file: path, line: 0 }));
    const finished = finishObjects(located, { overrideNamespace, ...(targetNamespace && { targetNamespace }) }).objects;
    return new Map(finished.map((object) => {
      // The scope of a custom kind is unknown offline. Kustomize takes it to be namespaced.
      const metadata = { ...object.metadata, namespace: object.metadata.namespace ?? targetNamespace ?? "" };
      if (Object.keys(metadata.annotations ?? {}).length === 0) delete metadata.annotations;
      const id = `${object.apiVersion}/${object.kind}/${metadata.namespace}/${metadata.name}`;
      return [id, { ...object, metadata } as unknown as JsonObject];
    }));
  };
  const flux = finish(objects, false);
  const convoy = finish(built.objects.map((o) => o.object), !!render.overrideNamespace);
  const different = [...new Map([...convoy, ...flux])].filter(([id]) => !equalJson(flux.get(id), convoy.get(id)));
  if (different.length === 0) return;
  throw new ConversionError(
    `a Release would render ${listObjects(different.map(([, object]) => object))} differently from Flux: ` +
      "move the Kustomization's patches, components, images and name settings into the folder's kustomization.yaml",
  );
}

function listObjects(objects: readonly JsonObject[]): string {
  return formatNames(objects.map((object) => `${object.kind} ${getNamespacedName(object).name}`), 3);
}
