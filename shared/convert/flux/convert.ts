/** Converts every Flux object once, after the objects that it refers to. @module */
import type { SwitchBlocker } from "../../api/mod.ts";
import { type Conversion, type Spec, unlessEmpty } from "../conversion.ts";
import { ConversionError, type Fields } from "../fields.ts";
import type { Collector } from "../collector.ts";
import { hasStrictSubstitutions, reportFlags } from "./controllers.ts";
import { convertDependencies, type FindRelease } from "./dependencies.ts";
import { assignCopies, type Ownership } from "./copies.ts";
import { convertDeletion, isProtected } from "./deletion.ts";
import { followGeneratedNames } from "./generated_names.ts";
import { convertHelmRelease, readHookPolicy } from "./helm_release.ts";
import { readIgnoreFiles } from "./ignore.ts";
import { convertKustomization, isOmitted, readOmitted } from "./kustomization.ts";
import { describeMissingSource, findCheckout, guessCheckout, type SourcePath } from "./locate.ts";
import { type ConvertNode, deploys, type FluxCluster, type FluxNode } from "./objects.ts";
import { DEFAULT_CLUSTER, type ReleaseContext } from "./release.ts";
import { type ConvertedSource, convertSource } from "./sources.ts";
import { useFluxStatus } from "./status.ts";

/** These kinds only select files of another source. They become part of the Releases that use them. */
const INDIRECT_SOURCES = ["HelmChart", "ArtifactGenerator", "ExternalArtifact"];

/** What an import and a following root do differently. */
export interface ConverterHooks extends Ownership {
  nameRelease(node: FluxNode): string;
  /** Returns the Release's `spec.images`. */
  listImages?(node: FluxNode, conversion: Conversion): Spec[] | undefined;
  /** Whether the chart of the Release, which is the last output, is known to render no objects. */
  isChartEmpty?(node: FluxNode, conversion: Conversion): Promise<boolean>;
  /** Returns why a source was not converted, unless the report lists that next to its users. */
  explainFailure?(source: FluxNode): string | undefined;
  /** Returns `spec.render` of the last Release of an object that `isKept`. @throws ConversionError */
  recallRender?(node: FluxNode): Spec;
}

export class Converter {
  readonly #sources = new Map<FluxNode, ConvertedSource | undefined>();
  readonly #sourceBlockers = new Map<FluxNode, SwitchBlocker[]>();
  readonly #releases = new Map<FluxNode, string | undefined>();
  /** All converted Releases, including suspended ones. */
  readonly outputs = new Map<FluxNode, { name: string; spec: Spec }>();

  constructor(private readonly collector: Collector, private readonly hooks: ConverterHooks) {}

  /** Converts the Kustomizations, HelmReleases and sources. */
  async convertNodes(cluster: FluxCluster): Promise<void> {
    assignCopies(cluster, this.hooks);
    for (const node of [...cluster.nodes.values()].sort((a, b) => a.key < b.key ? -1 : 1)) {
      if (deploys(node)) await this.convertRelease(node);
      else if (!INDIRECT_SOURCES.includes(node.kind)) await this.convertSource(node);
      else {
        const text = `each ${node.kind} is part of the Releases that use it, and deploys nothing itself`;
        this.collector.report.addReminder(text, "Minor", node.key);
      }
    }
  }

  /** Reports the objects that have no equivalent, and the flags of the controllers. */
  reportOthers(cluster: FluxCluster): void {
    const { report } = this.collector;
    for (const node of cluster.others.values()) {
      if (node.kind === "ResourceSet" && !cluster.isFollowed) {
        report.addFailure(
          node,
          "the objects that it generates stay with the Flux Operator: create a ReleaseSet instead",
          cluster.label,
        );
      } else if (node.kind === "ResourceSetInputProvider") {
        report.addOutOfScope(node, "use the items of a ReleaseSet instead", cluster.label);
      } else if (node.kind === "Receiver") {
        const text = "changes arrive only at the source's interval until you point the webhook at Convoy's API server";
        report.addOutOfScope(node, text, cluster.label, "Deployment");
      }
    }
    reportFlags(cluster, report);
  }

  async convertSource(node: FluxNode): Promise<ConvertedSource | undefined> {
    if (this.#sources.has(node)) return this.#sources.get(node);
    let source: ConvertedSource | undefined;
    const isConverted = await this.convertNode(node, async (conversion) => {
      source = await convertSource(
        node,
        conversion,
        findCheckout(node.cluster, node.key, this.collector.input.checkouts),
      );
      // Sources with equal specs share one object, which therefore has no labels of its own.
      if (unlessEmpty(conversion.copyMetadata())) conversion.note("its labels and annotations are not copied", "Minor");
      conversion.addSource(source.kind, source.spec);
      this.#sourceBlockers.set(node, conversion.blockers);
    });
    return this.#sources.set(node, isConverted ? source : undefined).get(node);
  }

  /** Returns the name of the Release, unless there is none or it must stay suspended. */
  async convertRelease(node: FluxNode): Promise<string | undefined> {
    if (this.#releases.has(node) || (node.isImplied && isOmitted(node))) return this.#releases.get(node);
    const name = this.hooks.nameRelease(node);
    // An object in a dependency cycle refers to this name while the conversion is in progress.
    this.#releases.set(node, name);
    let canRollOut = false;
    const isConverted = await this.convertNode(node, async (conversion) => {
      if (!isOmitted(node)) canRollOut = await this.#addRelease(node, name, conversion);
      else {
        conversion.copyMetadata();
        readOmitted(node, conversion.fields.at("spec"));
        conversion.note("it needs no Release, because its folder has only Flux's objects", "Minor");
      }
    });
    if (!isConverted) this.outputs.delete(node);
    // While following, an object has a Release even if it is not converted.
    const hasRelease = isConverted ? canRollOut : node.cluster.isFollowed;
    return this.#releases.set(node, hasRelease ? name : undefined).get(node);
  }

  /** Returns false if the Release must stay suspended, because it installs Flux. */
  async #addRelease(node: FluxNode, name: string, conversion: Conversion): Promise<boolean> {
    const spec = conversion.fields.at("spec");
    const isChart = node.kind === "HelmRelease";
    const context: ReleaseContext = {
      node,
      conversion,
      spec,
      getSource: (key) => this.#getSource(node, conversion, key),
      getFolderSource: (folder) => this.#getFolderSource(node, conversion, folder),
    };
    const release = await (isChart ? convertHelmRelease : convertKustomization)(context);
    // By default, Convoy restarts a workload when its ConfigMaps or Secrets change. Flux does not, so `convoy import`
    // turns the restarts off. In a followed repository, the Release's `spec.convertedFrom` already disables them.
    if (!node.cluster.isFollowed) release.render = { ...release.render as Spec, restartOnConfigChange: false };
    useFluxStatus(node, release, conversion);
    convertDeletion(node, release, conversion);
    const substitute = (release.render as Spec | undefined)?.substitute as Spec | undefined;
    if (substitute && hasStrictSubstitutions(node.cluster)) substitute.strict = undefined;
    const images = this.hooks.listImages?.(node, conversion);
    // An active Release would wait forever for a suspended one. Suspended ones need their order when they are resumed.
    const findRelease: FindRelease = async (other) =>
      other.isInactive && !node.isInactive ? undefined : await this.convertRelease(other);
    if (node.isKept) {
      const { helm, substitute } = this.hooks.recallRender!(node) as { helm?: Spec; substitute?: Spec };
      const render = Object.assign(release.render as { helm: Spec }, { substitute });
      Object.assign(render.helm, { values: helm?.values, valuesFrom: helm?.valuesFrom });
    } else await followGeneratedNames(context, release, findRelease);
    const dependsOn = await convertDependencies(node, spec, findRelease);
    const suspend = Boolean(spec.boolean("suspend") || release.suspend || node.absence) || undefined;
    if (node.absence) conversion.note(`${node.absence}, so its Release is suspended`);
    if (!node.cluster.target && !spec.has("kubeConfig")) {
      conversion.remind(`the Releases deploy to the Cluster "${DEFAULT_CLUSTER}"; select another with --cluster`);
    }
    if (node.isImplied) {
      conversion.note("it is not in the input, so its Release prunes and has no patches or variables");
    }
    if (release.deletionPolicy !== "Orphan") {
      conversion.remind(
        'deleting a Flux object that is not suspended deletes what it deployed: hand it over with "convoy switch"',
        "DataLoss",
      );
    }
    if (release.prune !== false) {
      conversion.remind(
        "a Release prunes only when its rollout is healthy, not right after the apply. It also protects PersistentVolumeClaims and other data from pruning",
      );
    }
    this.outputs.set(node, { name, spec: release });
    const { labels, annotations } = conversion.copyMetadata();
    const { content, cluster: { isFollowed } } = node;
    const isBlank = content?.isComplete && content.objects.length === 0;
    // The root has seen that the folder exists, and a commit cannot add this field.
    const allowEmpty = (isFollowed && isBlank) || (content?.ceded && content.ceded.length === content.objects.length) ||
      undefined;
    conversion.add("Release", name, { ...release, allowEmpty, images, dependsOn: unlessEmpty(dependsOn), suspend }, {
      labels,
      annotations: unlessEmpty({
        ...annotations as Spec,
        ...(isChart && readHookPolicy(spec)),
        ...(isProtected(node) && { "convoy.kumodo.io/prune": "Disabled" }),
      }),
    });
    if (content ? isBlank && !allowEmpty : isChart && await this.hooks.isChartEmpty?.(node, conversion)) {
      conversion.noteEmpty();
    }
    return !release.suspend;
  }

  async #getSource(user: FluxNode, conversion: Conversion, key: string): Promise<ConvertedSource> {
    const node = user.cluster.find(key);
    if (!node) throw new ConversionError(describeMissingSource(user.cluster, key));
    const source = await this.convertSource(node);
    conversion.blockers.push(...this.#sourceBlockers.get(node) ?? []);
    if (source) return source;
    const cause = this.hooks.explainFailure?.(node);
    const place = cause && node.location ? ` in ${node.location}` : "";
    throw new ConversionError(`its source ${key}${place} was not converted${cause ? `: ${cause}` : ""}`);
  }

  async #getFolderSource(
    node: FluxNode,
    conversion: Conversion,
    folder: SourcePath,
  ): ReturnType<ReleaseContext["getFolderSource"]> {
    const { source: key } = folder;
    const path = folder.path || ".";
    const { checkouts } = this.collector.input;
    const { offline } = node.cluster;
    const unpublished = offline && key.startsWith("OCIRepository ") && findCheckout(node.cluster, key, checkouts);
    if (unpublished) return { source: { git: { repository: offline.repository, path: unpublished.describe(path) } } };
    const checkout = node.cluster.find(key)
      ? undefined
      : findCheckout(node.cluster, key, checkouts) ?? guessCheckout(node.cluster, folder, checkouts);
    const ignore = checkout && unlessEmpty(await readIgnoreFiles(checkout));
    if (checkout?.url) {
      conversion.remind(`${key} is not in the input, so the default branch of the Git remote ${checkout.url} is used`);
      return {
        source: { git: { repository: conversion.addSource("GitRepository", { url: checkout.url }), path } },
        ignore,
      };
    }
    if (checkout) {
      const repository = key.split("/").at(-1);
      conversion.fields.report(key, `it is not in the input: create a GitRepository named ${repository}`);
      return { source: { git: { repository, path } }, ignore };
    }
    const { kind, spec, artifact, ...rest } = await this.#getSource(node, conversion, key);
    const name = conversion.addSource(kind, spec);
    if (kind === "HelmRegistry") throw new ConversionError(`its source ${key} has charts, not folders`);
    const source = artifact ? { oci: { registry: name, ...artifact, path } } : { git: { repository: name, path } };
    return { ...rest, source };
  }

  convertNode(node: FluxNode, convert: Parameters<ConvertNode>[1]): Promise<boolean> {
    return this.collector.convert(node, (conversion) => {
      if (node.problem) throw new ConversionError(node.problem);
      if (node.object.sops) {
        throw new ConversionError(
          "it is encrypted with SOPS: move the encrypted values to a Secret, and reference that",
        );
      }
      for (const note of node.notes) conversion.note(note);
      // An entry point is a Flux object that `convoy bootstrap` copied from the cluster. It has no file in the followed
      // repository, so omit the warning that it may differ from Git.
      readInstructions(conversion.fields.at("metadata"), node.cluster.isFollowed && !node.location);
      return convert(conversion);
    }, node.cluster.label);
  }
}

/** Reads the metadata that instructs Flux about the Flux object itself. */
function readInstructions(metadata: Fields, isEntry: boolean): void {
  for (const finalizer of metadata.items("finalizers")) {
    if (!finalizer.string()?.includes("fluxcd.")) {
      finalizer.drop("", "it does not delay the deletion of a Release", "DataLoss");
    }
  }
  for (const map of [metadata.at("labels"), metadata.at("annotations")]) {
    const read = (key: string): Fields => map.key(`kustomize.toolkit.fluxcd.io/${key}`);
    for (const key of ["substitute", "prune", "force"]) read(key).value();
    for (const field of [read("ssa"), read("reconcile")]) {
      if (!/^(IfNotPresent|Ignore|disabled)$/i.test(String(field.value())) || isEntry) continue;
      field.drop("", "Flux does not update this object, so the one on the cluster may differ from Git");
    }
    map.key("sharding.fluxcd.io/key").drop("", "Convoy assigns its shards itself", "Minor");
  }
}
