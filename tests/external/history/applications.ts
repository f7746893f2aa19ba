/** Finds the applications in a checkout, and describes the hub objects that deploy them. @module */
import { createHash } from "node:crypto";
import { basename, dirname, matchesGlob } from "node:path";
import { API_VERSION } from "../../../shared/api/mod.ts";
import type { TestRepository } from "../../support/sources/repository.ts";

/** The folder that the replay adds to each commit. */
export const OWN_FOLDER = "convoy-history";
export const APPLICATION_LABELS = { replayed: "true" };

const EXTENSION_KINDS = "APIService|MutatingWebhookConfiguration|ValidatingWebhookConfiguration";

export interface Application {
  /** The name of its Release and its namespace. */
  name: string;
  path: string;
  hasExtensions: boolean;
}

const isWithin = (path: string, folder: string): boolean => folder === "." || `${path}/`.startsWith(`${folder}/`);

/** Returns the charts, kustomizations and folders of manifests in the index that match a glob, if there are globs. */
export async function findApplications(repository: TestRepository, globs: readonly string[]): Promise<Application[]> {
  const search = async (pattern: string, ...names: string[]): Promise<string[]> => {
    const files = names.map((name) => `:(glob)**/${name}`);
    // The exit code is 1 if nothing matches.
    const found = await repository.git("grep", "--cached", "-lzE", pattern, "--", ...files).catch(() => "");
    return [...new Set(found.split("\0").filter(Boolean).map(dirname))];
  };
  const packages = await search("", "Chart.yaml", "kustomization.y*ml");
  const libraries = await search("^(type: library|kind: Component)", "Chart.yaml", "kustomization.y*ml");
  const manifests = await search("^kind: ", "*.yaml", "*.yml");
  const extensions = await search(`^kind: (${EXTENSION_KINDS})`, "*.yaml", "*.yml");
  const plain = manifests.filter((path) =>
    path !== "." && !packages.some((other) => isWithin(path, other) || isWithin(other, path))
  );
  const paths = [...packages, ...plain].filter((path) => !libraries.includes(path) && !/(^|\/)\.\w/.test(path))
    .filter((path) => globs.length === 0 || globs.some((glob) => matchesGlob(path, glob) || isWithin(path, glob)));
  return paths.filter((path) => !paths.some((other) => other !== path && isWithin(path, other))).map((path) => {
    const stem = basename(path).toLowerCase().replace(/[^a-z]+/g, "").slice(-16) || "app";
    const name = `${stem}-${createHash("sha256").update(path).digest("hex").slice(0, 4)}`;
    return { name, path, hasExtensions: extensions.some((other) => isWithin(other, path)) };
  });
}

/** Returns the root's directory: a Release for each application, and a set whose last step is never approved. */
export function createHubFiles(applications: readonly Application[]): Record<string, string> {
  const files: Record<string, object> = {
    "gated/kustomization.yaml": { configMapGenerator: [{ name: "gated", literals: ["version=1"] }] },
    "hub/gated.yaml": {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name: "gated" },
      spec: {
        clusters: { names: ["staging", "production"] },
        template: {
          spec: {
            source: { git: { repository: "apps", path: `${OWN_FOLDER}/gated` } },
            render: { targetNamespace: "gated-${{ cluster.name }}" },
            createNamespace: {},
          },
        },
        strategy: {
          steps: [{ clusters: { names: ["staging"] } }, { clusters: { names: ["production"] }, approval: "Required" }],
        },
      },
    },
  };
  for (const application of applications) files[`hub/${application.name}.yaml`] = createRelease(application);
  return Object.fromEntries(
    Object.entries(files).map(([path, content]) => [`${OWN_FOLDER}/${path}`, JSON.stringify(content)]),
  );
}

function createRelease({ name, path, hasExtensions }: Application): object {
  // Simulated Pods cannot serve an extension of the API.
  const patch = JSON.stringify({ $patch: "delete", apiVersion: "v1", kind: "Any", metadata: { name: "any" } });
  const kustomize = hasExtensions ? { patches: [{ target: { kind: EXTENSION_KINDS }, patch }] } : undefined;
  return {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name, labels: APPLICATION_LABELS },
    spec: {
      cluster: { name: "production" },
      source: { git: { repository: "apps", path } },
      render: { targetNamespace: name, overrideNamespace: true, kustomize },
      createNamespace: {},
      timeout: "2m",
    },
  };
}
