/**
 * Creates what a plan renders instead of Secret data. A placeholder follows from the location of a value and never from
 * the value. A template therefore learns what a SOPS file shows: keys, types, booleans, and which values are empty.
 * @module
 */
import { isObject, type JsonValue } from "../../../../shared/base/json/mod.ts";
import type { DecryptionKeys } from "../../../../shared/render/sops/mod.ts";
import { sha256 } from "../../../../shared/hub/mod.ts";
import { formatPlaceholder, hasPlaceholder } from "./placeholder.ts";
import { createPublicTest, type IsPublic } from "./public_values.ts";

/** The placeholders of one Release. The base is rendered first, and determines what the change may read. */
export class Placeholders {
  /** The last key of each replaced value's path. */
  readonly keys = new Set<string>();
  /** Why the objects may differ from the real ones in more than the replaced values. */
  readonly doubts = new Set<string>();
  /** The states of the SOPS files that the change adds or edits. */
  readonly encryptedFiles = new Set<"Verified" | "Unverified">();
  /**
   * The ConfigMaps whose data a plan hides. A ConfigMap is hidden unless Git has its manifest both before and after the
   * merge. A change therefore cannot reveal a ConfigMap's live data by adding a manifest for it.
   */
  readonly privateConfigMaps = new Set<string>();
  /** The objects that lookups have returned, with placeholders. */
  readonly lookups = new Map<string, JsonValue>();
  /** The texts that `tpl` has run on each side. */
  readonly snippets = { base: new Set<string>(), merged: new Set<string>() };
  /** Whether a replaced text has a template, which `tpl` would run. */
  hidesTemplates = false;
  /** Whether the change reads data that gets no placeholders, and is empty instead. */
  lacksInputs = false;
  /**
   * Whether a plan without cluster access has omitted a value or used an ordinary dummy, such as `{}`. Unlike a
   * placeholder, such an input leaves no recognizable text in the output, so its effect is unknown.
   */
  hasUntracedInputs = false;
  /** Whether the base can be rendered only with its real values. */
  breaksBase = false;
  /**
   * Tests whether a value is safe to render without a placeholder. It applies to the data of `privateConfigMaps`, and
   * to the values from the manifest that a user applies by hand to start Argo CD or Flux.
   */
  isPublic: IsPublic = createPublicTest();
  #isBase = true;
  readonly #readByBase = new Set<string>();
  readonly #numbers = new Map<number, string>();

  /** @param salt selects other placeholders, which shows what depends on them */
  constructor(private readonly salt = "") {}

  get isUsed(): boolean {
    return this.keys.size > 0;
  }

  /** Whether the text has a placeholder for a string or a number. */
  occursIn(text: string): boolean {
    return hasPlaceholder(text) || (text.match(/\b\d{5}\b/g) ?? []).some((digits) => this.#numbers.has(Number(digits)));
  }

  /** Everything that is rendered from now on is unreviewed. */
  endBase(): void {
    this.#isBase = false;
  }

  omitInput(doubt: string): void {
    this.doubts.add(doubt);
    this.lacksInputs = true;
  }

  addSnippets(texts: readonly string[]): void {
    for (const text of texts) this.snippets[this.#isBase ? "base" : "merged"].add(text);
  }

  /** Records a read, and returns whether the base makes it too. */
  isReviewed(read: string): boolean {
    if (this.#isBase) this.#readByBase.add(read);
    return this.#readByBase.has(read);
  }

  create(seed: string, key: string, type: "string" | "number"): string {
    this.keys.add(key);
    const digest = sha256(this.salt + seed);
    if (type === "string") return formatPlaceholder(digest);
    // Such a number is a valid port. Two values never share one, because that would hide a change.
    let number = 10_000 + parseInt(digest.slice(0, 8), 16) % 20_000;
    while ((this.#numbers.get(number) ?? seed) !== seed) number++;
    this.#numbers.set(number, seed);
    return `${number}`;
  }

  /** Replaces the strings and numbers in a value with placeholders. It keeps `""`, 0 and whatever `isKept` selects. */
  replaceValue(value: JsonValue, seed: string, key = "", isKept?: IsPublic): JsonValue {
    if (Array.isArray(value)) return value.map((item, i) => this.replaceValue(item, `${seed}/${i}`, key, isKept));
    if (isObject(value)) {
      return Object.fromEntries(
        Object.entries(value).map(([k, item]) => [k, this.replaceValue(item, `${seed}/${k}`, k, isKept)]),
      );
    }
    if (!value || value === true || isKept?.(`${value}`)) return value;
    this.hidesTemplates ||= `${value}`.includes("{{");
    return typeof value === "string" ? this.create(seed, key, "string") : Number(this.create(seed, key, "number"));
  }

  /** Replaces a text whose type is determined later, as for a variable. */
  replaceText(text: string, seed: string, key: string): string {
    if (/^(true|false|null|0|)\n?$/.test(text)) return text;
    this.hidesTemplates ||= text.includes("{{");
    return this.create(seed, key, /^[1-9]\d{0,5}\n?$/.test(text) ? "number" : "string");
  }

  /** The options with which SOPS files are read. No key service is contacted. */
  get sops(): Pick<DecryptionKeys, "placeholders" | "keyService"> {
    return {
      placeholders: {
        create: (seed, key, type) => this.create(seed, key, type),
        isReviewed: (content) => this.isReviewed(sha256(content)),
        onChangedFile: (isMacVerified) => this.encryptedFiles.add(isMacVerified ? "Verified" : "Unverified"),
      },
      keyService: (keys) => Promise.resolve(keys.length > 0 ? new Uint8Array() : undefined),
    };
  }
}
