/** Packs a root file system as an image archive. @module */
import { createHash } from "node:crypto";
import { cpSync, existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { DATA_DIR, ENTRYPOINT, ENVIRONMENT, IMAGE_NAME, USER_ID } from "./config.ts";
import { runTool } from "./tools.ts";

const TAR_FLAGS = ["--create", "--sort=name", "--mtime=@0", "--owner=0", "--group=0", "--numeric-owner"];
/** The paths that change with Convoy's source. They form the second layer. */
const CONVOY_PATHS = ["./usr/lib/convoy", "./usr/local/bin/convoy", "./usr/share/doc/convoy"];

/** Writes the compressed image in the temporary directory `work` and returns the path of the archive. */
export function writeArchive(root: string, labels: Record<string, string>, work: string, cache: string): string {
  const layout = join(work, "layout");
  const layer = join(work, "layer.tar");
  const archive = join(work, "image.tar");
  const image = `--image=${layout}:dev`;
  const paths = CONVOY_PATHS.filter((path) => existsSync(join(root, path)));
  runTool("tar", [...TAR_FLAGS, "--file", layer, ...paths.map((path) => `--exclude=${path}`), "."], { cwd: root });
  cpSync(ensureBaseLayout(layer, join(cache, "base")), layout, { recursive: true });
  runTool("tar", [...TAR_FLAGS, "--file", layer, ...paths], { cwd: root });
  runTool("umoci", ["raw", "add-layer", image, layer]);
  runTool("umoci", [
    "config",
    image,
    `--created=${new Date().toISOString()}`,
    `--config.user=${USER_ID}:${USER_ID}`,
    `--config.workingdir=${DATA_DIR}`,
    ...ENTRYPOINT.map((argument) => `--config.entrypoint=${argument}`),
    ...Object.entries(ENVIRONMENT).map(([name, value]) => `--config.env=${name}=${value}`),
    ...Object.entries(labels).map(([name, value]) => `--config.label=${name}=${value}`),
  ]);
  runTool("umoci", ["gc", "--layout", layout]);
  nameImage(layout);
  runTool("tar", [...TAR_FLAGS, "--file", archive, "manifest.json", "index.json", "oci-layout", "blobs"], {
    cwd: layout,
  });
  return archive;
}

/** Returns an OCI layout with `layer`. The latest one is cached, because compression is the slowest step. */
function ensureBaseLayout(layer: string, cache: string): string {
  const layout = join(cache, createHash("sha256").update(Deno.readFileSync(layer)).digest("hex"));
  if (existsSync(layout)) return layout;
  const partial = `${layout}.partial`;
  rmSync(cache, { recursive: true, force: true });
  runTool("umoci", ["init", "--layout", partial]);
  runTool("umoci", ["new", `--image=${partial}:dev`]);
  runTool("umoci", ["raw", "add-layer", `--image=${partial}:dev`, layer]);
  Deno.renameSync(partial, layout);
  return layout;
}

/**
 * Records the image's name as `docker save` does, so that the result is both an OCI archive and a Docker archive.
 * Converting it with skopeo would decompress the layers.
 */
function nameImage(layout: string): void {
  const read = (path: string) => JSON.parse(Deno.readTextFileSync(join(layout, path)));
  const write = (path: string, value: unknown) => Deno.writeTextFileSync(join(layout, path), JSON.stringify(value));
  const blobPath = ({ digest }: { digest: string }): string => `blobs/${digest.replace(":", "/")}`;
  const index = read("index.json");
  const { config, layers } = read(blobPath(index.manifests[0]));
  index.manifests[0].annotations["io.containerd.image.name"] = IMAGE_NAME;
  write("index.json", index);
  write("manifest.json", [{ Config: blobPath(config), RepoTags: [IMAGE_NAME], Layers: layers.map(blobPath) }]);
}
