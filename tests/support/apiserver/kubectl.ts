/** Runs kubectl as different users against a fresh API server. @module */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type RunningApiServer, startApiServer, type StartApiServerOptions } from "../../../apiserver/mod.ts";
import { kubectl as kubectlPath } from "../../external/kube/binaries.ts";

export interface KubectlResult {
  code: number;
  out: string;
  err: string;
}

/** Runs kubectl with the named kubeconfig. A string of arguments is split at spaces. */
export type Kubectl = (args: string | string[], input?: unknown, kubeconfig?: string) => Promise<KubectlResult>;

/** Starts a server and writes the kubeconfigs `admin` (system:masters) and `ann` (no groups). */
export async function withAccessServer(
  options: StartApiServerOptions,
  run: (kubectl: Kubectl, server: RunningApiServer, folder: string) => Promise<void>,
): Promise<void> {
  const program = await kubectlPath();
  const folder = await Deno.makeTempDir({ prefix: "convoy-access-" });
  const server = await startApiServer({ storage: `sqlite:${folder}/convoy.db`, dataDir: folder, ...options });
  try {
    await server.writeKubeconfig(join(folder, "admin"), { user: "root", groups: ["system:masters"] });
    await server.writeKubeconfig(join(folder, "ann"), { user: "ann", groups: [] });
    await run(createKubectl(program, folder), server, folder);
  } finally {
    await server.close();
    await Deno.remove(folder, { recursive: true });
  }
}

/** Creates a kubectl runner that resolves kubeconfig names relative to `folder`. */
export function createKubectl(program: string, folder: string): Kubectl {
  return async (args, input, kubeconfig = "admin") => {
    const child = new Deno.Command(program, {
      args: typeof args === "string" ? args.split(" ") : args,
      env: {
        KUBECONFIG: kubeconfig.includes("/") ? kubeconfig : join(folder, kubeconfig),
        HOME: folder,
        KUBECACHEDIR: join(folder, "cache"),
      },
      stdin: input === undefined ? "null" : "piped",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    if (input !== undefined) {
      const writer = child.stdin.getWriter();
      await writer.write(new TextEncoder().encode(typeof input === "string" ? input : JSON.stringify(input)));
      await writer.close();
    }
    const { code, stdout, stderr } = await child.output();
    return { code, out: new TextDecoder().decode(stdout), err: new TextDecoder().decode(stderr) };
  };
}

/** Asserts that kubectl succeeded and returns its standard output. */
export function expectOk(result: KubectlResult): string {
  assert.equal(result.code, 0, result.err + result.out);
  return result.out;
}
