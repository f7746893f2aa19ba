import assert from "node:assert/strict";
import type { Command } from "commander";
import { getExamples, GROUPS } from "./help.ts";
import { createProgram, runCommandLine } from "../program.ts";

function createSilentProgram(print: (text: string) => void = () => {}): Command {
  return createProgram({ print, printError() {}, version: { convoy: "", deno: "", platform: "" } });
}

function listCommands(parent: Command): Command[] {
  return parent.createHelp().visibleCommands(parent).filter((command) => parent.commands.includes(command))
    .flatMap((command) => [command, ...listCommands(command)]);
}

function joinExamples(command: Command): string {
  return Object.values(getExamples(command)).join("\n");
}

Deno.test("every command has a summary and an example of itself, and top-level commands have a group", () => {
  const program = createSilentProgram();
  const headings = Object.values(GROUPS).map((title) => `${title}:`);
  for (const command of listCommands(program)) {
    const hint = `add "${command.name()}" with addCommand from cli/common/help.ts`;
    assert.match(command.summary(), /^[A-Z].{5,60}$/, hint);
    assert.match(joinExamples(command), new RegExp(`convoy( \\w+)? ${command.name()}\\b`), hint);
    if (command.parent === program) assert.ok(headings.includes(command.helpGroup()), hint);
  }
});

Deno.test("the examples of every command are valid command lines", async () => {
  const program = createSilentProgram();
  for (const command of listCommands(program)) if (command.commands.length === 0) command.action(() => {});
  const script = listCommands(program).map(joinExamples).join("\n").replaceAll("\\\n", " ");
  const lines = [...script.matchAll(/\bconvoy ((?:"[^"]*"|'[^']*'|[^|>)\n])+)/g)].map(([, line]) => line!);
  assert.ok(lines.length > 50);
  for (const line of lines) {
    // Replace HEAD with a hash. Resolving HEAD needs a Git checkout, and the tests may run in a plain copy.
    const words = line.replace("--revision HEAD", "--revision 0123abc").match(/(?:"[^"]*"|'[^']*'|\S)+/g)!;
    const args = words.map((word) => word.replace(/["']/g, ""));
    await assert.doesNotReject(program.parseAsync(args, { from: "user" }), `convoy ${line}`);
  }
});

Deno.test("--help lists the groups in order, and a command's help ends with its examples", async () => {
  let text = "";
  const program = createSilentProgram((part) => text += `${part}\n`);
  await assert.rejects(program.parseAsync(["--help"], { from: "user" }));
  assert.deepEqual(text.match(/^\w.*(?=:$)/gm), ["Options", ...Object.values(GROUPS)]);
  await assert.rejects(program.parseAsync(["pause", "--help"], { from: "user" }));
  assert.match(text, /\nExamples:\n {2}\w.*:\n {4}convoy pause web\n/);
});

Deno.test("no help page shows an empty list as a default, or a list of kinds without a conjunction", () => {
  const pages = listCommands(createSilentProgram()).map((command) => command.helpInformation().replace(/\s+/g, " "));
  for (const page of pages) assert.doesNotMatch(page, /default: \[\]/);
  assert.match(pages.join(), /KIND\/NAME of a ReleaseSet or Cluster /);
  assert.match(pages.join(), /KIND\/NAME of a ReleaseSet, Cluster, [\w, ]+ or Notification /);
});

Deno.test("the error for another tool's verb or flag names the equivalent", async () => {
  const sets = "releasesets.convoy.kumodo.io";
  for (
    const [line, advice] of Object.entries({
      "apply -f web.yaml": '"kubectl apply -f FILE"',
      "-n shop describe release web": '"convoy status NAME"',
      "reconcile kustomization web": '"convoy sync NAME"',
      "promote web": '"convoy approve NAME"',
      "template ./chart": '"convoy render"',
      "list -A": '"convoy get releases"',
      "app list": '"convoy get releases"',
      "upgrade web chart": '"convoy wait NAME"',
      "uninstall web": '"convoy delete NAME"',
      "install web chart --version 1.0.0": '"convoy create release"',
      "freeze prod": '"convoy pause cluster/NAME --freeze --for DURATION"',
      "constructor": "unknown command 'constructor'",
      "delete releaseset/web -n shop": `"kubectl delete ${sets}/web --namespace=shop"`,
      "delete releaseset web --dry-run --context hub": `"kubectl delete ${sets}/web --context=hub --dry-run=server"`,
      "delete releasesets -A -l env=prod": `"kubectl delete ${sets} --selector=env=prod --all-namespaces"`,
      "delete web --cascade=orphan": '"kubectl delete releases.convoy.kumodo.io/web --cascade=orphan"',
    })
  ) {
    let text = "";
    const print = (part: string): void => void (text += part);
    const io = { print, printError: print, version: { convoy: "", deno: "", platform: "" } };
    assert.equal(await runCommandLine(line.split(" "), io), 2, line);
    assert.ok(text.includes(advice), `${line}: ${text}`);
  }
});
