/**
 * Finds the parts of a chart's output that come from Secrets that it reads with `lookup`. It renders the chart twice,
 * with different placeholders for the Secrets' data, and compares the results.
 * @module
 */
import { isObject, type JsonObject } from "../../base/json/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { isSecret } from "../../masking/mod.ts";
import { sha256 } from "../artifact/mod.ts";
import type { LookupResponse } from "./engine/contract.ts";
import { GeneratedTexts } from "./helm/generated_text.ts";
import { createCounterpartFinder } from "./helm/keep_generated.ts";
import { atRevision, type ChartJob } from "./job/job.ts";
import { ignoreRenderError, type RenderedRelease, renderJob } from "./render.ts";
import { withHelmJob } from "./repeated_lookups.ts";
import type { RenderTools } from "./run_chart.ts";
import { type ClusterValue, decodeSecret, identifySecret, locateValue, type Span } from "./secrets/cluster_values.ts";
import { secretData } from "./secrets/secret_data.ts";

/** The chart's next upgrade, with placeholders for generated values. It has no data of any Secret on the cluster. */
interface Probe {
  find(secret: Unstructured): Unstructured | undefined;
  /** The stand-ins and the placeholders. */
  texts: GeneratedTexts;
  hasLookups: boolean;
}

/** Returns undefined if the chart rejects the stand-ins. */
export async function findLookedUpValues(
  job: ChartJob,
  { objects, outputs: [output], isDeterministic }: RenderedRelease,
  tools: RenderTools,
): Promise<ClusterValue[] | undefined> {
  const secrets = objects.filter(isSecret);
  // Some charts look their password up only in an upgrade.
  const mayLookUp = output!.lookups.length > 0 || (!job.job.isUpgrade && output!.reads.isUpgrade && !isDeterministic);
  if (!mayLookUp) return [];
  const first = await runProbe(job, secrets, tools, "a");
  const second = first?.hasLookups ? await runProbe(job, secrets, tools, "b") : first;
  if (!first || !second) return undefined;
  return secrets.flatMap((object) => {
    const probed = decodeSecret(first.find(object));
    const other = decodeSecret(second.find(object));
    const secret = identifySecret(object);
    return [...decodeSecret(object)].flatMap(([key, text]): ClusterValue[] => {
      const sample = probed.get(key);
      // The chart renders it only while it is missing.
      if (sample === undefined) return first.hasLookups ? [{ secret, key }] : [];
      if (sample === other.get(key)) return [];
      return [locateValue(secret, key, text, first.texts.split(sample), findDifference(text, sample))];
    });
  });
}

async function runProbe(
  job: ChartJob,
  secrets: readonly Unstructured[],
  tools: RenderTools,
  variant: string,
): Promise<Probe | undefined> {
  const standIns = new Set<string>();
  // The same stand-ins on every cluster let the Releases of a set share the run.
  const replace = (namespace: string | undefined, name: string, live?: Unstructured): JsonObject => {
    const own = secrets.find(({ metadata }) => metadata.name === name && metadata.namespace === namespace);
    const found = live ?? own;
    if (!found) return {};
    const keys = new Set([...secretData(own).keys(), ...secretData(live).keys()]);
    const data = [...keys].sort().map((key) => {
      const text = variant + sha256(`${variant} ${namespace}/${name}/${key}`).slice(-22) + variant;
      standIns.add(text);
      return [key, btoa(text)];
    });
    const { labels = {}, annotations = {} } = own?.metadata ?? found.metadata;
    const metadata = { namespace: namespace ?? "", name, labels, annotations };
    return {
      apiVersion: "v1",
      kind: "Secret",
      type: `${found.type ?? "Opaque"}`,
      metadata,
      data: Object.fromEntries(data),
    };
  };
  const respond = (response: LookupResponse): LookupResponse => {
    const { request } = response;
    if (request.kind !== "Secret" || !("object" in response)) return response;
    const { object } = response;
    if (request.name) {
      return {
        request,
        object: replace(request.namespace, request.name, isObject(object.metadata) ? object as never : undefined),
      };
    }
    const items = (object.items ?? []) as unknown as Unstructured[];
    return {
      request,
      object: { items: items.map((item) => replace(item.metadata.namespace, item.metadata.name, item)) },
    };
  };
  const engines = withHelmJob(tools.engines, ({ replay: _, lookups = [], ...rest }) => ({
    ...rest,
    placeholders: true,
    lookups: lookups.map(respond),
  }));
  const upgrade = atRevision(job, Math.max(2, job.job.revision ?? 1));
  const rendered = await renderJob(upgrade, { ...tools, engines }).catch(ignoreRenderError);
  if (!rendered) return undefined;
  const { generated, lookups } = rendered.outputs[0]!;
  const texts = new GeneratedTexts([...generated, ...[...standIns].map((value) => ({ call: "lookup", value }))]);
  return { find: createCounterpartFinder(rendered.objects), texts, hasLookups: lookups.length > 0 };
}

/** Returns the words of `text` from the first to the last difference. */
function findDifference(text: string, sample: string): Span {
  let start = 0;
  let end = text.length;
  while (start < end && text[start] === sample[start]) start++;
  while (end > start && text[end - 1] === sample[end - 1 + sample.length - text.length]) end--;
  while (/\w/.test(text[start - 1] ?? "")) start--;
  while (/\w/.test(text[end] ?? "")) end++;
  return [start, end];
}
