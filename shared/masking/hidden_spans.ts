/**
 * Records which text of a Render may be Secret data, because the readers of a stored Render do not know its inputs.
 *
 * A template can transform a value in any way, so a search for the values would miss some. A word is therefore also hidden
 * if no plain input contains it. Unlike a second render with placeholders, this runs no engine and cannot fail.
 * @module
 */
import { listImages } from "../api/preview/mod.ts";
import type { Unstructured } from "../kube/client/mod.ts";
import { collectStrings, listLines, listSecretValues, splitLines } from "./manifests.ts";
import {
  findForms,
  findFragments,
  listForms,
  mergeSpans,
  MIN_SECRET_LENGTH,
  replaceSpans,
  type Span,
} from "./search.ts";
import { isVocabulary } from "./vocabulary.ts";
import type { RenderFacts } from "./level.ts";

export interface RenderOrigin {
  /** The values from Secrets, encrypted files and lookups. */
  secrets: readonly string[];
  /** All values of the Secrets that were looked up. They count like those of the rendered Secrets. */
  lookedUp?: Iterable<string>;
  /** Whether the objects may contain such values or generated ones. */
  hasUnknownText: boolean;
  /** Returns the settings, values and files, without anything that was decrypted or read from a Secret. */
  listPlainTexts(): Iterable<string>;
}

/** Half of the limit for an object's annotations. */
const MAX_RECORD_LENGTH = 128 * 1024;
/** A version or an IP address is one word. */
const WORD = /[\p{L}\p{N}]+(?:\.\d+)*/gu;
const NAME = /[\w.-]+/g;
/** The text that is hidden together with one of its words. The separators do not occur inside base64. */
const TOKEN = /[^\s"',:@=]+(?:=+$)?/g;
const ESCAPE = /\\(?:[nrt]|u00\w\w)/g;
const SECRET_MANIFEST = /^(?:\{[^{\n]*| {0,4}")?kind"?: *["']?Secret\b|^secretGenerator:/m;
const IMAGE_NAME = /\b(?:image|repository)"?: ?["']?([\w./-]+)/g;
const CREDENTIAL_KEY = /pass|pw|key|token|secret|credential|auth/i;
/** Shorter values occur by chance in text without its separators. */
const MIN_JOINED_LENGTH = 8;

/**
 * Returns one entry `LINE:START-END,START-END` for each line with hidden text, separated by spaces. `LINE` is an index into
 * the result of {@link listLines}. If there are too many, a last entry `LINE` hides that line and all later ones.
 */
export function recordHiddenSpans(objects: readonly Unstructured[], origin: RenderOrigin): string {
  if (!origin.hasUnknownText && listSecretValues(objects).length === 0) return "";
  const lines = listLines(objects);
  const findSpans = createSpanFinder(objects, lines, origin);
  let record = "";
  for (const [index, line] of lines.entries()) {
    const spans = findSpans(line).map((span) => span.join("-")).join(",");
    if (record.length + spans.length > MAX_RECORD_LENGTH) return `${record}${index}`;
    if (spans) record += `${index}:${spans} `;
  }
  return record.trimEnd();
}

/**
 * Returns the positions of the rendered lines that contain a value from a Secret lookup (Helm's `lookup`). A plan masks
 * all of these lines. This is stricter than a diff, which shows a value if the chart's own files also contain it, such
 * as a default password. Showing that value in a plan would reveal that the Secret still has it.
 */
export function recordLookupSpans(objects: readonly Unstructured[], lookedUp: Iterable<string>): string {
  const forms = listForms(lookedUp);
  const record = listLines(objects)
    .flatMap((line, index) => findForms(line, forms).length > 0 ? `${index}:0-${line.length}` : []).join(" ");
  return record.length > MAX_RECORD_LENGTH / 8 ? "0" : record;
}

/** Returns each line of the objects with its hidden spans. A damaged record hides all lines. */
export function readHiddenSpans(objects: readonly Unstructured[], record: string): [line: string, spans: Span[]][] {
  const recorded = new Map<number, Span[]>();
  let end = Infinity;
  for (const entry of record.split(" ").filter(Boolean)) {
    const [, index = 0, spans] = /^(\d+)(?::(\d+-\d+(?:,\d+-\d+)*))?$/.exec(entry) ?? [];
    if (spans) recorded.set(Number(index), spans.split(",").map((span) => span.split("-").map(Number) as Span));
    else end = Math.min(end, Number(index));
  }
  return listLines(objects).map((line, i) => [line, i < end ? recorded.get(i) ?? [] : [[0, line.length]]]);
}

/** Returns the Secret data that a Render records outside its Secrets. */
export function listHiddenTexts({ objects, hiddenSpans, lookedUpSecrets = [] }: RenderFacts): string[] {
  const lines = hiddenSpans ? readHiddenSpans(objects, hiddenSpans) : [];
  return [...lookedUpSecrets, ...lines.flatMap(([line, spans]) => spans.map((span) => line.slice(...span)))];
}

/** Returns a function that finds the hidden text in any of the `lines`, which the same render has produced as the objects. */
export function createSpanFinder(
  objects: readonly Unstructured[],
  lines: readonly string[],
  { secrets, lookedUp = [], hasUnknownText, listPlainTexts }: RenderOrigin,
): (line: string) => Span[] {
  const { names, imageNames, words, wordsOutsideSecrets, secretManifests } = indexPlainTexts(objects, listPlainTexts());
  // A chart's Secret often holds plain settings too, such as the name of a database.
  const isSetting = (value: string): boolean =>
    value.search(WORD) >= 0 && listWords(value).every((word) => wordsOutsideSecrets.has(word));
  const isWritten = (value: string): boolean => listForms([value]).some((form) => secretManifests.includes(form));
  const credentials = listSecretValues(objects, CREDENTIAL_KEY).filter((value) => isSetting(value) && isWritten(value));
  const others = [...listSecretValues(objects), ...lookedUp].flatMap(splitLines).filter((value) => !isSetting(value));
  const values = [...secrets, ...credentials, ...others];
  const forms = listForms(values);
  const joinedForms = values.map(dropSeparators).filter(({ length }) => length >= MIN_JOINED_LENGTH);
  const shortValues = new Set(secrets.filter(({ length }) => length < MIN_SECRET_LENGTH).flatMap(listWords));
  const symbols = new Set(secrets.filter((value) => value.length < MIN_SECRET_LENGTH && value.search(WORD) < 0));
  const rareWords = new Set(lines.flatMap(listWords)).difference(wordsOutsideSecrets);
  // The search for fragments is too slow for encoded files.
  const searched = [...rareWords].filter(({ length }) => length <= 100).slice(0, 2_000);
  const parts = new Set([...values.flatMap(listWords), ...findFragments(searched, values)]).intersection(rareWords);

  const images = new Set(listImages(objects));

  /** Returns the span of an image's name, if the plain inputs have an image of that name. */
  function findPlainImageName(line: string): Span {
    const end = images.has(line) ? line.search(/[:@][^/]*$/) : -1;
    const name = end > 0 && imageNames.values().find((one) => `/${line.slice(0, end)}`.endsWith(`/${one}`));
    return name ? [end - name.length, end] : [0, 0];
  }

  function isSecretWord(word: string): boolean {
    // A template may add a prefix or a unit, as in `v1.2` and `512Mi`.
    const bare = word.replace(/^v(?=\d)|(?<=\d)(?:[kmgt][ib]?|m?s|h)$/, "");
    if (parts.has(word) || shortValues.has(word) || shortValues.has(bare)) return true;
    return hasUnknownText && !words.has(word) && !words.has(bare) && !isVocabulary(word);
  }

  return (line) => {
    // The value `postgres` must not hide the plain name `postgres-password` or that image, which would also reveal the value.
    const blankName = (name: string): string => {
      const isLonger = !shortValues.has(name.toLowerCase()) && !isForm(name, forms);
      return names.has(name) && isLonger ? " ".repeat(name.length) : name;
    };
    const unexplained = line.replace(NAME, blankName);
    const [start, end] = findPlainImageName(line);
    const found = findForms(line, forms).filter((span) => {
      const isInsideName = /^[\w.-]+$/.test(line.slice(...span)) && unexplained.slice(...span).trim() === "";
      return !isInsideName && !(start <= span[0] && span[1] <= end);
    });
    for (const pattern of symbols.size > 0 ? [TOKEN, /\S+/g] : []) {
      for (const { 0: text, index } of line.matchAll(pattern)) {
        if (symbols.has(text)) found.push([index, index + text.length]);
      }
    }
    const blank = (text: string): string => replaceSpans(text, found, ({ length }) => " ".repeat(length));
    const tokens = [...blank(line).matchAll(TOKEN)].map(({ 0: { length }, index }): Span => [index, index + length]);
    const rest = blank(unexplained);
    const secret = tokens.filter((span) => listWords(rest.slice(...span)).some(isSecretWord));
    // A template may change the separators of a value, or spell it out in pieces that are plain words by chance.
    const shown = dropSeparators(replaceSpans(blank(line), secret, () => ""));
    const isRejoined = findForms(shown, joinedForms).some((span) => !words.has(shown.slice(...span).toLowerCase()));
    if (isRejoined && !names.has(line)) return [[0, line.length]];
    const isShort = ([start, end]: Span): boolean => end - start < MIN_SECRET_LENGTH;
    return mergeSpans([...found, ...secret, ...secret.some(isShort) ? tokens.filter(isShort) : []], line);
  };
}

function indexPlainTexts(
  objects: readonly Unstructured[],
  texts: Iterable<string>,
): Record<"names" | "imageNames" | "words" | "wordsOutsideSecrets", Set<string>> & { secretManifests: string } {
  let secretManifests = "";
  const index = {
    names: new Set<string>(),
    imageNames: new Set<string>(),
    words: new Set<string>(),
    wordsOutsideSecrets: new Set<string>(),
  };
  for (const text of [...texts, ...collectStrings(objects).identities]) {
    // Zeros separate the files of a tar archive. The ciphertext of SOPS has short words by chance.
    for (const document of text.replace(/ENC\[[\w+/=:,]*/g, "").split(/^---|\0+/m)) {
      const words = listWords(document);
      for (const word of words) index.words.add(word);
      if (SECRET_MANIFEST.test(document)) {
        secretManifests += document;
        continue;
      }
      for (const word of words) index.wordsOutsideSecrets.add(word);
      for (const name of document.match(NAME) ?? []) index.names.add(name);
      for (const [, name] of document.matchAll(IMAGE_NAME)) index.imageNames.add(name!);
    }
  }
  return { ...index, secretManifests };
}

function listWords(text: string): string[] {
  return text.replace(ESCAPE, " ").toLowerCase().match(WORD) ?? [];
}

function dropSeparators(text: string): string {
  return text.replace(/[^\p{L}\p{N}]+/gu, "");
}

function isForm(text: string, forms: readonly string[]): boolean {
  return findForms(text, forms).some(([start, end]) => end - start === text.length);
}
