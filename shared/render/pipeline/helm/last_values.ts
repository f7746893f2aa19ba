/**
 * Recovers the generated values of a Secret, such as a password, after a commit has removed or replaced them.
 * @module
 */
import type { Release, RenderRow } from "../../../api/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { isSecret } from "../../../masking/mod.ts";
import { requireRead, type TargetReader } from "./target_reader.ts";
import { type ClusterValue, identifySecret } from "../secrets/cluster_values.ts";
import { secretData } from "../secrets/secret_data.ts";

const REMOVED_KEYS_SUFFIX = ".convoy-removed-keys";
const MAX_NAME_LENGTH = 253;

interface Content {
  objects: readonly Unstructured[];
  clusterValues?: readonly ClusterValue[] | undefined;
  generatedSecrets?: readonly unknown[] | undefined;
}

export interface ValueSources {
  release: Release;
  /** The Renders to search, oldest first. */
  rows: readonly RenderRow[];
  load(renderRef: string): Promise<Content | undefined>;
  /** Reads the cluster. If unset, only the Renders are searched. */
  reader?: TargetReader | undefined;
}

/** Returns the name of the backup Secret that holds the generated keys that were removed from the Secret `name`. */
export function getRemovedKeysName(name: string): string {
  return name.slice(0, MAX_NAME_LENGTH - REMOVED_KEYS_SUFFIX.length).replace(/[.-]+$/, "") + REMOVED_KEYS_SUFFIX;
}

/** Returns the Secret's `namespace/name`. This identifies a Secret across Renders, even if it becomes a hook. */
export function locateSecret({ spec }: Release, { metadata: { namespace, name } }: Unstructured): string {
  return `${namespace || spec.render.targetNamespace || "default"}/${name}`;
}

/**
 * Returns the entries of a rendered Secret whose values the chart has generated, such as random passwords, in base64.
 *
 * If `render` does not record which keys are generated, the result depends on `inputs`:
 * - It is empty if `inputs` is unset, or if the chart is deterministic (`inputs.pure`).
 * - Otherwise it has all entries.
 */
export function selectGeneratedData(
  secret: Unstructured,
  render: Content,
  { inputs }: RenderRow,
): Map<string, unknown> {
  const recorded = render.generatedSecrets && render.clusterValues;
  const isGenerated = (key: string): boolean =>
    recorded?.some((one) => one.secret === identifySecret(secret) && one.key === key) ??
      Boolean(inputs && !inputs.pure);
  return new Map(secretData(secret).entries().filter(([key]) => isGenerated(key)));
}

export function selectVersions(release: Release, secret: Unstructured, render: Content | undefined): Unstructured[] {
  const location = locateSecret(release, secret);
  return render?.objects.filter((one) => isSecret(one) && locateSecret(release, one) === location) ?? [];
}

/**
 * Returns the last generated values of a Secret, in base64. Each comes from the backup Secret on the cluster (see
 * {@link getRemovedKeysName}), or else from the newest Render that has it.
 * @param keys the keys that are needed. The search ends once all of them are found
 * @throws RenderError if the cluster cannot be read
 */
export async function findLastValues(
  secret: Unstructured,
  { release, rows, load, reader }: ValueSources,
  keys?: readonly string[],
): Promise<Map<string, string>> {
  if (keys?.length === 0) return new Map();
  const name = getRemovedKeysName(secret.metadata.name);
  const result = await reader?.readLive({ ...secret, metadata: { ...secret.metadata, name } });
  // If the read is forbidden, assume that there is no backup Secret. RBAC may limit the Release's ServiceAccount to
  // certain Secret names, and then Convoy cannot have written the backup either.
  const isReadable = result && !(result.state === "Failed" && result.isForbidden);
  let values = secretData(isReadable ? requireRead(result, `read Secret "${name}"`) : undefined);
  for (const row of rows.toReversed()) {
    if (keys?.every((key) => values.has(key))) break;
    const render = row.inputs?.pure ? undefined : await load(row.renderRef);
    for (const version of selectVersions(release, secret, render)) {
      values = new Map([...selectGeneratedData(version, render!, row), ...values]);
    }
  }
  return new Map(values.entries().map(([key, value]) => [key, `${value ?? ""}`]));
}

/**
 * Returns the generated values, in base64, that the live Secret had before a rollout overwrote them with values that
 * the user supplied. An example is a random password that was replaced with one from the Helm values.
 *
 * Only overwrites since the last successful rollout count. Once a rollout has succeeded with the supplied password, the
 * application's data may depend on it, so the generated one must not be restored.
 */
export async function findReplacedValues(
  live: Unstructured,
  { release, rows, load }: ValueSources,
): Promise<Map<string, unknown>> {
  const history = release.status?.history ?? [];
  const succeededAt = history.findLastIndex(({ result }) => result === "Succeeded");
  if (succeededAt < 0 || succeededAt === history.length - 1) return new Map();
  const select = async ({ renderRef }: { renderRef: string }, isGenerated: boolean): Promise<[string, unknown][]> => {
    const row = rows.find((one) => one.renderRef === renderRef);
    const render = row && await load(renderRef);
    return selectVersions(release, live, render).flatMap((version) => {
      const generated = selectGeneratedData(version, render!, row!);
      return [...secretData(version)].filter(([key]) => generated.has(key) === isGenerated);
    });
  };
  const data = secretData(live);
  const supplied = (await Promise.all(history.slice(succeededAt + 1).map((entry) => select(entry, false)))).flat();
  const keys = new Set(supplied.flatMap(([key, value]) => data.get(key) === value ? [key] : []));
  return new Map((await select(history[succeededAt]!, true)).filter(([key]) => keys.has(key)));
}
