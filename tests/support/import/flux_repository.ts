// deno-lint-ignore-file no-explicit-any
/** Builds Flux objects and runs `convoy import flux` on them. @module */
import { Buffer } from "node:buffer";
import { join } from "node:path";
import { runCommandLine } from "../../../cli/program.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import { withTempDir } from "../apiserver/server.ts";
import { shareEngineWorker } from "../base/reuse_engines.ts";

export interface Result {
  code: number;
  out: string;
  err: string;
  objects: any[];
  /** The specs of the Releases by name. */
  releases: Record<string, any>;
}

export async function importFlux(...args: string[]): Promise<Result> {
  const out: string[] = [];
  const err: string[] = [];
  using _worker = shareEngineWorker();
  const code = await runCommandLine(["import", "flux", ...args], {
    print: (text) => void out.push(text),
    printError: (text) => void err.push(text),
    version: { convoy: "0", deno: "0", platform: "p" },
  });
  const objects = parseDocuments(out.join("\n")).map(({ value }) => value as any).filter(Boolean);
  const releases = objects.filter(({ kind }) => kind === "Release").map((o) => [o.metadata.name, o.spec]);
  return { code, out: out.join("\n"), err: err.join("\n"), objects, releases: Object.fromEntries(releases) };
}

/** Imports a folder. A list is written as one JSON document for each object. */
export async function importFiles(
  files: Record<string, string | Uint8Array | object[]>,
  ...args: string[]
): Promise<Result> {
  let result!: Result;
  await withTempDir(async (dir) => {
    for (const [name, content] of Object.entries(files)) {
      await Deno.mkdir(join(dir, name, ".."), { recursive: true });
      const data = Array.isArray(content) ? content.map((o) => JSON.stringify(o)).join("\n---\n") : content;
      await Deno.writeFile(join(dir, name), Buffer.from(data));
    }
    result = await importFlux("-f", dir, ...args);
  });
  return result;
}

export function flux(group: string, kind: string, name: string, spec: object, rest: any = {}): any {
  const metadata = { name, namespace: "flux-system", ...rest.metadata };
  return { apiVersion: `${group}.toolkit.fluxcd.io/v1`, kind, spec, ...rest, metadata };
}
export const GIT = flux("source", "GitRepository", "git", { url: "https://git.example.com/apps" });
export const CHARTS = flux("source", "HelmRepository", "charts", { url: "https://charts.example.com" });
export const kustomization = (name: string, spec: object = {}, rest?: object) =>
  flux("kustomize", "Kustomization", name, {
    path: `./${name}`,
    prune: true,
    sourceRef: { kind: "GitRepository", name: "git" },
    ...spec,
  }, rest);
export const helmRelease = (name: string, spec: object = {}, rest?: object) =>
  flux("helm", "HelmRelease", name, {
    chart: { spec: { chart: name, sourceRef: { kind: "HelmRepository", name: "charts" } } },
    ...spec,
  }, rest);
export const configMap = (name: string) => ({ apiVersion: "v1", kind: "ConfigMap", metadata: { name } });

export function kustomizeController(version: string, ...args: string[]): object {
  const containers = [{ name: "manager", image: `ghcr.io/fluxcd/kustomize-controller:${version}`, args }];
  const metadata = { namespace: "flux-system", name: "kustomize-controller" };
  return { apiVersion: "apps/v1", kind: "Deployment", metadata, spec: { template: { spec: { containers } } } };
}

export const SYNC = kustomization("flux-system", { path: "./clusters/prod" });

/** Returns the lines of the summary below the heading that starts with `title`. */
export function readSection({ err }: Result, title: string): string {
  return new RegExp(`^${title}.*:\\n((?: .*\\n)*)`, "m").exec(err.slice(err.indexOf("\nSummary")))?.[1] ?? "";
}
