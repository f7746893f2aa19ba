/** Builds small container images from this machine's programs. @module */
import { spawnSync } from "node:child_process";
import { dirname, join } from "node:path";
import { findProgram, run } from "./run.ts";

/**
 * Writes the archive of an image that contains BusyBox and sleeps by default.
 * @param programs Additional programs to install in /bin with their libraries, as paths by name.
 */
export async function buildBusyboxImage(
  image: string,
  archive: string,
  programs: Record<string, string> = {},
): Promise<void> {
  const work = await Deno.makeTempDir({ prefix: "convoy-image-" });
  const root = join(work, "root");
  const layout = join(work, "layout");
  const tagged = `${layout}:image`;
  async function copy(source: string, target: string): Promise<void> {
    await Deno.mkdir(dirname(join(root, target)), { recursive: true });
    await Deno.copyFile(source, join(root, target));
  }
  try {
    for (const [name, path] of Object.entries({ busybox: findProgram("busybox")!, ...programs })) {
      await copy(path, `bin/${name}`);
      const libraries = spawnSync("ldd", [path], { encoding: "utf8" }).stdout.match(/\/\S+(?= \(0x)/g) ?? [];
      for (const library of libraries) await copy(library, library);
    }
    for (const applet of (await run("busybox", ["--list"])).split("\n")) {
      if (applet !== "busybox") await Deno.symlink("busybox", join(root, "bin", applet));
    }
    await run("umoci", ["init", "--layout", layout]);
    await run("umoci", ["new", "--image", tagged]);
    await run("umoci", ["insert", "--rootless", "--image", tagged, root, "/"]);
    await run("umoci", ["config", "--image", tagged, "--config.cmd=/bin/sleep", "--config.cmd=999999999"]);
    await run("skopeo", ["copy", "--quiet", `oci:${tagged}`, `docker-archive:${archive}:${image}`]);
  } finally {
    await Deno.remove(work, { recursive: true });
  }
}
