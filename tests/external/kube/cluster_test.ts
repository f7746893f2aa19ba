import assert from "node:assert/strict";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { main } from "../../../scripts/cluster.ts";
import { createKubeClient, kubeconfigFileTransport } from "../../../shared/kube/client/mod.ts";
import { kubernetesVersion } from "./binaries.ts";
import { clusterStatus } from "./cluster.ts";
import { readState } from "./control_plane.ts";
import { isRunning } from "./processes.ts";
import { ownControlPlane } from "./suite.ts";

/** Runs `deno task cluster` in a child process. */
async function runClusterTask(...args: string[]): Promise<{ code: number; out: string; err: string }> {
  const script = fileURLToPath(new URL("../../../scripts/cluster.ts", import.meta.url));
  const output = await new Deno.Command(Deno.execPath(), { args: ["run", "-A", "--quiet", script, ...args] }).output();
  const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes).trim();
  return { code: output.code, out: text(output.stdout), err: text(output.stderr) };
}

ownControlPlane.test("deno task cluster: up is persistent and idempotent and replaces a broken control plane, and down removes it", async () => {
  const parent = await Deno.makeTempDir();
  const dir = join(parent, "kept");
  try {
    assert.equal((await runClusterTask("status", "--dir", dir)).code, 3);
    assert.deepEqual(await runClusterTask("down", "--dir", dir), {
      code: 0,
      out: "",
      err: "The control plane was down already.",
    });
    const up = await runClusterTask("up", "--dir", dir);
    assert.deepEqual([up.code, up.out], [0, join(dir, "kubeconfig")], up.err);

    const transport = await kubeconfigFileTransport(up.out);
    const client = createKubeClient(transport);
    const response = await transport.request({ method: "GET", path: "/version", headers: {} });
    const versions = { oldest: "v1.30.3", prebuilt: "v1.34.3", newest: "v1.37.2" };
    assert.equal(JSON.parse(await response.text()).gitVersion, versions[kubernetesVersion()]);
    client.close();

    const first = await readState(dir);
    assert.equal((await runClusterTask("up", "--dir", dir)).out, up.out);
    assert.deepEqual((await readState(dir))!.programs, first!.programs, "the second up starts nothing");
    assert.equal((await runClusterTask("status", "--dir", dir)).code, 0);
    assert.match((await runClusterTask("kubeconfig", "--raw", "--dir", dir)).out, /^apiVersion: v1\nkind: Config\n/);

    // Killing etcd leaves a stale process ID in the state file, as a reboot would.
    Deno.kill(first!.programs.find((p) => p.name === "etcd")!.pid, "SIGKILL");
    while ((await clusterStatus(dir)).is === "up") await new Promise((resolve) => setTimeout(resolve, 20));
    assert.equal((await runClusterTask("status", "--dir", dir)).code, 4);
    assert.equal((await runClusterTask("kubeconfig", "--dir", dir)).code, 4);
    assert.equal((await runClusterTask("up", "--dir", dir)).code, 0);
    assert.equal((await runClusterTask("status", "--dir", dir)).code, 0);

    const second = await readState(dir);
    assert.equal((await runClusterTask("down", "--dir", dir)).code, 0);
    for (const program of [...first!.programs, ...second!.programs]) assert.equal(await isRunning(program, dir), false);
    await assert.rejects(Deno.stat(dir), Deno.errors.NotFound);
  } finally {
    await runClusterTask("down", "--dir", dir);
    await Deno.remove(parent, { recursive: true });
  }
});

Deno.test("deno task cluster: down does not kill an unrelated process that reuses a recorded process ID", async () => {
  const parent = await Deno.makeTempDir();
  const dir = join(parent, "stale");
  try {
    await Deno.mkdir(dir);
    // The test process does not belong to the control plane, so it must survive.
    const state = { url: "", token: "", etcdUrl: "", programs: [{ name: "etcd", pid: Deno.pid }], ready: true };
    await Deno.writeTextFile(join(dir, "cluster.json"), JSON.stringify(state));
    assert.equal((await runClusterTask("status", "--dir", dir)).code, 4);
    assert.equal((await runClusterTask("down", "--dir", dir)).code, 0);
    await assert.rejects(Deno.stat(dir), Deno.errors.NotFound);
  } finally {
    await Deno.remove(parent, { recursive: true });
  }
});

Deno.test("deno task cluster: preserves a directory with unrelated files, exits with 2 on usage errors and 0 on --help", async () => {
  const dir = await Deno.makeTempDir();
  try {
    await Deno.writeTextFile(join(dir, "mine"), "");
    const errors: string[] = [];
    for (const command of ["up", "down"]) {
      assert.equal(await main([command, "--dir", dir], () => {}, (line) => errors.push(line)), 1);
    }
    assert.match(errors.join("\n"), /contains files that do not belong to a control plane/);
    assert.equal((await Deno.stat(join(dir, "mine"))).isFile, true);
    const help: string[] = [];
    assert.equal(await main(["--help"], (line) => help.push(line), () => {}), 0);
    assert.match(help.join(), /deno task cluster COMMAND/);
    for (const args of [[], ["restart"], ["up", "--raw"], ["up", "--port", "1"], ["constructor"]]) {
      assert.equal(await main(args, () => {}, () => {}), 2, args.join(" "));
    }
  } finally {
    await Deno.remove(dir, { recursive: true });
    await Deno.remove(`${dir}.lock`).catch(() => {});
  }
});
