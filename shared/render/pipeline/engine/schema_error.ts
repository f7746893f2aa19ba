/** Rewrites the schema validator's nested list as one line, which is how conditions and plans show it. @module */
const HEADING = "the values do not match values.schema.json in these charts:\n";

/** Returns any other error of Helm unchanged. */
export function formatSchemaError(message: string): string {
  if (!message.startsWith(HEADING)) return message;
  const charts = message.slice(HEADING.length).split(/\n(?=\S+:\n)/).map((block) => {
    const [label, ...lines] = block.split("\n");
    return `of chart ${label} ${formatProblems(lines)}`;
  });
  return `the values do not match values.schema.json ${charts.join("; ")}`;
}

/** Puts the indented causes of a problem, such as the alternatives of `anyOf`, in parentheses. */
function formatProblems(lines: readonly string[]): string {
  let text = "";
  let depth = 0;
  for (const line of lines) {
    const [, indent = "", pointer = "", problem = line] = /^((?: {2})*)- at '(.*?)': (.*)$/.exec(line) ?? [];
    const level = indent.length / 2;
    if (level > depth) text += ` ${"(".repeat(level - depth)}`;
    else if (text) text += `${")".repeat(depth - level)}; `;
    text += pointer ? `${formatPath(pointer)}: ${problem}` : problem;
    depth = level;
  }
  return text + ")".repeat(depth);
}

/** Converts a JSON pointer to a path such as `ports[0].name`. */
function formatPath(pointer: string): string {
  return pointer.slice(1).replace(/\/(\d+)(?=\/|$)/g, "[$1]").replaceAll("/", ".")
    .replaceAll("~1", "/").replaceAll("~0", "~");
}
