/** Builds Flux objects and imports them. @module */
import { runCommandLine } from "../../../cli/program.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { shareEngineWorker } from "../base/reuse_engines.ts";

interface Imported {
  objects: Unstructured[];
  report: string;
}

export function flux(group: string, kind: string, namespace: string, name: string, spec: object): Unstructured {
  return { apiVersion: `${group}.toolkit.fluxcd.io/v1`, kind, metadata: { name, namespace }, spec } as Unstructured;
}

/** Imports a file or folder for the Cluster `c1`. */
export async function importPath(path: string): Promise<Imported> {
  const out: string[] = [];
  const err: string[] = [];
  using _worker = shareEngineWorker();
  await runCommandLine(["import", "flux", "-f", path, "--cluster", "c1"], {
    print: (text) => void out.push(text),
    printError: (text) => void err.push(text),
    version: { convoy: "0", deno: "0", platform: "p" },
  });
  const objects = parseDocuments(out.join("\n")).map(({ value }) => value as unknown as Unstructured);
  return { objects, report: err.join("\n") };
}

/** Imports objects as `kubectl get` prints them. */
export async function importObjects(objects: readonly object[]): Promise<Imported> {
  const folder = await Deno.makeTempDir();
  try {
    await Deno.writeTextFile(`${folder}/all.yaml`, objects.map((object) => JSON.stringify(object)).join("\n---\n"));
    return await importPath(`${folder}/all.yaml`);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}
