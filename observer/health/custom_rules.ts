/** Selects the custom health rules of a Release, and the Releases that a changed HealthRule affects. @module */
import { type HealthRuleObject, type Release, type ReleaseInventory, rendersSecrets } from "../../shared/api/mod.ts";
import { equalJson, type JsonObject } from "../../shared/base/json/mod.ts";
import { type CompiledHealthRules, compileHealthRules } from "../../shared/cluster/health/mod.ts";
import { type Informer, keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import { loadRenderFacts } from "../../shared/render/pipeline/mod.ts";
import type { ManagedEntry } from "../../shared/status/inventory/mod.ts";
import type { HealthCache } from "./cache.ts";
import { hasSecretInputs } from "../../shared/masking/mod.ts";

/**
 * Returns the custom health rules for a Release. If its manifests may contain values from a Secret, the rules are
 * compiled so that their messages cannot quote manifest values.
 */
export async function loadRules(
  client: KubeClient,
  healthRules: Informer<HealthRuleObject>,
  release: Release,
  entries: readonly ManagedEntry[],
  cache: HealthCache,
): Promise<CompiledHealthRules> {
  const compile = (redact: boolean) => compileHealthRules(release.spec.healthRules ?? [], healthRules.list(), redact);
  const redacting = compile(true);
  const covered = entries.filter(({ group, kind }) => redacting.covers(group, kind));
  if (covered.length === 0 || rendersSecrets(release)) return redacting;
  // During a rollout, a live object can still be that of the previous Render.
  const refs = new Set(
    covered.flatMap(({ renderRef, assessedRenderRef }) => [renderRef, assessedRenderRef ?? renderRef]),
  );
  const known = cache.hasSecretInputs;
  for (const ref of known.keys()) if (!refs.has(ref)) known.delete(ref);
  for (const ref of refs.difference(known)) {
    known.set(ref, hasSecretInputs(release, await loadRenderFacts(client, release, ref)));
  }
  return compile(known.values().some(Boolean));
}

/** Enqueues the Releases that have objects of a changed rule's kind. Returns a function that removes the handler. */
export function watchHealthRules(
  healthRules: Informer<HealthRuleObject>,
  inventories: Informer<ReleaseInventory>,
  enqueue: (key: string) => void,
): () => void {
  const enqueueAffected = ({ spec }: HealthRuleObject): void => {
    for (const inventory of inventories.list()) {
      if (inventory.inventory?.some((e) => e.kind === spec.kind && e.group === spec.group)) enqueue(keyOf(inventory));
    }
  };
  return healthRules.addHandler({
    onAdd: enqueueAffected,
    onDelete: enqueueAffected,
    onUpdate(old, rule) {
      if (!equalJson(old.spec as JsonObject, rule.spec as JsonObject)) [old, rule].forEach(enqueueAffected);
    },
  });
}
