/** The one traversal that removes Secret data from manifests and live objects. @module */
import { GROUP, type Release } from "../api/mod.ts";
import { isObject, type JsonObject, type JsonValue, setKey } from "../base/json/mod.ts";
import type { Unstructured } from "../kube/client/mod.ts";
import { listHiddenTexts, readHiddenSpans } from "./hidden_spans.ts";
import { getHiddenSpans, type RenderFacts, selectLevel, UNKNOWN_RENDER } from "./level.ts";
import { collectLines, collectStrings, isSecret, LINE, listSecretValues } from "./manifests.ts";
import { createRenderRedactor, type Redact } from "./redactor.ts";
import { findForms, listForms, mergeSpans, replaceSpans, type Span } from "./search.ts";
import { isVocabulary } from "./vocabulary.ts";

export const MASK = "***";
/** The annotation in which kubectl stores a copy of the object. */
const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";
/** The fields with arbitrary text, in which even an ordinary word may be a password. */
const FREE_TEXT = /^(data|binaryData|stringData|annotations|value|args|command)$|passw|secret$|token$/i;
/** The maps whose keys a template chooses. */
const OPEN_MAP = /^(data|binaryData|stringData|annotations|labels|matchLabels|selector|nodeSelector)$/;
const IDENTITY =
  /^(apiVersion|kind|metadata\.(name|namespace|uid|resourceVersion|generation|generateName|\w+Timestamp|ownerReferences\.\w+))$/;
/** The fields that the cluster fills in. */
const GENERATED =
  /^status\.(.*\.)?(\w*(Time|At)|\w*IPs?|ip|containerID|observedGeneration|\w*[rR]eplicas|restartCount|(current|update)Revision)$|^spec\.replicas$/;
/** The labels and annotations whose values Kubernetes or Convoy sets. */
const GENERATED_KEYS: ReadonlySet<string> = new Set([
  `${GROUP}/release`,
  `${GROUP}/release-uid`,
  "pod-template-hash",
  "controller-revision-hash",
  "deployment.kubernetes.io/revision",
]);
const WELL_KNOWN_KEY = /^([a-z.-]+\.)?(kubernetes\.io|k8s\.io|helm\.sh|convoy\.kumodo\.io)\//;
/** Quantities and defaults. A longer number could be a PIN. */
const COMMON_VALUE =
  /^-?\d{1,3}[%mkMGT]?$|^\d{1,5}(m|[KMGT]i)$|^(TCP|UDP|SCTP|HTTPS?|default-scheduler|\/dev\/termination-log)$/;
/** A container can write its termination message, which may also be the end of its log. */
const CONTAINER_OUTPUT = /^status\.\w+Statuses\.\w+\.terminated\.message$/;

/** The location of a value. `path` omits list indexes. */
interface Position {
  path: string;
  field: string;
  isFreeText: boolean;
  isInSecret: boolean;
  /** The forms of the values that only live Secrets have. */
  liveForms: readonly string[];
}

const ROOT: Position = { path: "", field: "", isFreeText: false, isInSecret: false, liveForms: [] };

/** Returns a masked copy. Hidden text that differs in `other` is labeled with `side`, as in `*** (before)`. */
export type MaskObject = (object: Unstructured, other?: Unstructured, side?: "before" | "after") => Unstructured;

/** Masks the objects of a Release that may contain text from any of the given Renders. */
export class Mask {
  readonly isStrict: boolean;
  /** Masks a message. */
  readonly text: Redact;
  /** The lines that a Render accounts for, with their hidden spans. */
  readonly #lines = new Map<string, Span[]>();
  /** The forms of Secret values that a Render records as plain. */
  readonly #plainForms = new Set<string>();
  readonly #forms: readonly string[];
  readonly #publicLines: ReadonlySet<string>;
  readonly #names: ReadonlySet<string>;

  /** @param publicImages the images that the status has shown */
  constructor(release: Release, renders: readonly RenderFacts[], publicImages: readonly string[] = []) {
    this.isStrict = selectLevel("Objects", release, renders) === "Strict";
    this.#publicLines = collectLines([release.metadata.name, release.spec, release.status?.versions, publicImages]);
    const options = { publicTexts: [...this.#publicLines] };
    this.text = createRenderRedactor(release, this.isStrict ? [...renders, UNKNOWN_RENDER] : renders, options);
    const forms = renders.map((render) => listForms([...listHiddenTexts(render), ...listSecretValues(render.objects)]));
    // A Render without a record relies on the later ones to tell which values of its Secrets are plain.
    const undecided = forms.filter((_, i) => renders[i]!.hiddenSpans === undefined).flat();
    renders.forEach((render, i) => this.#addRender(release, render, [...forms[i]!, ...undecided]));
    this.#forms = [...new Set(forms.flat()).difference(this.#plainForms)];
    const { identities, names } = collectStrings(this.isStrict ? [...new Set(renders.flatMap((r) => r.objects))] : []);
    this.#names = identities.union(names);
  }

  /** Whether this mask also hides what the mask for a later version of the Release hides. */
  covers(later: Mask): boolean {
    return this.isStrict || !later.isStrict && new Set(later.#forms).isSubsetOf(new Set(this.#forms));
  }

  /** Returns the function that masks any of the objects. It also hides the values of the live Secrets among them. */
  forObjects(objects: readonly Unstructured[]): MaskObject {
    const liveForms = listForms(listSecretValues(objects)).filter((form) => !this.#plainForms.has(form));
    return (object, other, side) => {
      const root = { ...ROOT, isInSecret: isSecret(object), liveForms };
      return this.#visit(object as never, other as never, root, ` (${side})`) as never;
    };
  }

  /** Masks one object, and omits the fields that only repeat its other fields. */
  object(object: Unstructured): JsonObject {
    const { managedFields: _, ...metadata } = object.metadata;
    const masked = this.forObjects([object])({ ...object, metadata });
    delete masked.metadata.annotations?.[LAST_APPLIED];
    return masked as unknown as JsonObject;
  }

  /** Masks a name or an image. Names that no Render has, such as that of an injected container, are public. */
  value(text: string, type: "Name" | "Image"): string {
    const spans = type === "Name" ? this.#findInKey(text, ROOT) : this.#findInValue(text, ROOT);
    return replaceSpans(text, spans, () => MASK);
  }

  /** Adds the lines that the Render accounts for, and those of the `forms` that it shows. */
  #addRender(release: Release, render: RenderFacts, forms: readonly string[]): void {
    const record = getHiddenSpans(release, render);
    // Most Renders have nothing to hide, and listing their lines is the slowest step.
    if (record === undefined || record === "" && !this.isStrict && !render.objects.some(isSecret)) return;
    const lines = readHiddenSpans(render.objects, record);
    for (const [line, spans] of lines) this.#lines.set(line, [...this.#lines.get(line) ?? [], ...spans]);
    if (render.hiddenSpans === undefined) return;
    const shown = lines.map(([line, spans]) => replaceSpans(line, spans, () => MASK)).join("\n");
    const found = [...new Set(findForms(shown, forms).map((span) => shown.slice(...span)))].join("\n").toLowerCase();
    for (const form of forms) if (found.includes(form.toLowerCase())) this.#plainForms.add(form);
  }

  #visit(value: JsonValue, other: JsonValue | undefined, position: Position, label: string): JsonValue {
    if (value === null || value === undefined) return value;
    if (Array.isArray(value)) {
      const others = Array.isArray(other) ? other : [];
      // An inserted item must not make the hidden values after it look changed.
      const identify = (item: JsonValue | undefined): JsonValue | undefined => isObject(item) ? item["name"] : item;
      const named = new Map(value.length === others.length ? [] : others.map((item) => [identify(item), item]));
      named.delete(undefined);
      return value.map((item, i) => this.#visit(item, named.get(identify(item)) ?? others[i], position, label));
    }
    if (!isObject(value)) return this.#maskScalar(value, other, position, label);
    const result: JsonObject = {};
    for (const [key, item] of Object.entries(value)) {
      const counterpart = isObject(other) && Object.hasOwn(other, key) ? other[key] : undefined;
      let shown = replaceSpans(key, this.#findInKey(key, position), () => MASK);
      if (shown !== key && other !== undefined && counterpart === undefined) shown += label;
      while (shown !== key && Object.hasOwn(result, shown)) shown += "*";
      const path = position.path ? `${position.path}.${key}` : key;
      const isFreeText = position.isFreeText || FREE_TEXT.test(key);
      setKey(result, shown, this.#visit(item, counterpart, { ...position, path, field: key, isFreeText }, label));
    }
    return result;
  }

  #maskScalar(value: JsonValue, other: JsonValue | undefined, position: Position, label: string): JsonValue {
    const text = String(value);
    if (this.isStrict && /^status\.(.*\.)?(?<!terminated\.)message$/.test(position.path)) return this.text(text);
    const spans = this.#findInValue(value, position);
    if (spans.length === 0) return value;
    const masked = replaceSpans(text, spans, () => MASK);
    if (other === undefined || other === value || typeof other === "object") return masked;
    const otherSpans = this.#findInValue(other, position);
    const unchanged = new Set(otherSpans.map((span) => String(other).slice(...span)));
    const labeled = replaceSpans(text, spans, (found) => unchanged.has(found) ? MASK : MASK + label);
    // Hidden values may have swapped places.
    return labeled === replaceSpans(String(other), otherSpans, () => MASK) ? labeled + label : labeled;
  }

  #findInValue(value: JsonValue, position: Position): Span[] {
    const { path, field, isFreeText, isInSecret } = position;
    const text = String(value);
    const isSecretData = isInSecret && /^(data|stringData)\b/.test(path);
    if (isSecretData || field === LAST_APPLIED || CONTAINER_OUTPUT.test(path)) return [[0, text.length]];
    if (typeof value === "boolean" || IDENTITY.test(path) || GENERATED_KEYS.has(field)) return [];
    if (typeof value === "number" && !isFreeText && COMMON_VALUE.test(text)) return [];
    // Controllers copy the data of a Secret to its annotations in many forms.
    const isStrict = this.isStrict || isInSecret && isFreeText;
    return this.#findInLines(text, position, () => {
      if (!isStrict || GENERATED.test(path)) return true;
      return !isFreeText && (this.#names.has(text) || COMMON_VALUE.test(text) || isVocabulary(text));
    });
  }

  #findInKey(key: string, parent: Position): Span[] {
    const isPublic = (): boolean =>
      !this.isStrict || !OPEN_MAP.test(parent.field) || this.#names.has(key) || WELL_KNOWN_KEY.test(key);
    const spans = this.#findInLines(key, parent, isPublic);
    // A Secret whose value is an ordinary word, such as `password`, must not hide the fields of that name.
    return spans.length > 0 && (isVocabulary(key) || GENERATED_KEYS.has(key)) ? [] : spans;
  }

  /** @param isPublic whether the text may be shown although no Render accounts for it */
  #findInLines(text: string, { liveForms }: Position, isPublic: () => boolean): Span[] {
    const spans = findForms(text, this.#forms);
    for (const { 0: line, index } of text.matchAll(LINE)) {
      let found = this.#lines.get(line);
      found ??= this.#publicLines.has(line) || isPublic() ? findForms(line, liveForms) : [[0, line.length]];
      for (const [start, end] of found) spans.push([index + start, index + end]);
    }
    return mergeSpans(spans, text);
  }
}
