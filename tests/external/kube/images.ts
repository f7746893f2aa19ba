/**
 * The images that scenarios may run. Each needs a tag other than `latest`, or the kubelet would try to pull it.
 * @module
 */
import { join } from "node:path";
import { buildBusyboxImage } from "../../support/node/busybox_image.ts";
import type { TestNode } from "../../support/node/local_node.ts";

const IMAGES = {
  // Runs until it is stopped. Without the trap, PID 1 would ignore SIGTERM for the whole grace period.
  img: { tags: ["1", "2", "3", "4", "9", "1.27", "1.28"], script: "trap 'exit 0' TERM; sleep 999999999 & wait" },
  // Succeeds at once.
  job: { tags: ["1", "2"], script: "true" },
};

/** Builds the images and loads them into the node. */
export async function loadWorkloadImages(node: TestNode): Promise<void> {
  const dir = await Deno.makeTempDir({ prefix: "convoy-images-" });
  try {
    for (const [name, { tags, script }] of Object.entries(IMAGES)) {
      const archive = join(dir, `${name}.tar`);
      const [image, ...aliases] = tags.map((tag) => `docker.io/library/${name}:${tag}`);
      await buildBusyboxImage(image!, archive, { aliases, command: ["/bin/sh", "-c", script] });
      await node.loadImage(archive);
    }
  } finally {
    await Deno.remove(dir, { recursive: true });
  }
}
