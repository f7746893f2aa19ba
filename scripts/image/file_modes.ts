/** Sets the file modes of the image. @module */
import { readdirSync } from "node:fs";
import { join } from "node:path";

/**
 * Gives mode 755 to folders, ELF files and scripts, and 644 to other files. The modes of the build machine are ignored,
 * because they vary: on GitHub's runners, everything in /usr/share has mode 777.
 */
export function setFileModes(folder: string): void {
  Deno.chmodSync(folder, 0o755);
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) setFileModes(path);
    else if (entry.isFile()) Deno.chmodSync(path, isProgram(path) ? 0o755 : 0o644);
  }
}

function isProgram(path: string): boolean {
  using file = Deno.openSync(path);
  const start = new Uint8Array(4);
  file.readSync(start);
  return ["\x7fELF", "#!/"].some((magic) => String.fromCharCode(...start).startsWith(magic));
}
