/** In-memory fetch state of the dependencies of a source. @module */
import type { Dependency } from "../../../shared/api/mod.ts";
import { getDependencyKey, type MissingDependency } from "../../../shared/render/pipeline/mod.ts";

export interface DependencyItem {
  dependency: MissingDependency;
  entry: Dependency;
  /** Monotonic time of the next check, in ms. */
  dueAt: number;
  /** Number of consecutive failures. */
  failures: number;
  /** ID of the origin of the last fetch. Undefined until this process has checked the dependency. */
  originId: string | undefined;
  /** Whether this dependency still has to handle a fetch request that its source has received. */
  isRequested: boolean;
  /** Whether a fetch request asks for the reference to be resolved again. */
  isStale: boolean;
}

/** Returns only the fields that identify a dependency in the status. */
export function toDependency({ type, name, reference, repository, content, skipSubmodules }: Dependency): Dependency {
  const optional = { ...(type && { type }), ...(content && { content }), ...(skipSubmodules && { skipSubmodules }) };
  return { name, reference, repository, ...optional };
}

export class DependencyCache {
  readonly items = new Map<string, DependencyItem>();
  /** Origins with a fetch in progress. */
  readonly busy = new Set<string>();
  /** Cancels the fetches when the source is deleted. */
  readonly abort = new AbortController();
  /** The last observed value of the `fetch-requested-at` annotation. */
  requestedAt: string | undefined;

  constructor(readonly uid: string) {}

  /** Replaces the tracked dependencies with `needs`. New items start from their entry in the stored status. */
  update(needs: readonly MissingDependency[], stored: readonly Dependency[]): void {
    const known = new Map(stored.map((entry) => [getDependencyKey(entry), entry]));
    const ids = new Set(needs.map(getDependencyKey));
    for (const id of this.items.keys()) if (!ids.has(id)) this.items.delete(id);
    for (const need of needs) {
      const id = getDependencyKey(need);
      const item = this.items.get(id);
      if (item) {
        item.dependency = { ...item.dependency, ...need };
        continue;
      }
      this.items.set(id, {
        dependency: need,
        entry: known.get(id) ?? toDependency(need),
        dueAt: 0,
        failures: 0,
        originId: undefined,
        isRequested: false,
        isStale: false,
      });
    }
  }
}
