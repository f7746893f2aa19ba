/** Describes the third-party code in the bundle. @module */
import { readdirSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { VERSION } from "../../shared/base/version/mod.ts";
import { ROOT } from "../repository.ts";

interface NpmPackage {
  name: string;
  version: string;
  /** An SPDX expression. */
  license: string;
  /** The package's folder in Deno's cache, relative to the root. */
  folder: string;
}

const ENGINE_NOTICES = "shared/render/engines/gen/THIRD_PARTY_NOTICES.txt";

const readText = (...path: string[]): string => readFileSync(resolve(ROOT, ...path), "utf8");

/** Finds the npm packages in esbuild's output, where a comment with its path precedes each module. */
export function findBundledPackages(code: string): NpmPackage[] {
  const folders = new Set(code.match(/(?<=^\/\/ ).*\/npm\/\S+?\/[^/\s]+\/\d+\.\d+\.\d+[^/\s]*(?=\/)/gm));
  if (folders.size === 0) throw new Error("Cannot collect licenses: the output of deno bundle names no npm package");
  return [...folders].sort().map((folder) => {
    const { name, version, license } = JSON.parse(readText(folder, "package.json"));
    return { name, version, license, folder };
  });
}

/** Returns the licenses and notices of Deno, the npm packages and the engines. */
export function formatNotices(packages: readonly NpmPackage[]): string {
  const sections = packages.map(({ name, version, license, folder }) => {
    const files = readdirSync(resolve(ROOT, folder)).filter((file) => /licen[cs]e|notice|copying/i.test(file)).sort();
    return [`===== ${name} ${version} (${license})`, ...files.map((file) => readText(folder, file).trim())].join(
      "\n\n",
    );
  });
  const deno = `===== Deno ${Deno.version.deno} (MIT)\n\n${readText("scripts/build/deno_license.txt")}`;
  return ["Convoy runs on Deno and includes the npm packages below.", deno, ...sections, readText(ENGINE_NOTICES)].join(
    "\n\n",
  );
}

/** Returns a CycloneDX SBOM. Scanners cannot identify the packages inside a bundle or the compressed engines. */
export function formatSbom(packages: readonly NpmPackage[]): string {
  const component = (ecosystem: string, name: string, version: string) => {
    const purl = `pkg:${ecosystem}/${name.replace("@", "%40")}@${encodeURIComponent(version)}`;
    return { type: "library", name, version, purl };
  };
  const notices = readText(ENGINE_NOTICES);
  const goModules = new Map(
    notices.matchAll(/^(\S+) (v\d\S+) \(.+\)$/gm).map(([, name, version]) => [name!, version!]),
  );
  goModules.set("stdlib", /^Go runtime go(\S+)/m.exec(notices)![1]!);
  const components = [
    component("cargo", "deno", Deno.version.deno),
    ...packages.map(({ name, version, license }) => ({
      ...component("npm", name, version),
      licenses: [{ expression: license }],
    })),
    ...goModules.entries().map(([name, version]) => component("golang", name, version)),
  ];
  const metadata = { component: { type: "application", name: "convoy", version: VERSION } };
  return JSON.stringify({ bomFormat: "CycloneDX", specVersion: "1.5", version: 1, metadata, components }, null, 2);
}
