import type { Command } from "commander";
import { API_VERSION } from "../../../shared/api/mod.ts";
import { formatCount } from "../../../shared/base/format/mod.ts";
import { collect } from "../../common/flags.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { ExitCodeError, parseFormat, serialize, UsageError } from "../../common/output.ts";
import { type Finding, validateFiles, type ValidationReport } from "../../validate/validate_files.ts";
import type { CommandIo } from "../common/shared.ts";

const HELP: CommandHelp = {
  group: "inspect",
  summary: "Check Convoy's YAML files without a server",
  examples: {
    "Check a repository": "convoy validate .",
    "Check one file, and print the result as JSON": "convoy validate release.yaml -o json",
  },
};

interface ValidateOptions {
  filename: string[];
  exclude: string[];
  output: string;
}

export function addValidate(program: Command, { print, clock }: CommandIo): void {
  addCommand(program, "validate", HELP)
    .description(
      "Check Convoy's objects in YAML and JSON files with the API server's rules, without a connection. " +
        "Objects of other API groups are skipped. Exits with 1 if there is an error or no object to check.",
    )
    .argument("[paths...]", "files, folders to search recursively, or - for standard input")
    .option("-f, --filename <path>", "file or folder to check, like an argument (repeatable)", collect, [])
    .option("--exclude <path>", "file or folder to skip (repeatable)", collect, [])
    .option("-o, --output <format>", "output format: table|json|yaml", "table")
    .action(async (args: string[], options: ValidateOptions) => {
      const format = parseFormat(options.output, ["table", "json", "yaml"]);
      const paths = [...options.filename, ...args];
      if (paths.length === 0) throw new UsageError("Cannot validate: pass a file, a folder, or - for standard input");
      const report = await validateFiles(paths, options.exclude, clock);
      const valid = report.checked > 0 && report.errors.length === 0;
      print(format === "table" ? formatReport(report) : serialize({ valid, ...report }, format));
      if (report.errors.length > 0) throw new ExitCodeError(1);
      if (!valid) throw new Error(`Nothing was checked: found no object of ${API_VERSION} in ${paths.join(", ")}`);
    });
}

function formatReport({ checked, skipped, errors, notChecked }: ValidationReport): string {
  const skips = [
    skipped.otherObjects > 0 && `${formatCount(skipped.otherObjects, "object")} of other API groups`,
    skipped.helmTemplates > 0 && formatCount(skipped.helmTemplates, "Helm template"),
    skipped.unreadableFiles > 0 && `${formatCount(skipped.unreadableFiles, "unreadable file")} without Convoy objects`,
  ].filter(Boolean);
  const verdict = checked + errors.length > 0 ? `: ${formatCount(errors.length, "error")}` : "";
  return [
    ...errors.map(formatFinding),
    ...notChecked.map(({ file, message }) => `${file}: not checked: ${message}`),
    `Checked ${formatCount(checked, "object")}${verdict}.${skips.length > 0 ? ` Skipped ${skips.join(", ")}.` : ""}`,
  ].join("\n");
}

function formatFinding({ file, line, object, field, message }: Finding): string {
  return [line ? `${file}:${line}` : file, object, field, message].filter(Boolean).join(": ");
}
