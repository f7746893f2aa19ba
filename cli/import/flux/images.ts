/** Converts Flux's image automation to `spec.images`, and reports the markers that are not converted. @module */
import { normalizeImageName } from "../../../shared/render/pipeline/mod.ts";
import { describePath } from "../disk_checkout.ts";
import { type Conversion, type Spec, unlessEmpty } from "../../../shared/convert/conversion.ts";
import type { Importer } from "../importer.ts";
import { getNamespacedName } from "../../../shared/convert/objects.ts";
import { formatMarkerPath } from "../markers.ts";
import { Names } from "../../../shared/convert/names.ts";
import { ConversionError, type Impact } from "../../../shared/convert/fields.ts";
import {
  checkAutomations,
  IdleMarkerError,
  listAutomations,
  type Policy,
  readPolicy,
  readRegistry,
  readSelection,
} from "./image_policies.ts";
import { findTarget, type Target } from "./image_targets.ts";
import type { ConvertNode, FluxCluster, FluxNode } from "../../../shared/convert/flux/objects.ts";
import { removeVersion, type Trace, type Tracer, type Use } from "./trace.ts";

interface Candidate extends Trace {
  policy: Policy;
  automations: FluxNode[];
  /** One for each use. */
  targets: Target[];
}

/** The image automation of one cluster. */
export class ImageAutomation {
  readonly #converted = new Set<Candidate>();
  /** The objects that a marker which is not converted still needs. */
  readonly #needed = new Set<FluxNode | undefined>();
  readonly #registries = new Map<FluxNode, Spec & { url: string }>();

  constructor(
    private readonly cluster: FluxCluster,
    private readonly importer: Importer,
    private readonly tracer: Tracer,
  ) {}

  /** Call it before the Releases and sources are converted, because it changes their versions to ranges. */
  async convert(convertNode: ConvertNode): Promise<void> {
    const { cluster, importer: { report } } = this;
    const traces = this.tracer.listTraces(cluster);
    for (const trace of traces) this.#read(trace);
    this.#selectTargets();
    const used = new Set<FluxNode>();
    for (const { policy, automations, targets } of this.#converted) {
      for (const node of [policy.node, policy.repository, ...automations.filter(({ problem }) => !problem)]) {
        used.add(node);
      }
      for (const target of targets) if (target.type === "Range") target.apply();
    }
    for (const node of cluster.nodes.values()) {
      if (!this.tracer.isLost(node)) continue;
      this.#note(
        node,
        "the image update markers that affect it could not be traced: check its files for updates that will stop",
      );
    }
    for (const node of cluster.others.values()) {
      if (!node.kind.startsWith("Image")) continue;
      if (used.has(node)) await convertNode(node, (conversion) => this.#readObject(node, conversion));
      else if (node.kind === "ImageUpdateAutomation" && !traces.some(({ marker }) => marker.policy)) {
        const text =
          "its markers were not found, so no Release follows its images: import a clone of the repository with -f";
        report.addOutOfScope(node, text, cluster.label, "Deployment");
      } else {report.addOutOfScope(
          node,
          "no marker that uses it is converted, so it stays with Flux's image controllers",
          cluster.label,
        );}
    }
  }

  /** Returns `spec.images` of an object's Release, and adds the registries. */
  listImages(node: FluxNode, conversion: Conversion): Spec[] | undefined {
    const found = [...this.#converted].flatMap(({ policy, uses, targets }) =>
      targets.filter((target, i) => uses[i]!.node === node && target.type !== "Range").map((target) => ({
        policy,
        target,
      }))
    );
    const names = new Names();
    return unlessEmpty([...Map.groupBy(found, ({ policy }) => policy.node.key)].map(([key, group]) => {
      const { policy } = group[0]!;
      const registry = this.#registries.get(policy.repository);
      if (!registry) throw new ConversionError(`${policy.repository.key} was not converted`);
      const targets = group.map(({ target }) => target);
      const containers = targets.find((target) => target.type === "Containers");
      const assign = targets.flatMap((target) => target.type === "Assignment" ? [target.assignment] : [])
        .sort((a, b) => String(a.value ?? a.variable) < String(b.value ?? b.variable) ? -1 : 1);
      return {
        name: names.claim(key, policy.node.name),
        registry: conversion.addSource("OCIRegistry", registry),
        repository: policy.image.replace(/^[^/]*\//, ""),
        ...policy.selection,
        replaces: assign.length > 0 ? containers?.name : undefined,
        assign: unlessEmpty(assign),
        useDigest: containers?.useDigest ?? assign.some(({ format }) => String(format).includes("@{digest}")),
      };
    }));
  }

  #read(trace: Trace): void {
    const { marker, readers, uses } = trace;
    if (marker.path.length === 0) {
      return this.#note(
        readers[0]!,
        `the import cannot tell which field a ${marker.tool} marker updates, so its updates may stop [${
          locate(trace)
        }]`,
      );
    }
    if (marker.tool !== "Flux") return this.#report(trace);
    if (marker.position !== "Inline" || !marker.policy || !/^(|name|tag|digest)$/.test(marker.part ?? "")) {
      const text = "Flux does not update a marker inside a string, on a line of its own or with an invalid format";
      return this.#note(readers[0]!, `${text} [${locate(trace)}]`, "Minor");
    }
    let automations: FluxNode[] = [];
    this.#attempt(trace, () => {
      const policy = readPolicy(this.cluster, marker.policy!);
      const hasName = marker.part === undefined || marker.part === "name";
      if (hasName && normalizeImageName(removeVersion(marker.value)) !== policy.image) {
        throw new ConversionError("its policy scans an image other than the deployed one");
      }
      // The name never changes.
      if (marker.part === "name") return;
      automations = listAutomations(trace, policy.node, this.importer.input.checkouts);
      checkAutomations(automations, trace);
      if (marker.part === "digest" && !policy.hasDigest) throw new ConversionError("its policy provides no digest");
      if (uses.length === 0) throw new ConversionError("the import cannot see where its value is used");
      this.#converted.add({ ...trace, policy, automations, targets: [] });
    });
  }

  /** A marker that is not converted can rule out others of the same image, so this repeats until nothing changes. */
  #selectTargets(): void {
    for (let size = Infinity; this.#converted.size < size;) {
      size = this.#converted.size;
      for (const group of Map.groupBy(this.#converted, ({ policy }) => policy.node).values()) {
        const markers = new Set(group.map(({ marker }) => marker));
        for (const candidate of group) {
          const isConverted = this.#attempt(candidate, () => {
            candidate.targets = candidate.uses.map((use) => findTarget(use, candidate.policy, markers, this.tracer));
          });
          if (isConverted) continue;
          this.#converted.delete(candidate);
          for (const node of candidate.automations) this.#needed.add(node);
        }
      }
    }
  }

  #attempt(trace: Trace, action: () => void): boolean {
    try {
      action();
      return true;
    } catch (error) {
      if (!(error instanceof ConversionError)) throw error;
      this.#needed.add(this.cluster.others.get(trace.marker.policy!));
      this.#report(trace, error);
      return false;
    }
  }

  /** Reports each field that a marker updates. Other tools than Flux need no change while their file is deployed. */
  #report(trace: Trace, cause?: ConversionError): void {
    const { marker, readers, uses } = trace;
    const { kept, lost } = describeOutcomes(marker.tool, cause);
    for (const use of uses.filter(({ node }) => !node.problem)) {
      if (use.isCopied || cause) {
        this.#note(use.node, `${use.isCopied ? lost : kept} [${describeUse(use)}, ${locate(trace)}]`);
      }
    }
    if (uses.length > 0) return;
    const isUnknown = marker.part === "name" ||
      readers.some(({ content, file }) => content ? !content.isComplete : file !== marker.file);
    const isInFluxObject = /\.fluxcd\.io\//.test(String((marker.object as Spec | null)?.apiVersion));
    if (isUnknown && cause) this.#note(readers[0]!, `${isInFluxObject ? lost : kept} [${locate(trace)}]`);
    else if (cause || isInFluxObject) {
      this.#note(readers[0]!, `a marked value is not used by anything that is deployed [${locate(trace)}]`, "Minor");
    }
  }

  #readObject(node: FluxNode, conversion: Conversion): void {
    const spec = conversion.fields.at("spec");
    conversion.copyMetadata();
    if (node.kind === "ImageRepository") this.#registries.set(node, readRegistry(node, conversion));
    else if (node.kind === "ImagePolicy") readSelection(spec);
    else {
      spec.drop("git.commit.signingKey", "a Release deploys a new image without making a commit, so nothing is signed");
      spec.ignore("");
      conversion.remind(
        "Releases with spec.images deploy new images without a commit, so Git no longer shows the deployed tags",
      );
    }
    if (this.#needed.has(node)) conversion.note("keep it, because it also serves markers that are not converted");
  }

  #note(node: FluxNode, text: string, impact?: Impact): void {
    this.importer.report.addNote(node, text, this.cluster.label, impact);
  }
}

/** Returns the text for a marker whose file is still deployed, and for one whose value the Release has copied. */
function describeOutcomes(tool: string, cause: ConversionError | undefined): { kept: string; lost: string } {
  const start = `a ${tool} marker is ${
    cause ? `not converted, because ${cause.message}` : "lost with its Flux object"
  }`;
  if (cause instanceof IdleMarkerError) {
    const kept =
      `${start}. This cluster's Flux does not update it either. To follow the image, remove that cause and import again`;
    return { kept, lost: `${kept}. Until then, the Release keeps the current value` };
  }
  const updater = cause ? ", where Flux's image controllers can update it" : "";
  return {
    kept: `${start}. Flux's image controllers can still update it, so keep them`,
    lost: `${start}. Updates stop until you move it to the Release in Git${updater}`,
  };
}

function locate({ marker }: Trace): string {
  return `marked in ${describePath(marker.file)}:${marker.line}`;
}

function describeUse({ object, path }: Use): string {
  return `"${formatMarkerPath(path)}"${object ? ` of ${object.kind} ${getNamespacedName(object).name}` : ""}`;
}
