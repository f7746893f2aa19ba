/**
 * Runs the README's two commands as a new user with an unusual setup would: in a lone copy of the tracked files, without
 * root, with empty caches, and with another time zone, locale, proxy, git and git configuration. Its git has the
 * defaults of Git 3. The commands are typed into an interactive zsh, in a folder with an unusual name.
 * @module
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { quoteForShell } from "../shared/base/format/mod.ts";
import { writeGit3Wrapper } from "../tests/support/git/git3.ts";
import { createCommand, integerAtLeast } from "./command.ts";
import { ROOT } from "./repository.ts";
import type { Counts } from "./test_process.ts";
import type { Environment } from "./test_suites.ts";

const PROGRAMS = ["git=2.56.0", "zsh=5.9"];
/** A URL encodes the space and the accent, and a stack trace contains every word. */
const CHECKOUT = "My Projects/café/layout/convoy";
/** Without its line editor and job control, zsh reads its standard input and leaves the terminal alone. */
const SHELL = ["zsh", "-f", "-i", "--no-zle", "--no-monitor", "--no-prompt-sp", "--no-prompt-cr"];
/** Root runs the commands with this ID, which has no entry in `/etc/passwd`. */
const USER_ID = 54321;
/** One line for each downloaded package would exceed this. */
const MAX_DOWNLOAD_LINES = 3;

/** Each setting breaks a program that runs git with the user's configuration. */
const HOME_FILES: Record<string, string> = {
  ".gitconfig": `[commit]
  gpgsign = true
[tag]
  gpgsign = true
[core]
  autocrlf = true
  hooksPath = ~/hooks
[init]
  defaultBranch = trunk
  defaultObjectFormat = sha256
  defaultRefFormat = reftable
[color]
  ui = always
[protocol "file"]
  allow = never
`,
  ".config/git/ignore": "*.yaml\n",
  "hooks/pre-commit": "#!/bin/sh\nexit 1\n",
};

function read(program: string, ...args: string[]): string {
  return execFileSync(program, args, { cwd: ROOT, encoding: "utf8" }).trim();
}

/** Creates the user's files, the copy of the tracked files, a new git and zsh. */
function createHome(home: string): void {
  for (const file of read("git", "ls-files", "-z").split("\0")) {
    if (file && existsSync(join(ROOT, file))) cpSync(join(ROOT, file), join(home, CHECKOUT, file));
  }
  for (const [path, text] of Object.entries(HOME_FILES)) {
    mkdirSync(dirname(join(home, path)), { recursive: true });
    writeFileSync(join(home, path), text, { mode: 0o755 });
  }
  writeGit3Wrapper(join(home, "bin"), join(home, "git/bin/git"));
  // This precedes the installation, whose files are hard links into micromamba's cache.
  if (Deno.uid() === 0) read("chown", "-R", `${USER_ID}:${USER_ID}`, home);
  read("micromamba", "create", "--yes", "--prefix", join(home, "git"), "--channel", "conda-forge", ...PROGRAMS);
}

function buildEnvironment(home: string, proxy: string): Environment {
  const registry = read("npm", "config", "get", "registry");
  // The downloads need this machine's certificates, and its real proxy if it has one.
  const network = Object.entries(Deno.env.toObject())
    .filter(([name]) => /^(SSL_CERT_|NODE_EXTRA_CA_CERTS$|DENO_CERT$|DENO_TLS_|(https?|no)_proxy$)/i.test(name));
  const hasProxy = network.some(([name]) => /^https_proxy$/i.test(name));
  return {
    ...hasProxy ? {} : { HTTP_PROXY: proxy, HTTPS_PROXY: proxy, NO_PROXY: new URL(registry).hostname },
    ...Object.fromEntries(network),
    NPM_CONFIG_REGISTRY: registry,
    HOME: home,
    PS1: "",
    PATH: `${join(home, "bin")}:${join(home, "git/bin")}:${Deno.env.get("PATH")}`,
    // It is 12:45 or 13:45 hours ahead of UTC.
    TZ: "Pacific/Chatham",
    // Turkish has its own rules for case, sorting and numbers.
    LANG: "tr_TR.UTF-8",
    KUBECONFIG: join(home, "missing"),
  };
}

/** Runs the README's command for a task, and prints its output. Returns whether it succeeded quietly. */
async function runReadmeTask(task: string, flags: string[], env: Environment): Promise<boolean> {
  const [command] = new RegExp(`^npx .* task -q ${task}\\b.*`, "m").exec(
    readFileSync(join(ROOT, "README.md"), "utf8"),
  )!;
  const asUser = Deno.uid() === 0 ? ["setpriv", `--reuid=${USER_ID}`, `--regid=${USER_ID}`, "--clear-groups"] : [];
  const [program, ...args] = [...asUser, ...SHELL];
  const child = spawn(program!, args, { cwd: join(env["HOME"]!, CHECKOUT), env, stdio: ["pipe", "inherit", "pipe"] });
  child.stdin.end(`${command} ${flags.map(quoteForShell).join(" ")}\n`);
  let errors = "";
  child.stderr.setEncoding("utf8").on("data", (text) => errors += text);
  const [code] = await once(child, "close");
  console.error(errors);
  const isQuiet = (errors.match(/Download/g) ?? []).length <= MAX_DOWNLOAD_LINES;
  if (!isQuiet) console.error(`${command} printed more than ${MAX_DOWNLOAD_LINES} lines about downloads`);
  return code === 0 && isQuiet;
}

async function testMachine(busy: number): Promise<Counts> {
  await using stack = new AsyncDisposableStack();
  const home = await Deno.makeTempDir({ prefix: "convoy-user-" });
  stack.defer(() => Deno.remove(home, { recursive: true }));
  createHome(home);
  const refuse = (): Response => new Response("This proxy forwards nothing", { status: 502 });
  const proxy = stack.use(Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, refuse));
  const env = buildEnvironment(home, `http://127.0.0.1:${proxy.addr.port}`);
  for (let i = 0; i < busy; i++) stack.use(new Deno.Command("yes", { stdout: "null" }).spawn());
  const demoPassed = await runReadmeTask("demo", ["--once"], env);
  const file = join(home, "counts.json");
  const testsPassed = await runReadmeTask("test", ["--counts-to", file], env);
  const counts: Counts = existsSync(file)
    ? JSON.parse(readFileSync(file, "utf8"))
    : { passed: 0, failed: 0, skipped: 0 };
  if (!testsPassed) counts.failed ||= 1;
  if (!demoPassed) console.log("demo FAILED");
  counts[demoPassed ? "passed" : "failed"]++;
  return counts;
}

const { busy, countsTo } = createCommand(
  "test:machine",
  "Run the README's demo and tests as a user with an unusual setup.",
)
  .option("--busy <N>", "number of processes that keep the machine busy", integerAtLeast(0), 2)
  .option("--counts-to <FILE>", "file that receives the counts of passed, failed and skipped tests as JSON")
  .parse(Deno.args, { from: "user" })
  .opts<{ busy: number; countsTo?: string }>();
const counts = await testMachine(busy);
if (countsTo) await Deno.writeTextFile(countsTo, JSON.stringify(counts));
console.log(`${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`);
Deno.exit(counts.failed === 0 ? 0 : 1);
