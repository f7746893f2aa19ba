/** Renders an app of apps and its Applications with Argo CD's version of Helm. Nothing here asks Convoy. @module */
import { join } from "node:path";
import { load } from "js-yaml";
import type { Release } from "../../../../shared/api/mod.ts";
import { asStrings, getField, getString } from "../../../../shared/base/json_fields/mod.ts";
import type { KubeObject } from "../../../../shared/kube/client/mod.ts";
import { condaBin } from "../../../support/programs/conda.ts";
import type { Step } from "../followed/history.ts";
import type { FollowedSetup } from "../followed/replay.ts";
import type { Application, Fleet } from "../generated/oracle.ts";
import { digest, Renderer } from "../generated/renderer.ts";
import { WorkTree } from "../generated/work_tree.ts";

const HELM_FIELDS = ["values", "valuesObject", "valueFiles", "releaseName", "ignoreMissingValueFiles"];

export class HelmOutput {
  #fleet: Fleet = new Map();
  /** The index of the first step that the work tree lacks. */
  #next = 0;

  private constructor(
    private readonly setup: FollowedSetup,
    private readonly tree: WorkTree,
    private readonly renderer: Renderer,
  ) {}

  static async create(stack: AsyncDisposableStack, setup: FollowedSetup): Promise<HelmOutput> {
    const tree = new WorkTree(stack.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true })));
    const helm = join(await condaBin("argocdHelm"), "helm");
    return new HelmOutput(setup, tree, await Renderer.create(tree, setup.cluster.target.version, helm));
  }

  /**
   * Returns the Applications that read the repository, by name, without the Applications among their objects. The steps
   * must ascend.
   * @param only limits the rendering to the first Application and this child of it
   */
  async render(step: Step, only?: string): Promise<Fleet> {
    const { history: { steps, url }, first } = this.setup;
    for (; this.#next <= steps.indexOf(step); this.#next++) {
      for (const commit of steps[this.#next]!.commits) this.tree.checkOut(commit);
    }
    const fleet = new Map<string, Application>();
    const rendered = new Map<string, Application>();
    const queue: KubeObject[] = [first];
    for (const object of queue) {
      const { name } = object.metadata;
      if (getString(object, "spec", "source", "repoURL") !== url) continue;
      if (only && object !== first && name !== only) continue;
      const all = await this.#renderApplication(toRelease(object));
      rendered.set(name!, all);
      queue.push(...all.objects.filter(({ kind }) => kind === "Application"));
      const objects = all.objects.filter(({ kind }) => kind !== "Application");
      fleet.set(name!, { ...all, objects, output: digest([objects, all.error !== undefined]) });
    }
    this.#fleet = rendered;
    return fleet;
  }

  async #renderApplication(release: Release): Promise<Application> {
    const inputs = this.renderer.digestInputs(release);
    const previous = this.#fleet.get(release.metadata.name);
    if (previous?.inputs === inputs) return previous;
    return { release, inputs, output: "", ...await this.renderer.render(release) };
  }
}

/** The renderer takes its arguments in the form of a Release. */
function toRelease(application: KubeObject): Release {
  const { name } = application.metadata;
  const source = getField(application, "spec", "source");
  const helm = getField(source, "helm");
  const unknown = Object.keys(helm ?? {}).find((key) => !HELM_FIELDS.includes(key));
  if (unknown) throw new Error(`Application ${name} uses helm.${unknown}, which the replay cannot render`);
  const text = getString(helm, "values");
  const render = {
    targetNamespace: getString(application, "spec", "destination", "namespace"),
    helm: {
      releaseName: getString(helm, "releaseName") || name,
      values: getField(helm, "valuesObject") ?? (text.trim() ? load(text, { json: true }) : {}),
      valuesFiles: asStrings(getField(helm, "valueFiles")),
      ignoreMissingValuesFiles: getField(helm, "ignoreMissingValueFiles") === true,
    },
  };
  return { metadata: { name }, spec: { source: { git: { path: getString(source, "path") } }, render } } as Release;
}
