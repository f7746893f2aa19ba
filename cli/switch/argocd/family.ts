/** Finds the parents and the children of the Applications and ApplicationSets of a following root. @module */
import { formatTitle, type KubeObject } from "../../../shared/kube/client/mod.ts";
import { type Application, APPLICATIONS, type ApplicationSet, type ManagedResource } from "./application.ts";

export type Member = Application | ApplicationSet;

export class Family {
  readonly #parents = new Map<string, Member[]>();
  readonly #children = new Map<string, Member[]>();

  constructor(applications: readonly Application[], sets: readonly ApplicationSet[]) {
    const byTitle = new Map([...applications, ...sets].map((one) => [formatTitle(one), one]));
    const link = (parent: Member | undefined, child: Member | undefined): void => {
      if (!parent || !child || parent === child) return;
      this.#parents.getOrInsert(formatTitle(child), []).push(parent);
      this.#children.getOrInsert(formatTitle(parent), []).push(child);
    };
    for (const application of applications) {
      // A parent that cannot be rendered marks all its objects for pruning.
      const isUnknown = application.status?.sync?.status === "Unknown";
      for (const entry of application.status?.resources ?? []) {
        if (entry.group !== APPLICATIONS.group || entry.requiresPruning && !isUnknown) continue;
        link(application, byTitle.get(formatEntry(entry)));
      }
      link(
        sets.find((set) => application.metadata.ownerReferences?.some(({ uid }) => uid === set.metadata.uid)),
        application,
      );
    }
  }

  listParents(child: KubeObject): Member[] {
    return this.#parents.get(formatTitle(child)) ?? [];
  }

  listChildren(parent: KubeObject): Member[] {
    return this.#children.get(formatTitle(parent)) ?? [];
  }

  /** Returns each ancestor with its child on the way to this object, starting at the top. */
  listLineage(child: Member, seen = new Set([formatTitle(child)])): { parent: Member; child: Member }[] {
    return this.listParents(child).flatMap((parent) =>
      seen.has(formatTitle(parent))
        ? []
        : [...this.listLineage(parent, seen.add(formatTitle(parent))), { parent, child }]
    );
  }
}

export function isSet(member: Member): member is ApplicationSet {
  return member.kind === "ApplicationSet";
}

export function findEntry({ status }: Application, child: KubeObject): ManagedResource | undefined {
  const title = formatTitle(child);
  return status?.resources?.find((entry) => entry.group === APPLICATIONS.group && formatEntry(entry) === title);
}

function formatEntry({ kind, namespace, name }: ManagedResource): string {
  return `${kind} ${namespace}/${name}`;
}
