/**
 * Records which values in a new Render's Secrets were generated or read from the cluster. Later rollbacks and deletions
 * need this record.
 * @module
 */
import { isSecret } from "../../masking/mod.ts";
import { findLookedUpValues } from "./find_cluster_values.ts";
import { GeneratedTexts } from "./helm/generated_text.ts";
import type { RenderJob } from "./job/job.ts";
import type { RenderContent, ResolveContext } from "./job_renderer.ts";
import { hasCharts, type RenderedRelease } from "./render.ts";
import { decodeSecret, identifySecret } from "./secrets/cluster_values.ts";
import { recordGeneratedSecrets, type SecretOrigin } from "./secrets/generated_secrets.ts";

/**
 * Returns the Secret keys whose values come from the cluster, and the Secrets that have generated values. Returns an
 * empty record if the chart fails to render with placeholders for its `lookup` results. Later readers then have to
 * estimate which Secrets are generated.
 */
export async function recordSecrets(
  job: RenderJob,
  rendered: RenderedRelease,
  { release, engines, reader, hasPlaceholders }: ResolveContext,
  active: RenderContent | undefined,
): Promise<Pick<RenderContent, "clusterValues" | "generatedSecrets">> {
  const secrets = rendered.objects.filter(isSecret);
  if (hasPlaceholders || secrets.length === 0 || !hasCharts(job)) return {};
  const lookedUp = job.type === "Helm" ? await findLookedUpValues(job, rendered, { engines, reader }) : [];
  if (!lookedUp) return {};
  const kept = rendered.keptKeys.map(({ value }) => value)
    .filter(({ secret, key }) => !lookedUp.some((one) => one.secret === secret && one.key === key));
  const texts = new GeneratedTexts(rendered.outputs.flatMap(({ generated }) => generated));
  const isRenewed = (secret: string, key: string, text: string): boolean =>
    texts.split(text).length > 1 && !lookedUp.some((one) => one.secret === secret && one.key === key);
  const renewed = secrets.filter((object) =>
    decodeSecret(object).entries().some(([key, text]) => isRenewed(identifySecret(object), key, text))
  );
  const origins = new Map<string, SecretOrigin>([
    ...lookedUp.map(({ secret }) => [secret, "Lookup"] as const),
    ...renewed.map((object) => [identifySecret(object), "Renewed"] as const),
    ...kept.map(({ secret }) => [secret, "Kept"] as const),
  ]);
  return {
    clusterValues: [...lookedUp, ...kept],
    generatedSecrets: recordGeneratedSecrets(rendered.objects, origins, release, active),
  };
}
