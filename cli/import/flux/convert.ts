/** Converts every Flux object once, after the objects that it refers to. @module */
import { type Conversion, type Spec, unlessEmpty } from "../conversion.ts";
import { ConversionError, Fields } from "../fields.ts";
import type { Importer } from "../importer.ts";
import { hasStrictSubstitutions, reportFlags } from "./controllers.ts";
import { convertDependencies, type FindRelease } from "./dependencies.ts";
import { discover } from "./discover.ts";
import { followGeneratedNames } from "./generated_names.ts";
import { convertHelmRelease, readHookPolicy } from "./helm_release.ts";
import { ImageAutomation } from "./images.ts";
import { convertKustomization, isOmitted, readOmitted } from "./kustomization.ts";
import { findCheckout, guessCheckout, type SourcePath } from "./locate.ts";
import { convertAlerts } from "./notifications.ts";
import { type ConvertNode, deploys, FLUX_NAMESPACE, type FluxCluster, type FluxNode } from "./objects.ts";
import { DEFAULT_CLUSTER, type ReleaseContext } from "./release.ts";
import { type ConvertedSource, convertSource } from "./sources.ts";
import { useFluxStatus } from "./status.ts";
import { Tracer } from "./trace.ts";
import { ReleaseFolders } from "../release_folders.ts";
import { isEmptyBuild } from "../checkout.ts";
import { RenderError } from "../../../shared/render/pipeline/mod.ts";

/** These kinds only select files of another source. They become part of the Releases that use them. */
const INDIRECT_SOURCES = ["HelmChart", "ArtifactGenerator", "ExternalArtifact"];
const RENOVATE_FILES = ["", ".github/", ".gitlab/"].flatMap((
  folder,
) => [`${folder}renovate.json`, `${folder}renovate.json5`])
  .concat(".renovaterc", ".renovaterc.json", ".renovaterc.json5");

export async function convertFlux(importer: Importer): Promise<void> {
  const clusters = await discover(importer);
  const converter = new Converter(importer, await Tracer.run(importer, clusters));
  for (const cluster of clusters) await converter.convertCluster(cluster);
  if (importer.input.checkouts.some((checkout) => RENOVATE_FILES.some((path) => checkout.file(path)))) {
    importer.report.addReminder(
      "the repository configures Renovate, which finds versions in Flux objects but not in Releases: add a custom manager for them",
    );
  }
}

class Converter {
  readonly #sources = new Map<FluxNode, ConvertedSource | undefined>();
  readonly #releases = new Map<FluxNode, string | undefined>();
  /** All converted Releases, including suspended ones. */
  readonly #outputs = new Map<FluxNode, { name: string; spec: Spec }>();
  readonly #images = new Map<FluxCluster, ImageAutomation>();

  constructor(private readonly importer: Importer, private readonly tracer: Tracer) {}

  async convertCluster(cluster: FluxCluster): Promise<void> {
    const { importer, importer: { report } } = this;
    const convertNode: ConvertNode = (node, convert) => this.#convert(node, convert);
    const images = new ImageAutomation(cluster, importer, this.tracer);
    this.#images.set(cluster, images);
    await images.convert(convertNode);
    for (const node of [...cluster.nodes.values()].sort((a, b) => a.key < b.key ? -1 : 1)) {
      if (deploys(node)) await this.convertRelease(node);
      else if (!INDIRECT_SOURCES.includes(node.kind)) await this.convertSource(node);
      else {report.addReminder(
          `each ${node.kind} is part of the Releases that use it, and deploys nothing itself`,
          "Minor",
          node.key,
        );}
    }
    await convertAlerts(cluster, importer, this.#outputs, convertNode);
    for (const node of cluster.others.values()) {
      if (node.kind === "ResourceSet") {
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
    const isConverted = await this.#convert(node, async (conversion) => {
      source = await convertSource(
        node,
        conversion,
        findCheckout(node.cluster, node.key, this.importer.input.checkouts),
      );
      // Sources with equal specs share one object, which therefore has no labels of its own.
      if (unlessEmpty(conversion.copyMetadata())) conversion.note("its labels and annotations are not copied", "Minor");
      conversion.addSource(source.kind, source.spec);
    });
    return this.#sources.set(node, isConverted ? source : undefined).get(node);
  }

  /** Returns the name of the Release, unless there is none or it must stay suspended. */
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
    let canRollOut = false;
    const isConverted = await this.#convert(node, async (conversion) => {
      if (!isOmitted(node)) canRollOut = await this.#addRelease(node, name, conversion);
      else {
        conversion.copyMetadata();
        readOmitted(node, conversion.fields.at("spec"));
        conversion.note("it needs no Release, because its folder has only Flux's objects", "Minor");
      }
    });
    if (!isConverted) this.#outputs.delete(node);
    return this.#releases.set(node, isConverted && canRollOut ? name : undefined).get(node);
  }

  /** Returns false if the Release must stay suspended, because it installs Flux. */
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
    useFluxStatus(node, release, conversion);
    const substitute = (release.render as Spec | undefined)?.substitute as Spec | undefined;
    if (substitute && hasStrictSubstitutions(node.cluster)) substitute.strict = undefined;
    const images = this.#images.get(node.cluster)?.listImages(node, conversion);
    // An active Release would wait forever for a suspended one. Suspended ones need their order when they are resumed.
    const findRelease: FindRelease = async (other) =>
      other.isInactive && !node.isInactive ? undefined : await this.convertRelease(other);
    await followGeneratedNames(context, release, findRelease);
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
        "a Release prunes only when its rollout is healthy, not right after the apply, and protects claims and other data",
      );
    }
    this.#outputs.set(node, { name, spec: release });
    const { labels, annotations } = conversion.copyMetadata();
    conversion.add("Release", name, { ...release, images, dependsOn: unlessEmpty(dependsOn), suspend }, {
      labels,
      annotations: unlessEmpty({
        ...annotations as Spec,
        ...(isChart && readHookPolicy(spec)),
        ...(isProtected(node) && { "convoy.kumodo.io/prune": "Disabled" }),
      }),
    });
    if (await this.#isEmpty(node, conversion)) conversion.noteEmpty();
    return !release.suspend;
  }

  /** Whether the Release, which is the last output, is known to render no objects. */
  async #isEmpty({ content, kind, spec, substitute }: FluxNode, { outputs }: Conversion): Promise<boolean> {
    if (content) return content.isComplete && content.objects.length === 0;
    if (kind !== "HelmRelease" || substitute || spec.has("valuesFrom")) return false;
    const [chart] = new ReleaseFolders(this.importer.input.checkouts, outputs).list(outputs.at(-1)!);
    if (!chart) return false;
    return await chart.checkout.build(chart.folder, chart.settings).then(isEmptyBuild, (error) => {
      if (error instanceof RenderError) return false;
      throw error;
    });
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

  #convert(node: FluxNode, convert: Parameters<ConvertNode>[1]): Promise<boolean> {
    return this.importer.convert(node, (conversion) => {
      if (node.problem) throw new ConversionError(node.problem);
      if (node.object.sops) {
        throw new ConversionError(
          "it is encrypted with SOPS: move the encrypted values to a Secret, and reference that",
        );
      }
      for (const note of node.notes) conversion.note(note);
      readInstructions(conversion.fields.at("metadata"));
      return convert(conversion);
    }, node.cluster.label);
  }
}

/** Reads the metadata that instructs Flux about the Flux object itself. */
function readInstructions(metadata: Fields): void {
  for (const finalizer of metadata.items("finalizers")) {
    if (!finalizer.string()?.includes("fluxcd.")) {
      finalizer.drop("", "it does not delay the deletion of a Release", "DataLoss");
    }
  }
  for (const map of [metadata.at("labels"), metadata.at("annotations")]) {
    const read = (key: string): Fields => map.key(`kustomize.toolkit.fluxcd.io/${key}`);
    for (const key of ["substitute", "prune", "force"]) read(key).value();
    for (const field of [read("ssa"), read("reconcile")]) {
      if (!/^(IfNotPresent|Ignore|disabled)$/i.test(String(field.value()))) continue;
      field.drop("", "Flux does not update this object, so the one on the cluster may differ from Git");
    }
    map.key("sharding.fluxcd.io/key").drop("", "Convoy assigns its shards itself", "Minor");
  }
}

/** Whether Flux keeps the object, and what it has deployed, when it is removed from Git. */
function isProtected({ object, parent }: FluxNode): boolean {
  const metadata = new Fields(object).at("metadata");
  return (parent !== undefined && parent.spec.peek("prune") !== true) ||
    ["labels", "annotations"].some((field) =>
      /^disabled$/i.test(String(metadata.at(field).key("kustomize.toolkit.fluxcd.io/prune").peek()))
    );
}
