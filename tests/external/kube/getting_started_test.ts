/** Runs every shell block of docs/tutorial/first-release.md in a copy of the checkout, against a real control plane. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cp } from "node:fs/promises";
import { dirname, join } from "node:path";
import process from "node:process";
import { findFiles, ROOT } from "../../../scripts/repository.ts";
import { quote } from "../../guides/harness/shell.ts";
import { withTempDir } from "../../support/apiserver/server.ts";
import { eventually } from "../../support/base/mod.ts";
import { codeBlocks, readPage } from "../../support/docs/markdown.ts";
import { kubectl } from "./binaries.ts";
import { realCluster } from "./suite.ts";

Deno.test("the getting-started guide works as written and prints the documented results", () =>
  withTempDir(async (cwd) => {
    await using cluster = await realCluster();
    for (const file of findFiles(/./)) await cp(join(ROOT, file), join(cwd, file));
    // The suite's image replaces nginx, so that a real kubelet needs no registry.
    const page = readPage("docs/tutorial/first-release.md").replaceAll("nginx:", "img:")
      // Without a network, npx would wait for its registry in each command. `test:machine` runs it.
      .replace(/npx -y deno@[\d.]+/g, quote(Deno.execPath()));
    const [firstTerminal, ...secondTerminal] = codeBlocks(page, "sh");
    const env = {
      ...process.env,
      KUBECONFIG: cluster.kubeconfig,
      PATH: `${dirname(await kubectl())}:${process.env["PATH"]}`,
    };

    // The server gets its own process group, so that it can be interrupted as if by Ctrl-C.
    const server = spawn("bash", ["-ec", firstTerminal!], { cwd, env, detached: true });
    const closed = once(server, "close");
    let log = "";
    for (const stream of [server.stdout, server.stderr]) stream.on("data", (chunk) => log += chunk);
    try {
      await eventually(() => (assert.match(log, /"kubeconfig":/), true), { timeout: 120_000, on: "the ready line" });
      const result = await new Deno.Command("bash", { args: ["-exc", secondTerminal.join("\n")], cwd, env }).output();
      const [stdout, stderr] = [result.stdout, result.stderr].map((bytes) => new TextDecoder().decode(bytes));
      assert.equal(result.code, 0, `${stdout}\n${stderr}`);
      const normalize = (text: string) => text.replace(/[0-9a-f]{7,}…?|\b\d+s\b/g, "*").replace(/\s+/g, " ").trim();
      for (const expected of codeBlocks(page, "text")) {
        assert.ok(normalize(stdout!).includes(normalize(expected)), `missing:\n${expected}\noutput:\n${stdout}`);
      }
    } finally {
      if (server.exitCode === null) process.kill(-server.pid!, "SIGINT");
      await closed;
    }
  }));
