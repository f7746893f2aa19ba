/** Substitutes variables in an object, with the same results as Flux's post-build substitution. @module */
import { Buffer } from "node:buffer";
import { TextError } from "../../../base/text/mod.ts";
import { decodeEntry } from "../common/text_encoding.ts";
import { VARIABLE_NAME } from "../../../api/mod.ts";
import { isObject, type JsonObject, type JsonValue, setKey } from "../../../base/json/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { formatYamlString, ParseBudget, parseDocuments, YamlError } from "../../../base/yaml/mod.ts";
import { Evaluator, SubstitutionLimitError } from "./evaluate.ts";
import { ExpressionError, hasExpression, parseTemplate } from "./expression.ts";
import type { FieldPath, FindStringField, StringField } from "./string_fields.ts";

export interface Variable {
  name: string;
  value: string;
  /** Whether the value came from a Secret. @default false */
  isSecret?: boolean;
  /** Set if the value is not text. A render that uses the variable fails with this message. */
  problem?: string;
}

/** Creates a variable from an entry of a Secret, which may also hold binary entries. `source` is used in messages. */
export function decodeVariable(name: string, data: Uint8Array, source: string): Variable {
  try {
    return { name, value: decodeEntry(data, source) };
  } catch (error) {
    if (!(error instanceof TextError)) throw error;
    return { name, value: Buffer.from(data).toString(), problem: `${source}: ${error.problem}` };
  }
}

const NAME = new RegExp(VARIABLE_NAME);

/** Merges variables, with later ones taking precedence. Skips invalid names and, like Flux, removes newlines. */
export function mergeVariables(variables: readonly Variable[]): Map<string, string> {
  const named = variables.filter(({ name }) => NAME.test(name));
  return new Map(named.map(({ name, value }) => [name, value.replaceAll("\n", "")]));
}

/** Annotations or labels that disable substitution for an object, in order of precedence. */
const SUBSTITUTE_ANNOTATIONS = ["convoy.kumodo.io/substitute", "kustomize.toolkit.fluxcd.io/substitute"];

function isSubstitutionDisabled({ metadata }: Unstructured): boolean {
  for (const name of SUBSTITUTE_ANNOTATIONS) {
    for (const map of [metadata.annotations, metadata.labels]) {
      if (map && Object.hasOwn(map, name)) return String(map[name]).toLowerCase() === "disabled";
    }
  }
  return false;
}

/** The YAML position of a string, which determines how the substituted text is parsed. */
type Position = "value" | "item" | "key";

/** Callbacks receive a field path, such as `spec.containers[0].image`. */
interface SubstitutionOptions {
  variables: ReadonlyMap<string, string>;
  /** The problems of variables that must not be used, by name. */
  unreadable?: ReadonlyMap<string, string | undefined> | undefined;
  /** If set, a field that must be a string receives the exact text. */
  findStringField?: FindStringField;
  /** Called for each required variable that is not set, which then evaluates to "". */
  onMissing(name: string, path: string): void;
  /** Called for an invalid expression or a result that is invalid YAML. The message contains no variable values. */
  onError(path: string, message: string, isInvalidExpression?: boolean): void;
}

/**
 * Substitutes variables in the objects of one render. Each string is expanded in its YAML form and parsed again, so it
 * can become a number, boolean, list or map, unless the field must be a string. A value cannot affect other fields.
 */
export class Substitution {
  readonly #evaluator: Evaluator;
  readonly #budget = new ParseBudget();
  #object: Unstructured | undefined;
  /** The field for which problems are reported. Undefined while a string is evaluated a second time. */
  #path: string | undefined;

  constructor(private readonly options: SubstitutionOptions) {
    this.#evaluator = new Evaluator(
      (name) => {
        const problem = options.unreadable?.get(name);
        if (problem && this.#path) options.onError(this.#path, `needs the variable ${name} from ${problem}`);
        return problem ? "" : options.variables.get(name);
      },
      (name) => this.#path && options.onMissing(name, this.#path),
    );
  }

  /** Returns the substituted object, or the same object if nothing changed. @throws SubstitutionLimitError */
  apply(object: Unstructured): JsonValue {
    this.#object = object;
    return isSubstitutionDisabled(object) ? object as never : this.#substituteValue(object as never, "", [], "value");
  }

  #substituteValue(value: JsonValue, path: string, keys: FieldPath, position: Position): JsonValue {
    if (typeof value === "string") {
      if (!hasExpression(value)) return value;
      return this.#substituteString(value, path, position, this.options.findStringField?.(this.#object!, keys));
    }
    if (Array.isArray(value)) {
      const items = value.map((item, i) => this.#substituteValue(item, `${path}[${i}]`, [...keys, i], "item"));
      return items.some((item, i) => item !== value[i]) ? items : value;
    }
    return isObject(value) ? this.#substituteMap(value, path, keys) : value;
  }

  #substituteMap(map: JsonObject, path: string, keys: FieldPath): JsonObject {
    const out: JsonObject = {};
    let isSame = true;
    for (const [key, item] of Object.entries(map)) {
      const at = /^[\w-]+$/.test(key) ? `${path}${path && "."}${key}` : `${path}[${JSON.stringify(key)}]`;
      const name = hasExpression(key) ? String(this.#substituteString(key, at, "key")) : key;
      const value = this.#substituteValue(item, at, [...keys, name], "value");
      if (Object.hasOwn(out, name)) this.options.onError(at, "is a duplicate key after substitution");
      isSame &&= name === key && value === item;
      setKey(out, name, value);
    }
    return isSame ? map : out;
  }

  #substituteString(text: string, path: string, position: Position, field?: StringField): JsonValue {
    this.#path = path;
    try {
      // Quote the string as Kustomize and Flux do, because the quoting determines the type of the result.
      const yaml = formatYamlString(text, { isKey: position === "key" });
      const result = this.#evaluator.evaluate(parseTemplate(yaml));
      const value = parseResult(result, position, this.#budget);
      if (field && !isIntended(value, result, field)) {
        this.#path = undefined;
        // A variable from a file with CRLF line endings ends in a carriage return.
        return (yaml === text ? result : this.#evaluator.evaluate(parseTemplate(text))).replace(/\r$/, "");
      }
      if (value !== undefined) return value;
      this.options.onError(path, INVALID_YAML_MESSAGE);
    } catch (error) {
      if (!(error instanceof ExpressionError)) throw error;
      this.options.onError(path, `${error.message}; write $\${ for a literal \${`, true);
    }
    return text;
  }
}

/** Whether YAML gives a string field the text itself, a string that was quoted or tagged on purpose, or no value. */
function isIntended(value: JsonValue | undefined, yaml: string, field: StringField): boolean {
  const text = yaml.trim();
  if (value === null) return text === "" || (field === "Field" && /^(~|null|Null|NULL)$/.test(text));
  return typeof value === "string" && (value === text || /^(["']|!!|[|>][-+\d]*\n)/.test(text));
}

const INVALID_YAML_MESSAGE =
  "is not valid YAML after substitution: include quotes in the variable's value, such as '\"a: b\"'";

const FRAMES: Readonly<Record<Position, (yaml: string) => string>> = {
  value: (yaml) => `v: ${yaml}\n`,
  item: (yaml) => `- ${yaml}\n`,
  key: (yaml) => `${yaml}: 0`,
};

/** Parses substituted text. Returns undefined unless it is exactly one valid YAML value. */
function parseResult(yaml: string, position: Position, budget: ParseBudget): JsonValue | undefined {
  try {
    const documents = parseDocuments(FRAMES[position](yaml), { budget });
    const frame = documents[0]?.value;
    if (documents.length !== 1 || typeof frame !== "object" || frame === null) return undefined;
    const [key, ...others] = Object.keys(frame);
    if (key === undefined || others.length > 0) return undefined;
    if (position === "key") return isObject(frame) ? key : undefined;
    return (frame as JsonObject)[key];
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    if (error.details.code === "TooLarge") throw new SubstitutionLimitError(`after substitution, ${error.problem}`);
    return undefined;
  }
}
