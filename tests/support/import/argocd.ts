/** Builds Argo CD objects and runs `convoy import argocd` on them. @module */
import { dirname, join } from "node:path";
import { runCommandLine } from "../../../cli/program.ts";
import type { Release } from "../../../shared/api/mod.ts";
import { parseDocuments, toYaml } from "../../../shared/base/yaml/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { shareEngineWorker } from "../base/reuse_engines.ts";

export const REPO_URL = "https://git.example.com/team/fleet.git";

export interface Imported {
  code: number;
  out: string;
  err: string;
  objects: (KubeObject & { spec: Record<string, unknown> })[];
  /** The spec of each Release by name. */
  releases: Record<string, Release["spec"]>;
}

export function argoObject(kind: string, name: string, spec: object, metadata: object = {}): object {
  return { apiVersion: "argoproj.io/v1alpha1", kind, metadata: { name, namespace: "argocd", ...metadata }, spec };
}

/** Returns an Application for the folder `name` of {@link REPO_URL}. `source` and `spec` add or replace fields. */
export function application(name: string, source: object = {}, spec: object = {}, metadata: object = {}): object {
  return argoObject("Application", name, {
    project: "default",
    destination: { server: "https://kubernetes.default.svc", namespace: "shop" },
    ...("sources" in spec ? {} : { source: { repoURL: REPO_URL, path: name, ...source } }),
    ...spec,
  }, metadata);
}

export function argoSecret(name: string, type: string, stringData: object, labels: object = {}): object {
  const metadata = { name, namespace: "argocd", labels: { "argocd.argoproj.io/secret-type": type, ...labels } };
  return { apiVersion: "v1", kind: "Secret", metadata, stringData };
}

export function documents(...objects: object[]): string {
  return objects.map((object) => toYaml(object)).join("---\n");
}

export async function runImport(...args: string[]): Promise<Imported> {
  let out = "";
  let err = "";
  using _worker = shareEngineWorker();
  const code = await runCommandLine(["import", "argocd", ...args], {
    print: (text) => void (out += `${text}\n`),
    printError: (text) => void (err += `${text}\n`),
    version: { convoy: "0", deno: "0", platform: "p" },
  });
  const objects = parseDocuments(out).map(({ value }) => value) as unknown as Imported["objects"];
  const releases = objects.filter(({ kind }) => kind === "Release").map(({ metadata, spec }) => [metadata.name, spec]);
  return { code, out, err, objects, releases: Object.fromEntries(releases) };
}

/** Imports a temporary clone of {@link REPO_URL} with these files. */
export async function importFiles(files: Record<string, string>, ...args: string[]): Promise<Imported> {
  const root = await Deno.makeTempDir({ prefix: "convoy-import-" });
  try {
    for (const [path, text] of Object.entries({ ".git/config": `[remote "origin"]\n url = ${REPO_URL}\n`, ...files })) {
      await Deno.mkdir(dirname(join(root, path)), { recursive: true });
      await Deno.writeTextFile(join(root, path), text);
    }
    return await runImport("-f", root, ...args);
  } finally {
    await Deno.remove(root, { recursive: true });
  }
}

export function importObjects(...objects: object[]): Promise<Imported> {
  return importFiles({ "argocd.yaml": documents(...objects) });
}

/** Returns the lines of one section of the report's summary, whose heading starts with `heading`. */
export function readSummary({ err }: Imported, heading: string): string {
  return new RegExp(`^${heading}.*:\n((?: .*\n)*)`, "m").exec(err)?.[1] ?? "";
}
