/** Gives an object that several Kustomizations apply to one Release, because an object has one owner in Convoy. @module */
import { formatNames } from "../../base/format/mod.ts";
import { equalJson, type JsonObject } from "../../base/json/mod.ts";
import { getGroupKind, getNamespacedName } from "../objects.ts";
import { listAwaited } from "./dependencies.ts";
import type { FluxCluster, FluxNode } from "./objects.ts";

interface Copy {
  holder: FluxNode;
  object: JsonObject;
}

/** What a following root knows about the holders. */
export interface Ownership {
  /** Whether the Kustomization's last Release had the object. */
  hasOwned?(node: FluxNode, object: JsonObject): boolean;
  /** Whether the Release only observes. */
  isObserved?(node: FluxNode): boolean;
}

/** Notes the copies that differ. Once a holder deploys, it sets `content.ceded` of all but one. */
export function assignCopies(cluster: FluxCluster, { hasOwned, isObserved }: Ownership): void {
  const all = [...cluster.nodes.values()]
    .filter(({ content, spec, absence }) =>
      (content?.folder || content?.isRecalled) && !spec.has("kubeConfig") && !absence
    )
    .sort((a, b) => a.key < b.key ? -1 : 1)
    .flatMap((holder) => holder.content!.objects.map((object): Copy => ({ holder, object })))
    // Such a name depends on the cluster, so the copies may be different objects.
    .filter(({ object }) => !identify(object).includes("${"));
  for (const copies of Map.groupBy(all, ({ object }) => identify(object)).values()) {
    if (new Set(copies.map(({ holder }) => holder)).size < 2) continue;
    const deployed = copies.filter(({ holder }) => !isObserved?.(holder));
    const last = copies.filter(({ holder, object }) => hasOwned?.(holder, object));
    const owner = last.length === 1 ? last[0]! : selectOwner(deployed.length > 0 ? deployed : copies);
    const title = `${owner.object.kind} ${getNamespacedName(owner.object).name}`;
    const others = copies.filter(({ holder }) => holder !== owner.holder);
    for (const { holder, object } of deployed.length > 0 ? others : []) (holder.content!.ceded ??= []).push(object);
    const different = others.filter((copy) => differs(copy, owner)).map(({ holder }) => holder);
    if (different.length === 0) continue;
    const note = `the copies of ${title} differ: Convoy applies that of ${owner.holder.key}, and not that of ${
      formatNames(different.map(({ key }) => key), 3)
    }. Make them equal, or keep one`;
    for (const holder of [owner.holder, ...different]) holder.notes.push(note);
  }
}

/** The others may need the object, so the owner must not wait for them. */
function selectOwner(copies: readonly Copy[]): Copy {
  const active = copies.filter(({ holder }) => !holder.isSuspended && !holder.problem);
  const isFirst = ({ holder }: Copy): boolean => {
    const awaited = listAwaited(holder);
    return !copies.some((other) => awaited.has(other.holder));
  };
  return active.find(isFirst) ?? active[0] ?? copies[0]!;
}

function identify(object: JsonObject): string {
  const { namespace, name } = getNamespacedName(object);
  return `${getGroupKind(object)} ${namespace}/${name}`;
}

function differs(a: Copy, b: Copy): boolean {
  if (a.holder.content!.isRecalled || b.holder.content!.isRecalled) return false;
  return !equalJson(a.object, b.object) ||
    !equalJson(...[a, b].map(({ holder }) => holder.spec.peek("commonMetadata")) as [unknown, unknown]);
}
