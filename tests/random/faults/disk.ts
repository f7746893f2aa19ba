/** Provides a small file system for the server's data directory, to simulate a full disk. @module */
import { join } from "node:path";

/** A temporary directory that is backed by a size-limited tmpfs if one can be mounted. */
export class SmallDisk {
  private constructor(readonly folder: string, readonly mounted: boolean) {}

  /** Mounts a tmpfs, which requires root. Otherwise the result is a plain directory that must not be filled. */
  static async make(megabytes: number): Promise<SmallDisk> {
    const folder = await Deno.makeTempDir({ prefix: "convoy-faults-" });
    const { success } = await new Deno.Command("mount", {
      args: ["-t", "tmpfs", "-o", `size=${megabytes}m,mode=0700`, "tmpfs", folder],
      stdout: "null",
      stderr: "null",
    }).output().catch(() => ({ success: false }));
    return new SmallDisk(folder, success);
  }

  /** Consumes all free space with a filler file. */
  fill(): void {
    const file = Deno.openSync(join(this.folder, "filler"), { create: true, write: true, append: true });
    try {
      for (const size of [65536, 4096, 512, 1]) {
        const chunk = new Uint8Array(size);
        for (;;) if (file.writeSync(chunk) < size) break;
      }
    } catch {
      // The write fails once the disk is full, as intended.
    } finally {
      file.close();
    }
  }

  /** Deletes the filler file. */
  async free(): Promise<void> {
    await Deno.remove(join(this.folder, "filler")).catch(() => {});
  }

  async remove(): Promise<void> {
    if (this.mounted) await new Deno.Command("umount", { args: ["-l", this.folder] }).output();
    await Deno.remove(this.folder, { recursive: true });
  }
}
