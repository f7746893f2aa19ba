import assert from "node:assert/strict";
import { codeBlocks, readPage, readSection } from "../support/docs/markdown.ts";

const README = codeBlocks(readSection("README.md", "Start a new repository"), "sh").join("");
const TUTORIAL = codeBlocks(readPage("docs/tutorial/pipeline.md"), "sh").join("");

Deno.test("the README has the tutorial's commands before the push, for one cluster", () => {
  const listSetup = (script: string): string[] => script.split("git push")[0]!.match(/^(convoy|kubectl) .*/gm)!;
  const commands = listSetup(TUTORIAL).map((line) => line.replace(/ --(soak|notification-hosts).*/, ""));
  assert.equal(commands.length, 4);
  const clusters = ["staging", "prod"].map((name) => `convoy cluster add kind-kind --name ${name}`);
  assert.deepEqual(listSetup(README), commands.toSpliced(1, 1, ...clusters));
});

Deno.test("the README has the tutorial's commands between the push and the approval", () => {
  const listChanges = (script: string): string[] =>
    /^git .*git push[^]*?^convoy approve .*/m.exec(script)![0].split("\n")
      .filter((line) => !line.startsWith("convoy status"));
  assert.deepEqual(listChanges(README), listChanges(TUTORIAL));
});
