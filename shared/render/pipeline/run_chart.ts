/** Runs Helm's engine until it has everything that the chart needs from the target cluster. @module */
import { canonicalJson, type JsonObject, stringifyJson } from "../../base/json/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { isSecret } from "../../masking/mod.ts";
import { readCrds } from "./helm/chart.ts";
import { type DefinedKind, definedKind } from "./annotations/crds.ts";
import type {
  EngineLimits,
  Engines,
  GeneratedValue,
  HelmJob,
  HelmOutput,
  LookupRequest,
  LookupResponse,
} from "./engine/contract.ts";
import { EngineError, TemplateError } from "./engine/failure.ts";
import type { ChartJob } from "./job/job.ts";
import type { ReadResult, TargetReader } from "./helm/target_reader.ts";
import { secretData } from "./secrets/secret_data.ts";

/** Limits a chain of lookups in which each depends on the result of the previous one. */
const MAX_PASSES = 50;
const MAX_LOOKUPS = 2000;
const MAX_LOOKUP_BYTES = 64 * 2 ** 20;

export interface RenderTools {
  engines: Engines;
  limits?: EngineLimits;
  /**
   * Reads the cluster. If unset, `lookup` finds nothing and `crds/` does not affect `.Capabilities`, as in `helm
   * template`.
   */
  reader?: TargetReader | undefined;
  /** For each chart of the job, the values that generator calls such as `randAlphaNum` return instead of new ones. */
  replay?: readonly (readonly GeneratedValue[])[] | undefined;
  /**
   * Returns the values that the chart last generated for a Secret, in base64, even for keys that the Secret no longer
   * has.
   */
  findLastValues?: ((secret: Unstructured) => Promise<ReadonlyMap<string, string>>) | undefined;
  /**
   * Returns the generated values, in base64, that an unsuccessful rollout has overwritten in the live Secret with
   * values from the chart's inputs. When the chart calls `lookup` for that Secret, Convoy gives it these values instead
   * of the live ones.
   */
  findReplacedValues?: ((secret: Unstructured) => Promise<ReadonlyMap<string, unknown>>) | undefined;
}

/**
 * Renders a chart. Each pass reports its lookups, and the next pass gets their results. Only the last pass counts, so a
 * template error or a failed read in a branch that the chart no longer takes has no effect.
 *
 * @throws EngineError, EngineFailure
 */
export async function runChart(chart: ChartJob, tools: RenderTools): Promise<HelmOutput> {
  const { reader } = tools;
  const replay = tools.replay?.[0];
  let job: HelmJob = { ...chart.job, ...replay && { replay } };
  // Argo CD's lookups find nothing. Without keepGenerated, they may be all that preserves a password.
  if (chart.settings.argocd && chart.settings.helm?.keepGenerated) {
    return { ...await tools.engines.helm(job, tools.limits), lookups: [] };
  }
  if (!reader) return await tools.engines.helm(job, tools.limits);
  const responses = new Map<string, LookupResponse>();
  job = { ...job, lookups: [] };
  let kinds: DefinedKind[] | undefined;
  let bytes = 0;
  for (let pass = 0; pass < MAX_PASSES; pass++) {
    const { output, error } = await runPass(job, tools);
    if (output.lookups.length > MAX_LOOKUPS) break;
    kinds ??= kindsToInstall(chart, output);
    const next = withKinds(job, kinds);
    const pending = output.lookups.filter((request) => !responses.has(canonicalJson(request)));
    if (pending.length === 0 && !readsAddedKinds(output, job, next)) {
      if (!error) return output;
      if (!await addLastValues(responses, output.lookups, tools)) throw error;
    }
    for (const request of pending) {
      const response = toResponse(request, await withReplacedValues(await reader.read(request), tools), kinds);
      responses.set(canonicalJson(request), response);
      bytes += stringifyJson(response).length;
      if (bytes <= MAX_LOOKUP_BYTES) continue;
      throw new EngineError(
        `the results of the chart's lookups exceed the limit of ${
          MAX_LOOKUP_BYTES / 2 ** 20
        } MiB at ${request.kind}: ` +
          "look up single objects, or lists in one namespace",
      );
    }
    job = { ...next, lookups: [...responses.values()], replay: replay ?? output.generated };
  }
  throw new EngineError(
    `the chart makes more than ${MAX_LOOKUPS} lookups, or more than ${MAX_PASSES} that depend on each other: ` +
      "look up a list instead",
  );
}

async function withReplacedValues(
  result: ReadResult,
  { findReplacedValues, reader }: RenderTools,
): Promise<ReadResult> {
  const secret = result.state === "Found" && result.object as unknown as Unstructured;
  const replaced = secret && isSecret(secret) && await findReplacedValues?.(secret);
  if (!replaced || replaced.size === 0) return result;
  const object = { ...secret, data: Object.fromEntries([...secretData(secret), ...replaced]) as JsonObject };
  reader?.collectSecrets(object);
  return { state: "Found", object: object as unknown as JsonObject };
}

/**
 * Adds removed generated keys back to the Secrets in the `lookup` responses. Some charts reject an upgrade if they
 * cannot read their old password.
 *
 * Call this only after the chart has failed without those keys. Otherwise it would break charts that create a Secret
 * only if the lookup finds none.
 *
 * @returns whether a response has changed
 */
async function addLastValues(
  responses: Map<string, LookupResponse>,
  requests: readonly LookupRequest[],
  { findLastValues, reader }: RenderTools,
): Promise<boolean> {
  let isChanged = false;
  for (const request of requests) {
    const { apiVersion, kind, namespace, name } = request;
    const response = responses.get(canonicalJson(request))!;
    if (!findLastValues || !isSecret(request) || !namespace || !name || "error" in response) continue;
    const secret = { apiVersion, kind, metadata: { namespace, name }, ...response.object };
    const live = secretData(secret);
    const lost = [...await findLastValues(secret)].filter(([key]) => !live.has(key));
    if (lost.length === 0) continue;
    const object = { ...secret, data: Object.fromEntries([...live, ...lost]) as JsonObject };
    reader?.collectSecrets(object);
    responses.set(canonicalJson(request), { request, object });
    isChanged = true;
  }
  return isChanged;
}

export interface ChartPass {
  output: HelmOutput;
  error?: TemplateError;
}

/** Renders a chart deterministically: with placeholders for generated values and with lookups that find nothing. */
export async function runChartOffline(chart: ChartJob, tools: RenderTools): Promise<ChartPass> {
  const job: HelmJob = { ...chart.job, placeholders: true };
  const first = await runPass(job, tools);
  const next = withKinds(job, kindsToInstall(chart, first.output));
  return readsAddedKinds(first.output, job, next) ? await runPass(next, tools) : first;
}

/** Returns the manifests, the lookup requests and any template error as one text. Its digest is stored. */
export function formatPass({ output, error }: ChartPass): string {
  return [...output.manifests.map(({ text }) => text), canonicalJson(output.lookups), error?.message].join("\n");
}

/** Whether the output of `job` depends on an API version that only `next` has. */
function readsAddedKinds({ reads }: HelmOutput, job: HelmJob, next: HelmJob): boolean {
  if (next === job) return false;
  const isAdded = (name: string): boolean => next.apiVersions?.includes(name) !== job.apiVersions?.includes(name);
  return reads.allApiVersions || Object.keys(reads.apiVersions).some(isAdded);
}

async function runPass(job: HelmJob, tools: RenderTools): Promise<ChartPass> {
  try {
    return { output: await tools.engines.helm(job, tools.limits) };
  } catch (error) {
    if (error instanceof TemplateError) return { output: error.output, error };
    throw error;
  }
}

/** Helm installs `crds/` before it renders. Convoy installs them afterwards, so it predicts the kinds that they add. */
function kindsToInstall({ job, settings: { helm } }: ChartJob, output: HelmOutput): DefinedKind[] {
  const { allApiVersions, apiVersions } = output.reads;
  const readsKinds = job.apiVersions !== undefined && (allApiVersions || Object.keys(apiVersions).length > 0);
  if (helm?.includeCRDs === false || (!readsKinds && output.lookups.length === 0)) return [];
  const exists = ({ group, kind }: DefinedKind) =>
    job.apiVersions?.some((known) => known.startsWith(`${group}/`) && known.endsWith(`/${kind}`));
  return readCrds(output, [], []).flatMap(({ object }) => definedKind(object) ?? [])
    .filter((kind) => helm?.upgradeCRDs || !exists(kind));
}

/** Adds kinds to the job's capabilities. Returns the same job if there is nothing to add. */
function withKinds(job: HelmJob, kinds: readonly DefinedKind[]): HelmJob {
  if (!job.apiVersions) return job;
  const added = kinds.flatMap(({ kind, apiVersions }) => apiVersions.flatMap((v) => [v, `${v}/${kind}`]));
  const all = new Set([...job.apiVersions, ...added]);
  return all.size > job.apiVersions.length ? { ...job, apiVersions: [...all].sort() } : job;
}

function toResponse(request: LookupRequest, result: ReadResult, kinds: readonly DefinedKind[]): LookupResponse {
  const { apiVersion, kind, namespace, name } = request;
  const fail = (cause: string): LookupResponse => {
    const operation = name ? `get ${kind} "${name}"` : `list ${kind}`;
    return { request, error: `cannot ${operation}${namespace ? ` in namespace "${namespace}"` : ""}: ${cause}` };
  };
  switch (result.state) {
    case "Found":
      return { request, object: result.object };
    case "NotFound":
      return { request, object: {} };
    case "Failed":
      return fail(result.message + (result.isForbidden ? "; the Release's account and any Grant must allow this" : ""));
    case "NotServed":
      if (kinds.some((defined) => defined.kind === kind && defined.apiVersions.includes(apiVersion))) {
        return { request, object: name ? {} : { apiVersion, kind: `${kind}List`, metadata: {}, items: [] } };
      }
      return result.hasApiVersion
        ? { request, object: {} }
        : fail(`the cluster does not serve ${apiVersion}; install its CustomResourceDefinition first`);
  }
}
