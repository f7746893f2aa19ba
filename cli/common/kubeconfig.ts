/** Loads the user's kubeconfig files by kubectl's rules. @module */
import { existsSync } from "node:fs";
import { basename, delimiter, dirname, join, resolve } from "node:path";
import { isObject, type JsonObject, stringifyJson } from "../../shared/base/json/mod.ts";
import { listHomes } from "../../shared/base/paths/mod.ts";
import { describeReadError, readTextFile } from "../../shared/base/text/mod.ts";
import { parseKubeconfigDocument } from "../../shared/kube/client/mod.ts";
import { UsageError } from "./output.ts";
import { getItems } from "../../shared/base/json_fields/mod.ts";

/** A merged kubeconfig. It also serves as the options of `parseKubeconfig` and `kubeconfigTransport`. */
export interface LoadedKubeconfig {
  text: string;
  contexts: string[];
  label: string;
  allowExec: true;
  allowFiles: true;
  hasTerminal: boolean;
  findUserFile(name: string): string | undefined;
}

/** Returns `~/.kube/config` if it exists. */
export function homeKubeconfigFiles(): string[] {
  return listHomes().map((home) => join(home, ".kube", "config")).filter((file) => existsSync(file)).slice(0, 1);
}

/** Returns the existing files in `$KUBECONFIG`, or `~/.kube/config` if the variable is unset. */
export function kubectlKubeconfigFiles(): string[] {
  const list = Deno.env.get("KUBECONFIG");
  return list ? list.split(delimiter).filter((file) => existsSync(file)) : homeKubeconfigFiles();
}

/** Merges kubeconfig files. The first file that defines a name or the current context wins. */
export async function loadKubeconfig(files: readonly string[]): Promise<LoadedKubeconfig> {
  const configs = await Promise.all(files.map(readKubeconfig));
  const merge = (list: string) => configs.flatMap((config) => getItems(config, list));
  return {
    text: stringifyJson({
      "current-context": configs.map((config) => config["current-context"]).find(Boolean) ?? "",
      clusters: merge("clusters"),
      users: merge("users"),
      contexts: merge("contexts"),
    }),
    contexts: merge("contexts").map(({ name }) => String(name)),
    label: `the file${files.length === 1 ? "" : "s"} ${files.map((file) => `"${file}"`).join(", ")}`,
    allowExec: true,
    allowFiles: true,
    hasTerminal: Deno.stdin.isTerminal(),
    findUserFile: (name) => files.find((_, i) => getItems(configs[i]!, "users").some((user) => user.name === name)),
  };
}

/** Reads one file and makes its paths absolute, because they are relative to the file that contains them. */
async function readKubeconfig(file: string): Promise<JsonObject> {
  const text = await readTextFile(file).catch((error) => {
    throw new UsageError(`Cannot read the kubeconfig "${file}": ${describeReadError(error)}`);
  });
  const label = `the file "${file}"`;
  const config = parseKubeconfigDocument(text, { label, allowFiles: true }) ?? {};
  const invalid = (cause: string) => new Error(`Cannot use the kubeconfig in ${label}: ${cause}`);
  if (!isObject(config)) throw invalid("it is not a kubeconfig");
  if ((config.kind || "Config") !== "Config") throw invalid('it is not a kubeconfig, because its kind is not "Config"');
  const resolvePath = (parent: unknown, field: string): void => {
    if (isObject(parent) && parent[field]) parent[field] = resolve(dirname(file), String(parent[field]));
  };
  for (const { cluster } of getItems(config, "clusters")) resolvePath(cluster, "certificate-authority");
  for (const { user } of getItems(config, "users")) {
    for (const field of ["client-certificate", "client-key", "tokenFile"]) resolvePath(user, field);
    const exec = isObject(user) && user.exec;
    if (isObject(exec) && basename(String(exec.command)) !== String(exec.command)) resolvePath(exec, "command");
  }
  return config;
}
