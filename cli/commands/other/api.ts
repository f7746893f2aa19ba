import { join } from "node:path";
import type { Command } from "commander";
import { customResourceDefinitions, kindDefinitions } from "../../../apiserver/convoy/mod.ts";
import { VERSION } from "../../../shared/api/mod.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { parseFormat, serialize, serializeManifests, UsageError } from "../../common/output.ts";
import { buildCombinedSchema, buildKindSchema } from "../../validate/json_schema.ts";
import type { Print } from "../common/shared.ts";

const API_HELP: CommandHelp = {
  group: "other",
  summary: "Print Convoy's API definitions",
  examples: {
    "List the kinds": "convoy api crds -o name",
  },
};

const CRDS_HELP: CommandHelp = {
  summary: "Print the CustomResourceDefinitions",
  examples: {
    "Print the definition of Release": "convoy api crds releases",
  },
};

const SCHEMAS_HELP: CommandHelp = {
  summary: "Print JSON Schemas for editors and kubeconform",
  examples: {
    "Print the schema of Release": "convoy api schemas releases",
    "Write a file for each kind, and all.json": "convoy api schemas --output-dir schemas",
  },
};

export function addApi(program: Command, print: Print): void {
  const api = addCommand(program, "api", API_HELP).description("Inspect Convoy's API definitions.");
  addCommand(api, "crds", CRDS_HELP)
    .description("Print Convoy's kinds as CustomResourceDefinitions.")
    .argument("[plural]", "plural name of the resource to print, such as releases (default: all resources)")
    .option("-o, --output <format>", "output format: yaml|json|name", "yaml")
    .action((plural: string | undefined, options: { output: string }) => {
      const format = parseFormat(options.output, ["yaml", "json", "name"]);
      const all = customResourceDefinitions();
      const selected = plural ? all.filter((c) => (c.metadata as { name: string }).name.split(".")[0] === plural) : all;
      if (selected.length === 0) {
        throw new UsageError(`Cannot find the resource "${plural}": run "convoy api crds -o name" to list them`);
      }
      if (format === "name") return print(selected.map((c) => (c.metadata as { name: string }).name).join("\n"));
      print(serializeManifests(selected, format));
    });
  addCommand(api, "schemas", SCHEMAS_HELP).alias("schema")
    .description("Print a JSON Schema of Convoy's kinds that rejects unknown fields.")
    .argument("[kind]", "kind or plural name, such as Release or releases (default: one schema for all kinds)")
    .option("--output-dir <dir>", "folder in which to write KIND_VERSION.json for each kind, and all.json")
    .action((name: string | undefined, options: { outputDir?: string }) =>
      printSchemas(name, options.outputDir, print)
    );
}

async function printSchemas(name: string | undefined, folder: string | undefined, print: Print): Promise<void> {
  const all = kindDefinitions();
  const kinds = all.filter(({ kind, plural }) => !name || [kind.toLowerCase(), plural].includes(name.toLowerCase()));
  if (kinds.length === 0) {
    throw new UsageError(`Cannot find the kind "${name}": use one of ${all.map(({ kind }) => kind).join(", ")}`);
  }
  if (!folder) return print(serialize(name ? buildKindSchema(kinds[0]!) : buildCombinedSchema(all), "json"));
  const files = new Map(kinds.map((kind) => [`${kind.kind.toLowerCase()}_${VERSION}.json`, buildKindSchema(kind)]));
  if (!name) files.set("all.json", buildCombinedSchema(all));
  await Deno.mkdir(folder, { recursive: true });
  for (const [file, schema] of files) {
    await Deno.writeTextFile(join(folder, file), `${serialize(schema, "json")}\n`);
    print(join(folder, file));
  }
}
