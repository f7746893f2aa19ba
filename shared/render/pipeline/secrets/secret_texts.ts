import { isObject, type JsonValue } from "../../../base/json/mod.ts";
import { formatNumber } from "../../../base/format/mod.ts";
import type { HelmValues } from "../engine/contract.ts";
import { createFileError } from "../common/error.ts";
import { parseSetValue } from "../common/set_value.ts";
import { MIN_SECRET_LENGTH } from "../../../masking/mod.ts";
import { tryParseDocuments } from "../../../base/yaml/mod.ts";

export interface ChartValues extends HelmValues {
  /** Whether the values came from a Secret. @default false */
  isSecret?: boolean;
  /** If set, `text` is the single value for this path. */
  targetPath?: string | undefined;
}

const MAX_TEXTS = 1_000_000;

/** A set of strings that must not appear in messages. */
export class SecretTexts {
  readonly #texts = new Set<string>();
  readonly #shortTexts = new Set<string>();

  [Symbol.iterator](): Iterator<string> {
    return this.#texts.values();
  }

  /** Also returns the strings that are too short to be redacted from messages, such as the image tag `1.2`. */
  listAll(): string[] {
    return [...this.#texts, ...this.#shortTexts];
  }

  /** The total length of all strings in the set. */
  get size(): number {
    return [...this.#texts].reduce((sum, text) => sum + text.length, 0);
  }

  /** Adds every string and number in a JSON value. @throws RenderError if there are too many */
  add(value: JsonValue): void {
    if (Array.isArray(value)) { for (const item of value) this.add(item); }
    else if (isObject(value)) { for (const item of Object.values(value)) this.add(item); }
    else if (value !== null && typeof value !== "boolean") {
      // A message may quote a single line of a value, possibly with escapes.
      for (const line of String(value).split("\n").map((l) => l.trim())) {
        if (line.length < MIN_SECRET_LENGTH) this.#shortTexts.add(line);
        else this.#texts.add(line).add(JSON.stringify(line).slice(1, -1));
        if (Math.max(this.#texts.size, this.#shortTexts.size) <= MAX_TEXTS) continue;
        const limit = `the limit of ${formatNumber(MAX_TEXTS)} distinct lines`;
        throw createFileError(
          "",
          `the Secrets and encrypted files that the render reads exceed ${limit}; split the Release`,
        );
      }
    }
  }

  /** Adds the values of a YAML document, or its lines if it is not valid YAML. */
  addYaml(text: string): void {
    for (const value of tryParseDocuments(text) ?? [text]) this.add(value);
  }

  /** Adds the values that came from Secrets. */
  addValues(values: readonly ChartValues[]): void {
    for (const { text, targetPath, isSecret } of values) {
      if (!isSecret) continue;
      if (targetPath) this.add([text, parseSetValue(text)]);
      else this.addYaml(text);
    }
  }
}
