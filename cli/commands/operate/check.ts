import type { Command } from "commander";
import type { Finding } from "../../check/finding.ts";
import { runChecks } from "../../check/run_checks.ts";
import type { ConnectOptions } from "../../common/connect.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { ExitCodeError, parseFormat, serialize, wrapText } from "../../common/output.ts";
import { parseTimeout } from "../../wait/poll.ts";
import { addConnectOptions, type CommandIo, createSystemNamespaceOption } from "../common/shared.ts";

const HELP: CommandHelp = {
  group: "operate",
  summary: "Diagnose an installation",
  examples: {
    "Check the installation, and all Clusters and sources": "convoy check",
    "Check only one team's Clusters and sources, as JSON": "convoy check -n shop -o json",
  },
};

interface Options extends ConnectOptions {
  systemNamespace?: string;
  timeout: string;
  output: string;
}

export function addCheck(program: Command, { print, clock }: CommandIo): void {
  addConnectOptions(addCommand(program, "check", HELP))
    .description(
      "Check the connection, certificates, version, permissions, roles, Clusters and sources. " +
        "Exit with code 1 if a check fails, or else with 3 if a check could not be made.",
    )
    .addOption(createSystemNamespaceOption())
    .option("--timeout <seconds>", "time limit of each check, in seconds or as a duration such as 1m", "20")
    .option("-o, --output <format>", "output format: table|json|yaml", "table")
    .action(async (options: Options) => {
      const format = parseFormat(options.output, ["table", "json", "yaml"]);
      const checks: Finding[] = [];
      for await (const finding of runChecks({ ...options, timeoutMs: parseTimeout(options.timeout) }, clock)) {
        checks.push(finding);
        if (format === "table") print(formatFinding(finding));
      }
      const count = (result: Finding["result"]) => checks.filter((finding) => finding.result === result).length;
      const summary = {
        ok: count("ok"),
        warning: count("warning"),
        failed: count("failed"),
        unknown: count("unknown"),
      };
      const totals = Object.entries(summary).filter(([, n]) => n > 0).map(([result, n]) => `${n} ${result}`);
      print(format === "table" ? `\n${totals.join(", ")}` : serialize({ checks, summary }, format));
      if (summary.failed > 0) throw new ExitCodeError(1);
      if (summary.unknown > 0) throw new ExitCodeError(3);
    });
}

function formatFinding({ check, result, message, fix }: Finding): string {
  const label = (result === "ok" ? result : result.toUpperCase()).padEnd(9);
  const indent = " ".repeat(label.length);
  return [wrapText(`${check}: ${message}`, label, indent), ...fix ? [wrapText(`Fix: ${fix}`, indent)] : []].join("\n");
}
