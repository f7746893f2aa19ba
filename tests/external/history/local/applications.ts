/**
 * Finds the Argo CD and Flux applications in a checkout, and renders them with the real `helm`, `kustomize` and `flux`
 * programs. The results are independent of Convoy, so that its plans can be checked against them.
 * @module
 */
import { writeFileSync } from "node:fs";
import { basename, join, matchesGlob } from "node:path";
import { type JsonObject, stringifyJson } from "../../../../shared/base/json/mod.ts";
import { asStrings, getField, getItems, getObject, getString } from "../../../../shared/base/json_fields/mod.ts";
import { normalizeGitUrl } from "../../../../shared/base/net/mod.ts";
import { tryParseDocuments } from "../../../../shared/base/yaml/mod.ts";
import { type Checkout, parseObjects } from "./checkout.ts";

/** The rendered objects, or a message that says why the application could not be rendered. */
export type Output = JsonObject[] | string;

export interface Application {
  /** Identifies the inputs of the render. Applications with equal inputs have the same output. */
  inputs: string;
  /** The names of the charts that it downloads. */
  charts?: string[];
  /** The ConfigMaps that a HelmRelease names in `valuesFrom`. */
  configMaps?: JsonObject[];
  /** The repository URLs in the `helmCharts` of the application's `kustomization.yaml`. */
  registries?: string[];
  /** @param isFresh whether to render again instead of returning a cached output */
  render(isFresh?: boolean): Output;
}

export const TOOL_GROUP = /^(\w+\.toolkit\.fluxcd\.io|argoproj\.io)\//;

export class ApplicationFinder {
  readonly #outputs = new Map<string, Output>();

  constructor(private readonly url: string, private readonly kubeVersion: string) {}

  /**
   * Returns the applications that `entry`, a top-level Argo CD or Flux object, deploys directly or through other
   * applications. The keys are `KIND NAMESPACE/NAME`.
   */
  find(tree: Checkout, entry: JsonObject): Map<string, Application> {
    const objects = new Map([[getKey(entry), entry]]);
    const applications = new Map<string, Application>();
    const add = (key: string, application: Application): Application => {
      const render = (isFresh = false): Output =>
        isFresh
          ? application.render()
          : this.#outputs.getOrInsertComputed(application.inputs, () => application.render());
      return applications.getOrInsert(key, { ...application, render });
    };
    for (const [key, object] of objects) {
      let children: Output = [];
      if (object.kind === "ApplicationSet") children = generateApplications(tree, object);
      else if (object.kind === "Kustomization") children = add(key, this.#readKustomization(tree, object)).render();
      else if (object.kind === "Application") {
        const application = add(key, this.#readApplication(tree, object));
        const path = getString(object, "spec", "source", "path");
        if (this.#listParents(tree).some((file) => file.startsWith(`${path}/`))) children = application.render();
      }
      for (const child of typeof children === "string" ? [] : children) {
        if (TOOL_GROUP.test(String(child.apiVersion)) || child.kind === "ConfigMap") {
          objects.getOrInsert(getKey(child), child);
        }
      }
    }
    for (const [key, object] of objects) {
      if (object.kind === "HelmRelease") add(key, this.#readHelmRelease(tree, object, objects));
    }
    return applications;
  }

  readonly #parents = new WeakMap<object, string[]>();

  /**
   * Lists the files that may define Applications or AppProjects. `find` renders an Application only if its folder has
   * such a file, to discover its children. Any other Application is rendered only if a commit changes its inputs.
   */
  #listParents(tree: Checkout): string[] {
    return this.#parents.getOrInsertComputed(
      tree.ids,
      () => tree.git("grep", "-l", "-e", "kind: Application", "-e", "^kind: AppProject").split("\n"),
    );
  }

  #readKustomization(tree: Checkout, object: JsonObject): Application {
    const path = getString(object, "spec", "path") || ".";
    const components = asStrings(getField(object, "spec", "components")).map((one) => join(path, one));
    const text = stringifyJson(object);
    const [name, namespace] = ["name", "namespace"].map((field) => getString(object, "metadata", field));
    return {
      inputs: text + tree.identify([path, ...components]),
      render() {
        const file = `${tree.folder}.yaml`;
        writeFileSync(file, text);
        return tree.render("flux", [
          "build",
          "kustomization",
          name!,
          "-n",
          namespace!,
          "--path",
          path,
          "--dry-run",
          "--kustomization-file",
          file,
        ]);
      },
    };
  }

  #readHelmRelease(tree: Checkout, object: JsonObject, objects: ReadonlyMap<string, JsonObject>): Application {
    const spec = getObject(object, "spec");
    const namespace = getString(object, "metadata", "namespace");
    const find = (reference: unknown): JsonObject | undefined =>
      objects.get(
        `${getString(reference, "kind")} ${getString(reference, "namespace") || namespace}/${
          getString(reference, "name")
        }`,
      );
    const source = getString(spec, "chart", "kind") === "OCIRepository"
      ? getObject(spec, "chart")
      : find(spec.chartRef ?? getField(spec, "chart", "spec", "sourceRef"));
    const version = getString(source, "spec", "ref", "tag") || getString(source, "spec", "ref", "semver") ||
      getString(spec, "chart", "spec", "version");
    const chart = locateChart(getString(source, "spec", "url"), getString(spec, "chart", "spec", "chart"), version);
    const values = getItems(spec, "valuesFrom").map((one) =>
      getString(find(one), "data", getString(one, "valuesKey") || "values.yaml")
    );
    const target = getString(spec, "targetNamespace");
    const name = getString(spec, "releaseName") ||
      [target, getString(object, "metadata", "name")].filter(Boolean).join("-");
    const args = [name, ...chart, "-n", target || namespace];
    return {
      ...this.#template(tree, args, [...values, stringifyJson(spec.values ?? {})], []),
      charts: [basename(chart[0]!)],
      configMaps: getItems(spec, "valuesFrom").flatMap<JsonObject>((one) => find(one) ?? []),
    };
  }

  #readApplication(tree: Checkout, object: JsonObject): Application {
    const source = getObject(object, "spec", "source");
    const [url, path, chart, revision] = ["repoURL", "path", "chart", "targetRevision"].map((field) =>
      getString(source, field)
    ) as [string, string, string, string];
    const helm = getObject(source, "helm");
    const name = getString(helm, "releaseName") || getString(object, "metadata", "name");
    const flags = [
      ...["-n", getString(object, "spec", "destination", "namespace") || "default"],
      ...getItems(helm, "parameters").flatMap(({ name, value }) => ["--set", `${name}=${value}`]),
    ];
    const values = [helm.valuesObject ? stringifyJson(helm.valuesObject) : getString(helm, "values")];
    if (chart) {
      const location = locateChart(url.includes("://") ? url : `oci://${url}`, chart, revision);
      return { ...this.#template(tree, [name, ...location, ...flags], values, []), charts: [chart] };
    }
    // Rewrite `git@host/path` to `git@host:path`, because Argo CD accepts both.
    if (normalizeGitUrl(url.replace(/^(git@[^:/]+)\//, "$1:")) !== normalizeGitUrl(this.url)) {
      return { inputs: stringifyJson(object.spec!), render: () => "it has another repository, or several sources" };
    }
    if (tree.ids.has(join(path, "kustomization.yaml"))) {
      const args = [
        "build",
        "--enable-helm",
        "--helm-kube-version",
        this.kubeVersion,
        "--load-restrictor=LoadRestrictionsNone",
        path,
      ];
      const [kustomization] = tryParseDocuments(tree.read(join(path, "kustomization.yaml"))) ?? [];
      const charts = getItems(kustomization, "helmCharts").map(({ name }) => String(name));
      const registries = getItems(kustomization, "helmCharts").map((one) => getString(one, "repo")).filter(Boolean);
      return { inputs: tree.identify([path]), charts, registries, render: () => tree.render("kustomize", args) };
    }
    if (tree.ids.has(join(path, "Chart.yaml"))) {
      const files = asStrings(getField(helm, "valueFiles")).map((file) => join(path, file)).filter((file) =>
        tree.ids.has(file)
      );
      const args = [name, `./${path}`, "--dependency-update", ...flags, ...files.flatMap((file) => ["-f", file])];
      return this.#template(tree, args, values, [path, ...files]);
    }
    const glob = join(path, getField(source, "directory", "recurse") ? "**" : "", "*.{yaml,yml,json}");
    return {
      inputs: tree.identify([path]),
      render: () =>
        [...tree.ids.keys()].filter((file) => matchesGlob(file, glob)).flatMap((file) => parseObjects(tree.read(file))),
    };
  }

  #template(tree: Checkout, args: string[], values: string[], paths: string[]): Application {
    return {
      inputs: stringifyJson([args, values, tree.identify(paths)]),
      render: () => {
        const files = values.flatMap((text, index) => {
          writeFileSync(`${tree.folder}.${index}.yaml`, text);
          return ["-f", `${tree.folder}.${index}.yaml`];
        });
        return tree.render("helm", [
          "template",
          ...args,
          ...files,
          "--include-crds",
          "--skip-tests",
          "--kube-version",
          this.kubeVersion,
        ]);
      },
    };
  }
}

function locateChart(url: string, name: string, version: string): string[] {
  return [
    ...url.startsWith("oci://") ? [name ? `${url}/${name}` : url] : [name, "--repo", url],
    "--version",
    version || "*",
  ];
}

/** Expands an ApplicationSet. It supports only `git.directories` generators, and templates without functions. */
function generateApplications(tree: Checkout, set: JsonObject): JsonObject[] {
  const folders = new Set(tree.ids.keys().map((path) => join(path, "..")));
  return getItems(set, "spec", "generators").flatMap((generator) => {
    const rules = getItems(generator, "git", "directories");
    if (rules.length === 0) throw new Error(`${getKey(set)} has a generator other than git.directories`);
    return [...folders].filter((folder) => {
      const matching = rules.filter(({ path }) => matchesGlob(folder, String(path)));
      return matching.length > 0 && !matching.some(({ exclude }) => exclude);
    });
  }).map((folder) => {
    const text = stringifyJson(getObject(set, "spec", "template"))
      .replace(
        /\{\{\s*\.?path(\.path|\.basename)?\s*\}\}/g,
        (_, field) => field === ".basename" ? basename(folder) : folder,
      );
    return { apiVersion: "argoproj.io/v1alpha1", kind: "Application", ...JSON.parse(text) };
  });
}

function getKey(object: JsonObject): string {
  return `${object.kind} ${getString(object, "metadata", "namespace")}/${getString(object, "metadata", "name")}`;
}
