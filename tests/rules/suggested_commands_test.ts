/**
 * Fails if a message suggests a command that names an object but omits the namespace. Such a command could act on an
 * object of the same name in another namespace.
 */
import assert from "node:assert/strict";
import { walkSource } from "./source_files.ts";

/** Files that are exempt, because they return commands as data. The code that displays a command adds the namespace. */
const VALUES =
  /^shared\/(api\/state\/(problems\/|(overview|deployer)\.ts|sets\/set_(approval|commands|fix)\.ts)|relations\/report\/commit_report\.ts)/;

/** Matches a `convoy` command with an interpolated name. The match ends at a quote, the next command or a newline. */
const COMMAND = /\bconvoy [a-z]+ (?:[a-z]+\/)?\$\{(?:(?!convoy )[^"\n])*/g;
/** Matches the expressions that add a namespace to a command, including variables that already hold one. */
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
