/**
 * Finds where each marked value ends up. It replaces the values with tokens and builds the repository again, so that
 * overlays, patches and variables act on them as they do on an update.
 * @module
 */
import { join } from "../../../shared/base/paths/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, stringifyJson } from "../../../shared/base/json/mod.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import { expandLists } from "../../local/object_files.ts";
import type { Checkout } from "../../../shared/convert/checkout.ts";
import type { Importer } from "../importer.ts";
import type { Input } from "../input.ts";
import { getNamespacedName } from "../../../shared/convert/objects.ts";
import { type FieldPath, listStrings, type Marker, readMarkedText, replaceMarkedValues } from "../markers.ts";
import { Report } from "../report.ts";
import { discover } from "./discover.ts";
import { isOmitted } from "../../../shared/convert/flux/kustomization.ts";
import { findCheckout, toSourcePath } from "../../../shared/convert/flux/locate.ts";
import { type FluxCluster, type FluxNode, isFluxObject } from "../../../shared/convert/flux/objects.ts";

export interface FileMarker extends Marker {
  /** The absolute path. */
  file: string;
  /** For Flux, the key of the ImagePolicy. */
  policy: string | undefined;
  /** For Flux, the part of the image reference that is written. Undefined for all of it. */
  part: string | undefined;
}

/** A field that receives a marked value. */
export interface Use {
  node: FluxNode;
  /** The object in the node's folder that has the field. Undefined if it is a field of the node itself. */
  object: JsonObject | undefined;
  path: FieldPath;
  /** The text of the field, with tokens. */
  text: string;
  /** Whether the Release has a copy of the value, so that a change of the marked file no longer reaches it. */
  isCopied: boolean;
}

/** A marker on one cluster. */
export interface Trace {
  marker: FileMarker;
  /** The Kustomizations and HelmReleases that read the marker's file, or else the objects in it. */
  readers: FluxNode[];
  uses: Use[];
}

/** Matches a token even after a substitution has changed its case or its separators. */
const TOKEN_ID = /mk7q(\d+)x/gi;
const INTACT_TOKEN = /(?:v0\.0-|sha256:)Mk7q(\d+)x\.0/g;
const OVERLAY_FIELD = /^(images|patches)/;

export class Tracer {
  readonly #markers: FileMarker[] = [];
  readonly #files = new Map<FluxNode, string[]>();
  readonly #traced = new Map<FluxNode, FluxNode | undefined>();

  /** Builds the repository again if the clusters read a file with markers. */
  static async run({ input, options }: Importer, clusters: readonly FluxCluster[]): Promise<Tracer> {
    const tracer = new Tracer();
    const edits = new Map<string, string>();
    for (const node of clusters.flatMap(({ nodes }) => [...nodes.values()])) {
      tracer.#files.set(node, listFiles(node, input.checkouts));
    }
    for (const file of new Set([...tracer.#files.values()].flat())) {
      const text = await readMarkedText(file);
      const edited = replaceMarkedValues(text, (marker) => tracer.#createToken(marker, file));
      if (edited !== text) edits.set(file, edited);
    }
    const traced = edits.size > 0
      ? await discover({ input: edit(input, edits), options, report: new Report() })
      : clusters;
    for (const [i, { nodes }] of clusters.entries()) {
      for (const node of nodes.values()) tracer.#traced.set(node, traced[i]?.nodes.get(node.key));
    }
    return tracer;
  }

  listTraces({ nodes }: FluxCluster): Trace[] {
    const traces = this.#markers.map((marker): Trace => ({ marker, readers: [], uses: [] }));
    const byFile = Map.groupBy(traces, ({ marker }) => marker.file);
    for (const node of nodes.values()) {
      for (const trace of this.#files.get(node)!.flatMap((file) => byFile.get(file) ?? [])) trace.readers.push(node);
      for (const [id, use] of this.#listUses(node)) traces[id]?.uses.push(use);
    }
    return traces.filter(({ readers }) => readers.length > 0);
  }

  /** Whether a token has changed the object's name or broken its build, so that its uses are unknown. */
  isLost(node: FluxNode): boolean {
    const traced = this.#traced.get(node);
    return !node.problem && (!traced || Boolean(traced.problem) || Boolean(node.content) !== Boolean(traced.content));
  }

  /** Returns the objects of a Kustomization's folder with tokens, after substitution. */
  listObjects(node: FluxNode): JsonObject[] {
    return this.#traced.get(node)?.content?.objects ?? [];
  }

  /** Replaces the intact tokens. Returns undefined if any other remains. */
  resolve(text: string, replace: (marker: FileMarker) => string | undefined): string | undefined {
    const result = text.replace(INTACT_TOKEN, (token, id) => replace(this.#markers[Number(id)]!) ?? token);
    return listIds(result).length > 0 ? undefined : result;
  }

  #createToken(marker: Marker, file: string): string {
    const [, namespace, name, part] = /:\s*"([^":]+):([^":]+)(?::(\w+))?"/.exec(marker.comment) ?? [];
    const policy = marker.tool === "Flux" && name ? `ImagePolicy ${namespace}/${name}` : undefined;
    const token = `Mk7q${this.#markers.push({ ...marker, file, policy, part }) - 1}x.0`;
    // Patches and `images` select by the name, so it stays.
    if (!policy) return `${marker.value}-${token}`;
    if (part === "name") return marker.value;
    return part === "digest" ? `sha256:${token}` : `${part ? "" : `${removeVersion(marker.value)}:`}v0.0-${token}`;
  }

  *#listUses(node: FluxNode): Generator<[number, Use]> {
    const traced = this.#traced.get(node);
    if (!traced || isOmitted(node)) return;
    const { folder, isComplete } = traced.content ?? {};
    const rendered = folder && isComplete ? stringifyJson(folder.objects) : undefined;
    const own = listStrings({ spec: traced.object.spec ?? null, variables: traced.substitute?.variables ?? null });
    const copied = new Set(own.flatMap(({ text }) => listIds(text)));
    for (const { path, text } of own) {
      const isUnused = path[1] === "postBuild" &&
        !new RegExp(`\\$\\{#?${String(path[3]).replace(/\W/g, "")}\\b`).test(rendered ?? "");
      // The objects of the folder show the effect of these fields.
      if (rendered && (isUnused || OVERLAY_FIELD.test(String(path[1])))) continue;
      for (const id of listIds(text)) yield [id, { node, object: undefined, path, text, isCopied: true }];
    }
    for (const object of folder?.objects ?? []) {
      for (const { path, text } of listStrings(object)) {
        for (const id of listIds(text)) yield [id, { node, object, path, text, isCopied: copied.has(id) }];
      }
    }
  }
}

/** Returns an image reference without its tag and digest. */
export function removeVersion(reference: string): string {
  return reference.replace(/@.*/, "").replace(/:[^/]*$/, "");
}

function listIds(text: string): number[] {
  return [...new Set([...text.matchAll(TOKEN_ID)].map(([, id]) => Number(id)))];
}

function listFiles(node: FluxNode, checkouts: readonly Checkout[]): string[] {
  const { file, parent, content, object, cluster } = node;
  const files = new Set([...content?.folder?.files ?? [], ...file && !parent?.content?.folder ? [file] : []]);
  const [chart, source] = ["chart", "sourceRef"].map((key) => getField(object, "spec", "chart", "spec", key));
  const key = `${getField(source, "kind")} ${getField(source, "namespace") ?? node.namespace}/${
    getField(source, "name")
  }`;
  const checkout = typeof chart === "string" ? findCheckout(cluster, key, checkouts) : undefined;
  if (checkout?.isFolder(toSourcePath(String(chart)))) {
    for (const { path } of checkout.listFiles(toSourcePath(String(chart)))) files.add(join(checkout.root, path));
  }
  return [...files].filter((path) => /(\.ya?ml|\/Kustomization)$/.test(path)).sort();
}

function edit(input: Input, edits: ReadonlyMap<string, string>): Input {
  const identify = (object: JsonObject): string => stringifyJson([object.kind ?? null, getNamespacedName(object)]);
  const objects = input.objects.map((item) => {
    const text = isFluxObject(item.object) && edits.get(item.file!);
    const edited = parseDocuments(text || "", { duplicates: "report" }).flatMap(({ value }) => expandLists(value, ""))
      .map(({ value }) => value).filter(isObject).find((object) => identify(object) === identify(item.object));
    return edited ? { ...item, object: edited } : item;
  });
  return {
    ...input,
    objects,
    checkouts: input.checkouts.map((checkout) => checkout.withEdits(edits)),
    openFolder: (root) => input.openFolder!(root).withEdits(edits),
  };
}
