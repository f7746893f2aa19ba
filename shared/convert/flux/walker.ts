/** Builds the folders of Kustomizations, and adds the Flux objects in them to their cluster. @module */
import { compileGlobs, GlobError } from "../../base/globs/mod.ts";
import { RenderError, SubstitutionLimitError } from "../../render/pipeline/mod.ts";
import { formatNames } from "../../base/format/mod.ts";
import type { BuiltFolder, Checkout } from "../checkout.ts";
import { describeRenderError } from "../credentials.ts";
import { ConversionError, Fields } from "../fields.ts";
import { getGroupKind, getNamespacedName, getObjectKey } from "../objects.ts";
import { buildLikeFlux } from "./build.ts";
import { isControllerDeployment, isFluxController, isInstallationObject, readController } from "./controllers.ts";
import { readIgnoreRules } from "./ignore.ts";
import { findCheckout, guessCheckout, readSourcePath } from "./locate.ts";
import { type Content, FLUX_NAMESPACE, FluxNode, isFluxObject, OTHER_KINDS } from "./objects.ts";
import { addConfig, listConfigKeys, readPostBuild, substituteObject } from "./variables.ts";

/** Stops a tree in which each level generates new names. */
const MAX_DEPTH = 32;

/** Lets the objects of a Kustomization outlast a commit that breaks its build, as they do in Flux. */
export interface BuildMemory {
  remember(node: FluxNode, built: BuiltFolder): void;
  recall(node: FluxNode): BuiltFolder | undefined;
}

type Build = BuiltFolder & { folder?: Omit<NonNullable<Content["folder"]>, "objects"> };

export class Walker {
  /** The absolute paths of the files whose objects were found in a build. */
  readonly reachedFiles = new Set<string>();

  constructor(private readonly checkouts: readonly Checkout[], private readonly memory?: BuildMemory) {}

  /** Builds these Kustomizations and their descendants. A failure becomes the `problem` of its Kustomization. */
  async walk(roots: readonly FluxNode[]): Promise<void> {
    const queue = [...roots];
    while (queue.length > 0) {
      // A source or ConfigMap may be in a folder that is later in the queue.
      // Suspended folders come last, so that an object which is also in an active folder stays active.
      const active = queue.findIndex((node) =>
        !node.isSuspended && !node.suspendedAncestor && !node.omission && hasInputs(node)
      );
      const [node] = queue.splice(active < 0 ? Math.max(0, queue.findIndex(hasInputs)) : active, 1) as [FluxNode];
      node.problem ??= await findProblem(async () => this.#expand(node, await this.#build(node)));
      if (node.problem && !node.content) await findProblem(() => this.#expand(node, this.memory?.recall(node)));
      queue.push(...node.children.filter(({ kind }) => kind === "Kustomization"));
    }
  }

  /** Returns the Kustomization as its own folder defines it, if it applies itself. */
  async findOwnDefinition(node: FluxNode): Promise<FluxNode> {
    let built: BuiltFolder | undefined;
    if (await findProblem(async () => built = await this.#build(node))) built = this.memory?.recall(node);
    const own = built?.objects.find(({ object }) => isFluxObject(object) && getObjectKey(object) === node.key);
    return own ? new FluxNode(own, node.cluster) : node;
  }

  /** Returns undefined if the source is not available. */
  async #build(node: FluxNode): Promise<Build | undefined> {
    const { cluster, spec } = node;
    const location = readSourcePath(node, spec.at("sourceRef"), spec.at("path"));
    const { source, path } = location;
    const checkout = findCheckout(cluster, source, this.checkouts) ?? guessCheckout(cluster, location, this.checkouts);
    if (!checkout) return undefined;
    if (cluster.find(source) && !findCheckout(cluster, source, this.checkouts)) {
      node.notes.push(`the local folder is taken to be that of ${source}, because the input has no Git remote`);
    }
    if (!checkout.isFolder(path)) spec.fail("path", `the folder ${checkout.describe(path)} does not exist`);
    if (countAncestors(node) > MAX_DEPTH) throw new ConversionError(`it is nested more than ${MAX_DEPTH} levels deep`);
    const { include, exclude } = await readIgnoreRules(cluster.find(source)?.spec ?? new Fields({}), checkout);
    const isIncluded = compileGlobs("spec", include, exclude);
    const built = await buildLikeFlux(checkout, path, spec, isIncluded);
    return { ...built, folder: { checkout, path, files: built.files!, isIncluded } };
  }

  #expand(node: FluxNode, built: Build | undefined): void {
    if (!built) return;
    const { cluster, spec } = node;
    this.memory?.remember(node, built);
    const content: Content = node.content = {
      objects: [],
      hasFluxObjects: false,
      hasFluxControllers: built.skipped.some((url) => url.includes("fluxcd/flux2/")),
      isComplete: built.skipped.length === 0,
      ...built.folder && { folder: { ...built.folder, objects: [] } },
    };
    if (!content.isComplete) {
      node.notes.push(`remote resources were not searched for Flux objects: ${formatNames(built.skipped, 1)}`);
    }
    for (const { object, file } of built.objects) {
      if (file) this.reachedFiles.add(file);
      addConfig(cluster, object);
    }
    // Elsewhere, an object with Flux's label, such as a PodMonitor, is an ordinary object.
    const installsFlux = content.hasFluxControllers ||
      node.key === `Kustomization ${FLUX_NAMESPACE}/${FLUX_NAMESPACE}` ||
      built.objects.some(({ object }) =>
        isFluxController(object) && (isControllerDeployment(object) || isInstallationObject(object))
      );
    for (const input of built.objects) {
      // The Flux objects that go to another cluster belong to the Flux installation there.
      const isConverted = isFluxObject(input.object) && !spec.has("kubeConfig");
      if (!spec.has("kubeConfig")) readController(cluster, input.object);
      if (installsFlux && isFluxController(input.object) && !spec.has("kubeConfig")) {
        content.hasFluxControllers = true;
        if (!isInstallationObject(input.object)) {
          const { kind } = input.object;
          node.notes.push(
            `an object with the label app.kubernetes.io/part-of=flux gets no Release: "${kind} ${
              getNamespacedName(input.object).name
            }". Move it to another folder to keep deploying it`,
          );
        }
        continue;
      }
      const { object, ...rest } = substituteObject(input.object, node);
      if (isConverted) {
        content.hasFluxObjects = true;
        const isKept = !built.folder && object.kind === "HelmRelease";
        this.#addChild(node, Object.assign(new FluxNode({ ...input, object }, cluster), rest, { isKept }));
        continue;
      }
      content.objects.push(object);
      content.folder?.objects.push(input.object);
      if (!rest.problem) addConfig(cluster, object);
      if (!OTHER_KINDS.includes(getGroupKind(object))) continue;
      const other = Object.assign(new FluxNode({ ...input, object }, cluster), rest, { creator: node });
      if (!spec.has("kubeConfig")) cluster.others.set(other.key, other);
      else node.notes.push(`${other.key} is for the Flux installation of another cluster, and is not converted`);
    }
  }

  #addChild(parent: FluxNode, child: FluxNode): void {
    const existing = parent.cluster.nodes.get(child.key);
    if (existing === parent) return;
    if (existing && !existing.isImplied) {
      existing.notes.push(`${parent.key} also applies it, from ${child.location}; that copy was not converted`);
      return;
    }
    child.parent = child.creator = parent;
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

function hasInputs(node: FluxNode): boolean {
  try {
    const { source } = readSourcePath(node, node.spec.at("sourceRef"), node.spec.at("path"));
    const { nodes, spareSources, bootstrap, findFollowed } = node.cluster;
    return (nodes.has(source) || source === bootstrap?.source || Boolean(findFollowed && spareSources.has(source))) &&
      listConfigKeys(readPostBuild(node.spec, node.namespace)).every((key) => node.cluster.configs.has(key));
  } catch (error) {
    if (error instanceof ConversionError) return true;
    throw error;
  }
}

function countAncestors({ parent }: FluxNode): number {
  return parent ? 1 + countAncestors(parent) : 0;
}
