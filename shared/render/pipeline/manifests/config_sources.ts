/** Finds the objects of a Render that supply the data of ConfigMaps and Secrets. @module */
import { isObject, type JsonObject } from "../../../base/json/mod.ts";
import { getField, getItems } from "../../../base/json_fields/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { getGroupVersionKind } from "../annotations/hooks.ts";
import { secretData } from "../secrets/secret_data.ts";

/** What an object contributes to one ConfigMap or Secret. */
export interface ConfigSource {
  object: Unstructured;
  /** Who writes the data. Convoy can tell when a `KnownOperator` has done so. */
  writer: "Convoy" | "KnownOperator" | "OtherOperator";
  /** What determines each key. {@link ALL_KEYS} holds what can affect any of them. */
  data: Record<string, unknown>;
  /**
   * Whether the operator never updates the Secret after creating it, even if the custom resource that defines the
   * Secret, such as an ExternalSecret, changes.
   */
  isWrittenOnce?: boolean;
}

/** No key of a ConfigMap or Secret can have this name. */
export const ALL_KEYS = "*";

/** The kinds that request a Secret are named after it, such as SopsSecret, VaultStaticSecret and KafkaUser. */
const REQUESTS_SECRET = /(?<!Push)Secret$|^SecretProviderClass$|Password|Credential|Certificate$|User$/;
/** Matches the fields of a custom resource that refer to an existing Secret. The operator only reads such a Secret. */
const READS_SECRET = /^(import|existing)|^(valueFrom|secretKeyRef)$/;

/** Returns a function that lists the objects that supply a ConfigMap or Secret. */
export function createSourceFinder(
  objects: readonly Unstructured[],
  defaultNamespace: string,
): (namespace: string, kind: string, name: string) => ConfigSource[] {
  const groups = Map.groupBy(objects, ({ apiVersion, kind, metadata: { namespace = defaultNamespace, name } }) => {
    if (apiVersion === "v1") return `${namespace}/${kind}/${name}`;
    return REQUESTS_SECRET.test(kind) ? `${namespace}/Secret` : "";
  });
  return (namespace, kind, name) => [
    ...(groups.get(`${namespace}/${kind}/${name}`) ?? []).map((object): ConfigSource => ({
      object,
      writer: "Convoy",
      data: { ...Object.fromEntries(secretData(object)), ...omit(object.binaryData) },
    })),
    ...(groups.get(`${namespace}/${kind}`) ?? []).flatMap((object) => readRequest(object, name) ?? []),
  ];
}

/**
 * Describes the Secret `name` if an operator creates it from `object`, as from a SealedSecret. Otherwise returns
 * undefined.
 */
function readRequest(object: Unstructured, name: string): ConfigSource | undefined {
  const spec = omit(object.spec);
  const known = (target: unknown, data: JsonObject): ConfigSource | undefined =>
    target === name ? { object, writer: "KnownOperator", data, isWrittenOnce: isWrittenOnce(object) } : undefined;
  switch (`${getGroupVersionKind(object).group}/${object.kind}`) {
    case "bitnami.com/SealedSecret": {
      const template = omit(getField(spec, "template", "data"));
      const shared = Object.keys(template).length > 0 ? [template, spec.encryptedData ?? null] : null;
      return known(object.metadata.name, { ...omit(spec.encryptedData), [ALL_KEYS]: shared });
    }
    case "external-secrets.io/ExternalSecret": {
      const target = omit(spec.target);
      const template = omit(target.template, "metadata", "type", "engineVersion", "mergePolicy");
      const isTemplated = Object.keys(template).length > 0;
      const keys = Object.fromEntries(getItems(spec, "data").map((item) => [item.secretKey, item]));
      const shared = [spec.secretStoreRef ?? null, spec.dataFrom ?? null, isTemplated && [template, keys]];
      return known(target.name || object.metadata.name, { ...keys, [ALL_KEYS]: shared });
    }
    case "cert-manager.io/Certificate":
      return known(spec.secretName, {
        [ALL_KEYS]: omit(spec, "renewBefore", "renewBeforePercentage", "revisionHistoryLimit", "secretTemplate"),
      });
  }
  const isRequested = object.metadata.name === name || namesOutput(spec, name);
  return isRequested ? { object, writer: "OtherOperator", data: { [ALL_KEYS]: spec } } : undefined;
}

function namesOutput(value: unknown, name: string): boolean {
  if (Array.isArray(value)) return value.some((item) => isObject(item) && namesOutput(item, name));
  if (!isObject(value)) return value === name;
  return Object.entries(value).some(([field, inner]) => !READS_SECRET.test(field) && namesOutput(inner, name));
}

/** Whether this is an ExternalSecret whose changes do not reach its Secret. */
function isWrittenOnce({ kind, spec }: Unstructured): boolean {
  if (kind !== "ExternalSecret") return false;
  const { refreshPolicy, refreshInterval, target } = omit(spec);
  if (getField(target, "immutable") || getField(target, "creationPolicy") === "None") return true;
  if (refreshPolicy === "CreatedOnce" || refreshPolicy === "OnChange") return refreshPolicy === "CreatedOnce";
  return /^[^1-9]*0[^1-9]*$/.test(`${refreshInterval}`);
}

function omit(value: unknown, ...keys: string[]): JsonObject {
  return Object.fromEntries(Object.entries(isObject(value) ? value : {}).filter(([key]) => !keys.includes(key)));
}
