/** Describes the Secrets of a new Render, for the rollbacks and deletions that come later. @module */
import { isSecret } from "../../masking/mod.ts";
import { findLookedUpValues } from "./find_cluster_values.ts";
import { GeneratedTexts } from "./helm/generated_text.ts";
import type { RenderJob } from "./job/job.ts";
import type { RenderContent, ResolveContext } from "./job_renderer.ts";
import { hasCharts, type RenderedRelease } from "./render.ts";
import { decodeSecret, identifySecret } from "./secrets/cluster_values.ts";
import { recordGeneratedSecrets, type SecretOrigin } from "./secrets/generated_secrets.ts";

/** Records nothing if the chart rejects the stand-ins for its lookups. Its Secrets are then estimated. */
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
