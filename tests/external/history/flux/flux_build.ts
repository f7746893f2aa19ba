/** Follows a repository's Kustomizations with `flux build`, and compares the result with a root's Releases. @module */
import { Buffer } from "node:buffer";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ConvertSettings, Release } from "../../../../shared/api/mod.ts";
import { canonicalJson, isObject, type JsonObject, stringifyJson } from "../../../../shared/base/json/mod.ts";
import { getField, getItems, getObject, getString, objectItems } from "../../../../shared/base/json_fields/mod.ts";
import { tryParseDocuments } from "../../../../shared/base/yaml/mod.ts";
import { type Checkout, normalizeGitUrl } from "../../../../shared/convert/checkout.ts";
import { readSourcePath } from "../../../../shared/convert/flux/locate.ts";
import { FluxCluster, FluxNode, isFluxObject } from "../../../../shared/convert/flux/objects.ts";
import { isRemote } from "../../../../shared/convert/local_kustomization.ts";
import { getObjectKey } from "../../../../shared/convert/objects.ts";
import { substituteValues } from "../../../../shared/render/pipeline/substitute/mod.ts";
import type { Commit, File } from "../generated/commits.ts";
import { WorkTree } from "../generated/work_tree.ts";

interface Applied {
  node: FluxNode;
  /** For a Kustomization that was built. */
  objects?: JsonObject[];
}

export class FluxBuild {
  /** The number of comparisons of a Release. */
  compared = 0;
  readonly #tree: WorkTree;
  readonly #builds = new Map<string, JsonObject[] | string>();
  readonly #failures = new Set<string>();

  constructor(private readonly program: string, folder: string, private readonly settings: ConvertSettings) {
    this.#tree = new WorkTree(folder);
  }

  describe(): string {
    const summary = `${this.compared} comparisons with ${this.#builds.size} runs of flux build.`;
    return [summary, ...[...this.#failures].map((text) => `  Not compared: ${text}`)].join("\n");
  }

  /** Returns the mistakes. The commits must arrive in order. */
  async compare(commit: Commit, rendered: Record<string, Release>, build: Checkout["build"]): Promise<string[]> {
    const changes = new Map([...commit.changes].map(([path, file]) => [path, file && withoutRemotes(path, file)]));
    this.#tree.checkOut({ ...commit, changes });
    const cluster = new FluxCluster(undefined);
    const applied = this.#walk(cluster);
    const releases = new Map(
      Object.values(rendered).filter(({ kind }) => kind === "Release").map(({ spec }) => {
        const { kind, namespace, name } = spec.convertedFrom!;
        return [`${kind} ${namespace}/${name}`, spec];
      }),
    );
    const mistakes: string[] = [];
    for (const [key, { convertedFrom }] of releases) {
      const isBuilt = applied.get(convertedFrom!.parents?.[0] ?? "")?.objects;
      if (isBuilt && !applied.has(key) && !convertedFrom!.error) mistakes.push(`Flux has no ${key}`);
    }
    for (const [key, { node, objects }] of applied) {
      const spec = releases.get(key);
      if (spec?.convertedFrom?.error || (node.kind === "Kustomization" && !objects)) continue;
      const variables = readVariables(cluster, spec?.render.substitute?.variablesFrom ?? []);
      const expected = objects ? listContents(objects) : describeFluxChart(node);
      let actual: JsonObject = {};
      if (spec && objects) actual = await describeFolder(spec, node, variables, build);
      else if (spec) actual = describeChart(spec, rendered, variables, this.settings);
      this.compared++;
      for (const field of Object.keys({ ...expected, ...actual })) {
        const [flux, convoy] = [expected, actual].map((side) => canonicalJson(side[field] ?? null));
        if (flux === convoy) continue;
        const at = Math.max(0, [...flux!].findIndex((letter, i) => letter !== convoy![i]) - 60);
        mistakes.push(`${key}, ${field}: Flux has ${flux!.slice(at, at + 150)}, Convoy ${convoy!.slice(at, at + 150)}`);
      }
    }
    return mistakes;
  }

  #walk(cluster: FluxCluster): Map<string, Applied> {
    const applied = new Map<string, Applied>();
    const queue: FluxNode[] = [];
    const add = (object: JsonObject): void => {
      const node = new FluxNode({ object, location: "" }, cluster);
      const known = cluster.nodes.get(node.key);
      if (node.kind === "ConfigMap" || isFluxObject(object)) cluster.nodes.set(node.key, node);
      if (!isFluxObject(object)) return;
      if (node.kind === "HelmRelease") applied.set(node.key, { node });
      // The entry point is built again with its own definition.
      const isNew = !known || canonicalJson(known.object.spec!) !== canonicalJson(object.spec!);
      if (node.kind === "Kustomization" && isNew) queue.push(node);
    };
    for (const object of this.settings.objects) add(object as JsonObject);
    for (const node of queue) {
      const objects = this.#build(node);
      if (typeof objects === "string") this.#failures.add(`${node.key}: ${objects}`);
      applied.set(node.key, typeof objects === "string" ? { node } : { node, objects });
      if (typeof objects === "string" || node.spec.has("kubeConfig")) continue;
      const own = objects.find((object) => isFluxObject(object) && getObjectKey(object) === node.key);
      const isOutdated = own && canonicalJson(own.spec!) !== canonicalJson(node.object.spec!);
      objects.filter((object) => !isOutdated || object === own || object.kind === "GitRepository").forEach(add);
    }
    return applied;
  }

  /** Returns the objects, or why there are none. */
  #build(node: FluxNode): JsonObject[] | string {
    const { cluster, spec, namespace, name } = node;
    const { source, path } = readSourcePath(node, spec.at("sourceRef"), spec.at("path"));
    const { url, ref } = getObject(cluster.find(source)?.object, "spec");
    const isFollowed = normalizeGitUrl(String(url)) === normalizeGitUrl(this.settings.urls[0]!) &&
      this.settings.revisions.includes(getString(ref, "branch"));
    if (!isFollowed) return "it has another source";
    // A dry run reads no ConfigMaps.
    const from = getItems(node.object, "spec", "postBuild", "substituteFrom");
    const variables = readVariables(cluster, from.map((one) => ({ ...one, clusterNamespace: namespace })));
    const postBuild = { substitute: { ...Object.fromEntries(variables), ...spec.object("postBuild.substitute") } };
    const sourceRef = { kind: "GitRepository", name: "source" };
    const text = stringifyJson({ ...node.object, spec: { ...spec.object(), postBuild, sourceRef } });
    const scope = [path || ".", ...spec.strings("components").map((component) => join(path, component))];
    return this.#builds.getOrInsertComputed(text + this.#tree.digest(scope), () => {
      const file = `${this.#tree.folder}.yaml`;
      writeFileSync(file, text);
      const args = ["build", "kustomization", name, "-n", namespace, "--path", `./${path}`, "--dry-run"];
      const options = { cwd: this.#tree.folder, encoding: "utf8", maxBuffer: 2 ** 30 } as const;
      const { status, stdout, stderr, error } = spawnSync(
        this.program,
        [...args, "--kustomization-file", file],
        options,
      );
      if (error) throw error;
      return status === 0 ? objectItems(tryParseDocuments(stdout)) : stderr.trim().slice(-200);
    });
  }
}

/** Keeps Flux from downloading anything. A root skips remote resources too. */
function withoutRemotes(path: string, file: File): File {
  const [content] = /(^|\/)kustomization\.ya?ml$/.test(path)
    ? objectItems(tryParseDocuments(file.data.toString()))
    : [];
  const lists = ["resources", "bases", "components"].filter((field) => Array.isArray(content?.[field]));
  if (!lists.some((field) => (content![field] as string[]).some(isRemote))) return file;
  for (const field of lists) content![field] = (content![field] as string[]).filter((entry) => !isRemote(entry));
  return { ...file, data: Buffer.from(stringifyJson({ buildMetadata: [], ...content })) };
}

function readVariables(cluster: FluxCluster, references: readonly Record<string, unknown>[]): Map<string, string> {
  return new Map(
    references.flatMap(({ kind, clusterNamespace, name }) =>
      Object.entries(
        getObject(cluster.find(`${kind} ${clusterNamespace}/${name}`)?.object, "data") as Record<string, string>,
      )
    ),
  );
}

function describeFluxChart(node: FluxNode): JsonObject {
  const { spec, cluster } = node;
  const reference = spec.at(spec.has("chartRef") ? "chartRef" : "chart.spec.sourceRef");
  const source = cluster.find(node.readReference(reference));
  const { url, ref } = getObject(source?.object, "spec");
  const chart = `${normalizeGitUrl(String(url))}/${spec.string("chart.spec.chart")?.replace(/^\.\//, "") ?? ""}`;
  const isPackaged = source?.kind === "HelmRepository";
  const version = isPackaged ? spec.string("chart.spec.version") : getVersion(ref);
  return { chart: normalizeChart(chart), version: version ?? null, values: spec.object("values") ?? {} };
}

function describeChart(
  { source, render }: Release["spec"],
  rendered: Record<string, Release>,
  variables: Map<string, string>,
  { urls, revisions }: ConvertSettings,
): JsonObject {
  const { git, oci, chart } = source;
  const id = git
    ? `GitRepository/${git.repository}`
    : oci
    ? `OCIRegistry/${oci.registry}`
    : `HelmRegistry/${chart!.registry}`;
  const { url, ref } = rendered[id] ? getObject(rendered[id], "spec") : { url: urls[0], ref: { branch: revisions[0] } };
  const all = new Map([...variables, ...Object.entries(render.substitute?.variables ?? {})]);
  const lenient = { ...render, substitute: { ...render.substitute, strict: false } };
  const helm = render.substitute && (all.size > 0 || !render.substitute.strategy)
    ? substituteValues(lenient, all, new Map())
    : render.helm;
  return {
    chart: normalizeChart(`${normalizeGitUrl(String(url))}/${git?.path ?? oci?.repository ?? chart!.name}`),
    version: (chart ? chart.version : getVersion(oci ?? ref)) ?? null,
    values: (helm?.values ?? {}) as JsonObject,
  };
}

function getVersion(ref: unknown): string | undefined {
  return ["commit", "digest", "name", "semver", "tag", "branch"].map((key) => getString(ref, key)).find(Boolean);
}

function normalizeChart(address: string): string {
  return address.replace(/(?<!:)\/+(\.\/?)?/g, "/").replace(/\/$/, "");
}

async function describeFolder(
  { source, render }: Release["spec"],
  node: FluxNode,
  variables: Map<string, string>,
  build: Checkout["build"],
): Promise<JsonObject> {
  const settings = {
    ...render,
    substitute: render.substitute && { ...render.substitute, strict: false, required: [] },
  };
  const context = { convertedKind: node.kind, variables: [...variables].map(([name, value]) => ({ name, value })) };
  const { objects } = await build(source.git!.path, settings, context, { ignore: render.ignore ?? [] });
  const leaked = objects.filter(({ object }) => isFluxObject(object) && !node.spec.has("kubeConfig"));
  return { ...listContents(objects.map(({ object }) => object)), "Flux objects": leaked.length || null };
}

/** Omits labels and annotations, which both add later, Secrets, which `flux build` masks, and Flux's own objects. */
function listContents(objects: readonly JsonObject[]): JsonObject {
  const isCompared = (object: JsonObject): boolean =>
    !isFluxObject(object) && getField(object, "metadata", "labels", "app.kubernetes.io/part-of") !== "flux" &&
    object.kind !== "FluxInstance";
  return Object.fromEntries(
    objects.filter(isCompared).map((object) => {
      const { metadata: _, ...content } = object;
      return [getObjectKey(object), object.kind === "Secret" || isObject(object.sops) ? true : content];
    }),
  );
}
