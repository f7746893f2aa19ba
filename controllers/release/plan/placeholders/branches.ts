/**
 * Looks for templates whose result depends on the content of a replaced value. Rendering the change with the real value
 * would answer that exactly, but would let its author test guesses.
 * @module
 */
import { listSources, type RenderJob } from "../../../../shared/render/pipeline/mod.ts";

/** The functions that compare or parse their argument. A test for emptiness has the same result with a placeholder. */
const INSPECTS =
  /(?<![\w.$"-])(eq|ne|lt|le|gt|ge|contains|has|hasPrefix|hasSuffix|deepEqual|semverCompare|until\w*|split\w*|(must)?([rR]egex(Match|Find|Split)|[fF]rom(Json|Yaml|Toml))\w*)(?![\w"-])/;
const OPERAND = /\$\w+(?![\w.])|(?<=\.)\w+(?![\w.])|(?<=")[\w.-]+(?=")/g;

/** Returns one of the keys whose value a template inspects, directly or through variables. */
export function findInspectedKey(job: RenderJob, keys: ReadonlySet<string>): string | undefined {
  for (const text of listSources(job)) {
    const variables = new Map<string, string>();
    let scope: string | undefined;
    for (const part of text.split("{{").slice(1)) {
      const action = part.split("}}", 1)[0]!.replace(/^-?\s*/, "");
      if (action.startsWith("/*")) continue;
      if (action.startsWith("define ")) variables.clear();
      const operands = action.match(OPERAND)?.map((operand) => variables.get(operand) ?? operand);
      const key = operands?.find((operand) => keys.has(operand)) ??
        (/(^|[ (])\.([ )]|$)/.test(action) ? scope : undefined);
      if (/^(with|range) /.test(action)) scope = key;
      if (key === undefined) continue;
      if (INSPECTS.test(action)) return key;
      const assigned = /(\$\w+)\s*:?=/.exec(action)?.[1];
      if (assigned) variables.set(assigned, key);
    }
  }
  return undefined;
}
