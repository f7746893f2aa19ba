/**
 * Starts the server for the third-party client tests. By default it is Convoy's API server in a child process, with
 * TLS, SQLite and RBAC. `CONVOY_CLIENTS_JUDGE=1` selects kube-apiserver with Convoy's CRDs as a reference server, to
 * verify the checks themselves.
 * @module
 */
import { join } from "node:path";
import { eventually } from "../../support/base/mod.ts";
import { pinnedProgram } from "../kube/binaries.ts";
import { startControlPlane } from "../kube/control_plane.ts";
import { bundledConvoy } from "../../support/programs/convoy.ts";

/** A server for the clients of one test file. */
export interface Target {
  /**
   * Path of an administrator's kubeconfig. It has a client certificate for Convoy and a token for the reference server.
   */
  kubeconfig: string;
  /** Path of a read-only user's kubeconfig. The reference server has none. */
  view: string | undefined;
  dir: string;
  /** Whether the server is Convoy's API server. */
  isConvoy: boolean;
  stop(): Promise<void>;
}

/** The exit code and the output of a program. */
export interface Outcome {
  code: number;
  out: string;
  err: string;
}

/** Runs a program and waits for it to exit. */
export async function run(
  program: string,
  args: string[],
  env: Record<string, string>,
  input?: string,
): Promise<Outcome> {
  const stdin = input === undefined ? "null" : "piped";
  const child = new Deno.Command(program, { args, env, stdin, stdout: "piped", stderr: "piped" }).spawn();
  if (input !== undefined) {
    const writer = child.stdin.getWriter();
    await writer.write(new TextEncoder().encode(input));
    await writer.close();
  }
  const { code, stdout, stderr } = await child.output();
  return { code, out: new TextDecoder().decode(stdout), err: new TextDecoder().decode(stderr) };
}

/** Reports whether a program is installed and exits successfully with the given arguments. */
export function canRun(program: string, ...args: string[]): Promise<boolean> {
  return new Deno.Command(program, { args, stdout: "null", stderr: "null" }).output()
    .then((o) => o.success, () => false);
}

/** Starts the server. `flags` are ignored for the reference server. */
export async function startTarget(flags: string[] = []): Promise<Target> {
  if (Deno.env.get("CONVOY_CLIENTS_JUDGE") === "1") return await startReferenceServer();
  const dir = await Deno.makeTempDir({ prefix: "convoy-clients-" });
  const [kubeconfig, view] = [join(dir, "kubeconfig"), join(dir, "view")];
  const [program, ...args] = await bundledConvoy();
  const child = new Deno.Command(program!, {
    args: [
      ...args,
      "run",
      "--role=apiserver",
      "--listen=127.0.0.1:0",
      `--storage=sqlite:${join(dir, "convoy.db")}`,
      `--data-dir=${dir}`,
      `--kubeconfig-out=${kubeconfig}`,
      `--issue=view=${view}`,
      "--metrics-listen=none",
      "--log-level=error",
      ...flags,
    ],
    stdout: "null",
    stderr: "null",
  }).spawn();
  const stop = async () => {
    try {
      child.kill("SIGTERM");
    } catch { /* The process has already exited. */ }
    await child.status;
    await Deno.remove(dir, { recursive: true });
  };
  try {
    const isWritten = (file: string) => Deno.stat(file).then((s) => s.size > 0, () => false);
    await eventually(async () => await isWritten(kubeconfig) && await isWritten(view), {
      timeout: 60_000,
      every: 50,
      on: "the API server's kubeconfigs",
    });
  } catch (error) {
    await stop();
    throw error;
  }
  return { kubeconfig, view, dir, isConvoy: true, stop };
}

async function startReferenceServer(): Promise<Target> {
  const plane = await startControlPlane();
  const [program, ...args] = await bundledConvoy();
  const crds = await run(program!, [...args, "api", "crds"], {});
  const kubectl = await pinnedProgram("kubectl");
  const env = { KUBECONFIG: plane.kubeconfig, HOME: plane.dir };
  for (const step of [["apply", "--server-side", "-f", "-"], ["wait", "--for=condition=Established", "crd", "--all"]]) {
    const { code, err } = await run(kubectl, step, env, step.includes("-") ? crds.out : undefined);
    if (code !== 0) throw new Error(`Cannot install the CRDs on the reference server: ${err}`);
  }
  return { kubeconfig: plane.kubeconfig, view: undefined, dir: plane.dir, isConvoy: false, stop: plane.stop };
}
