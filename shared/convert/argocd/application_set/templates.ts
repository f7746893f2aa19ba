/** Renders the strings of an ApplicationSet, as `{{ name }}` tags or as Go templates. @module */
import { LRUCache } from "lru-cache";
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../../base/json/mod.ts";
import { sha256 } from "../../../hub/mod.ts";
import {
  EngineError,
  EngineFailure,
  type HelmJob,
  type HelmOutput,
  parseTemplateError,
} from "../../../render/pipeline/mod.ts";
import { ConversionError, type Fields } from "../../fields.ts";
import { createChart, findStringMaps, type GoCall, type MissingKey } from "./go_chart.ts";
import type { ParameterSet } from "./parameters.ts";

export interface TemplateTools {
  runChart(job: HelmJob): Promise<HelmOutput>;
  /** Lets other work of the process run. */
  awaitTimeSlice(): Promise<void>;
}

export interface TemplateJob {
  template: JsonValue;
  parameters: ParameterSet;
}

interface PendingCall extends GoCall {
  key: string;
  file: string | undefined;
}

/** Limits the templates, parameters and results of one ApplicationSet. */
const MAX_BYTES = 128 * 2 ** 20;
/** The limits of one run of the engine. */
const BATCH = { calls: 500, bytes: 4 * 2 ** 20 };

/** Caches rendered templates by a digest of their inputs, so that unchanged inputs are not rendered again. */
const results = new LRUCache<string, string[]>({
  maxSize: 64 * 2 ** 20,
  sizeCalculation: (texts) => texts.reduce((sum, text) => sum + text.length + 20, 200),
});

export class Templates {
  readonly isGo: boolean;
  readonly #missingKey: MissingKey = "default";
  #bytes = 0;

  constructor(spec: Fields, private readonly tools: TemplateTools) {
    this.isGo = spec.boolean("goTemplate") ?? false;
    for (const option of this.isGo ? spec.strings("goTemplateOptions") : []) {
      const value = /^missingkey=(default|invalid|zero|error)$/.exec(option)?.[1] ??
        spec.fail("goTemplateOptions", "each must be missingkey=default, invalid, zero or error");
      this.#missingKey = value === "invalid" ? "default" : value as MissingKey;
    }
  }

  /** Renders every string and key of each template. `field` is for messages. @throws ConversionError */
  async render(field: string, jobs: readonly TemplateJob[]): Promise<JsonValue[]> {
    const known = new Map<string, string[]>();
    const pending: PendingCall[] = [];
    const outputs: (() => JsonValue)[] = [];
    let sent = this.#bytes;
    for (const { template, parameters: { values, file } } of jobs) {
      await this.tools.awaitTimeSlice();
      const found = new Set<string>();
      mapStrings(template, (text) => (text.includes("{{") && found.add(text), text));
      const texts = [...found];
      const input = stringifyJson([this.#missingKey, template, values, findStringMaps(values).map(({ path }) => path)]);
      const key = sha256(this.#count(input));
      if (!known.has(key)) {
        const result = this.isGo && texts.length > 0
          ? results.get(key)
          : texts.map((text) => this.#replaceTags(field, text, values));
        known.set(key, result ?? []);
        if (!result) pending.push({ key, texts, values, file });
      }
      outputs.push(() => {
        const rendered = new Map(texts.map((text, i) => [text, known.get(key)![i]!]));
        return mapStrings(template, (text) => this.#count(rendered.get(text) ?? text));
      });
      if (pending.length < BATCH.calls && this.#bytes - sent < BATCH.bytes) continue;
      await this.#run(field, pending.splice(0), known);
      sent = this.#bytes;
    }
    await this.#run(field, pending, known);
    return outputs.map((create) => create());
  }

  async #run(field: string, calls: readonly PendingCall[], known: Map<string, string[]>): Promise<void> {
    if (calls.length === 0) return;
    const { job, texts } = createChart(calls, this.#missingKey);
    const { manifests } = await this.tools.runChart(job).catch((error) => {
      if (!(error instanceof EngineError || (error instanceof EngineFailure && error.kind !== "Closed"))) throw error;
      throw new ConversionError(`${field}: ${describeFailure(error, calls, texts)}`);
    });
    const outputs = new Map(manifests.map(({ path, text }) => [path, text]));
    for (const [index, { key }] of calls.entries()) {
      const result = JSON.parse(this.#count(outputs.get(`set/templates/${index}`)!)) as string[];
      known.set(key, result);
      results.set(key, result);
    }
  }

  /** An unknown tag stays, which lets Helm values contain templates. */
  #replaceTags(field: string, text: string, values: JsonObject): string {
    let result = "";
    let at = 0;
    for (let start = text.indexOf("{{"); start >= 0; start = text.indexOf("{{", at)) {
      const end = text.indexOf("}}", start + 2);
      if (end < 0 && at > 0) throw new ConversionError(`${field}: a {{ has no }}`);
      if (end < 0) break;
      const value = values[text.slice(start + 2, end).trim()];
      result += text.slice(at, start) + (typeof value === "string" ? this.#count(value) : text.slice(start, end + 2));
      at = end + 2;
    }
    return result + text.slice(at);
  }

  #count(text: string): string {
    if ((this.#bytes += text.length) <= MAX_BYTES) return text;
    throw new ConversionError(`its templates and parameters exceed ${MAX_BYTES / 2 ** 20} MiB: divide it`);
  }
}

/** Like Argo CD, it omits the entries of a map that are null. */
function mapStrings(value: JsonValue, map: (text: string) => string): JsonValue {
  if (typeof value === "string") return map(value);
  if (Array.isArray(value)) return value.map((item) => mapStrings(item, map));
  if (!isObject(value)) return value;
  const entries = Object.entries(value).filter(([, item]) => item !== null);
  return Object.fromEntries(entries.map(([key, item]) => [map(key), mapStrings(item, map)]));
}

/** Replaces the names of the chart's files with the template and the generator's file. */
function describeFailure(error: Error, calls: readonly PendingCall[], texts: readonly string[]): string {
  const { stack, cause } = parseTemplateError(error.message);
  const file = calls[Number(stack[0]?.name)]?.file;
  const position = stack.findLast(({ name }) => /^_\d+$/.test(name));
  const text = position && texts[Number(position.name.slice(1))]?.split("\n")[position.line - 1]?.trim().slice(0, 100);
  return `cannot render ${text ? `'${text}'` : "a template"}${file ? ` for ${file}` : ""}: ${cause}`;
}
