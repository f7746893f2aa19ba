/** Schemas of the render inputs that a ReleaseSet fixes in addition to the source's commit, version or digest. @module */
import * as z from "zod";
import { atomicList } from "../schema/common_schemas.ts";
import { render } from "./release_render.ts";
import { pattern, text } from "../schema/rules.ts";

const imageRevision = z.string().max(2600).regex(/^[^@\s]+:\w[\w.-]*@sha(256|512):[0-9a-f]+$/);

export const pinnedInputs = z.object({
  references: text(71, pattern("^sha256-[0-9a-f]+$", "must be the name of a Render: remove the field")).optional()
    .describe(
      "Name of the Render that stores a snapshot of the ConfigMaps and Secrets that helm.valuesFrom and substitute.variablesFrom read from Convoy's API server.",
    ),
  chart: text(400, pattern("^[^@]+@sha(256|512):[0-9a-f]+$", "must be VERSION@DIGEST, as in status.source.revision"))
    .optional().describe("VERSION@DIGEST of the chart. Ignored if source.chart.version is another version."),
  dependencies: text(64).optional().describe(
    "Digest of the chart dependencies and remote bases. The Release does not deploy dependencies with a different digest.",
  ),
  images: z.record(z.string(), imageRevision).optional().describe(
    "NAME:TAG@DIGEST of each followed image, by its name in spec.images.",
  ),
}).optional().describe(
  "Inputs of the render, such as Helm values and image tags, that a ReleaseSet pinned when it rolled out a revision to this Release. Without this field, the current inputs are used.",
);

export type PinnedInputs = NonNullable<z.output<typeof pinnedInputs>>;

const pinnedArtifact = z.object({
  kind: z.enum(["GitRepository", "HelmRegistry", "OCIRegistry"]).describe("Kind of the source."),
  name: z.string().describe("Name of the source."),
  namespace: z.string().describe("Namespace of the source."),
  artifact: z.string().optional().describe("Name of the chart, or path of the OCI repository."),
  reference: z.string().optional().describe(
    "Identifies the version to keep. It equals the field reference of an entry in the registry's status.artifacts.",
  ),
  dependenciesOf: z.object({
    path: z.string().describe("Directory in the artifact."),
    type: render.shape.type,
    include: atomicList(z.string()).optional().describe("Glob patterns of the files that are read."),
    exclude: atomicList(z.string()).optional().describe("Glob patterns of the files that are skipped."),
    recurse: render.shape.recurse,
    argocd: z.boolean().optional().describe("Whether the directory is read by Argo CD's rules."),
    components: atomicList(z.string()).optional().describe("Directories of Kustomize components."),
  }).optional().describe("The directory whose chart dependencies and remote bases are needed, and how it is read."),
});

export const pinnedArtifacts = atomicList(pinnedArtifact).optional().describe(
  "The artifacts and dependencies that Convoy keeps in storage, because a revision that can still be deployed needs them.",
);

export type PinnedArtifact = z.output<typeof pinnedArtifact>;
