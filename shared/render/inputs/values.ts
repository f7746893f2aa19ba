/** Reads the values, variables and decryption keys that `spec.render` references. @module */
import { Buffer } from "node:buffer";
import { TextError } from "../../base/text/mod.ts";
import { formatReference, type ReferenceVersions, UNREAD } from "../../api/state/mod.ts";
import type { Release } from "../../api/mod.ts";
import type { Clock } from "../../base/runtime/mod.ts";
import type { KubeClient } from "../../kube/client/mod.ts";
import { type ChartValues, decodeEntry, decodeVariable, tryGetRender, type Variable } from "../pipeline/mod.ts";
import { AgeIdentities, CREDENTIAL_KEYS, SopsError } from "../sops/mod.ts";
import { MissingValuesError, ValuesError } from "./errors.ts";
import { hasHashSuffix } from "./generated_names.ts";
import type { ObjectReference as Reference } from "./object_reference.ts";
import type { ReferenceWatches } from "./reference_watches.ts";
import {
  type ConnectTarget,
  type Data,
  describeReference,
  readReferenceVersion,
  ReferencedData,
} from "./referenced_data.ts";
import { type DataReference, decodePinnedReferences, findPinnedData, listHubReferences } from "./pinned_references.ts";

/** Returns the data to use for an entry of `valuesFrom` or `variablesFrom`. `read` returns the real data. */
export type ReplaceData = (
  reference: Reference & { targetPath?: string | undefined; variable?: string | undefined },
  read: () => Promise<Data | undefined>,
) => Promise<Data | undefined>;

export interface ReadOptions {
  replace?: ReplaceData | undefined;
  /** Receives the versions of the live objects. The map fills as they are read, so it is also available after a failure. */
  onRead?: ((versions: ReferenceVersions) => void) | undefined;
}

type Entry = [key: string, value: Uint8Array];

export interface ReferencedValues {
  /** The values from `helm.valuesFrom`, in list order. */
  values: ChartValues[];
  /** The variables from `substitute.variablesFrom`, in list order. */
  variables: Variable[];
  /** The contents of the age identity files in the `decryption` Secret. Set whenever `decryption` is. */
  ageKeys?: string[];
  /** The armored PGP keys in that Secret, by name. */
  pgpKeys?: Record<string, string>;
  /** The credentials for the sops program in that Secret, by name. */
  sopsCredentials?: Record<string, string>;
}

export class ValuesReader {
  readonly #data: ReferencedData;

  constructor(private readonly client: KubeClient, clock: Clock, watches?: ReferenceWatches) {
    this.#data = new ReferencedData(client, clock, watches);
  }

  /**
   * Reads the data that the Release references.
   * @param refresh bypasses the cache
   * @param connect required if a reference has a `clusterNamespace`
   * @throws ValuesError if a required object or key is missing, or if any object cannot be read
   */
  async read(
    release: Release,
    refresh: boolean,
    connect?: ConnectTarget,
    { replace, onRead }: ReadOptions = {},
  ): Promise<ReferencedValues> {
    const { helm, substitute, decryption } = release.spec.render;
    const valuesFrom = helm?.valuesFrom ?? [];
    const variablesFrom = substitute?.variablesFrom ?? [];
    const keysFrom: Reference[] = decryption?.secretRef ? [{ kind: "Secret", name: decryption.secretRef.name }] : [];
    const pinned = await readPinnedData(this.client, release);
    const live = [...valuesFrom, ...variablesFrom, ...keysFrom].filter((from) => !pinned.has(from));
    // A generator is an input with revisions of its own.
    const versions: ReferenceVersions = new Map(
      live.filter(({ generatedBy }) => !generatedBy).map((from) => [formatReference(from), { version: UNREAD }]),
    );
    onRead?.(versions);
    const readLive = await this.#data.open(release, live, refresh, connect);
    const read = async (from: Reference): Promise<Data | undefined> => {
      const data = await readLive(from);
      if (!from.generatedBy) versions.set(formatReference(from), data?.origin ?? readReferenceVersion(undefined));
      return data;
    };
    const title = (from: Reference) => describeReference(release, from);
    const select = async (from: Reference, field: string) => {
      const load = async () => pinned.get(from) ?? await read(from);
      const data = replace && !keysFrom.includes(from) ? await replace(from, load) : await load();
      if (!data) requireGenerated(from, title(from), field);
      if (from.useName) return [["name", Buffer.from(data!.name!)] satisfies Entry];
      return selectEntries(data, from, title(from), field);
    };

    const values = await Promise.all(valuesFrom.map(async (from) => {
      return (await select(from, "helm.valuesFrom")).map(([key, value]): ChartValues => {
        const name = `the key "${key}" of ${title(from)}`;
        const { targetPath } = from;
        return {
          name,
          text: decode(value, name),
          isSecret: isSecret(release, from),
          ...(targetPath && { targetPath }),
        };
      });
    }));
    const variables = await Promise.all(variablesFrom.map(async (from) => {
      return (await select(from, "substitute.variablesFrom")).map(([key, value]): Variable => ({
        ...decodeVariable(from.variable ?? key, value, `the key "${key}" of ${title(from)}`),
        isSecret: isSecret(release, from),
      }));
    }));
    const keys = keysFrom[0] && extractKeys(title(keysFrom[0]), await select(keysFrom[0], "decryption"));
    return { values: values.flat(), variables: variables.flat(), ...(decryption && (keys ?? { ageKeys: [] })) };
  }
}

function isSecret(release: Release, from: Reference): boolean {
  return (from.kind === "Secret" || isPrivateConfigMap(release, from)) && !from.useName;
}

/**
 * Whether the reference is to a ConfigMap in `spec.convertedFrom.privateConfigMaps`. Such a ConfigMap exists only on
 * the cluster, and not in the repository that the Release was converted from.
 */
export function isPrivateConfigMap({ metadata, spec }: Release, { kind, clusterNamespace, name }: Reference): boolean {
  return kind === "ConfigMap" &&
    Boolean(spec.convertedFrom?.privateConfigMaps?.includes(`${clusterNamespace ?? metadata.namespace}/${name}`));
}

/**
 * A generated object disappears with each edit of its data. Ignoring it would deploy a chart's defaults.
 * @throws ValuesError if the missing object is a generated one, even if it is optional
 */
function requireGenerated({ name, clusterNamespace, generatedBy }: Reference, title: string, field: string): void {
  if (generatedBy) {
    throw new ValuesError(`Release ${generatedBy} no longer generates ${title}: remove it from spec.render.${field}`);
  }
  if (!clusterNamespace || !hasHashSuffix(name)) return;
  throw new ValuesError(
    `${title} not found. Its name ends in a Kustomize hash, so it is required even if the entry is marked optional. ` +
      `In spec.render.${field}, remove the hash and set generatedBy to the Release that generates it, or remove the entry`,
  );
}

/** Returns the referenced key or all keys. Returns nothing if an optional reference is missing. */
function selectEntries(
  data: Data | undefined,
  { name, key, optional }: Reference,
  title: string,
  field: string,
): Entry[] {
  if (data && key === undefined) return [...data.entries];
  const value = data?.entries.get(key ?? "") ?? data?.binary.get(key ?? "");
  if (value !== undefined) return [[key!, value]];
  if (optional) return [];
  const problem = data ? `${title} has no key "${key}": add it` : `${title} not found: create it`;
  const hint = optional === undefined ? "; it is referenced by" : ", or set optional: true in";
  throw new MissingValuesError(`${problem}${hint} spec.render.${field}`, name);
}

/** @throws ValuesError if the data is not text */
function decode(data: Uint8Array, name: string): string {
  try {
    return decodeEntry(data, name);
  } catch (error) {
    throw error instanceof TextError ? new ValuesError(`Cannot read ${error.message}`) : error;
  }
}

/**
 * Returns the keys and credentials among a Secret's entries. PGP keys and credentials are validated only when a file needs
 * them, because a Secret that is shared with Flux may have some that this Release does not use.
 * @throws ValuesError if there is none, or if an age key is invalid
 */
function extractKeys(
  title: string,
  entries: readonly Entry[],
): Required<Pick<ReferencedValues, "ageKeys" | "pgpKeys" | "sopsCredentials">> {
  const age = entries.filter(([name]) => name.endsWith(".agekey"));
  const pgp = entries.filter(([name]) => name.endsWith(".asc"));
  const credentials = entries.filter(([name]) => CREDENTIAL_KEYS.includes(name));
  if (age.length + pgp.length + credentials.length === 0) {
    throw new ValuesError(
      `${title} has no key that ends in .agekey or .asc, and none of ${CREDENTIAL_KEYS.join(", ")}: ` +
        "add the output of age-keygen, an armored PGP private key or credentials",
    );
  }
  const ageKeys = age.map(([name, data]) => {
    const text = decode(data, `the key "${name}" of ${title}`);
    try {
      new AgeIdentities([text]);
    } catch (error) {
      if (!(error instanceof SopsError)) throw error;
      throw new ValuesError(`The key "${name}" of ${title} ${error.message}`);
    }
    return text;
  });
  const toTexts = (found: Entry[]) =>
    Object.fromEntries(found.map(([name, data]) => [name, decodeVariable(name, data, name).value]));
  return { ageKeys, pgpKeys: toTexts(pgp), sopsCredentials: toTexts(credentials) };
}

/**
 * Returns the pinned data by entry of the Release's own `valuesFrom` and `variablesFrom`. Nothing else in the Render is
 * returned, so naming it gives access to no other Secret.
 * @throws ValuesError if the Render cannot be read
 */
async function readPinnedData(
  client: KubeClient,
  { metadata: { namespace = "" }, spec }: Release,
): Promise<Map<DataReference, Data>> {
  const name = spec.pinnedInputs?.references;
  const references = listHubReferences(spec);
  const found = new Map<DataReference, Data>();
  if (name === undefined || references.length === 0) return found;
  const render = await tryGetRender(client, { namespace }, name);
  const pinned = render && decodePinnedReferences(render.objects);
  if (!pinned) {
    throw new ValuesError(
      `Render ${namespace}/${name} is missing or has no pinned ConfigMaps and Secrets: roll out a newer revision of ` +
        "the ReleaseSet, or remove spec.pinnedInputs from a Release that is not in a set",
    );
  }
  for (const reference of references) {
    const entries = findPinnedData(pinned, reference);
    if (entries) found.set(reference, { entries, binary: new Map() });
  }
  return found;
}
