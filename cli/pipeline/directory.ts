/** Adds commented manifests to the directory of a root Release, without changing any existing file. @module */
import { existsSync, lstatSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join, relative } from "../../shared/base/paths/mod.ts";
import { API_VERSION } from "../../shared/api/mod.ts";
import { equalJson, isObject } from "../../shared/base/json/mod.ts";
import { getString, valueAt } from "../../shared/base/json_fields/mod.ts";
import { formatYamlString } from "../../shared/base/yaml/mod.ts";
import type { KubeObject } from "../../shared/kube/client/mod.ts";
import type { NewObject } from "../create/objects.ts";
import { readObjectFiles } from "../local/object_files.ts";
import type { Checkout } from "../plan/checkout.ts";
import { listManifestFiles, mayDefineConvoyObjects } from "../validate/input_files.ts";
import { requireNotIgnored } from "./workspace.ts";

export interface Manifest {
  file: string;
  /** The first one identifies the manifest. */
  objects: KubeObject[];
  header: string[];
  /** Comments by the path of their field, such as `.spec.url`. */
  comments?: Record<string, string>;
  /** The fields that the flags determine. An existing definition must agree in these, and may differ in others. */
  requested?: string[];
}

interface Definition {
  /** Relative to the top of the checkout. */
  path: string;
  object: NewObject;
}

export interface FileChange extends Definition {
  /** Unset if the directory already defines the object. */
  text?: string;
}

const MAX_FLOW_LENGTH = 110;

export class RootDirectory {
  private constructor(readonly checkout: Checkout, readonly path: string, private readonly definitions: Definition[]) {}

  /** @throws Error if a file that mentions Convoy cannot be parsed, because it may define an object already */
  static async read(checkout: Checkout, path: string): Promise<RootDirectory> {
    const folder = join(checkout.root, path);
    const stats = lstatSync(folder, { throwIfNoEntry: false });
    if (stats && !stats.isDirectory()) throw new Error(`Cannot write to ${path}: it is not a directory`);
    const definitions: Definition[] = [];
    for (const file of listManifestFiles(stats ? [folder] : [], [])) {
      const items = await readObjectFiles([file]).catch((error) => {
        if (mayDefineConvoyObjects(file)) throw error;
        return [];
      });
      for (const { value } of items) {
        // Other projects have kinds of the same names.
        if (![API_VERSION, "v1"].includes(getString(value, "apiVersion"))) continue;
        if (!getString(value, "metadata", "name")) continue;
        definitions.push({ path: relative(checkout.root, file), object: value as unknown as NewObject });
      }
    }
    return new RootDirectory(checkout, path, definitions);
  }

  list(kind: string, namespace: string): Definition[] {
    return this.definitions.filter(({ object }) =>
      object.kind === kind && (object.metadata.namespace ?? namespace) === namespace
    );
  }

  find(kind: string, namespace: string, name: string): Definition | undefined {
    return this.list(kind, namespace).find(({ object }) => object.metadata.name === name);
  }

  /** @throws Error if the manifest contradicts a file */
  async plan(manifest: Manifest, namespace: string): Promise<FileChange> {
    const object = manifest.objects[0] as NewObject;
    const title = `${object.kind} "${object.metadata.name}"`;
    const existing = this.find(object.kind!, namespace, object.metadata.name);
    if (existing) {
      const field = manifest.requested?.find((field) =>
        !agrees(valueAt(existing.object, field), valueAt(object, field))
      );
      if (!field) return existing;
      throw new Error(
        `${existing.path} already defines ${title} with other settings, and was not changed. ` +
          `Set ${field.slice(1)} to ${formatFlow(valueAt(object, field))} there, or delete the definition. ` +
          "Then repeat the command",
      );
    }
    const path = join(this.path, manifest.file);
    if (lstatSync(join(this.checkout.root, path), { throwIfNoEntry: false })) {
      throw new Error(`Cannot write ${title}: ${path} has other content. Rename that file, and repeat the command`);
    }
    await requireNotIgnored(this.checkout, [path]);
    return { path, object, text: formatManifest(manifest) };
  }

  async write(
    changes: FileChange[],
    dryRun: boolean | undefined,
    io: Record<"print" | "printError", (text: string) => void>,
  ): Promise<void> {
    const folder = join(this.checkout.root, this.path);
    if (!dryRun) await mkdir(folder, { recursive: true });
    for (const { path, text } of changes) {
      if (text && !dryRun) await writeFile(join(this.checkout.root, path), text, { flag: "wx" });
      io.print(`${path} ${text ? "written" : "unchanged"}${dryRun ? " (dry run)" : ""}`);
    }
    if (hasKustomization(folder) && changes.some(({ text }) => text)) {
      io.printError(`warning: ${this.path} has a kustomization, so add the new files to its resources`);
    }
  }
}

/** Whether `actual` has all the wanted settings. It may have more. */
export function agrees(actual: unknown, wanted: unknown): boolean {
  if (!isObject(wanted)) return wanted === undefined || equalJson(actual, wanted);
  return isObject(actual) && Object.entries(wanted).every(([key, value]) => agrees(actual[key], value));
}

export function hasKustomization(folder: string): boolean {
  return ["kustomization.yaml", "kustomization.yml", "Kustomization"].some((name) => existsSync(join(folder, name)));
}

function formatManifest({ objects, header, comments = {} }: Manifest): string {
  const documents = objects.map((object) => formatBlock(object, "", comments).join("\n"));
  return [...header.map((line) => `# ${line}`), documents.join("\n---\n"), ""].join("\n");
}

/** Returns the lines of a collection. A short one without nested maps or comments takes one line. */
function formatBlock(collection: object, parent: string, comments: Record<string, string>): string[] {
  return Object.entries(collection).flatMap(([key, value]) => {
    const path = `${parent}.${key}`;
    const head = Array.isArray(collection) ? "-" : `${key}:`;
    const comment = comments[path] ? `  # ${comments[path]}` : "";
    const flow = formatFlow(value);
    const isShort = flow.length <= MAX_FLOW_LENGTH && !Object.values(value).some(isObject);
    const hasComments = Object.keys(comments).some((other) => other.startsWith(`${path}.`));
    if (typeof value !== "object" || (isShort && !hasComments)) return [`${head} ${flow}${comment}`];
    const lines = formatBlock(value, path, comments).map((line) => `  ${line}`);
    return head === "-" ? lines.with(0, `-${lines[0]!.slice(1)}`) : [head + comment, ...lines];
  });
}

function formatFlow(value: unknown): string {
  if (typeof value === "string") return formatYamlString(value, { isQuoted: /[^\w./:-]/.test(value) });
  if (Array.isArray(value)) return `[${value.map(formatFlow).join(", ")}]`;
  if (!isObject(value)) return String(value);
  return `{${Object.entries(value).map(([key, item]) => `${key}: ${formatFlow(item)}`).join(", ")}}`;
}
