/** `deno task test:kind`: runs the suites that need a cluster on kind. @module */
import { existsSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { Option } from "commander";
import { findProgram, kubernetesProgram, run } from "../tests/support/node/run.ts";
import { hasMicromamba } from "../tests/support/programs/conda.ts";
import { createCommand } from "./command.ts";
import { findFiles, ROOT } from "./repository.ts";
import { findServiceSuite, usesSuppliedCluster } from "./test_suites.ts";

interface Options {
  cluster?: string;
  image?: string;
  config?: string;
  logs?: string;
  suite?: string;
}

export interface Suite {
  /** Finds or installs the suite's programs. */
  prepare(): Promise<void>;
  /** It is followed by the files. */
  command: string[];
}

/** The Deployments that the suites use if the cluster has them. */
const ADD_ONS: { namespace: string; name: string }[] = [
  { namespace: "kube-system", name: "coredns" },
  { namespace: "local-path-storage", name: "local-path-provisioner" },
];

function task(name: string): string[] {
  return [Deno.execPath(), "task", "--quiet", "--config", join(ROOT, "deno.json"), name];
}

/** The imports are dynamic, so that a missing kind is reported before the suites' modules are loaded. */
const SUITES: Record<string, Suite> = {
  kube: {
    async prepare() {
      (await import("../tests/support/node/busybox_image.ts")).requireImageTools();
      await (await import("../tests/support/programs/install.ts")).installPrograms("kube-supplied");
    },
    command: task("test:kube"),
  },
  e2e: {
    prepare: async () => (await import("../tests/external/e2e/setup.ts")).prepareScenarios(),
    command: task("test:e2e"),
  },
};

/** Runs the task and returns its exit code. It changes this process's environment and working directory. */
export async function main(args: string[], suites: Record<string, Suite> = SUITES): Promise<number> {
  const program = createCommand(
    "test:kind",
    "Create a one-node kind cluster, run the tests that use a cluster on it, and delete it. Your kubeconfig is not used. " +
      "CONVOY_IMAGE_ARCHIVE names an archive of Convoy's image to test instead of building one.",
  )
    .addOption(
      new Option(
        "--cluster <NAME>",
        "existing kind cluster to use and keep; objects that anyone creates on it during the run may be deleted",
      ).conflicts(["image", "config"]),
    )
    .option("--image <IMAGE>", "node image for `kind create cluster`")
    .option("--config <FILE>", "configuration for `kind create cluster`")
    .option("--logs <DIR>", "directory that receives the cluster's logs at the end")
    .addOption(new Option("--suite <NAME>", "only suite to run").choices(Object.keys(suites)))
    .argument("[FILES...]", "test files or folders, relative to the root of the repository (default: all)")
    .parse(args, { from: "user" });
  const options = program.opts<Options>();
  // Relative paths start where the user ran the task.
  Deno.chdir(Deno.env.get("INIT_CWD") ?? ".");
  const archive = Deno.env.get("CONVOY_IMAGE_ARCHIVE");
  if (archive) Deno.env.set("CONVOY_IMAGE_ARCHIVE", resolve(archive));
  try {
    const selected = selectFiles(options.suite ? { [options.suite]: suites[options.suite]! } : suites, program.args);
    await checkRequirements(options);
    for (const suite of Object.values(selected)) await suite.prepare();
    return await runOnCluster(options, selected);
  } catch (error) {
    console.error(`Cannot test on kind: ${(error as Error).message}`);
    return 1;
  }
}

/** Returns the suites that have any of the named files, with these in their commands. */
function selectFiles(suites: Record<string, Suite>, named: readonly string[]): Record<string, Suite> {
  const usable = findFiles(/_test\.ts$/).filter((file) => {
    const suite = findServiceSuite(file) ?? "";
    return suite in suites && (suite !== "kube" || usesSuppliedCluster(file));
  });
  const files = named.length === 0 ? usable : named.flatMap((argument) => {
    const path = relative(ROOT, resolve(ROOT, argument));
    const found = usable.filter((file) => file === path || file.startsWith(`${path}/`));
    if (found.length === 0) throw new Error(`${argument} has no test of these suites that uses the cluster`);
    return found;
  });
  return Object.fromEntries(
    Object.entries(suites).flatMap(([name, suite]) => {
      const own = files.filter((file) => findServiceSuite(file) === name);
      return own.length > 0 ? [[name, { ...suite, command: [...suite.command, ...own] }]] : [];
    }),
  );
}

async function checkRequirements({ cluster, config }: Options): Promise<void> {
  const provider = Deno.env.get("KIND_EXPERIMENTAL_PROVIDER");
  const archive = Deno.env.get("CONVOY_IMAGE_ARCHIVE");
  const problems = [
    !findProgram("kind") && "kind is not on the PATH. Install it from https://kind.sigs.k8s.io",
    provider && !findProgram(provider) &&
    `KIND_EXPERIMENTAL_PROVIDER selects ${provider}, which is not on the PATH. Install it, or unset the variable`,
    !provider && !["docker", "podman", "nerdctl", "finch"].some(findProgram) &&
    "kind needs a container engine, but none is on the PATH. Install docker, podman or nerdctl",
    !hasMicromamba && !findProgram("kubectl") && "kubectl is not on the PATH. Install it, or install micromamba",
    config && config !== "-" && !existsSync(config) && `--config names ${config}, which does not exist`,
    archive && !existsSync(archive) && `CONVOY_IMAGE_ARCHIVE names ${archive}, which does not exist`,
  ].filter(Boolean);
  if (problems.length > 0) throw new Error(problems.join("\n"));
  const clusters = await run("kind", ["get", "clusters"]).catch((error: Error) => {
    throw new Error(`${error.message.trim()}\nCheck that the container engine is running and that you may use it`);
  });
  if (cluster !== undefined && !clusters.split("\n").filter(Boolean).includes(cluster)) {
    throw new Error(`kind has no cluster "${cluster}". Its clusters: ${clusters.replaceAll("\n", ", ") || "none"}`);
  }
}

async function runOnCluster(options: Options, suites: Record<string, Suite>): Promise<number> {
  // With a unique name, the deletion cannot affect another cluster.
  const name = options.cluster ?? `convoy-${crypto.randomUUID().slice(0, 8)}`;
  const kind = (...args: string[]): string[] => ["kind", ...args, "--name", name];
  const interruption = new AbortController();
  const { signal } = interruption;
  for (const each of ["SIGINT", "SIGTERM", "SIGHUP"] as const) Deno.addSignalListener(each, () => interruption.abort());
  const dir = await Deno.makeTempDir({ prefix: "convoy-kind-" });
  // kind writes to this file instead of the user's, and the suites read it.
  Deno.env.set("KUBECONFIG", join(dir, "kubeconfig"));
  Deno.env.delete("CONVOY_LOAD_IMAGE");
  const failures: string[] = [];
  async function attempt(command: string[], signal?: AbortSignal, label = command.join(" ")): Promise<boolean> {
    const success = await runCommand(command, signal);
    if (!success && !signal?.aborted) failures.push(label);
    return success;
  }
  try {
    const flags = (["image", "config"] as const).flatMap((flag) => options[flag] ? [`--${flag}`, options[flag]] : []);
    // --retain keeps a node that fails to start, so that its logs can be exported.
    const create = kind("create", "cluster", "--wait", "5m", "--retain", ...flags);
    if (await attempt(options.cluster ? kind("export", "kubeconfig") : create, signal)) {
      const nodes = (await run("kind", ["get", "nodes", "--name", name])).split("\n");
      if (nodes.length > 1) throw new Error(`the suites need a cluster with one node, but ${name} has ${nodes.length}`);
      await waitForCluster(signal);
      for (const [suite, { command }] of Object.entries(suites)) await attempt(command, signal, `test:${suite}`);
    }
  } finally {
    // Incomplete logs do not fail the run.
    if (options.logs) await runCommand(kind("export", "logs", options.logs));
    if (!options.cluster) await attempt(kind("delete", "cluster"));
    await Deno.remove(dir, { recursive: true });
  }
  for (const failure of failures) console.error(`Failed: ${failure}`);
  if (signal.aborted) return 130;
  if (failures.length > 0) return 1;
  console.log(`Passed on kind: ${Object.keys(suites).map((suite) => `test:${suite}`).join(", ")}`);
  return 0;
}

/**
 * Waits for the node and its add-ons. kind only warns when `--wait` expires, and it waits for no add-on.
 * @throws Error after printing the conditions and events of the object that is not ready
 */
async function waitForCluster(signal: AbortSignal): Promise<void> {
  const kubectl = await kubernetesProgram("kubectl");
  async function requireReady(subject: string, wait: string, describe: string): Promise<void> {
    if (await runCommand([kubectl, ...wait.split(" ")], signal) || signal.aborted) return;
    await runCommand([kubectl, ...describe.split(" ")], signal);
    throw new Error(`${subject} is not ready. See the conditions and events above, or pass --logs DIR for the logs`);
  }
  await requireReady("the node", "wait nodes --all --for=condition=Ready --timeout=1m", "describe nodes");
  if (signal.aborted) return;
  const format = String.raw`jsonpath={range .items[*]}{.metadata.namespace}/{.metadata.name}{"\n"}{end}`;
  const installed = (await run(kubectl, ["get", "deployments", "-A", "-o", format])).split("\n");
  for (const { namespace, name } of ADD_ONS) {
    if (!installed.includes(`${namespace}/${name}`)) continue;
    const wait = `rollout status deployment/${name} -n ${namespace} --timeout=5m`;
    await requireReady(`Deployment ${namespace}/${name}`, wait, `describe pods -n ${namespace} ${name}`);
  }
}

/** Runs a command in its own process group, which only `signal` ends. A second Ctrl-C thus cannot stop the deletion. */
async function runCommand([program, ...args]: string[], signal?: AbortSignal): Promise<boolean> {
  if (signal?.aborted) return false;
  const child = new Deno.Command(program!, { args, detached: true }).spawn();
  const stop = (): void => {
    try {
      Deno.kill(-child.pid, "SIGTERM");
    } catch { /* The processes have already exited. */ }
  };
  signal?.addEventListener("abort", stop);
  const { success } = await child.status;
  signal?.removeEventListener("abort", stop);
  return success;
}

if (import.meta.main) Deno.exit(await main(Deno.args));
