/** Finds what manages an Application, and what it would revert. @module */
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { formatTitle, keyOf } from "../../../shared/kube/client/mod.ts";
import { STOP_ANNOTATIONS, SYNC_POINTERS } from "../../../shared/convert/argocd/stop_fields.ts";
import {
  type Application,
  APPLICATIONS,
  type ApplicationSet,
  findUnusedDestinationField,
  isStopped,
  listCascadeFinalizers,
  listResources,
  type ManagedResource,
  readAutomated,
  SYNC_OPTIONS,
} from "./application.ts";
import { isSet } from "./family.ts";
import type { Installation } from "./installation.ts";

export function listChildren(parent: Application): ManagedResource[] {
  return listResources(parent).filter(({ group, kind }) => group === APPLICATIONS.group && kind === APPLICATIONS.kind);
}

export function findChildEntry(parent: Application, child: Application): ManagedResource | undefined {
  return listChildren(parent).find((entry) => keyOf({ metadata: entry }) === keyOf(child));
}

/** Returns the other Applications that have this one in their source. */
export function findParents({ family }: Installation, child: Application): Application[] {
  return family.listParents(child).filter((parent): parent is Application => !isSet(parent));
}

export function findSet({ sets }: Installation, { metadata }: Application): ApplicationSet | undefined {
  return sets.find((set) => metadata.ownerReferences?.some(({ uid }) => uid === set.metadata.uid));
}

export function describeSource(parent: Application): string {
  const sources = parent.spec.sources ?? [parent.spec.source ?? {}];
  const places = sources.map(({ repoURL = "", path, chart }) =>
    [repoURL.replace(/\/\/[^/]*@/, "//"), path ?? chart].filter(Boolean).join(", ")
  );
  return `the source of ${formatTitle(parent)} (${places.join("; ")})`;
}

/** Returns the source from which Flux or Convoy applies the Application. */
export function describeOtherSource(application: Application): string | undefined {
  const { labels = {} } = application.metadata;
  const release = getOwner(application)?.release;
  const flux = labels["kustomize.toolkit.fluxcd.io/name"] ?? labels["helm.toolkit.fluxcd.io/name"];
  return release ? `the source of Release ${release}` : flux && `the source of Flux's ${flux}`;
}

/** Returns the parents that keep syncing. A selected parent stops before its children. */
function findActiveParents(
  installation: Installation,
  child: Application,
  selected: ReadonlySet<string>,
): Application[] {
  return findParents(installation, child).filter((parent) => !isStopped(parent) && !selected.has(formatTitle(parent)));
}

/** Returns the parents with later sync waves, which may wait for the health of the child. */
export function findWaitingParents(
  installation: Installation,
  child: Application,
  selected: ReadonlySet<string>,
): Application[] {
  return findActiveParents(installation, child, selected).filter((parent) => {
    const wave = findChildEntry(parent, child)!.syncWave ?? 0;
    return listResources(parent).some(({ syncWave = 0 }) => syncWave > wave);
  });
}

/** A stopped Application keeps its last health. */
export function listStalledParents(child: Application, waiting: readonly Application[]): string[] {
  const health = child.status?.health?.status ?? "Healthy";
  if (health === "Healthy" || isStopped(child)) return [];
  return waiting.map((parent) =>
    `${formatTitle(child)} would stay ${health} in Argo CD, which can stall the later sync waves of ${
      formatTitle(parent)
    }. ` +
    "Switch it when it is Healthy."
  );
}

/** Returns the changes without which a parent would undo the stop. */
export function* listGitChanges(
  installation: Installation,
  application: Application,
  selected: ReadonlySet<string>,
): Iterable<string> {
  const title = formatTitle(application);
  const settings = [
    ...readAutomated(application) ? ["spec.syncPolicy.automated"] : [],
    ...listCascadeFinalizers(application).map((name) => `the finalizer ${name}`),
  ].join(" and ");
  const remove = (source: string): string =>
    `Remove ${settings} from ${title} in ${source}, and wait until that is synced. Otherwise a later sync resumes the Application in Argo CD.`;
  const other = describeOtherSource(application);
  if (other && settings) yield remove(other);
  for (const parent of findActiveParents(installation, application, selected)) {
    if (settings) yield remove(describeSource(parent));
    else if (findChildEntry(parent, application)!.status !== "Synced") {
      yield `${title} differs from ${describeSource(parent)}. Sync that Application, or correct its source.`;
    }
    const options = [parent.spec.syncPolicy?.syncOptions, application.metadata.annotations?.[SYNC_OPTIONS]];
    if (options.join().includes("Replace=true")) {
      yield `Remove the sync option Replace=true for ${title} from ${formatTitle(parent)} or from its annotations. ` +
        "A replacement would resume the Application in Argo CD.";
    }
  }
  const set = findSet(installation, application);
  if (set) yield* listSetChanges(set, application);
}

function* listSetChanges(set: ApplicationSet, application: Application): Iterable<string> {
  const { preservedFields, ignoreApplicationDifferences = [], strategy } = set.spec;
  const title = formatTitle(set);
  const annotations = STOP_ANNOTATIONS.filter((key) => !preservedFields?.annotations?.includes(key));
  if (annotations.length > 0) {
    yield `Add [${annotations.join(", ")}] to spec.preservedFields.annotations of ${title}.`;
  }
  const ignored = ignoreApplicationDifferences.filter(({ name }) => !name || name === application.metadata.name)
    .flatMap(({ jsonPointers = [] }) => jsonPointers);
  const pointers = [...SYNC_POINTERS, `/spec/destination/${findUnusedDestinationField(application)}`].filter((
    path,
  ) => !ignored.some((other) => `${path}/`.startsWith(`${other}/`)));
  if (pointers.length > 0) {
    yield `Add {jsonPointers: [${pointers.join(", ")}]} to spec.ignoreApplicationDifferences of ${title}.`;
  }
  if (strategy?.type === "RollingSync") {
    yield `Remove spec.strategy from ${title}. Its later steps would wait for a stopped Application forever.`;
  }
}
