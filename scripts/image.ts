/** Builds the container image `dist/convoy-image.tar` from this machine's Debian packages, without a daemon. @module */
import { existsSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { Option } from "commander";
import { VERSION } from "../shared/base/version/mod.ts";
import { DIST } from "./build/bundle.ts";
import { createCommand, integerAtLeast } from "./command.ts";
import { writeArchive } from "./image/archive.ts";
import { IMAGE_NAME, imageLabels } from "./image/config.ts";
import { requirePackages } from "./image/debian_tree.ts";
import { assembleRootfs, type Contents, PACKAGES } from "./image/rootfs.ts";
import { ImageError, runTool } from "./image/tools.ts";
import { ROOT } from "./repository.ts";

const CACHE = join(DIST, "image-cache");

const options = createCommand("image", `Build dist/convoy-image.tar, tagged ${IMAGE_NAME}.`)
  .addOption(
    new Option("--contents <FORM>", "form of Convoy: Deno with the split bundle, or the binary, which is tested first")
      .choices(["bundle", "binary"]).default("bundle"),
  )
  .option("--skip-build", "use the existing output of deno task build")
  .option("--rootfs <folder>", "empty directory that receives the root file system; no archive is written")
  .option("--max-size <MB>", "limit for the compressed image, in MB", integerAtLeast(1), 90)
  .parse(Deno.args, { from: "user" })
  .opts<{ contents: Contents; skipBuild?: boolean; rootfs?: string; maxSize: number }>();
const { contents, skipBuild, rootfs, maxSize } = options;

function buildImage(): void {
  const work = Deno.makeTempDirSync({ dir: DIST, prefix: "image-" });
  try {
    const root = join(work, "rootfs");
    const output = join(DIST, "convoy-image.tar");
    assembleRootfs(root, DIST, CACHE, contents);
    // The revision is empty if the source is not a Git checkout.
    const revision = runTool("git", ["rev-parse", "--verify", "HEAD"], { cwd: ROOT, codes: [0, 128] }).trim();
    const archive = writeArchive(root, imageLabels(VERSION, revision), work, CACHE);
    const size = Deno.statSync(archive).size / 1e6;
    if (size >= maxSize) {
      throw new ImageError(`it is ${size.toFixed(1)} MB, and the limit is ${maxSize} MB. Inspect it with --rootfs`);
    }
    Deno.renameSync(archive, output);
    console.log(`image: ${output} (${size.toFixed(1)} MB): ${IMAGE_NAME}`);
  } finally {
    Deno.removeSync(work, { recursive: true });
  }
}

try {
  requirePackages(PACKAGES);
  if (!rootfs) runTool("umoci", ["--version"]);
  else if (existsSync(rootfs) && readdirSync(rootfs).length > 0) {
    throw new ImageError(`${rootfs} is not empty. Pass a new directory to --rootfs`);
  }
  Deno.mkdirSync(DIST, { recursive: true });
  const build = ["task", "--quiet", "build", contents === "binary" ? "--compile" : "--no-compile"];
  if (!skipBuild) console.log(runTool(Deno.execPath(), build, { cwd: ROOT }).trim());
  if (rootfs) assembleRootfs(resolve(rootfs), DIST, CACHE, contents);
  else buildImage();
} catch (error) {
  if (!(error instanceof ImageError)) throw error;
  console.error(`Cannot build the image: ${error.message}`);
  Deno.exit(1);
}
