/**
 * Builds the metrics reference from the declarations in the source. A running process would not show them all, because
 * metrics are registered on first use.
 *
 * @module
 */
import { isProductSource, readTypeScriptFiles } from "../repository.ts";
import { code, codeBlock, table } from "./markdown.ts";

const METRIC_NAME = /"((?:convoy|process)_\w*[^\W_])"/g;
/** Matches `counter("name", "help", labels)`, where `labels` is an array literal or a constant in the same file. */
const DECLARATION = /\b(counter|gauge|histogram)\(\s*"(\w+)",\s*"([^"]+)"\s*[,)] *\n? *(\[[^\]]*\]|\w+)?/g;

/** Returns the Markdown blocks of the page. Throws if a declaration cannot be read. */
export function metricsReference(): string[] {
  const rows = [...readTypeScriptFiles()].filter(([file]) => isProductSource(file)).flatMap(([file, text]) => {
    const declarations = new Map(text.matchAll(DECLARATION).map((match) => [match[2], match]));
    return [...text.matchAll(METRIC_NAME)].map(([, name]) => {
      const [, type, , help, argument = "[]"] = declarations.get(name) ?? [];
      const labels = argument.startsWith("[") ? argument : text.match(`\\b${argument} = (\\[[^\\]]*\\])`)?.[1];
      if (!type || !labels) throw new Error(`${file}: declare ${name} with a literal help text and literal labels`);
      return [code(name!), type, (labels.match(/\w+/g) ?? []).map(code).join(", "), help!];
    });
  });
  return [
    "# Metrics reference",
    codeBlock(
      "sh",
      "deno task convoy run --metrics-listen=127.0.0.1:9090 --role=all\ncurl http://127.0.0.1:9090/metrics",
    ),
    "Each process serves the metrics of its own roles in the Prometheus text format.",
    table(["Metric", "Type", "Labels", "Description"], rows.sort()),
  ];
}
