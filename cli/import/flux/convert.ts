/** Converts every Flux object once, after the objects that it refers to. @module */
import { type Conversion, type Spec, unlessEmpty } from "../conversion.ts";
import { ConversionError } from "../fields.ts";
import type { Importer } from "../importer.ts";
import { getGroupKind } from "../input.ts";
import { convertDependencies } from "./dependencies.ts";
import { discover } from "./discover.ts";
import { convertHelmRelease, readHookPolicy } from "./helm_release.ts";
import { convertKustomization, isOmitted, readOmitted } from "./kustomization.ts";
import { findCheckout, guessCheckout, type SourcePath } from "./locate.ts";
import { deploys, FLUX_NAMESPACE, type FluxNode, OTHER_KINDS } from "./objects.ts";
import { DEFAULT_CLUSTER, type ReleaseContext } from "./release.ts";
import { type ConvertedSource, convertSource } from "./sources.ts";

/** These kinds only select files of another source. They become part of the Releases that use them. */
const INDIRECT_SOURCES = ["HelmChart", "ArtifactGenerator", "ExternalArtifact"];

export async function convertFlux(importer: Importer): Promise<void> {
  const { clusters, others } = await discover(importer);
  const converter = new Converter(importer);
  for (const { nodes } of clusters) {
    for (const node of [...nodes.values()].sort((a, b) => a.key < b.key ? -1 : 1)) {
      if (deploys(node)) await converter.convertRelease(node);
      else if (!INDIRECT_SOURCES.includes(node.kind)) await converter.convertSource(node);
    }
  }
  for (const other of others) importer.report.addOutOfScope(other, OTHER_KINDS.get(getGroupKind(other.object))!);
}

class Converter {
  readonly #sources = new Map<FluxNode, ConvertedSource | undefined>();
  readonly #releases = new Map<FluxNode, string | undefined>();

  constructor(private readonly importer: Importer) {}

  async convertSource(node: FluxNode): Promise<ConvertedSource | undefined> {
    if (this.#sources.has(node)) return this.#sources.get(node);
    let source: ConvertedSource | undefined;
    const isConverted = await this.#convert(node, async (conversion) => {
      source = await convertSource(
        node,
        conversion,
        findCheckout(node.cluster, node.key, this.importer.input.checkouts),
      );
      // Sources with equal specs share one object, which therefore has no labels of its own.
      conversion.copyMetadata();
      conversion.addSource(source.kind, source.spec);
    });
    return this.#sources.set(node, isConverted ? source : undefined).get(node);
  }

  /** Returns the name of the Release if there is one that is not suspended. */
  async convertRelease(node: FluxNode): Promise<string | undefined> {
    if (this.#releases.has(node) || (node.isImplied && isOmitted(node))) return this.#releases.get(node);
    const { cluster, namespace, kind } = node;
    const name = this.importer.names.claim(
      `${cluster.name} ${cluster.isUnreached} ${node.key}`,
      cluster.name,
      namespace === FLUX_NAMESPACE || namespace === node.name ? undefined : namespace,
      node.name,
      kind === "HelmRelease" ? "chart" : undefined,
    );
    // An object in a dependency cycle refers to this name while the conversion is in progress.
    this.#releases.set(node, name);
    let isActive = false;
    const isConverted = await this.#convert(node, async (conversion) => {
      if (!isOmitted(node)) isActive = await this.#addRelease(node, name, conversion);
      else {
        conversion.copyMetadata();
        readOmitted(node, conversion.fields.at("spec"));
        conversion.note("it needs no Release, because its folder has only Flux's objects");
      }
    });
    return this.#releases.set(node, isConverted && isActive ? name : undefined).get(node);
  }

  /** Returns false if the Release is suspended. */
  async #addRelease(node: FluxNode, name: string, conversion: Conversion): Promise<boolean> {
    const spec = conversion.fields.at("spec");
    const isChart = node.kind === "HelmRelease";
    const context: ReleaseContext = {
      node,
      conversion,
      spec,
      getSource: (key) => this.#getSource(node, key),
      getFolderSource: (folder) => this.#getFolderSource(node, conversion, folder),
    };
    const release = await (isChart ? convertHelmRelease : convertKustomization)(context);
    const dependsOn = await convertDependencies(node, spec, (other) => this.convertRelease(other));
    const above = node.suspendedAncestor;
    const suspend = Boolean(spec.boolean("suspend") || release.suspend || node.cluster.isUnreached || above) ||
      undefined;
    if (above) conversion.note(`it is below the suspended ${above.key}, so its Release is suspended`);
    if (node.cluster.isUnreached) conversion.note("no cluster's entry point reaches it, so its Release is suspended");
    if (!node.cluster.target && !spec.has("kubeConfig")) {
      conversion.remind(`the Releases deploy to the Cluster "${DEFAULT_CLUSTER}"; select another with --cluster`);
    }
    const { labels, annotations } = conversion.copyMetadata();
    conversion.add("Release", name, { ...release, dependsOn: unlessEmpty(dependsOn), suspend }, {
      labels,
      annotations: unlessEmpty({ ...annotations as Spec, ...(isChart && readHookPolicy(spec)) }),
    });
    return !suspend;
  }

  async #getSource(user: FluxNode, key: string): Promise<ConvertedSource> {
    const node = user.cluster.find(key);
    if (!node) throw new ConversionError(`its source ${key} is not in the input: add it with -f`);
    const source = await this.convertSource(node);
    if (!source) throw new ConversionError(`its source ${key} was not converted`);
    return source;
  }

  async #getFolderSource(node: FluxNode, conversion: Conversion, folder: SourcePath): Promise<Spec> {
    const { source: key } = folder;
    const path = folder.path || ".";
    const { checkouts } = this.importer.input;
    const checkout = node.cluster.find(key)
      ? undefined
      : findCheckout(node.cluster, key, checkouts) ?? guessCheckout(node.cluster, folder, checkouts);
    if (checkout?.url) {
      conversion.remind(`${key} is not in the input, so the default branch of the Git remote ${checkout.url} is used`);
      return { git: { repository: conversion.addSource("GitRepository", { url: checkout.url }), path } };
    }
    if (checkout) {
      const repository = key.split("/").at(-1);
      conversion.fields.report(key, `it is not in the input: create a GitRepository named ${repository}`);
      return { git: { repository, path } };
    }
    const { kind, spec, artifact } = await this.#getSource(node, key);
    const name = conversion.addSource(kind, spec);
    if (kind === "HelmRegistry") throw new ConversionError(`its source ${key} has charts, not folders`);
    return artifact ? { oci: { registry: name, ...artifact, path } } : { git: { repository: name, path } };
  }

  #convert(node: FluxNode, convert: (conversion: Conversion) => Promise<void>): Promise<boolean> {
    return this.importer.convert(node, (conversion) => {
      if (node.problem) throw new ConversionError(node.problem);
      for (const note of node.notes) conversion.note(note);
      const { fields } = conversion;
      fields.ignore("metadata.finalizers");
      // These markers instruct the parent about the Flux object itself.
      for (const map of [fields.at("metadata.labels"), fields.at("metadata.annotations")]) {
        for (const key of ["substitute", "prune", "ssa"]) map.key(`kustomize.toolkit.fluxcd.io/${key}`).value();
      }
      return convert(conversion);
    }, node.cluster.label);
  }
}
