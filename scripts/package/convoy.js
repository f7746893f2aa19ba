#!/usr/bin/env node
// The commands of the npm package for Windows, which has no shell for convoy.sh.
import { spawnSync } from "node:child_process";
import { createRequire } from "node:module";
import process from "node:process";

const { resolve } = createRequire(import.meta.url);
const flags = [
  "-A",
  "--quiet",
  "--v8-flags=--heap-growing-percent=25,--max-semi-space-size=4,--no-sparkplug,--no-allocation-site-pretenuring",
  "--no-config",
];
// The console sends Ctrl+C to both processes, and Deno decides on the exit code.
process.on("SIGINT", () => {});
const { status, error } = spawnSync(
  resolve("@deno/win32-x64/deno.exe"),
  ["run", ...flags, resolve("../../dist/lib/mod.js"), ...process.argv.slice(2)],
  { stdio: "inherit", env: { ...process.env, CONVOY_LAUNCHER: "convoy", DENO_NO_UPDATE_CHECK: "1" } },
);
if (error) console.error(`error: Cannot start Convoy: ${error.message}`);
process.exit(status ?? 1);
