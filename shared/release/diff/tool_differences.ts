/** Warns where Convoy would treat an application's rendered objects differently than Argo CD does. @module */
import type { Release } from "../../api/mod.ts";
import { getExtendedLimit } from "../../api/state/mod.ts";
import { formatNames } from "../../base/format/mod.ts";
import { matchPattern } from "../../convert/argocd/patterns.ts";
import { formatTitle, parseApiVersion, type Unstructured } from "../../kube/client/mod.ts";
import { hookSettings } from "../../render/pipeline/mod.ts";
import { rolloutPhases } from "./rollout_hooks.ts";
import { selectHooks } from "./select_hooks.ts";

/** The start of each warning. */
export const TOOL_DIFFERENCE = "Differs from Argo CD for";

export function describeToolDifferences(release: Release, objects: readonly Unstructured[]): string[] {
  const settings = release.spec.convertedFrom?.kindDifferences ?? [];
  const kinds = new Set(settings.length > 0 ? objects.map(formatGroupKind) : []);
  const named = settings.flatMap(({ kinds: patterns, except = [], message }) => {
    const affected = [...kinds].filter((kind) => matchesAny(patterns, kind) && !matchesAny(except, kind));
    const names = formatNames(affected.map((kind) => kind.replace(/^\//, "")), 5);
    return affected.length > 0 ? `${TOOL_DIFFERENCE} ${names}: ${message}` : [];
  });
  return [...named, ...describeHookTimeout(release, objects)];
}

/**
 * Warns that, once Convoy deploys an Argo CD application, a hook without its own timeout fails after an hour. The
 * warning appears only while the Release is observe-only. After the switch it would be noise: most hooks finish in
 * time, and a hook that times out fails with its own error message.
 */
function describeHookTimeout(release: Release, objects: readonly Unstructured[]): string[] {
  const { observeOnly, convertedFrom } = release.spec;
  if (!observeOnly || convertedFrom?.tool !== "ArgoCD" || !getExtendedLimit(release)) return [];
  const hooks = selectHooks(objects, rolloutPhases(release), { action: "Upgrade", argoHooks: "All" })
    .filter(({ object, runsToCompletion }) => runsToCompletion && hookSettings(object).timeout === undefined);
  if (hooks.length === 0) return [];
  const names = formatNames([...new Set(hooks.map(({ object }) => formatTitle(object)))], 3);
  return [
    `${TOOL_DIFFERENCE} ${names}: after a switch, a hook fails if it runs for more than an hour. If it needs longer, ` +
    "annotate it with convoy.kumodo.io/hook-timeout",
  ];
}

function formatGroupKind({ apiVersion, kind }: Unstructured): string {
  return `${parseApiVersion(apiVersion).group}/${kind}`;
}

function matchesAny(patterns: readonly string[], kind: string): boolean {
  return patterns.some((pattern) => matchPattern(pattern, kind));
}
