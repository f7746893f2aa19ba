/** `deno task site`: builds the manual with VitePress in `dist/site`, and serves it. Only this task installs VitePress. @module */
import { cp, rm } from "node:fs/promises";
import { join } from "node:path";
import { convoyCommand } from "../cli/common/self.ts";
import { run } from "./build/run.ts";
import { createCommand, integerAtLeast } from "./command.ts";
import { ROOT } from "./repository.ts";

const { build, port, base } = createCommand(
  "site",
  "Build the searchable manual in dist/site, and serve it. Needs npm.",
)
  .option("--build", "exit after the build")
  .option("--port <N>", "port on 127.0.0.1", integerAtLeast(1), 4173)
  .option("--base <PATH>", "path under which the site is served, with a slash at both ends", "/")
  .parse(Deno.args, { from: "user" })
  .opts<{ build?: boolean; port: number; base: string }>();

const dir = join(ROOT, "dist/site-source");
const output = join(ROOT, "dist/site");
const FILES = {
  docs: "docs",
  "CONTRIBUTING.md": "CONTRIBUTING.md",
  "SECURITY.md": "SECURITY.md",
  "scripts/site/package.json": "package.json",
  "scripts/site/package-lock.json": "package-lock.json",
  "scripts/site/config.js": ".vitepress/config.js",
  "scripts/site/theme.js": ".vitepress/theme/index.js",
  "scripts/site/theme.css": ".vitepress/theme/theme.css",
};

/** The reader has the site open, and may have no clone. */
function toHomePage(readme: string): string {
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: name } = Deno.env.toObject();
  return readme.replace(/ To search it, run\s+`[^`]+ task site`\./, "")
    .replace("a clone of Convoy's repository", (text) => name ? `[${text}](${server}/${name})` : text);
}

for (const folder of [dir, output]) await rm(folder, { recursive: true, force: true });
for (const [from, to] of Object.entries(FILES)) await cp(join(ROOT, from), join(dir, to), { recursive: true });
await Deno.writeTextFile(join(dir, "index.md"), toHomePage(await Deno.readTextFile(join(ROOT, "README.md"))));
await run(["npm", "ci", "--prefer-offline", "--ignore-scripts", "--no-audit"], dir);
await run([...convoyCommand(), "api", "schemas", "--output-dir", join(dir, "public/schemas")], ROOT);
await run(["npx", "vitepress", "build", "--base", base, "--outDir", output], dir);
console.log(`site: ${output}`);
if (!build) {
  const args = ["vite", "preview", "--host", "127.0.0.1", "--port", `${port}`, "--base", base, "--outDir", output];
  Deno.exitCode = (await new Deno.Command("npx", { args, cwd: dir }).spawn().status).code;
}
