/** Asks the user before a disruptive action. @module */

/** Shows a yes-or-no question. Anything but yes, including the end of input, is no. */
export type Confirm = (question: string) => Promise<boolean>;

/** Returns undefined unless a person is at a terminal. CI jobs often have a terminal that receives no input. */
export function createConfirm(): Confirm | undefined {
  const isTerminal = [Deno.stdin, Deno.stdout, Deno.stderr].every((stream) => stream.isTerminal());
  if (!isTerminal || !["", "0", "false"].includes(Deno.env.get("CI") ?? "")) return undefined;
  return async (question) => {
    await Deno.stderr.write(new TextEncoder().encode(`${question} [y/N] `));
    const line = new Uint8Array(4096);
    const length = await Deno.stdin.read(line) ?? 0;
    return /^y(es)?$/i.test(new TextDecoder().decode(line.subarray(0, length)).trim());
  };
}
