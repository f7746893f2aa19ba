/** Reads the cases in `tests/inputs/following`, and what Argo CD or Flux has deployed for them. @module */
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import * as z from "zod";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { parseYaml, toYaml } from "../../../shared/base/yaml/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import type { TestRepository } from "../sources/repository.ts";

const FOLDER = fileURLToPath(new URL("../../inputs/following/", import.meta.url));
/** The address of the repository in cases and recordings. A run replaces it with that of its own server. */
export const REPOSITORY_URL = "https://git.example/fleet";

const object = z.record(z.string(), z.unknown());
const commit = z.strictObject({
  message: z.string(),
  /** A text, one document, a list of documents, or null to delete the path. */
  files: z.record(z.string(), z.union([z.string(), object, z.array(object), z.null()])),
  tag: z.string().optional(),
  /** The applications that Convoy may render differently, with a pattern for the text that must say so. */
  differences: z.record(z.string(), z.string()).default({}),
  /** The applications that have left Git but stay under the tool, and therefore have no Release. */
  abandoned: z.array(z.string()).default([]),
  /** The objects that the tool deletes with this commit, and that Convoy leaves. */
  kept: z.array(z.string()).default([]),
});
const schema = z.strictObject({
  description: z.string(),
  tool: z.enum(["ArgoCD", "Flux"]),
  /** Holds YAML anchors, and has no other effect. */
  anchors: z.unknown().optional(),
  /** What an administrator has applied, besides or in place of the default entry point. */
  objects: z.array(object).default([]),
  /** The flags of kustomize-controller. */
  flags: z.array(z.string()).default([]),
  commits: z.array(commit).min(1),
});

export type Case = Omit<z.output<typeof schema>, "objects"> & { objects: Unstructured[] };
export type CaseCommit = z.output<typeof commit>;

export interface RecordedApplication {
  /** The IDs of the objects that the tool renders for it, without hooks. */
  objects: string[];
  /** Why the tool has not deployed the commit. */
  refusal?: string;
}

/** The cluster after the tool has finished with a commit. */
export interface RecordedCommit {
  commit: string;
  /** The result of each Argo CD or Flux object that deploys, by a key such as `Application argocd/web`. */
  applications: Record<string, RecordedApplication>;
  /** The applied fields of every object that is not Kubernetes' own, by ID. Those of the tool's kinds are empty. */
  cluster: Record<string, JsonObject>;
}

const ENTRY_POINTS = {
  ArgoCD: [{
    apiVersion: "argoproj.io/v1alpha1",
    kind: "Application",
    metadata: { namespace: "argocd", name: "root" },
    spec: {
      project: "default",
      source: { repoURL: REPOSITORY_URL, path: "root", targetRevision: "main" },
      destination: { server: "https://kubernetes.default.svc", namespace: "argocd" },
      syncPolicy: { automated: { prune: true, selfHeal: true } },
    },
  }],
  Flux: [{
    apiVersion: "source.toolkit.fluxcd.io/v1",
    kind: "GitRepository",
    metadata: { namespace: "flux-system", name: "flux-system" },
    spec: { url: REPOSITORY_URL, ref: { branch: "main" }, interval: "1h" },
  }, {
    apiVersion: "kustomize.toolkit.fluxcd.io/v1",
    kind: "Kustomization",
    metadata: { namespace: "flux-system", name: "root" },
    spec: { path: "root", prune: true, interval: "1h", sourceRef: { kind: "GitRepository", name: "flux-system" } },
  }],
};

export function listCases(): string[] {
  return readdirSync(FOLDER).filter((file) => file.endsWith(".yaml")).map((file) => file.slice(0, -5)).sort();
}

export function readCase(name: string, url: string = REPOSITORY_URL): Case {
  const parsed = schema.parse(readYaml(`${FOLDER}${name}.yaml`, url));
  const objects = [...ENTRY_POINTS[parsed.tool], ...parsed.objects]
    .map((one): Unstructured => JSON.parse(JSON.stringify(one).replaceAll(REPOSITORY_URL, url)));
  return { ...parsed, objects: [...new Map(objects.map((one) => [getId(one), one])).values()] };
}

export function getRecordingPath(name: string): string {
  return `${FOLDER}recorded/${name}.yaml`;
}

export function readRecording(name: string, url: string = REPOSITORY_URL): RecordedCommit[] {
  return readYaml(getRecordingPath(name), url) as RecordedCommit[];
}

/** Returns the hash of the commit. */
export async function makeCommit(repository: TestRepository, { files, message, tag }: CaseCommit): Promise<string> {
  const texts = Object.entries(files).map(([path, content]) => [
    path,
    content === null || typeof content === "string"
      ? content
      : [content].flat().map((one) => toYaml(one, { sortKeys: false })).join("---\n"),
  ]);
  const hash = await repository.commit(Object.fromEntries(texts), message);
  if (tag) await repository.git("tag", "--force", tag);
  return hash;
}

export function formatId(kind: string, namespace: string | undefined, name: string): string {
  return `${kind} ${namespace ? `${namespace}/` : ""}${name}`;
}

export function getId({ kind, metadata }: { kind?: string; metadata: { namespace?: string; name: string } }): string {
  return formatId(kind!, metadata.namespace, metadata.name);
}

function readYaml(path: string, url: string): unknown {
  return parseYaml(readFileSync(path, "utf8").replaceAll(REPOSITORY_URL, url)).value;
}
