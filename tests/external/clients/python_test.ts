/**
 * Tests Convoy's API server with the Python client, pinned by hash. Each check of the Python program becomes a test.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { cacheDir } from "../kube/binaries.ts";
import { canRun, run, startTarget } from "./target.ts";

const CHECKS = [
  "dynamic client: create, list, merge patch, update conflict, delete",
  "dynamic client: server-side apply",
  "watch delivers events in order",
  "CustomObjectsApi",
  "CoreV1Api: conflicts",
];

interface Line {
  check: string;
  ok: boolean;
  error?: string;
}

const FOLDER = join(dirname(fileURLToPath(import.meta.url)), "python");

/** Returns the reason to skip the tests, if any. The wheels are pinned for one Python version and platform. */
async function findSkipReason(): Promise<string | undefined> {
  if (!await canRun("python3", "--version")) return "no python3 on PATH";
  if (!await canRun("python3", "-c", "import ensurepip, venv")) return "python3 has no venv";
  const script = "import platform as p; print(p.python_implementation(), *p.python_version_tuple()[:2], p.system(), " +
    "p.machine(), p.libc_ver()[0])";
  const { out } = await run("python3", ["-c", script], {});
  const expected = "CPython 3 11 Linux x86_64 glibc";
  return out.trim() === expected ? undefined : `the packages are pinned for "${expected}", this is "${out.trim()}"`;
}

const skipReason = await findSkipReason();
const available = skipReason === undefined;
let lines: Line[] = [];

/** Installs the client in a cached virtual environment, keyed by its requirements, and returns the interpreter path. */
async function installClient(): Promise<string> {
  const requirements = join(FOLDER, "requirements.txt");
  const hash = createHash("sha256").update(await Deno.readFile(requirements)).digest("hex").slice(0, 16);
  const venv = join(cacheDir(), `python-${hash}`);
  const done = join(venv, "installed");
  if (!await Deno.stat(done).then(() => true, () => false)) {
    for (
      const [program, ...args] of [
        ["python3", "-m", "venv", "--clear", venv],
        [join(venv, "bin", "pip"), "install", "-q", "--require-hashes", "--no-deps", "-r", requirements],
      ] as [string, ...string[]][]
    ) {
      const { code, err } = await run(program, args, {});
      if (code !== 0) throw new Error(`Cannot install the Python client: ${err.slice(-2000)}`);
    }
    await Deno.writeTextFile(done, "");
  }
  return join(venv, "bin", "python");
}

Deno.test.beforeAll(async () => {
  if (!available) return;
  const program = await installClient();
  const target = await startTarget();
  try {
    const { code, out, err } = await run(program, [join(FOLDER, "checks.py")], { KUBECONFIG: target.kubeconfig });
    assert.equal(code, 0, err);
    lines = out.trim().split("\n").map((line) => JSON.parse(line));
  } finally {
    await target.stop();
  }
});

for (const name of CHECKS) {
  Deno.test({
    name: `python: ${name}${available ? "" : ` (skipped: ${skipReason})`}`,
    ignore: !available,
    fn() {
      const line = lines.find((l) => l.check === name);
      assert.ok(line, "the Python program did not run this check");
      assert.ok(line.ok, line.error);
    },
  });
}

Deno.test({
  name: `python: every check of the program is a test${available ? "" : ` (skipped: ${skipReason})`}`,
  ignore: !available,
  fn: () => assert.deepEqual(lines.map((l) => l.check), CHECKS),
});
