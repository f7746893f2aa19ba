/** Writes shell scripts that stand in for credential plugins. @module */

/** Creates an executable `name` in a new temporary folder. In the script, `$DIR` is that folder. */
export async function standInProgram(
  name: string,
  script: string,
): Promise<{ dir: string; path: string } & AsyncDisposable> {
  const dir = await Deno.makeTempDir();
  const path = `${dir}/${name}`;
  await Deno.writeTextFile(path, `#!/bin/sh\nDIR='${dir}'\n${script}\n`, { mode: 0o755 });
  return { dir, path, [Symbol.asyncDispose]: () => Deno.remove(dir, { recursive: true }) };
}
