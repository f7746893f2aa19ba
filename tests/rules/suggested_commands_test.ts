/** Fails when a message suggests a command for an object without its namespace, which could act on another object. */
import assert from "node:assert/strict";
import { walkSource } from "./source_files.ts";

/** Files that return commands as data. The code that displays each command adds the namespace. */
const VALUES =
  /^shared\/(api\/state\/(problems\/|(overview|deployer)\.ts|sets\/set_(approval|commands|fix)\.ts)|relations\/report\/commit_report\.ts)/;

/** The rest of a command that has an interpolated name, up to a quote, a further command or the end of the line. */
const COMMAND = /\bconvoy [a-z]+ (?:[a-z]+\/)?\$\{(?:(?!convoy )[^"\n])*/g;
/** These variables include the namespace. */
const NAMESPACE = /formatNamespaceFlag\(| -n \$|\$\{(flags?|target|FIRST_RELEASE)\}/;

Deno.test("a suggested command that names an object also names its namespace", async () => {
  const found = (await walkSource())
    .filter(({ path }) => /^(controllers|observer|shared|apiserver\/convoy)\//.test(path) && !VALUES.test(path))
    .flatMap(({ path, text }) =>
      [...text.replace(/(\$\{)\n\s*|\n\s*(?=\})|` \+\n\s*`/g, "$1").matchAll(COMMAND)]
        .filter(([command]) => !NAMESPACE.test(command) && !command.startsWith("convoy cluster"))
        .map(([command]) => `${path}: ${command}`)
    );
  assert.deepEqual(found, []);
});
