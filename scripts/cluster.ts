/** `deno task cluster`: manages a local Kubernetes control plane for manual testing. @module */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { clusterDown, clusterStatus, clusterUp, defaultDir } from "../tests/external/kube/cluster.ts";

const HELP =
  `Manage a local Kubernetes control plane: etcd, kube-apiserver, kube-controller-manager, kube-scheduler, and
kwok in place of kubelets. It listens on free loopback ports and runs until you stop it with "down".

Usage: deno task cluster COMMAND [--dir DIR]

  up           start the control plane if needed and print the path of its kubeconfig
  down         stop the control plane and delete its directory
  kubeconfig   print the kubeconfig path, or with --raw its contents, including credentials
  status       report whether the control plane is running

  --dir DIR    directory for the control plane's data and logs (default: ${defaultDir()})

On first use, Kubernetes is installed with micromamba, and etcd and kwok are built with Go, which takes several minutes.
Without micromamba, or with CONVOY_KUBERNETES=newest, Kubernetes is built too.
Exit codes: 0 success, 1 error, 2 invalid usage, 3 not running, 4 broken (run "up" to recreate it).`;

/** Runs one command and returns its exit code. */
export async function main(
  args: readonly string[],
  out: (line: string) => void = console.log,
  err: (line: string) => void = console.error,
): Promise<number> {
  let values: { dir?: string; raw?: boolean; help?: boolean };
  let positionals: string[];
  try {
    ({ values, positionals } = parseArgs({
      args: [...args],
      options: {
        dir: { type: "string" },
        raw: { type: "boolean" },
        help: { type: "boolean", short: "h" },
      },
      allowPositionals: true,
    }));
  } catch (error) {
    err(`${(error as Error).message}\n\n${HELP}`);
    return 2;
  }
  const command = positionals[0];
  if (values.help) {
    out(HELP);
    return 0;
  }
  if (positionals.length !== 1 || !Object.hasOwn(COMMANDS, command!) || (values.raw && command !== "kubeconfig")) {
    err(HELP);
    return 2;
  }
  try {
    return await COMMANDS[command!]!(resolve(values.dir ?? defaultDir()), values.raw ?? false, out, err);
  } catch (error) {
    err((error as Error).message);
    return 1;
  }
}

type Command = (
  dir: string,
  raw: boolean,
  out: (line: string) => void,
  err: (line: string) => void,
) => Promise<number>;

const COMMANDS: Record<string, Command> = {
  async up(dir, _raw, out, err) {
    const { kubeconfig, started } = await clusterUp(dir);
    err(started ? "The control plane is up." : "The control plane was up already.");
    out(kubeconfig);
    return 0;
  },
  async down(dir, _raw, _out, err) {
    err(await clusterDown(dir) ? "The control plane is down." : "The control plane was down already.");
    return 0;
  },
  async kubeconfig(dir, raw, out, err) {
    const status = await clusterStatus(dir);
    if (status.is === "up") {
      out(raw ? (await Deno.readTextFile(status.kubeconfig)).trimEnd() : status.kubeconfig);
      return 0;
    }
    return await COMMANDS["status"]!(dir, raw, err, err);
  },
  async status(dir, _raw, out) {
    const status = await clusterStatus(dir);
    if (status.is === "up") {
      out(`up: ${status.url}, kubeconfig ${status.kubeconfig}`);
      return 0;
    }
    out(status.is === "down" ? `down (${dir})` : `broken: ${status.reason} (logs in ${dir})`);
    return status.is === "down" ? 3 : 4;
  },
};

if (import.meta.main) Deno.exit(await main(Deno.args));
