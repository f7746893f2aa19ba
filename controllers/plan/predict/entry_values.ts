/**
 * Detects whether a template may transform a hidden value because of a change, for example by encoding the value.
 *
 * Hidden values come from the entry point: the manifest that a user applies by hand to start Argo CD or Flux, such as
 * the top Application. Convoy keeps them in a Secret, which plans must not read. When a plan converts the repository to
 * Releases, it uses a reference to that Secret in place of each value. It therefore cannot see a template's real
 * output, so this module inspects the text of the templates instead.
 * @module
 */
import { ENTRY_VALUE, hasEntryValue } from "../../../shared/api/mod.ts";
import { unlessRejected } from "../../../shared/base/errors/mod.ts";
import { stringifyJson } from "../../../shared/base/json/mod.ts";
import type { ConvertedRepository } from "../../../shared/convert/follow/convert_repository.ts";
import { listSources, prepareRender, RenderError, type RenderJob } from "../../../shared/render/pipeline/mod.ts";
import { Placeholders } from "./placeholders/placeholders.ts";
import { explainHiddenEffect } from "./placeholders/uses.ts";

/** Matches a Flux substitution that cuts, replaces, converts or measures its variable, such as `${name:0:3}`. */
const SUBSTITUTION = /\$\{(#\w|\w+([#%/^,]|:[ \d]))[^}]*\}/g;
/** Matches a selector in an ApplicationSet, or a template action that does more than insert a parameter. */
const SET_EXPRESSION = /"selector":\{[^}]*\}|\{\{(?!-? *[-.\w/[\]]+ *-?\}\}).*?\}\}/g;
/**
 * Matches a Helm template action that hashes, encodes or decodes a value, such as `{{ .Values.token | b64enc }}`. In a
 * plan, the action transforms the reference to a hidden value instead of the value, so Convoy cannot resolve the
 * result.
 */
const ENCODING = /\{\{[^{}]*\b(\w+sum|b32enc|b64dec|b64enc|htpasswd|bcrypt)\b[^{}]*\}\}/g;

class References extends Placeholders {
  /**
   * Assumes that any hidden value can contain a template. The conversion of the repository does not record which texts
   * a chart has passed to Helm's `tpl`.
   */
  override hidesTemplates = true;

  override occursIn(text: string): boolean {
    return hasEntryValue(text);
  }
}

/**
 * Returns a message if a template may transform a hidden value, for example by encoding it. The predicted Releases may
 * then differ from those that Convoy creates after the merge.
 */
export async function explainEntryValueUse(
  merged: ConvertedRepository,
  base: ConvertedRepository | undefined,
): Promise<string | undefined> {
  if (!hasEntryValue(merged.following.root.settings.objects)) return undefined;
  const [charts, baseCharts] = [await prepareCharts(merged), await prepareCharts(base)];
  const isInspected = [...charts].some(([key, job]) =>
    job.digest !== baseCharts.get(key)?.digest && explainHiddenEffect(new References(), job, baseCharts.get(key), [])
  );
  if (!isInspected && listExpressions(merged, charts).isSubsetOf(listExpressions(base, baseCharts))) return undefined;
  return "a template may compute with a value of the entry point that is kept in a Secret, which a plan does not read. The merge may deploy different " +
    "values or applications, or hold some applications until you run convoy bootstrap --from again";
}

/**
 * Returns a render job for each chart that generates other applications, like an app of apps, and whose Helm settings
 * refer to a hidden value.
 */
async function prepareCharts(converted: ConvertedRepository | undefined): Promise<Map<string, RenderJob>> {
  const jobs = new Map<string, RenderJob>();
  for (
    const { path, settings } of converted?.builds.filter(({ settings }) => hasEntryValue(settings.helm ?? null)) ?? []
  ) {
    const prepared = prepareRender(converted!.following.checkout, path, settings, { releaseName: "release" });
    const job = await unlessRejected(RenderError, prepared);
    if (job) jobs.set(`${settings.argocd?.application} ${path}`, job);
  }
  return jobs;
}

/** Lists the template expressions that may transform a hidden value, each prefixed with the place where it occurs. */
function listExpressions(converted: ConvertedRepository | undefined, charts: Map<string, RenderJob>): Set<string> {
  if (!converted) return new Set();
  const { builds, following: { root, report, external } } = converted;
  const find = (place: string, text: string, pattern: RegExp) => text.match(pattern)?.map((one) => place + one) ?? [];
  if (root.settings.tool === "Flux") {
    const objects = builds.flatMap(({ objects }) => objects.map(({ object }) => object))
      .filter(({ apiVersion, kind }) => String(apiVersion).includes(".fluxcd.io/") || kind === "ConfigMap");
    return new Set(objects.flatMap((one) => find(stringifyJson(one.metadata), stringifyJson(one), SUBSTITUTION)));
  }
  const inClusters = external.some(({ object }) => object.kind === "Secret" && hasEntryValue(object));
  const inSets = [...report.all].filter(([key]) => key.startsWith("ApplicationSet ")).flatMap(([key, { from }]) => {
    const text = stringifyJson(from.object);
    const references = text.match(ENTRY_VALUE);
    return references || (inClusters && text.includes('"clusters":'))
      ? find(key + references, text, SET_EXPRESSION)
      : [];
  });
  return new Set([
    ...inSets,
    ...[...charts].flatMap(([key, job]) => find(key, [...listSources(job)].join(), ENCODING)),
  ]);
}
