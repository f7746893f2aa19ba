/** The source objects as they were when a plan started, and the edits of them that a plan may follow. @module */
import { checkSourceGrant, type GitRepository, type GrantLister } from "../../../shared/api/mod.ts";
import { canonicalJson } from "../../../shared/base/json/mod.ts";
import { keyOf, type Resource } from "../../../shared/kube/client/mod.ts";
import { sha256 } from "../../../shared/hub/mod.ts";
import type { EditedSources, SourceObject } from "./contract.ts";

/** The fields of a spec that do not affect which files are fetched. */
const TIMING_FIELDS: readonly string[] = ["interval", "timeout", "suspend", "pullRequests"];
/** The fields that select files at an address. Any other field may affect where credentials are sent. */
const SELECTING_FIELDS: readonly string[] = ["ref", "include", "exclude", "recurseSubmodules"];

export function getSourceId(source: SourceObject): string {
  return `${source.kind} ${keyOf(source)}`;
}

/** Both sides of a plan read this snapshot, so a revision that a source fetches meanwhile never appears as a change. */
export class SourceCatalog {
  readonly #byId = new Map<string, SourceObject>();
  readonly #byNamespace: Map<string | undefined, SourceObject[]>;

  constructor(
    private readonly sources: ReadonlyMap<Resource, Iterable<SourceObject>>,
    private readonly listGrants: GrantLister,
  ) {
    for (const [{ kind }, objects] of sources) {
      for (const source of objects) this.#byId.set(`${kind} ${keyOf(source)}`, { ...source, kind });
    }
    this.#byNamespace = Map.groupBy(this.#byId.values(), ({ metadata }) => metadata.namespace);
  }

  listAll(): SourceObject[] {
    return [...this.#byId.values()];
  }

  listRepositories(): GitRepository[] {
    return this.listAll().filter(isRepository);
  }

  listExisting(namespace: string): readonly SourceObject[] {
    return this.#byNamespace.get(namespace) ?? [];
  }

  /** Lists the sources of a namespace after the edits, without those that a plan may not contact. */
  listEdited(namespace: string, edited: EditedSources | undefined): readonly SourceObject[] {
    if (!edited?.size) return this.listExisting(namespace);
    const changed = [...edited].filter(([, source]) => source?.metadata.namespace === namespace)
      .map(([id]) => this.get(id, edited)!).filter((source) => this.findSameAccess(source));
    return [...this.listExisting(namespace).filter((source) => !edited.has(getSourceId(source))), ...changed];
  }

  /** Returns a source by `Kind namespace/name`. After an edit that affects its files, it has a new UID and no status. */
  get(id: string, edited?: EditedSources): SourceObject | undefined {
    const existing = this.#byId.get(id);
    const source = edited?.get(id);
    if (!source) return source === null ? undefined : existing;
    const { apiVersion, kind, metadata: { name, namespace }, spec } = source;
    const settings = formatSpec(source, TIMING_FIELDS);
    if (existing && formatSpec(existing, TIMING_FIELDS) === settings) return { ...existing, spec } as SourceObject;
    return {
      apiVersion,
      kind,
      metadata: { name, namespace, uid: sha256(id + settings), generation: 1 },
      spec,
    } as SourceObject;
  }

  /** Whether a result of {@link get} is new, or selects other files than the existing object. */
  isEdited(source: SourceObject): boolean {
    return source.metadata.uid !== this.#byId.get(getSourceId(source))?.metadata.uid;
  }

  /** Finds an existing source in the same namespace that contacts the same URL with the same Secrets. */
  findSameAccess<T extends SourceObject>(source: T): T | undefined {
    const ignored = [...TIMING_FIELDS, ...SELECTING_FIELDS];
    const access = formatSpec(source, ignored);
    return [this.#byId.get(getSourceId(source)), ...this.listExisting(source.metadata.namespace ?? "")]
      .find((other): other is T => other?.kind === source.kind && formatSpec(other, ignored) === access);
  }

  /** Whether a registry of the namespace is on the same server. */
  hasServer({ metadata: { namespace = "" }, spec }: SourceObject): boolean {
    const getServer = (url: string): string | undefined => /^\w+:\/\/[^/]+/.exec(url)?.[0];
    return this.listExisting(namespace).some((other) =>
      !isRepository(other) && getServer(other.spec.url) === getServer(spec.url)
    );
  }

  /** Returns why the objects of the namespace `user` may not use a source. Only existing Grants count. */
  checkGrant(
    user: string,
    kind: string,
    { namespace = "", name }: { namespace?: string; name: string },
  ): string | undefined {
    const resource = [...this.sources.keys()].find((resource) => resource.kind === kind)!;
    return checkSourceGrant(
      this.listGrants,
      user,
      { resource, namespace, name },
      this.get(`${kind} ${namespace}/${name}`),
    );
  }
}

export function isRepository(source: SourceObject): source is GitRepository {
  return source.kind === "GitRepository";
}

function formatSpec({ spec }: SourceObject, ignored: readonly string[]): string {
  return canonicalJson(Object.fromEntries(Object.entries(spec).filter(([field]) => !ignored.includes(field))));
}
