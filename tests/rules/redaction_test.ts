/** Checks that the Release controller and the observer pass a target's errors through the redactor. */
import assert from "node:assert/strict";
import { type SourceFile, walkSource } from "./source_files.ts";

/** Uses that cannot store a value of a manifest, by a part of the line that uses it. */
const EXEMPT: Readonly<Record<string, string>> = {
  "Cannot apply spec.createNamespace": "the Namespace is made from the spec",
  "Cannot read ${title}": "a read sends no object",
  "Cannot read ${formatObjectRef(item)}": "a read sends no object",
  "cannot be deleted with its ReleaseSet": "the patch has only the parent's name and UID",
  "cannot get ${resource.plural}": "a read sends no object",
  "cannot ${verb} ${this.resource.plural}": "a read sends no object",
  "error: isHidden ?": "a preview is printed by the CLI for a user who can read the Render, and is not stored",
  "unreadable.push({ group: key.group": "a read sends no object, and the list is masked before it is returned",
  "? error.message : Promise.reject(error)": "the message is only searched for a conflict",
};
const LINES_OF_CONTEXT = 12;

/** Returns the lines that use the message of a StatusError other than to redact it or to match it. */
function findUnredacted({ path, text }: SourceFile): string[] {
  const lines = text.split("\n");
  return lines.flatMap((line, i) => {
    const rest = line.replace(
      /\b(mask|redact)\([\w.]+\)|isKubeMessage\([\w.]+|\.message\.(includes|startsWith)\(/g,
      "",
    );
    if (!/\b(error|e|cause)(\.status)?\.message\b|\$\{error\}|String\(error\)/.test(rest)) return [];
    const context = lines.slice(Math.max(0, i - LINES_OF_CONTEXT), i + 1);
    const narrowing = context.findLast((other) => /instanceof \w+Error|: StatusError/.test(other));
    const isExempt = Object.keys(EXEMPT).some((part) => line.includes(part));
    return narrowing?.includes("StatusError") && !isExempt ? [`${path}:${i + 1}: ${line.trim()}`] : [];
  });
}

Deno.test("the message of a target's error is redacted before it is used", async () => {
  const files = (await walkSource()).filter(({ path }) => /^(controllers\/release|observer)\//.test(path));
  const fix = "pass the message through rendered.mask or loadRedactor";
  assert.deepEqual(files.flatMap(findUnredacted), [], fix);
});

Deno.test("the check finds a message that is not redacted", () => {
  const source = (use: string): SourceFile => ({
    path: "a.ts",
    text: `if (!(error instanceof StatusError)) throw error;\nwarn(${use});`,
  });
  assert.deepEqual(findUnredacted(source("error.message")), ["a.ts:2: warn(error.message);"]);
  assert.deepEqual(findUnredacted(source("redact(error.message)")), []);
});

Deno.test("the messages of health assessments are redacted", async () => {
  const files = await walkSource();
  const loops = files.filter(({ text }) => /await (assessEntries|assessHooks)\(/.test(text));
  assert.ok(loops.length > 0);
  for (const { path, text } of loops) assert.match(text, /await redactResults\(/, path);
  // Outside the health loop, most callers need only the state.
  for (
    const { path, text } of files.filter(({ path }) => /^(controllers|shared\/(hub|release|releaseset))\//.test(path))
  ) {
    assert.doesNotMatch(text, /\bmessage\b.* = (await )?assess(OnTarget)?\(|[^(]assess\([^\n]*\)\.message/, path);
  }
});
