/**
 * The text form of a run. Each line is a list of words. `app NAME TRAIT...` declares an application, and every other
 * line is an action with its arguments.
 * @module
 */

export type Script = readonly (readonly string[])[];

/** Lines end in a newline or a semicolon, and `#` starts a comment. */
export function parseScript(text: string): Script {
  return text.replace(/#.*/g, "").split(/[\n;]/).map((line) => line.split(/\s+/).filter(Boolean))
    .filter((words) => words.length > 0);
}

export function formatScript(script: Script): string {
  return script.map((words) => words.join(" ")).join("; ");
}
