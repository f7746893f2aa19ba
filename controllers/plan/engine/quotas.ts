/** Compares all objects that a change adds with the quotas. A dry run checks only whether one more fits. @module */
import { ORIGINAL_REPOSITORY_ANNOTATION } from "../../../shared/api/mod.ts";
import { formatCount } from "../../../shared/base/format/mod.ts";
import { type NamespaceLimits, QUOTAS } from "../../../shared/role/mod.ts";
import type { PlanSides } from "./plan_sides.ts";
import type { Subject } from "./types.ts";
import type { Gap } from "../../../shared/api/plan/mod.ts";

interface QuotaRisk extends Gap {
  subject: Subject;
}

/**
 * Returns the Releases whose creation, or whose new sets and sources, a quota may reject. Deletions make no room,
 * because sets and parents create before they delete.
 * @param installs the new Releases
 */
export function findQuotaRisks(
  limits: NamespaceLimits | undefined,
  view: PlanSides,
  installs: readonly Subject[],
  findParent: (key: string) => Subject | undefined,
): QuotaRisk[] {
  if (!limits) return [];
  const risks: QuotaRisk[] = [];
  for (const { name, noun, resources } of QUOTAS) {
    const kinds = resources.map(({ kind }) => kind!);
    const added: { key: string; subject: Subject | undefined; base: unknown }[] = name === "maxReleases"
      ? installs.filter(({ consequence }) => consequence?.type !== "Reject")
        .map((subject) => ({ key: subject.key, subject, base: subject.base }))
      : kinds.flatMap((kind) => view.listEdits(kind))
        .filter(({ kind, key, merged }) => merged && !view.objects("live", kind).has(key))
        .map(({ key, owner, base }) => ({ key, base, subject: findParent(owner) }));
    const existing = Map.groupBy(
      kinds.flatMap((kind) => [...view.objects("live", kind).values()])
        .filter(({ kind, metadata }) =>
          kind !== "GitRepository" || !metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION]
        ),
      ({ metadata }) => metadata.namespace,
    );
    for (const [namespace, objects] of Map.groupBy(added, ({ key }) => key.split("/")[0]!)) {
      const room = (limits.getQuota(namespace, name) ?? Infinity) - (existing.get(namespace)?.length ?? 0);
      if (objects.length <= room) continue;
      const message =
        `The change adds ${formatCount(objects.length, noun)} to namespace ${namespace}, which has room ` +
        `for ${Math.max(0, room)}, so the quota may reject any of them. Delete unused ones first, or ask an ` +
        `administrator to raise ${name} in --namespace-limits`;
      const cause = objects.every(({ base }) => base) ? "Limitation" : "Failure";
      for (const { subject } of objects) if (subject) risks.push({ subject, cause, message });
    }
  }
  return risks;
}
