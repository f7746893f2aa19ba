/** Builds the folders of Kustomizations, and adds the Flux objects in them to their cluster. @module */
import { GlobError } from "../../base/globs/mod.ts";
import { RenderError, SubstitutionLimitError, withoutIgnored } from "../../render/pipeline/mod.ts";
import { formatNames } from "../../base/format/mod.ts";
import type { Clock } from "../../base/runtime/mod.ts";
import type { BuiltFolder, Checkout } from "../checkout.ts";
import { describeRenderError } from "../credentials.ts";
import { ConversionError, Fields } from "../fields.ts";
import { getGroupKind, getNamespacedName, getObjectKey, type InputObject } from "../objects.ts";
import { buildLikeFlux } from "./build.ts";
import {
  describeAssumption,
  hasStrictSubstitutions,
  isControllerDeployment,
  isFluxController,
  isInstallationObject,
  readController,
} from "./controllers.ts";
import { listIgnoreRules } from "./ignore.ts";
import { describeMissingSource, findCheckout, guessCheckout, readSourcePath } from "./locate.ts";
import {
  type Content,
  deploys,
  FLUX_NAMESPACE,
  type FluxCluster,
  FluxNode,
  type Folder,
  isFluxObject,
  OTHER_KINDS,
} from "./objects.ts";
import {
  addConfig,
  listConfigKeys,
  PostBuild,
  readPostBuild,
  type Substituted,
  type UnsetVariable,
} from "./variables.ts";

/** Stops a tree in which each level generates new names. */
const MAX_DEPTH = 32;
const SLICE = 20;
/** An outline keeps this note until the Kustomization is resumed. */
const UNCONFIRMED = "was already suspended when Convoy found it, so Flux may have an earlier spec or none";

/** What a Kustomization applies, after its variables are substituted. */
export interface Applied extends BuiltFolder {
  objects: Substituted[];
}

/** Lets the objects of a Kustomization stay as they are while it is suspended or broken, as they do in Flux. */
export interface BuildMemory {
  remember(node: FluxNode, applied: Applied): void;
  /** The result has no `files`, and its HelmReleases have no values. */
  recall(node: FluxNode): Applied | undefined;
  /**
   * Checks a Kustomization against the size limits of the conversion. It is called before the Kustomization is built.
   * @throws ConversionError if it leads to more Releases and sources than their parent Release can store
   */
  checkBuild(node: FluxNode): void;
}

/** Several clusters can substitute different variables into one build. */
const MAX_SUBSTITUTIONS = 16;
/** The results for each build, by the variables. Most commits change neither. */
const substitutions = new WeakMap<
  InputObject[],
  Map<string, { unset: UnsetVariable[]; objects: Map<string, Substituted[]> }>
>();

export class Walker {
  /** The absolute paths of the files whose objects were found in a build. */
  readonly reachedFiles = new Set<string>();

  constructor(
    private readonly checkouts: readonly Checkout[],
    private readonly memory?: BuildMemory,
    private readonly clock?: Clock,
  ) {}

  /** Builds these Kustomizations and their descendants. A failure becomes the `problem` of its Kustomization. */
  async walk(roots: readonly FluxNode[]): Promise<void> {
    const queue = [...roots];
    // What an unset variable means depends on Flux's version, which any other folder may define.
    const deferred = new Set<FluxNode>();
    while (queue.length > 0) {
      // A source or ConfigMap may be in a folder that is later in the queue.
      // Suspended folders come last, so that an object which is also in an active folder stays active.
      const active = queue.findIndex((node) =>
        !node.isSuspended && !node.suspendedAncestor && !node.omission && hasInputs(node)
      );
      const [node] = queue.splice(active < 0 ? Math.max(0, queue.findIndex(hasInputs)) : active, 1) as [FluxNode];
      const mayDefer = !deferred.has(node) && queue.length > 0;
      node.problem ??= await findProblem(async () => {
        if (await this.#visit(node, mayDefer)) return;
        deferred.add(node);
        queue.push(node);
      });
      if (node.problem && !node.content) await findProblem(() => this.#expand(node, this.memory?.recall(node)));
      const children = node.children.filter(({ kind }) => kind === "Kustomization");
      const first = queue.findIndex((other) => deferred.has(other));
      queue.splice(first < 0 ? queue.length : first, 0, ...children);
    }
  }

  /** Returns the Kustomization as its own folder defines it, if it applies itself. */
  async findOwnDefinition(node: FluxNode): Promise<FluxNode> {
    const find = (built: BuiltFolder | undefined): InputObject | undefined =>
      built?.objects.find(({ object }) => isFluxObject(object) && getObjectKey(object) === node.key);
    let own: InputObject | undefined;
    const problem = await findProblem(async () => {
      const folder = await this.#locate(node);
      const built = folder && await this.#build(node, folder);
      own = find(built);
      addSpareSources(node.cluster, built);
      const substituted = own && new PostBuild(new FluxNode(own, node.cluster)).apply(own);
      if (!substituted?.problem) own = substituted;
    });
    if (problem) {
      own = find(this.memory?.recall(node));
      addSpareSources(node.cluster, this.memory?.recall(node));
    }
    return own ? new FluxNode(own, node.cluster) : node;
  }

  /** Returns undefined if the source is not available. */
  async #locate(node: FluxNode): Promise<Folder | undefined> {
    const { cluster, spec } = node;
    const location = readSourcePath(node, spec.at("sourceRef"), spec.at("path"));
    const { source, path } = location;
    if (cluster.isFollowed && !cluster.find(source)) throw new ConversionError(describeMissingSource(cluster, source));
    const checkout = findCheckout(cluster, source, this.checkouts) ?? guessCheckout(cluster, location, this.checkouts);
    if (!checkout) return undefined;
    if (cluster.find(source) && !findCheckout(cluster, source, this.checkouts)) {
      const note = `the local folder is taken to be that of ${source}, because the input has no Git remote`;
      if (!node.notes.includes(note)) node.notes.push(note);
    }
    return { checkout, path, ignore: await listIgnoreRules(cluster.find(source)?.spec ?? new Fields({}), checkout) };
  }

  async #build(node: FluxNode, folder: Folder): Promise<BuiltFolder> {
    const { checkout, path, ignore } = folder;
    if (!checkout.isFolder(path)) node.spec.fail("path", `the folder ${checkout.describe(path)} does not exist`);
    if (countAncestors(node) > MAX_DEPTH) throw new ConversionError(`it is nested more than ${MAX_DEPTH} levels deep`);
    const built = await buildLikeFlux(folder, node.spec, node.cluster.isFollowed);
    if (built.objects.length === 0 && withoutIgnored(checkout, ignore).listFiles(path).length === 0) {
      node.spec.fail("path", `the source ignores all files of ${checkout.describe(path)}, so Flux does not find it`);
    }
    return built;
  }

  /** Returns false if the Kustomization should wait for the others. @throws ConversionError if Flux refuses it */
  async #visit(node: FluxNode, mayDefer: boolean): Promise<boolean> {
    const { cluster, spec } = node;
    const folder = await this.#locate(node);
    if (!folder) return true;
    this.memory?.checkBuild(node);
    const source = cluster.find(readSourcePath(node, spec.at("sourceRef"), spec.at("path")).source);
    const suspended = this.memory && [node, source].find((one) => one?.isSuspended);
    const last = suspended && this.memory.recall(node);
    if (last) {
      this.#expand(node, last, folder);
      return true;
    }
    const built = await this.#build(node, folder);
    for (const { object } of built.objects) {
      addConfig(cluster, object);
      if (!spec.has("kubeConfig")) readController(cluster, object);
    }
    const postBuild = new PostBuild(node);
    const known = substitutions.getOrInsert(built.objects, new Map());
    if (known.size > MAX_SUBSTITUTIONS) known.clear();
    const { key } = postBuild;
    const { unset, objects } = known.get(key) ?? known.getOrInsert(key, {
      unset: await this.#mapInSlices(built.objects, (slice) => postBuild.check(slice)),
      objects: new Map(),
    });
    if (unset.length > 0 && mayDefer) return false;
    const required = hasStrictSubstitutions(cluster) ? listRequired(node, postBuild, unset) : undefined;
    if (required) node.substitute = { ...postBuild.settings!, required };
    let applied = objects.get(String(required)) ??
      await this.#mapInSlices(built.objects, (slice) => slice.map((object) => postBuild.apply(object, required)));
    objects.set(String(required), applied);
    if (suspended) {
      const note = `${suspended.key} ${UNCONFIRMED}`;
      applied = applied.map((one) => ({ ...one, notes: [...one.notes ?? [], note] }));
    }
    this.#expand(node, { ...built, objects: applied }, folder, built.objects);
    return true;
  }

  /** Lets other work run, because one folder can have thousands of objects. */
  async #mapInSlices<T>(objects: readonly InputObject[], map: (slice: InputObject[]) => T[]): Promise<T[]> {
    const results: T[] = [];
    for (let at = 0; at < objects.length; at += SLICE) {
      await this.clock?.awaitTimeSlice?.();
      results.push(...map(objects.slice(at, at + SLICE)));
    }
    return results;
  }

  /** @param written the objects before their variables were substituted */
  #expand(node: FluxNode, applied: Applied | undefined, folder?: Folder, written?: readonly Substituted[]): void {
    if (!applied) return;
    const { cluster, spec } = node;
    const { objects, skipped, files = new Set() } = applied;
    this.memory?.remember(node, applied);
    const content: Content = node.content = {
      objects: [],
      hasFluxObjects: false,
      hasFluxControllers: skipped.some((url) => url.includes("fluxcd/flux2/")),
      isComplete: skipped.length === 0,
      isRecalled: !written,
      ...folder && { folder: { ...folder, files, objects: [] } },
    };
    if (!content.isComplete) {
      const effect = cluster.isFollowed ? ", which get no Release" : "";
      node.notes.push(`remote resources were not searched for Flux objects${effect}: ${formatNames(skipped, 1)}`);
    }
    // The Flux objects that go to another cluster belong to the Flux installation there.
    const isLocal = !spec.has("kubeConfig");
    // Elsewhere, an object with Flux's label, such as a PodMonitor, is an ordinary object.
    const installsFlux = content.hasFluxControllers ||
      node.key === `Kustomization ${FLUX_NAMESPACE}/${FLUX_NAMESPACE}` ||
      objects.some(({ object }) =>
        isFluxController(object) && (isControllerDeployment(object) || isInstallationObject(object))
      );
    for (const [i, input] of objects.entries()) {
      const { object, file, problem, substitute, notes = [] } = input;
      if (file) this.reachedFiles.add(file);
      if (!problem && object !== written?.[i]?.object) {
        addConfig(cluster, object);
        if (isLocal) readController(cluster, object);
      }
      if (installsFlux && isFluxController(object) && isLocal) {
        content.hasFluxControllers = true;
        if (!isInstallationObject(object)) {
          node.notes.push(
            `an object with the label app.kubernetes.io/part-of=flux gets no Release: "${object.kind} ${
              getNamespacedName(object).name
            }". Move it to another folder to keep deploying it`,
          );
        }
        continue;
      }
      // The input is shared with other commits.
      const createNode = (): FluxNode =>
        Object.assign(new FluxNode(input, cluster), structuredClone({ problem, substitute, notes }));
      if (isLocal && isFluxObject(object)) {
        content.hasFluxObjects = true;
        this.#addChild(node, Object.assign(createNode(), { isKept: !written && object.kind === "HelmRelease" }));
        continue;
      }
      content.objects.push(object);
      node.notes.push(...written?.[i]?.notes ?? []);
      content.folder?.objects.push(written?.[i]?.object ?? object);
      if (!OTHER_KINDS.includes(getGroupKind(object))) continue;
      const other = Object.assign(createNode(), { creator: node });
      if (isLocal) cluster.others.set(other.key, other);
      else if (!cluster.isFollowed) {
        node.notes.push(`${other.key} is for the Flux installation of another cluster, and is not converted`);
      }
    }
  }

  #addChild(parent: FluxNode, child: FluxNode): void {
    const existing = parent.cluster.nodes.get(child.key);
    if (existing === parent) return;
    if (existing && !existing.isImplied) {
      existing.otherParents.push(parent.key);
      existing.notes.push(`${parent.key} also applies it, from ${child.location}; that copy was not converted`);
      return;
    }
    child.parent = parent;
    child.isUnconfirmed = parent.isUnconfirmed || child.notes.some((note) => note.endsWith(UNCONFIRMED));
    // A root knows what a suspended Kustomization has applied.
    if (!this.memory) child.creator = parent;
    parent.children.push(child);
    parent.cluster.nodes.set(child.key, child);
  }
}

/** Runs an action and returns the message of an error that the input caused. */
export async function findProblem(action: () => unknown): Promise<string | undefined> {
  try {
    await action();
    return undefined;
  } catch (error) {
    if (error instanceof RenderError) return describeRenderError(error);
    if (error instanceof ConversionError || error instanceof GlobError || error instanceof SubstitutionLimitError) {
      return error.message;
    }
    throw error;
  }
}

/**
 * Returns the variables that only the cluster can have, and without which Flux applies nothing of the folder.
 * @throws ConversionError if a variable is known to be unset
 */
function listRequired(
  { cluster }: FluxNode,
  { liveSources }: PostBuild,
  unset: readonly UnsetVariable[],
): string[] | undefined {
  const refused = unset.find(({ isLive }) => !isLive || liveSources.length === 0);
  if (!refused) {
    return cluster.isFollowed && unset.length > 0 ? [...new Set(unset.map(({ name }) => name))].sort() : undefined;
  }
  const { name, place } = refused;
  const sentences = [
    `Flux refuses the variable ${name} in ${place}, which is not set: set it in postBuild, give a default (\${${name}:=…}), ` +
    `or write $\${${name}} for the literal text`,
    cluster.isFollowed && liveSources.length > 0 &&
    `If ${liveSources.join(" or ")} has got it since, run convoy bootstrap again`,
    describeAssumption(cluster),
  ];
  throw new ConversionError(sentences.filter(Boolean).join(". "));
}

/** An entry point can define its own source, also under another name than the one that it was found with. */
function addSpareSources(cluster: FluxCluster, built: BuiltFolder | undefined): void {
  for (const input of built?.objects.filter(({ object }) => isFluxObject(object) && !deploys(object)) ?? []) {
    cluster.spareSources.getOrInsert(getObjectKey(input.object), new FluxNode(input, cluster));
  }
}

function hasInputs(node: FluxNode): boolean {
  try {
    const { source } = readSourcePath(node, node.spec.at("sourceRef"), node.spec.at("path"));
    const { nodes, spareSources, bootstrap, isFollowed } = node.cluster;
    return (nodes.has(source) || source === bootstrap?.source || (isFollowed && spareSources.has(source))) &&
      listConfigKeys(readPostBuild(node.spec, node.namespace)).every((key) => node.cluster.configs.has(key));
  } catch (error) {
    if (error instanceof ConversionError) return true;
    throw error;
  }
}

function countAncestors({ parent }: FluxNode): number {
  return parent ? 1 + countAncestors(parent) : 0;
}
