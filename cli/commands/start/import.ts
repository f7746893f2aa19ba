import { type Command, Option } from "commander";
import { createEngines, type Engines } from "../../../shared/render/pipeline/mod.ts";
import { collect } from "../../common/flags.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { argocd } from "../../import/argocd/mod.ts";
import { flux } from "../../import/flux/mod.ts";
import { Importer, type ImportOptions, type Tool } from "../../import/importer.ts";
import { listClusterObjects, readInputFiles } from "../../import/input.ts";
import { Validator } from "../../validate/validator.ts";
import { ExitCodeError, serializeManifests, UsageError } from "../../common/output.ts";
import type { CommandIo } from "../common/shared.ts";

const TOOLS: readonly Tool[] = [argocd, flux];

interface CommandOptions extends ImportOptions {
  filename: string[];
  kubeconfig?: string;
  context?: string;
}

const HELP: CommandHelp = {
  group: "start",
  summary: "Convert Argo CD or Flux objects",
  examples: { "Convert a Flux repository": "convoy import flux -f ./fleet" },
};

export function addImport(program: Command, io: CommandIo): void {
  const parent = addCommand(program, "import", HELP)
    .description("Print the Convoy objects for an existing Argo CD or Flux installation, without changing anything.");
  for (const tool of TOOLS) {
    const examples = {
      "Convert a repository": `convoy import ${tool.name} -f ./fleet --cluster prod`,
      "Convert a cluster's objects to Releases that only observe":
        `convoy import ${tool.name} --context prod --cluster prod --observe`,
    };
    addCommand(parent, tool.name, { summary: `Convert ${tool.title} objects`, examples })
      .description(
        `Print Convoy objects for ${tool.converts}. The command changes nothing, and with -f it uses no network. ` +
          "Standard error lists every field that is not carried over, followed by a summary by cause. " +
          "The exit code is 1 if an object was not converted or a file that would be deployed could not be read; the rest is still printed.",
      )
      .addOption(
        new Option("-f, --filename <path>", "repository, folder or file to read, or - for standard input (repeatable)")
          .argParser(collect).default([]).conflicts(["kubeconfig", "context"]),
      )
      .option(
        "--kubeconfig <file>",
        `kubeconfig of the cluster that runs ${tool.title}, used unless you pass -f (default: $KUBECONFIG, ~/.kube/config)`,
      )
      .option("--context <name>", "kubeconfig context to read (default: the current context)")
      .option("-n, --namespace <name>", "namespace of the printed objects (default: none, so kubectl selects it)")
      .option("--cluster <name>", `Cluster on which ${tool.title} runs, as NAME or NAMESPACE/NAME`)
      .option("--observe", "print Releases that only compare and report, and change nothing on their clusters")
      .action((options: CommandOptions) => runImport(tool, options, io));
  }
}

async function runImport(tool: Tool, options: CommandOptions, { print, printError, clock }: CommandIo): Promise<void> {
  if (options.namespace !== undefined && !/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(options.namespace)) {
    throw new UsageError(`Cannot use the namespace "${options.namespace}": use lowercase letters, digits and "-"`);
  }
  let engines: Engines | undefined;
  const validator = new Validator(clock);
  try {
    const input = options.filename.length > 0
      ? await readInputFiles(options.filename, () => engines ??= createEngines({ workers: 1 }))
      : await listClusterObjects(tool, options, clock);
    const importer = new Importer(input, options, validator);
    const { report } = importer;
    for (const message of input.errors) report.addUnreadable(message);
    await tool.convert(importer);
    await importer.checkFolders();
    const objects = importer.listOutputs();
    const { converted, partial, failed, outOfScope, unreadable } = report.counts;
    if (objects.length > 0) print(serializeManifests(objects, "yaml"));
    printError(report.format());
    if (converted + partial + failed + outOfScope === 0) {
      throw new Error(`Found no ${tool.title} objects in ${options.filename.join(", ") || "the cluster"}`);
    }
    if (failed + unreadable > 0) throw new ExitCodeError(1);
  } finally {
    engines?.close();
    await validator.close();
  }
}
