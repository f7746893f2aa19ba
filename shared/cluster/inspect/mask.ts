/**
 * Removes Secret data from live objects and manifests.
 *
 * Known values are masked wherever they occur. A template can transform a Secret input in any way, so a strict mask also
 * hides every value that is not known to be public. docs/reference/live-objects.md lists those.
 * @module
 */
import { LRUCache } from "lru-cache";
import type { LiveNode } from "../../api/live/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue, setKey } from "../../base/json/mod.ts";
import { limitEntries } from "../../base/runtime/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { getOwn } from "../drift/mod.ts";
import {
  collectStrings,
  createRedactor,
  isVocabulary,
  listForms,
  listSecretValues,
  maskForms,
  type Redact,
  REDACTED,
} from "../../masking/mod.ts";
import { OWNER_ANNOTATION, OWNER_LABEL } from "../target/mod.ts";

export interface MaskContext {
  /** Whether an object may contain Secret data that is not known. */
  isStrict: boolean;
  /** The objects of the Renders. The values of their Secrets are known. */
  objects: readonly Unstructured[];
  /** Further known values, and the names that were made from them. */
  secrets: readonly string[];
  /** Data whose values a strict mask shows, such as the Release's spec. */
  publicData: readonly unknown[];
}

export interface Mask {
  readonly isStrict: boolean;
  /** Masks a message. */
  text: Redact;
  /** Returns a masked copy. A masked value that differs in `other` is labeled with `side`, as in `*** (before)`. */
  object(object: Unstructured, other?: Unstructured, side?: "before" | "after"): Unstructured;
  node(node: LiveNode): LiveNode;
}

const MASK = "***";
const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";
/** A longer number could be a PIN. */
const MAX_PUBLIC_NUMBER = 999;
/** The fields with arbitrary text, in which even an ordinary word may be a password. */
const FREE_TEXT = /^(data|binaryData|stringData|annotations|value|args|command)$|passw|secret$|token$/i;
/** The maps whose keys a template chooses. */
const OPEN_MAP = /^(data|binaryData|stringData|annotations|labels|matchLabels|selector|nodeSelector)$/;
const IDENTITY =
  /^(apiVersion|kind|metadata\.(name|namespace|uid|resourceVersion|generation|generateName|\w+Timestamp|ownerReferences\.\w+))$/;
/** The fields that the cluster fills in. */
const GENERATED =
  /^status\.(.*\.)?(\w*(Time|At)|\w*IPs?|ip|containerID|observedGeneration|\w*[rR]eplicas|restartCount)$|^spec\.replicas$/;
/** The labels and annotations whose values Kubernetes or Convoy sets. */
const GENERATED_KEYS: ReadonlySet<string> = new Set([
  OWNER_LABEL,
  OWNER_ANNOTATION,
  "pod-template-hash",
  "controller-revision-hash",
  "deployment.kubernetes.io/revision",
]);
const WELL_KNOWN_KEY = /^([a-z.-]+\.)?(kubernetes\.io|k8s\.io|helm\.sh|convoy\.kumodo\.io)\//;
const QUANTITY = /^\d{1,3}[%mkMGT]?$|^\d{1,5}(m|[KMGT]i)$|^(TCP|UDP|SCTP|HTTPS?)$/;
/** A container can write its termination message, which may also be the end of its log. */
const CONTAINER_OUTPUT = /^status\.\w+Statuses\.\w+\.terminated\.message$/;

/** The forms of the known values. The large list is the same for every object, so that it is indexed only once. */
type Forms = readonly (readonly string[])[];

/** The location of a value. `path` omits list indexes. */
interface Position {
  path: string;
  field: string;
  isFreeText: boolean;
}

export function createMask({ isStrict, objects, secrets, publicData }: MaskContext): Mask {
  const knownForms = listForms([...secrets, ...listSecretValues(objects)]);
  const publicValues = isStrict ? collectValues(publicData) : new Set<string>();
  const { identities, names } = collectStrings(isStrict ? objects : []);
  const text = createRedactor({ hasSecretInputs: isStrict, secrets, objects, publicTexts: () => publicValues });

  function isPublic(value: string, { path, field, isFreeText }: Position): boolean {
    if (value === "" || publicValues.has(value) || GENERATED.test(path) || GENERATED_KEYS.has(field)) return true;
    return !isFreeText && (identities.has(value) || names.has(value) || QUANTITY.test(value) || isVocabulary(value));
  }

  function maskScalar(value: string | number | bigint, position: Position, forms: Forms): JsonValue {
    const { path, isFreeText } = position;
    if (IDENTITY.test(path)) return value;
    if (CONTAINER_OUTPUT.test(path)) return MASK;
    const plain = String(value);
    if (isStrict && /^status\.(.*\.)?message$/.test(path)) return text(plain);
    const isSmall = typeof value === "number" && !isFreeText && Number.isInteger(value) &&
      Math.abs(value) <= MAX_PUBLIC_NUMBER;
    if (isStrict && !isSmall && !isPublic(plain, position)) return MASK;
    const masked = maskKnown(plain, forms);
    return masked === plain ? value : masked;
  }

  function maskKey(key: string, parent: string, forms: Forms): string {
    // A Secret whose value is an ordinary word, such as `password`, must not hide the fields of that name.
    if (isVocabulary(key) || GENERATED_KEYS.has(key)) return key;
    const isUnknown = isStrict && OPEN_MAP.test(parent) && !names.has(key) && !WELL_KNOWN_KEY.test(key);
    return isUnknown ? MASK : maskKnown(key, forms);
  }

  function maskObject(object: Unstructured, other?: Unstructured, side = "before"): Unstructured {
    const isSecret = object.kind === "Secret" && object.apiVersion === "v1";
    const forms = [knownForms, listForms(listSecretValues(other ? [object, other] : [object]))];
    const label = (masked: JsonValue, isChanged: boolean): string => `${masked}${isChanged ? ` (${side})` : ""}`;
    function visit(value: JsonValue, before: JsonValue | undefined, position: Position): JsonValue {
      const { path, field } = position;
      if (Array.isArray(value)) {
        return value.map((v, i) => visit(v, Array.isArray(before) ? before[i] : undefined, position));
      }
      if (isObject(value)) {
        const result: JsonObject = {};
        for (const [key, item] of Object.entries(value)) {
          if (key === LAST_APPLIED || path === "metadata" && key === "managedFields") continue;
          const counterpart = isObject(before) ? getOwn(before, key) : undefined;
          let shown = maskKey(key, field, forms);
          if (shown !== key) shown = label(shown, other !== undefined && counterpart === undefined);
          while (shown !== key && Object.hasOwn(result, shown)) shown += "*";
          const isFreeText = position.isFreeText || FREE_TEXT.test(key);
          setKey(
            result,
            shown,
            visit(item, counterpart, { path: path ? `${path}.${key}` : key, field: key, isFreeText }),
          );
        }
        return result;
      }
      if (value === null) return value;
      // Controllers copy the data of a Secret to its annotations in many forms.
      const isSecretData = isSecret && /^(data|stringData|metadata\.annotations)\b/.test(path) &&
        !(path.startsWith("metadata") && field === OWNER_ANNOTATION);
      const masked = isSecretData ? MASK : typeof value === "boolean" ? value : maskScalar(value, position, forms);
      return masked === value ? value : label(masked, before !== undefined && !equalJson(value, before));
    }
    return visit(object as never, other as never, { path: "", field: "", isFreeText: false }) as never;
  }

  // The replicas of a workload share their images and causes, and a search for many values is slow.
  const maskImage = memoize((image) =>
    `${maskScalar(image, { path: "", field: "", isFreeText: false }, [knownForms])}`
  );
  const maskCause = memoize(text);
  const maskName = (name: string): string => secrets.includes(name) ? MASK : name;

  function maskNode({ images, cause, containers, defaultContainer, ...node }: LiveNode): LiveNode {
    return {
      ...node,
      ...(cause && { cause: maskCause(cause) }),
      ...(images && { images: images.map(maskImage) }),
      ...(containers &&
        { containers: containers.map((c) => ({ ...c, name: maskName(c.name), image: maskImage(c.image) })) }),
      ...(defaultContainer && { defaultContainer: maskName(defaultContainer) }),
    };
  }

  return { isStrict, text, object: maskObject, node: maskNode };
}

function maskKnown(text: string, forms: Forms): string {
  const masked = maskForms(text, ...forms);
  return masked === text ? text : masked.replaceAll(REDACTED, MASK);
}

function collectValues(data: unknown, values = new Set<string>()): Set<string> {
  if (typeof data !== "object" || data === null) return values.add(String(data));
  for (const item of Object.values(data)) collectValues(item, values);
  return values;
}

function memoize(convert: (text: string) => string): (text: string) => string {
  const results = new LRUCache<string, string>({ ...limitEntries(1_000), memoMethod: convert });
  return (text) => results.memo(text);
}
