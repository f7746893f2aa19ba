/** Reads the structure of Go templates. It accepts any text, because values and other files can hold templates too. @module */

/** Commands that are joined by `|`. */
export type Pipeline = Operand[][];
/** A word, or a parenthesized pipeline with the fields that follow it. */
export type Operand = string | { pipeline: Pipeline; path: string };

export interface Action {
  keyword: string;
  variables: string[];
  isDeclaration: boolean;
  pipeline: Pipeline;
  body: Action[];
  otherwise: Action[];
}

const TOKEN = /\/\*[^]*?(?:\*\/|$)|"(?:[^"\\\n]|\\.)*"|`[^`]*`|'\\?.'|-?}}|\)(?:\.\w+)*|:?=|[(|]|[^\s(),|:="`}]+/g;
const BLOCKS = ["if", "with", "range", "define", "block"];

export function parseGoTemplate(text: string): Action[] {
  const root: Action[] = [];
  const open: { action: Action; parent: Action[] }[] = [];
  let list = root;
  for (const tokens of readActions(text)) {
    if (tokens[0] === "end") {
      list = open.pop()?.parent ?? root;
      continue;
    }
    const continued = tokens[0] === "else" && tokens.shift() ? open.at(-1) : undefined;
    if (continued) list = continued.action.otherwise;
    if (tokens.length === 0) continue;
    const action = parseAction(tokens);
    list.push(action);
    if (!action.keyword) continue;
    if (continued) continued.action = action;
    else open.push({ action, parent: list });
    list = action.body;
  }
  return root;
}

function* readActions(text: string): Generator<string[]> {
  const pattern = new RegExp(TOKEN);
  for (let at = text.indexOf("{{"); at >= 0; at = text.indexOf("{{", pattern.lastIndex)) {
    pattern.lastIndex = at + (text[at + 2] === "-" ? 3 : 2);
    const tokens: string[] = [];
    while (true) {
      const token = pattern.exec(text)?.[0];
      if (token === undefined) return;
      if (token.endsWith("}}")) break;
      if (!token.startsWith("/*")) tokens.push(token);
    }
    yield tokens;
  }
}

function parseAction(tokens: string[]): Action {
  const keyword = BLOCKS.includes(tokens[0]!) ? tokens.shift()! : "";
  const variables = tokens.splice(0, tokens.findIndex((token) => token === ":=" || token === "=") + 1);
  const isDeclaration = variables.pop() === ":=";
  const open: Pipeline[] = [[[]]];
  for (const token of tokens) {
    if (token === "(") open.push([[]]);
    else if (token === "|") open.at(-1)!.push([]);
    else {
      const operand = token[0] === ")" && open.length > 1 ? { pipeline: open.pop()!, path: token.slice(1) } : token;
      open.at(-1)!.at(-1)!.push(operand);
    }
  }
  return { keyword, variables, isDeclaration, pipeline: open[0]!, body: [], otherwise: [] };
}
