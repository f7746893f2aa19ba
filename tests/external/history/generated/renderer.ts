/** Renders a Release with the programs `helm` and `kustomize`, and keeps the output in the cache of the tests. @module */
import { hash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { boolYaml11Tag, CORE_SCHEMA, defineScalarTag, intYaml11Tag, loadAll, mergeTag } from "js-yaml";
import type { Release } from "../../../../shared/api/mod.ts";
import { cacheDir, pinnedProgram } from "../../kube/binaries.ts";
import type { LiveObject } from "../stand_ins.ts";
import type { WorkTree } from "./work_tree.ts";

const UNKNOWN_TAG = defineScalarTag("!", { matchByTagPrefix: true, resolve: (text) => text, identify: () => false });
/** The dialect that kubectl reads. */
const SCHEMA = CORE_SCHEMA.withTags(mergeTag, boolYaml11Tag, intYaml11Tag, UNKNOWN_TAG);
const KUSTOMIZATIONS = ["kustomization.yaml", "kustomization.yml"];
/** The fields of `spec.render` that the oracle follows. */
const RENDER_FIELDS = ["targetNamespace", "helm", "releaseName", "values", "valuesFiles", "ignoreMissingValuesFiles"];

export type Manifest = LiveObject & { apiVersion: string; kind: string };

export interface Output {
  objects: Manifest[];
  error?: string;
}

export const digest = (value: unknown): string => hash("sha256", JSON.stringify(value));

export class Renderer {
  readonly #cache = join(cacheDir(), "history-renders");

  private constructor(
    private readonly tree: WorkTree,
    private readonly programs: Record<"helm" | "kustomize", string>,
    private readonly kubeVersion: string,
  ) {}

  static async create(tree: WorkTree, kubeVersion: string, helm?: string): Promise<Renderer> {
    const programs = { helm: helm ?? await pinnedProgram("helm"), kustomize: await pinnedProgram("kustomize") };
    return new Renderer(tree, programs, kubeVersion);
  }

  /** Covers the Release's manifest and the files that it can read. @throws Error if the oracle cannot follow its spec */
  digestInputs(release: Release): string {
    const { metadata: { name }, spec: { source, render = {} } } = release;
    const keys = Object.keys({ ...render, ...Object(render).helm });
    const unknown = source.git ? keys.find((key) => !RENDER_FIELDS.includes(key)) : "a source other than git";
    if (unknown) throw new Error(`Release ${name} uses ${unknown}, which the replay cannot render. Use --overlay`);
    return digest([release, this.tree.digest([getPath(release), ...listValuesFiles(release)])]);
  }

  async render(release: Release): Promise<Output> {
    const file = join(this.#cache, digest([this.digestInputs(release), this.programs, this.kubeVersion]));
    if (existsSync(file)) return JSON.parse(gunzipSync(readFileSync(file)).toString());
    const { text, error } = await this.#readManifests(release);
    const output = error === undefined ? parse(text) : { objects: [], error };
    // A failure can have a cause outside the inputs.
    if (output.error !== undefined) return output;
    mkdirSync(this.#cache, { recursive: true });
    writeFileSync(`${file}.${Deno.pid}`, gzipSync(JSON.stringify(output)));
    renameSync(`${file}.${Deno.pid}`, file);
    return output;
  }

  async #readManifests(release: Release): Promise<{ text: string; error?: string }> {
    const { tree } = this;
    const path = getPath(release);
    if (tree.has(join(path, "Chart.yaml"))) {
      const { helm, targetNamespace = "default" } = release.spec.render ?? {};
      const files = listValuesFiles(release).filter((file) => !helm?.ignoreMissingValuesFiles || tree.has(file));
      return await this.#run("helm", [
        ...["template", helm?.releaseName ?? release.metadata.name, `./${path}`, "--include-crds"],
        ...["--namespace", targetNamespace, "--kube-version", this.kubeVersion],
        ...[...files, "-"].flatMap((file) => ["--values", file]),
      ], JSON.stringify(helm?.values ?? {}));
    }
    if (KUSTOMIZATIONS.some((name) => tree.has(join(path, name)))) {
      return await this.#run("kustomize", ["build", "--load-restrictor=LoadRestrictionsNone", `./${path}`]);
    }
    const files = tree.list(path).filter((file) => /\.(ya?ml|json)$/.test(file));
    if (files.length === 0) return { text: "", error: `${path} has no manifests` };
    return { text: files.map((file) => readFileSync(join(tree.folder, file), "utf8")).join("\n---\n") };
  }

  async #run(name: "helm" | "kustomize", args: string[], input = ""): Promise<{ text: string; error?: string }> {
    const options = { args, cwd: this.tree.folder, stdin: "piped", stdout: "piped", stderr: "piped" } as const;
    const child = new Deno.Command(this.programs[name], options).spawn();
    // A program that fails early does not read its input.
    const writing = new Blob([input]).stream().pipeTo(child.stdin).catch(() => {});
    const { success, signal, stdout, stderr } = await child.output();
    await writing;
    if (signal) throw new Error(`${name} was ended by ${signal}`);
    const decoder = new TextDecoder();
    return { text: decoder.decode(stdout), ...!success && { error: decoder.decode(stderr).trim() } };
  }
}

function getPath({ spec }: Release): string {
  return join(spec.source.git!.path ?? ".", ".").replace(/\/$/, "");
}

function listValuesFiles(release: Release): string[] {
  return release.spec.render?.helm?.valuesFiles?.map((file) => join(getPath(release), file)) ?? [];
}

function parse(text: string): Output {
  try {
    // With `json`, the last of two equal keys counts, as it does in Helm.
    const documents = loadAll(text, { schema: SCHEMA, json: true }).filter(Boolean) as Manifest[];
    const objects = documents.flatMap((one): Manifest[] => one.kind === "List" ? Object(one).items ?? [] : [one]);
    const isComplete = objects.every((one) => one.apiVersion && one.kind && one.metadata);
    return isComplete ? { objects } : { objects: [], error: "a document lacks apiVersion, kind or metadata" };
  } catch (error) {
    return { objects: [], error: (error as Error).message };
  }
}
