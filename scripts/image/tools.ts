/** Runs the programs that build the image. @module */

/** A build failure whose message names the fix, so it is printed without a stack trace. */
export class ImageError extends Error {}

/** Returns a program's standard output. @throws ImageError if it is missing or exits with a code not in `codes`. */
export function runTool(program: string, args: string[], { cwd = ".", codes = [0] } = {}): string {
  // Make ldd list Debian's libraries, even if the host's environment variables or ld.so.conf point to others.
  const env = { LC_ALL: "C", LD_LIBRARY_PATH: `/lib/${Deno.build.arch}-linux-gnu`, LD_PRELOAD: "" };
  try {
    const { code, stdout, stderr } = new Deno.Command(program, { args, cwd, env }).outputSync();
    if (codes.includes(code)) return new TextDecoder().decode(stdout);
    throw new ImageError(`${program} ${args[0]} exited with code ${code}: ${new TextDecoder().decode(stderr).trim()}`);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    throw new ImageError(`${program} is not on PATH. Install it on Debian or Ubuntu, or build the Dockerfile instead`);
  }
}
