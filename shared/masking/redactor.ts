/**
 * The one function that text from a target cluster or an engine passes before it is stored or logged.
 *
 * A template can transform a Secret input in any way, so a search cannot find every form. With Secret inputs, the
 * function therefore keeps only the words that are known to be public, and drops quoted values and everything else.
 * @module
 */
import { LRUCache } from "lru-cache";
import { limitEntries } from "../base/runtime/mod.ts";
import type { Unstructured } from "../kube/client/mod.ts";
import { collectStrings, listSecretValues } from "./manifests.ts";
import { findFragments, listForms, maskForms, REDACTED, type Span } from "./search.ts";
import { isVocabulary } from "./vocabulary.ts";
import type { Release } from "../api/mod.ts";
import { type RenderFacts, selectLevel } from "./level.ts";
import { stringifyJson } from "../base/json/mod.ts";
import { listHiddenTexts } from "./hidden_spans.ts";

/** Removes Secret data from text. It can be applied to its own result. */
export type Redact = (text: string) => string;

interface RedactionContext {
  /** Whether the render read a Secret or an encrypted file. If not, only the known values are removed. */
  hasSecretInputs: boolean;
  /** The Secret values that the caller knows. */
  secrets?: Iterable<string> | undefined;
  /** The rendered objects. Their names and field names may be shown, and the values of their Secrets may not. */
  objects?: readonly Unstructured[] | undefined;
  /** Returns texts whose words may be shown, such as the Release's spec or a chart's templates. */
  publicTexts?: (() => Iterable<string>) | undefined;
  /**
   * Image references that redaction leaves intact. Redaction otherwise keeps only words that are known to be public, so
   * it would hide a tag such as `1.27.3`.
   */
  publicImages?: readonly string[] | undefined;
}

export interface RedactorOptions extends Pick<RedactionContext, "secrets"> {
  /** Further texts that the role `view` can read, such as health rules. */
  publicTexts?: readonly string[];
}

/** Longer text is truncated, which bounds the work. No stored message is that long. */
const MAX_TEXT_LENGTH = 16_384;
const MAX_WORD_LENGTH = 300;
/** The phrases in which a server names its own configuration or a condition, and those of Convoy that hold a name or a count. */
const SERVER_PHRASES = [
  /(?:admission webhook|calling webhook|PodSecurity) "[\w.:/-]*"/,
  /User "[\w.:@/-]*" cannot \w+ resource "[a-z\d/-]*" in API group "[a-z\d.-]*"/,
  /(?:ValidatingAdmissionPolicy|with binding) '[\w.-]+'/,
  /(?:exceeded|failed) quota: [\w.-]+/,
  /supported values: "[\w./-]*"(?:, "[\w./-]*")*/,
  /\b(?:[A-Z][a-z]+)+=(?:True|False|Unknown): (?:[A-Z][a-z]{2,}){2,}(?::|(?!\S))/,
  /\(rule: [\w .[\]-]+\)/,
  /(?:convoy\.kumodo|kustomize\.toolkit\.fluxcd)\.io\/[a-z-]+/,
  /argocd\.argoproj\.io\/sync-options: Validate=false, which spec\.render\.commonAnnotations/,
  /(?<=finalizers?:? (?:[\w./-]{1,99}, ){0,9})[a-z][a-z.-]*\.[a-z]+(?:\/[a-z.-]+)?(?![^\s,])/,
  /\b\d+ of \d+(?= [a-z])|\b(?:generation|line) \d+\b|\(currently \d+\)/,
];
const QUOTED = /(?<![\w\\])(?:"(?:[^"\\]|\\.)*"|'[^']*'(?!\w))/;
/** Splits text into server phrases, quoted strings and the words between them. */
const TOKEN = new RegExp(
  `(${SERVER_PHRASES.map(({ source }) => source).join("|")})|(${QUOTED.source})|[^\\s"]+|"`,
  "g",
);
const WORD = /[^\s"'(),;[\]]+/g;
/** Separates the parts of a field path, a file's position or a pair such as `Ready=False`. */
const SEPARATORS = /[.,:;=/!?*|$()<>{}[\]'`…]+/;
/** A count or a quantity. A longer number could be a PIN. */
const SMALL_NUMBER = /^-?\d{1,3}(?:[smh%]|ms|[KMGT]B?)?$|^\d{1,5}(?:m|[KMGT]iB?)$/;
/** A longer number with a thousands separator or a decimal point, as Helm's schema errors print it. */
const SPLIT_NUMBER = /(?<![\w.])(?=(?:[.,]?\d){4})\d+[.,]\d/;
/** An ordinal, or random characters from the alphabet that Kubernetes uses for names. */
const POD_SUFFIX = /-(?:\d{1,3}|[b-df-hj-np-tv-xz24-9]{5})$/;
/** The index of a Job's Pod, the time of a CronJob's Job, or the hash of a ReplicaSet. */
const OWNER_SUFFIX = /-(?:\d{1,3}|\d{8}|[b-df-hj-np-tv-xz24-9]{6,10})$/;

/** Returns the redactor for text about objects that may come from any of the Renders. */
export function createRenderRedactor(
  release: Release,
  renders: readonly RenderFacts[],
  { secrets = [], publicTexts = [] }: RedactorOptions = {},
): Redact {
  let redact: Redact | undefined;
  const { running, rollout, observed } = release.status?.versions ?? {};
  // Most reconciles have nothing to redact.
  return (text) =>
    (redact ??= createRedactor({
      hasSecretInputs: selectLevel("Messages", release, renders) === "Strict",
      secrets: [...secrets, ...renders.flatMap(listHiddenTexts)],
      objects: [...new Set(renders.flatMap((render) => render.objects))],
      publicTexts: () => [release.metadata.name, stringifyJson(release.spec), ...publicTexts],
      publicImages: [running, rollout, observed?.running, observed?.desired].flatMap((one) => one?.images ?? []),
    }))(text);
}

/** Returns the function that removes the Secret data of one render. It prepares nothing until it is called. */
export function createRedactor(context: RedactionContext): Redact {
  let redact: Redact | undefined;
  return (text) => text && (redact ??= prepare(context))(text);
}

function prepare({ hasSecretInputs, secrets = [], objects = [], publicTexts, publicImages }: RedactionContext): Redact {
  const known = [...secrets, ...listSecretValues(objects)];
  if (!hasSecretInputs && known.length === 0) return (text) => text;
  const { identities, names, values } = collectStrings(objects);
  const hidden = known.filter((value) => !identities.has(value));
  const forms = listForms(hidden);
  if (!hasSecretInputs) {
    const isPublic = (part: string): boolean => isObjectName(part, identities) || names.has(part) || isVocabulary(part);
    // The errors for many objects differ only in the names, so most words need to be searched for only once.
    const harmless = new LRUCache<string, true>(limitEntries(1_000));
    return (text) => {
      const masked = maskForms(text.slice(0, MAX_TEXT_LENGTH), forms, findObjectNames(text, identities));
      const words = masked.match(WORD)?.filter((word) => !harmless.get(word) && !toParts(word).every(isPublic)) ?? [];
      const fragments = findFragments(words, hidden);
      for (const word of words) if (!fragments.has(word)) harmless.set(word, true);
      return masked.replace(WORD, (word) => fragments.has(word) ? REDACTED : word);
    };
  }
  const words = new Set<string>();
  for (const text of [...names.difference(new Set(hidden)), ...publicTexts?.() ?? []]) addWords(words, text);
  // Decrypted files are among the public texts.
  for (const value of hidden) for (const word of addWords(new Set(), value)) words.delete(word);
  for (const identity of identities) addWords(words, `${identity} ${identity.toLowerCase()}s`);
  // The filter would show a value that consists of ordinary words, and the caller may not know that it is a secret.
  const allIdentities = [...identities].join(" ");
  const phrases = [...values].filter((value) => isPhrase(value) && !words.has(value) && !allIdentities.includes(value));
  const images = new Set(publicImages);
  const masked = [...forms, ...phrases.filter((phrase) => !images.has(phrase))];
  return (text) => {
    const spans = findObjectNames(text, identities);
    const objectNames = addWords(new Set(), spans.map((span) => text.slice(...span)).join(" "));
    const shown = objectNames.isSubsetOf(words) ? words : words.union(objectNames);
    return keepPublicWords(maskForms(text.slice(0, MAX_TEXT_LENGTH), masked, spans), shown, images);
  };
}

function findObjectNames(text: string, identities: ReadonlySet<string>): Span[] {
  const words = [...text.slice(0, MAX_TEXT_LENGTH).matchAll(/\w(?:[\w.-]*\w)?/g)];
  return words.filter(([word]) => isObjectName(word, identities))
    .map(({ 0: word, index }) => [index, index + word.length]);
}

/** Whether the word names a rendered object, or a ReplicaSet, Job or Pod that Kubernetes has created for one. */
function isObjectName(word: string, identities: ReadonlySet<string>): boolean {
  const owner = word.replace(POD_SUFFIX, "");
  return [word, owner, owner.replace(OWNER_SUFFIX, "")].some((name) => identities.has(name));
}

function addWords(words: Set<string>, text: string): Set<string> {
  for (const [word] of text.matchAll(/[\w-]+/g)) words.add(word);
  return words;
}

function toParts(word: string): string[] {
  return word.split(SEPARATORS).filter(Boolean);
}

function isPhrase(value: string): boolean {
  return value.length >= 8 && value.length <= 200 && /[a-z][A-Z]|[a-zA-Z][^a-zA-Z]+\w/.test(value);
}

type Verdict = "Keep" | "Drop" | "Filler";

function keepPublicWords(text: string, words: ReadonlySet<string>, images: ReadonlySet<string>): string {
  const tokens = [...text.matchAll(TOKEN)];
  const verdicts = tokens.map(({ 0: token, 1: serverPhrase, 2: quoted, index }): Verdict => {
    if (serverPhrase || images.has(quoted?.slice(1, -1) ?? token)) return "Keep";
    if (!quoted) return classifyWord(token, words);
    const isValue = /value:? $/i.test(text.slice(Math.max(0, index - 7), index));
    return isQuotedName(quoted.slice(1, -1), isValue ? new Set() : words) ? "Keep" : "Drop";
  });
  let result = "";
  let end = 0;
  let wasDropped = false;
  for (const [i, { 0: token, index }] of tokens.entries()) {
    const gap = text.slice(end, index);
    end = index + token.length;
    // A value can be spelled out as numbers or single characters, so those need a word next to them.
    const isKept = verdicts[i] === "Keep" ||
      verdicts[i] === "Filler" && (verdicts[i - 1] === "Keep" || verdicts[i + 1] === "Keep" || isClosing(gap, token));
    if (isKept) result += gap + token;
    else if (wasDropped) result = result.replace(/[,:;.]$/, "") + (/[,:;]$/.exec(token)?.[0] ?? "");
    else result += gap + REDACTED + (/[,:;]$/.exec(token)?.[0] ?? "");
    wasDropped = !isKept;
  }
  return result + text.slice(end);
}

/** Whether the token is the punctuation that follows a quoted string. */
function isClosing(gap: string, token: string): boolean {
  return gap === "" && /^[,:;.)]{1,2}$/.test(token);
}

function classifyWord(token: string, words: ReadonlySet<string>): Verdict {
  if (token.length > MAX_WORD_LENGTH || /^\W{4,}$/.test(token)) return "Drop";
  if (token === "-") return "Filler";
  // List indexes, positions in a file and endings as in `node(s)` are no data.
  const bare = token.replace(/\[\d{1,3}\]|(?<=\.[a-z]+):\d+(?::\d+)?\b|\(s\)|'s$/g, "");
  if (isVocabulary(bare.replace(/^\(|[,:;.)]+$/g, ""))) return bare.length > 1 ? "Keep" : "Filler";
  if (SPLIT_NUMBER.test(bare)) return "Drop";
  const parts = toParts(bare);
  const numbers = parts.filter((part) => SMALL_NUMBER.test(part));
  const others = parts.filter((part) => !SMALL_NUMBER.test(part));
  if (numbers.length > 2 || !others.every((part) => isVocabulary(part) || isPublicName(part, words))) return "Drop";
  return others.some((part) => part.length > 1) ? "Keep" : "Filler";
}

/** Names are often joined from others, as in `RELEASE-CHART`. The Pods of a StatefulSet add an ordinal. */
function isPublicName(part: string, words: ReadonlySet<string>): boolean {
  const name = part.replace(/-\d{1,3}$/, "");
  const isPiece = (piece: string): boolean => words.has(piece) && !/^\d+$/.test(piece);
  return words.has(part) || isPiece(name) || name.split("-").every(isPiece);
}

/** A quoted string is a value unless it names an object, a field or a file. */
function isQuotedName(content: string, words: ReadonlySet<string>): boolean {
  if (SPLIT_NUMBER.test(content)) return false;
  const isName = (part: string): boolean => part === "redacted" || isPublicName(part, words);
  return !/\s|^\W{4,}$/.test(content) && toParts(content.replace(/\[\d{1,3}\]/g, "")).every(isName) ||
    // An unknown field is in the manifest, but its parents need not be.
    /^(spec|metadata)\./.test(content) && words.size > 0 && classifyWord(content, words) === "Keep";
}
