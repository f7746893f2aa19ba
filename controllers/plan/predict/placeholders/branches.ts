/**
 * Follows replaced values through all branches of a chart's templates. A function that is not listed here counts as
 * depending on their content. Rendering with the real values would be exact, but would let an author test guesses.
 * @module
 */
import { findKey, type Flow, join, type ReplacedNames, select } from "./flow.ts";
import { type Action, type Operand, parseGoTemplate, type Pipeline } from "./template_syntax.ts";

export interface ChartTexts {
  templates: readonly string[];
  /** The texts that `tpl` has run. With real values it runs the same ones, until a template inspects such a value. */
  snippets: readonly string[];
  /** Whether a replaced value that reaches `tpl` may be, or be part of, an action. */
  mayRunValues?: boolean;
  /** The key of a replaced value in the result of a lookup. */
  lookedUp?: string | undefined;
}

export interface Trace {
  /** The key of a value whose content may decide what is rendered. */
  inspected?: string | undefined;
  /** The calls that may alter a real value but not its placeholder. */
  alterations: string[];
}

type Scope = Map<string, { flow: Flow }>;

const toSet = (text: string) => new Set(text.split(/\s+/));
/** These read only keys, types and emptiness, which placeholders preserve. */
const READS_SHAPE = toSet("not empty hasKey keys kindIs kindOf typeIs typeIsLike typeOf fail all any");
const RETURNS_ARGUMENT = toSet(`and or default coalesce required ternary deepCopy pick omit unset list tuple append
  prepend concat compact first last rest initial reverse merge mergeOverwrite`);
const PRINTS = toSet(`print printf println cat join quote squote indent nindent toString toStrings toYaml toYamlPretty
  toJson toRawJson toPrettyJson toToml b64enc b64dec b32enc sha1sum sha256sum sha512sum adler32sum htpasswd bcrypt`);
const ALTERS = toSet("lower upper title trim trimAll trimPrefix trimSuffix trunc replace nospace urlquery int int64");
/** Marks the scope of a loop, where `break` can skip an assignment. */
const IN_LOOP = "range";
const MAX_STEPS = 300_000;
const MAX_DEPTH = 200;

export function traceValues(chart: ChartTexts, names: ReplacedNames): Trace {
  return new Tracer(chart, names).trace();
}

/** Runs two branches from the same state. Each variable may then have the value from either. */
function runEither(scope: Scope, runFirst: () => Flow, runSecond: () => Flow): Flow {
  const save = () => [...scope.values()].map((variable) => [variable, variable.flow] as const);
  const before = save();
  const first = runFirst();
  const afterFirst = save();
  for (const [variable, flow] of before) variable.flow = flow;
  const second = runSecond();
  for (const [variable, flow] of afterFirst) if (variable.flow !== flow) variable.flow = join(variable.flow, flow);
  return join(first, second);
}

class Tracer {
  readonly #result: Trace = { alterations: [] };
  readonly #definitions = new Map<string, Action[][]>();
  readonly #snippets = new Map<string, Action[]>();
  readonly #calls = new Map<Action[], Map<string, Flow>>();
  readonly #root: Flow;
  /** What templates have stored in dictionaries. An alias can show it in any dictionary that a template has built. */
  #stored: Flow = {};
  #steps = 0;
  #depth = 0;

  constructor(private readonly chart: ChartTexts, private readonly names: ReplacedNames) {
    this.#root = { holds: [...names.keys][0] };
  }

  trace(): Trace {
    for (const text of this.chart.snippets) this.#snippets.set(text, this.#parse(text));
    for (const actions of this.chart.templates.map((text) => this.#parse(text))) this.#invoke(actions, this.#root);
    return this.#result;
  }

  #parse(text: string): Action[] {
    const actions = parseGoTemplate(text);
    for (const { keyword, pipeline, body } of actions) {
      if (keyword !== "define" && keyword !== "block") continue;
      const name = String(pipeline[0]![0]).slice(1, -1);
      this.#definitions.set(name, [...this.#definitions.get(name) ?? [], body]);
    }
    return actions;
  }

  #inspect(flow: Flow): Flow {
    this.#result.inspected ??= findKey(flow);
    return {};
  }

  /** A chart that exceeds the limits counts as inspecting its values. */
  #step(run: () => Flow): Flow {
    if (this.#result.inspected || ++this.#steps > MAX_STEPS || this.#depth > MAX_DEPTH) {
      return this.#inspect(this.#root);
    }
    this.#depth++;
    const flow = run();
    this.#depth--;
    return flow;
  }

  /** Returns what a template prints. */
  #invoke(actions: Action[], dot: Flow): Flow {
    const calls = this.#calls.getOrInsertComputed(actions, () => new Map<string, Flow>());
    const id = JSON.stringify(dot);
    this.#steps += id.length / 100;
    if (!calls.has(id)) {
      // A recursive call with the same argument prints nothing that the outer call does not.
      calls.set(id, {});
      calls.set(id, this.#run(actions, new Map([[".", { flow: dot }], ["$", { flow: dot }]])));
    }
    return calls.get(id)!;
  }

  #run(actions: readonly Action[], scope: Scope): Flow {
    return { key: actions.map((action) => findKey(this.#step(() => this.#execute(action, scope)))).find(Boolean) };
  }

  #execute({ keyword, variables, isDeclaration, pipeline, body, otherwise }: Action, outer: Scope): Flow {
    if (keyword === "define") return {};
    if (keyword === "block") return this.#invoke(body, this.#evaluate(pipeline.with(0, pipeline[0]!.slice(1)), outer));
    const value = this.#evaluate(pipeline, outer);
    const flow = keyword === "range" ? this.#select(value) : value;
    const scope = keyword ? new Map(outer) : outer;
    if (isDeclaration) { for (const name of variables) scope.set(name, { flow: {} }); }
    const variable = scope.get(variables.at(-1) ?? "");
    if (keyword === "range") scope.set(IN_LOOP, { flow: {} });
    if (variable) variable.flow = isDeclaration || !scope.has(IN_LOOP) ? flow : join(variable.flow, flow);
    if (!keyword) return variables.length > 0 ? {} : flow;
    if (value.isParsed) this.#inspect(value);
    const runBody = () => this.#run(body, keyword === "if" ? new Map(scope) : new Map(scope).set(".", { flow }));
    if (keyword !== "range") return runEither(scope, runBody, () => this.#run(otherwise, new Map(scope)));
    const readState = () => [...scope.values()].map(({ flow }) => !findKey(flow)).join();
    let state;
    let printed;
    // An iteration sees what the previous one has assigned.
    do {
      state = readState();
      printed = runBody();
    } while (state !== readState());
    return join(printed, this.#run(otherwise, scope));
  }

  #evaluate(pipeline: Pipeline, scope: Scope): Flow {
    let piped: Flow[] = [];
    for (const [head = "", ...operands] of pipeline) {
      const args = [...operands.map((operand) => this.#read(operand, scope)), ...piped];
      if (typeof head !== "string" || !/^[a-z]/.test(head)) {
        // These are the arguments of a method, such as `.Files.Get`.
        this.#inspect(join(...args));
        piped = [this.#read(head, scope)];
        continue;
      }
      const name = head.replace(/^must(.)/, (_, first) => first.toLowerCase());
      const result = this.#call(name, args);
      if (/^(set|merge)/.test(name) && args.slice(1).some(findKey)) this.#store(operands[0], result, scope);
      piped = [result];
    }
    return piped[0]!;
  }

  /** Records a change in place. It can be followed only in a dictionary that the template has built. */
  #store(target: Operand | undefined, flow: Flow, scope: Scope): void {
    const head = typeof target === "object" ? target.pipeline[0]![0] : target;
    if (/^(dict|deepCopy|mustDeepCopy)$/.test(String(head))) return;
    const variable = /^\$\w+$/.test(String(target)) && scope.get(String(target));
    if (!variable || variable.flow.holds) return void this.#inspect(flow);
    variable.flow = flow;
    const stored = join(this.#stored, { fields: flow.fields?.filter(([, field]) => findKey(field)) ?? [] });
    if (JSON.stringify(stored) !== JSON.stringify(this.#stored)) this.#calls.clear();
    this.#stored = stored;
  }

  #select(parent: Flow, name?: string): Flow {
    return select(this.names, parent.isBuilt && findKey(this.#stored) ? join(parent, this.#stored) : parent, name);
  }

  #read(operand: Operand, scope: Scope): Flow {
    const follow = (flow: Flow, path: string) =>
      path.split(".").slice(1).filter(Boolean).reduce((parent, name) => this.#select(parent, name), flow);
    if (typeof operand !== "string") {
      return follow(this.#step(() => this.#evaluate(operand.pipeline, scope)), operand.path);
    }
    if (/^[.$]/.test(operand)) return follow(scope.get(operand.split(".")[0] || ".")?.flow ?? {}, operand);
    if (!/^["`]/.test(operand)) return /^-?\d/.test(operand) ? { literal: operand } : {};
    return { literal: operand.slice(1, -1).replaceAll('\\"', '"').replaceAll("\\n", "\n") };
  }

  #call(name: string, args: Flow[]): Flow {
    const [first = {}, second = {}] = args;
    const all = join(...args);
    const key = findKey(all);
    switch (name) {
      case "include":
      case "template":
        return this.#include(first, second);
      case "tpl":
        if (this.chart.mayRunValues) this.#inspect(first);
        return join({ key: findKey(first) }, ...[...this.#snippets.values()].map((one) => this.#invoke(one, second)));
      case "lookup":
        return { ...this.#inspect(all), holds: this.chart.lookedUp };
      case "dict":
        return this.#createDictionary(args);
      case "set":
        return join(first, this.#createDictionary(args.slice(1)));
      case "index":
      case "get":
        return this.#index(first, args.slice(1));
      case "dig":
        return join(this.#index(args.at(-1) ?? {}, args.slice(0, -2)), args.at(-2) ?? {});
      case "len":
        return this.#inspect({ key: first.key });
    }
    if (!key) {
      return {
        isBuilt: all.isBuilt,
        isPath: name.startsWith("print") && args.some(({ literal }) => literal?.includes("/")),
      };
    }
    if (PRINTS.has(name)) return { key };
    if (/^(hasKey|pick|omit|unset)$/.test(name)) this.#inspect(join(...args.slice(1)));
    if (RETURNS_ARGUMENT.has(name)) return all;
    const testsEmptiness = /^(eq|ne)$/.test(name) && args.length === 2 && args.some(({ literal }) => literal === "");
    if (READS_SHAPE.has(name) || testsEmptiness) return all.isParsed ? this.#inspect(all) : {};
    const options = args.slice(0, -1).map(({ literal }) => literal);
    const isParsed = /^from(Yaml|Json)/.test(name);
    // A search for a word, or for a computed text, is a comparison.
    if (!(isParsed || ALTERS.has(name)) || options.some((text) => text === undefined || /[a-z]/i.test(text))) {
      return this.#inspect(all);
    }
    this.#result.alterations.push(JSON.stringify([name, options, key]));
    return { key, isParsed };
  }

  #include(name: Flow, dot: Flow): Flow {
    this.#inspect(name);
    const known = this.#definitions.get(name.literal ?? "");
    if (known) return join(...known.map((body) => this.#invoke(body, dot)));
    // The name is computed, or is that of a file. Every file is traced with the root context anyway.
    if (dot !== this.#root) return this.#inspect(dot);
    if (!name.isPath) {
      for (const body of [...this.#definitions.values()].flat()) this.#invoke(body, dot);
    }
    return { key: findKey(dot) };
  }

  #index(parent: Flow, path: Flow[]): Flow {
    this.#inspect(join(...path));
    return path.reduce(
      (flow, { literal }) => this.#select(flow, /^\d+$/.test(literal ?? "") ? undefined : literal),
      parent,
    );
  }

  #createDictionary(args: Flow[]): Flow {
    const names = args.filter((_, i) => i % 2 === 0);
    this.#inspect(join(...names));
    return { isBuilt: true, fields: names.map(({ literal = "*" }, i) => [literal, args[2 * i + 1] ?? {}]) };
  }
}
