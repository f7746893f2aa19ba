/**
 * Defines Convoy's kinds. Both the served API and the CustomResourceDefinitions are generated from this list.
 * @module
 */
import * as z from "zod";
import type { OpenApiSchema } from "../../shared/kube/ssa/mod.ts";
import type { KindDefinition, PrinterColumn } from "../generic/mod.ts";
import {
  BUCKETED,
  clusterSpec,
  clusterStatus,
  formatOrigin,
  gitRepositorySpec,
  grantSpec,
  GROUP,
  healthRuleSpec,
  helmRegistrySpec,
  notificationSpec,
  notificationStatus,
  ociRegistrySpec,
  ORIGINAL_REPOSITORY_ANNOTATION,
  planSpec,
  planStatus,
  registryStatus,
  type Release,
  releaseInventoryFields,
  releaseSetSpec,
  releaseSetStatus,
  releaseSpec,
  releaseStatus,
  renderSpec,
  SHORT_NAMES,
  sourceStatus,
  toOpenApi,
  VERSION,
} from "../../shared/api/mod.ts";
import {
  findMainCondition,
  formatState,
  formatVersionChange,
  listConditions,
  readApplicationName,
  readAppliedName,
  readChart,
  readImages,
  readLastChange,
  readNamedRevision,
  readReleaseState,
  summarizeVersion,
  type VersionChange,
} from "../../shared/api/state/mod.ts";
import { formatFindings } from "../../shared/api/state/problems/mod.ts";
import { parseBucketFilter } from "./bucket_filter.ts";
import type { KubeObject } from "../../shared/kube/client/mod.ts";

interface KindEntry {
  kind: string;
  description: string;
  plural: string;
  clusterScoped?: boolean;
  fields: Record<string, z.ZodType>;
  status: boolean;
  columns: PrinterColumn[];
  /** Field paths that can be used in field selectors. */
  selectable?: string[];
}

function column(name: string, jsonPath: string, type: PrinterColumn["type"] = "string", priority = 0): PrinterColumn {
  return { name, type, jsonPath, ...(priority ? { priority } : {}) };
}
const conditionStatus = (type: string, name = type) => column(name, `.status.conditions[?(@.type=="${type}")].status`);
const conditionMessage = (type: string) =>
  column("Message", `.status.conditions[?(@.type=="${type}")].message`, "string", 1);
const age = column("Age", ".metadata.creationTimestamp", "date");
const sourceColumns = [
  column("URL", ".spec.url"),
  conditionStatus("Ready"),
  column("Revision", ".status.artifact.revision"),
  conditionMessage("Ready"),
  age,
];

/** A CustomResourceDefinition has only the path, which finds the first False condition. */
const releaseMessage: PrinterColumn = {
  ...column("Message", '.status.conditions[?(@.status=="False")].message', "string", 1),
  cell(object) {
    const conditions = object["spec"] ? listConditions(object as unknown as Release) : undefined;
    return (findMainCondition(conditions) ?? conditions?.find(({ type }) => type === "Applied"))?.message ?? null;
  },
};

/** Leaves a computed cell empty for the bookmark of a watch, which has only metadata. */
function skipBookmarks(column: PrinterColumn): PrinterColumn {
  const { cell } = column;
  return cell ? { ...column, cell: (object, ...time) => object["spec"] ? cell(object, ...time) : null } : column;
}

/** Shows a result for another Render as Unknown. A CustomResourceDefinition has only the path. */
function loopStatus(type: "InSync" | "Healthy"): PrinterColumn {
  return {
    ...conditionStatus(type),
    cell: (object) => listConditions(object as unknown as Release).find((c) => c.type === type)?.status ?? null,
  };
}

/** The State column. JSONPath cannot compute its value, so the CustomResourceDefinition does not have this column. */
const releaseState: PrinterColumn = {
  ...column("State", ""),
  description:
    "The overall state, such as Ready or Failing, followed by flags such as Stopped or Pinned. It is not stored in the status.",
  cell: (object) => formatState(readReleaseState(object as unknown as Release)),
};

/** Shows a part of `status.versions`, and how an unfinished or failed rollout changes it. */
function versionColumn(
  name: string,
  description: string,
  read: (release: Release) => VersionChange,
): PrinterColumn {
  return {
    ...column(name, "", "string", 1),
    description,
    cell: (object) => formatVersionChange(read(object as unknown as Release)) || null,
  };
}

function computedColumn(
  name: string,
  description: string,
  read: (release: Release) => string | undefined,
): PrinterColumn {
  return {
    ...column(name, "", "string", 1),
    description,
    cell: (object) => read(object as unknown as Release) ?? null,
  };
}

const releaseFindings: PrinterColumn = {
  ...computedColumn(
    "Findings",
    "JSON data for the web UI's list of problems. This column is internal.",
    (release) => formatFindings(readReleaseState(release)) ?? undefined,
  ),
  isHidden: true,
};

const releaseTitle: PrinterColumn = {
  ...computedColumn(
    "Title",
    "The application's name in Argo CD or Flux, if the Release was converted from one of them. This column is internal.",
    readApplicationName,
  ),
  isHidden: true,
};

const releaseNamedRevision: PrinterColumn = {
  ...computedColumn(
    "NamedRevision",
    "The revision of the latest rollout, if it is not applied yet. This column is internal.",
    (release) => {
      const named = readNamedRevision(release);
      return named === readAppliedName(release) ? undefined : named;
    },
  ),
  isHidden: true,
};

const registryColumns = sourceColumns.filter((c) => c.name !== "Revision");

const entries: KindEntry[] = [
  {
    kind: "Release",
    description: "Release deploys an application from a source to one target cluster.",
    plural: "releases",
    fields: { spec: releaseSpec, status: releaseStatus.optional() },
    status: true,
    selectable: ["spec.cluster.name", "spec.hub.scope", "spec.observeOnly", "status.toolObject.state"],
    columns: [
      column("Cluster", ".spec.cluster.name"),
      releaseState,
      conditionStatus("Applied"),
      loopStatus("InSync"),
      loopStatus("Healthy"),
      conditionStatus("RolloutSucceeded", "Rollout"),
      age,
      // The columns above fit in 120 characters, even with the NAMESPACE column of `-A`. Those below need `-o wide`.
      {
        ...column("Revision", ".status.source.revision", "string", 1),
        description:
          "The revision that produced the deployed version. With spec.observeOnly, the revision that the cluster is compared with.",
        cell: (object) => readAppliedName(object as unknown as Release) ?? null,
      },
      versionColumn(
        "Version",
        "The deployed chart and a short list of images. During a rollout that replaces some of them, only the old and new versions of those are shown.",
        summarizeVersion,
      ),
      versionColumn("Chart", "The deployed chart, as NAME-VERSION.", readChart),
      versionColumn(
        "Images",
        "The deployed container images. Images that were changed directly on the cluster are shown only with spec.observeOnly.",
        readImages,
      ),
      computedColumn(
        "Origin",
        "The Argo CD or Flux object that the Release was converted from.",
        ({ spec }) => spec.convertedFrom && formatOrigin(spec.convertedFrom),
      ),
      computedColumn(
        "Changed",
        "The time when the last rollout started. With spec.observeOnly, the time when the rendered manifests last changed.",
        (release) => readLastChange(release)?.time,
      ),
      computedColumn("Author", "The author of the last change.", (release) => readLastChange(release)?.author),
      computedColumn(
        "Subject",
        "The commit subject of the last change. If no commit caused the change, what started it, such as a rollback.",
        (release) => readLastChange(release)?.subject,
      ),
      releaseMessage,
      releaseTitle,
      releaseNamedRevision,
      releaseFindings,
    ],
  },
  {
    kind: "ReleaseSet",
    description: "ReleaseSet creates a Release for each selected cluster and rolls out changes to them in steps.",
    plural: "releasesets",
    fields: { spec: releaseSetSpec, status: releaseSetStatus.optional() },
    status: true,
    columns: [
      column("Clusters", ".status.clusters.total", "integer"),
      column("Ready", ".status.clusters.ready", "integer"),
      column("Updated", ".status.clusters.updated", "integer"),
      column("Failed", ".status.clusters.failed", "integer"),
      column("Unreachable", ".status.clusters.unreachable", "integer"),
      conditionStatus("RolloutSucceeded", "Rollout"),
      column("Reason", `.status.conditions[?(@.type=="RolloutSucceeded")].reason`),
      age,
      column("Succeeded", ".status.clusters.succeeded", "integer", 1),
      conditionMessage("RolloutSucceeded"),
    ],
  },
  {
    kind: "ReleaseInventory",
    description: "ReleaseInventory lists the objects managed by the Release of the same name, with their health " +
      "and drift status. It is written by Convoy.",
    plural: "releaseinventories",
    fields: releaseInventoryFields,
    status: false,
    columns: [age],
  },
  {
    kind: "Cluster",
    description: "Cluster specifies how to connect to a target cluster that Releases deploy to.",
    plural: "clusters",
    fields: { spec: clusterSpec, status: clusterStatus.optional() },
    status: true,
    columns: [
      conditionStatus("Reachable"),
      column("Version", ".status.version"),
      column("Releases", ".status.releases", "integer"),
      age,
      conditionStatus("Frozen"),
      conditionMessage("Reachable"),
    ],
  },
  {
    kind: "GitRepository",
    description: "GitRepository specifies a Git repository and the ref to fetch manifests from.",
    plural: "gitrepositories",
    fields: { spec: gitRepositorySpec, status: sourceStatus.optional() },
    status: true,
    columns: sourceColumns,
  },
  {
    kind: "HelmRegistry",
    description: "HelmRegistry specifies a Helm repository or OCI registry to fetch charts from.",
    plural: "helmregistries",
    fields: { spec: helmRegistrySpec, status: registryStatus.optional() },
    status: true,
    columns: registryColumns,
  },
  {
    kind: "OCIRegistry",
    description: "OCIRegistry specifies a registry to fetch OCI artifacts from.",
    plural: "ociregistries",
    fields: { spec: ociRegistrySpec, status: registryStatus.optional() },
    status: true,
    columns: registryColumns,
  },
  {
    kind: "Grant",
    description:
      "Grant lets the Releases of other namespaces use Clusters and sources of its namespace, within limits.",
    plural: "grants",
    fields: { spec: grantSpec },
    status: false,
    columns: [column("Namespaces", ".spec.namespaces"), column("Targets", ".spec.targetNamespaces"), age],
  },
  {
    kind: "Notification",
    description:
      "Notification reports state changes of the Releases in its namespace, such as a failed rollout, to a chat, a webhook or a Git host.",
    plural: "notifications",
    fields: { spec: notificationSpec, status: notificationStatus.optional() },
    status: true,
    columns: [
      column("Type", ".spec.type"),
      conditionStatus("Ready"),
      column("Reason", `.status.conditions[?(@.type=="Ready")].reason`),
      column("Delivered", ".status.lastDeliveryTime", "date"),
      age,
      conditionMessage("Ready"),
    ],
  },
  {
    kind: "Plan",
    description: "Plan predicts what merging a change into a GitRepository's branch would do to every cluster. " +
      "It changes nothing, and is deleted after a day.",
    plural: "plans",
    fields: { spec: planSpec, status: planStatus.optional() },
    status: true,
    columns: [
      column("Repository", ".spec.source.name"),
      column("Ref", ".spec.ref"),
      column("Result", ".status.result"),
      column("Requester", ".spec.requester.username"),
      age,
      conditionMessage("Succeeded"),
    ],
  },
  {
    kind: "HealthRule",
    description: "HealthRule specifies how the health of a kind is assessed in all Releases. It is cluster-scoped.",
    plural: "healthrules",
    clusterScoped: true,
    fields: { spec: healthRuleSpec },
    status: false,
    columns: [column("Group", ".spec.group"), column("Kind", ".spec.kind"), age],
  },
  {
    kind: "Render",
    description: "Render is an immutable snapshot of a Release's rendered manifests, or one chunk of a large " +
      "snapshot. It is written by Convoy.",
    plural: "renders",
    fields: { spec: renderSpec },
    status: false,
    columns: [
      column("Release", ".spec.release"),
      column("Revision", ".spec.revision"),
      column("Objects", ".spec.objects", "integer"),
      column("Size", ".spec.size", "integer"),
      age,
    ],
  },
];

function buildSchema(entry: KindEntry): OpenApiSchema {
  const body = toOpenApi(z.object(entry.fields));
  return {
    type: "object",
    description: entry.description,
    ...(body.required ? { required: body.required } : {}),
    properties: {
      apiVersion: { type: "string" },
      kind: { type: "string" },
      metadata: { type: "object" },
      ...body.properties,
    },
  };
}

/** A table without a selector omits the copies that ReleaseSets make. */
const omitCopies: NonNullable<KindDefinition["parseFilter"]> = (query, isTable) => {
  if (!isTable || query.get("labelSelector") || query.get("fieldSelector")) return undefined;
  return (parse) => !(parse() as unknown as KubeObject).metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION];
};

let cached: KindDefinition[] | undefined;

/** Returns the definitions of Convoy's kinds, which are served with custom resource semantics. */
export function kindDefinitions(): KindDefinition[] {
  cached ??= entries.map((entry) => ({
    group: GROUP,
    kind: entry.kind,
    listKind: `${entry.kind}List`,
    plural: entry.plural,
    singular: entry.kind.toLowerCase(),
    ...(entry.kind in SHORT_NAMES ? { shortNames: SHORT_NAMES[entry.kind]! } : {}),
    // `kubectl get convoy` and `kubectl delete convoy --all` must stay within one namespace.
    ...(entry.clusterScoped ? {} : { categories: ["convoy"] }),
    namespaced: !entry.clusterScoped,
    flavor: "custom" as const,
    ...(BUCKETED.some(({ kind }) => kind === entry.kind) ? { parseFilter: parseBucketFilter } : {}),
    ...(entry.kind === "GitRepository" ? { parseFilter: omitCopies } : {}),
    // A Render is immutable, and managedFields would be a quarter of a small one.
    omitsCreator: entry.kind === "Render",
    versions: [{
      name: VERSION,
      served: true,
      storage: true,
      schema: buildSchema(entry),
      columns: entry.columns.map(skipBookmarks),
      statusSubresource: entry.status,
      ...(entry.selectable ? { selectableFields: entry.selectable } : {}),
    }],
  }));
  return cached.map((kind) => ({ ...kind }));
}

/** Returns Convoy's kinds as CustomResourceDefinitions that can be installed in a Kubernetes cluster. */
export function customResourceDefinitions(): Record<string, unknown>[] {
  return kindDefinitions().map((kind) => ({
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${kind.plural}.${kind.group}` },
    spec: {
      group: kind.group,
      scope: kind.namespaced ? "Namespaced" : "Cluster",
      names: {
        kind: kind.kind,
        listKind: kind.listKind,
        plural: kind.plural,
        singular: kind.singular,
        ...(kind.shortNames ? { shortNames: kind.shortNames } : {}),
        ...(kind.categories ? { categories: kind.categories } : {}),
      },
      versions: kind.versions.map((v) => ({
        name: v.name,
        served: true,
        storage: true,
        schema: { openAPIV3Schema: v.schema },
        ...(v.statusSubresource ? { subresources: { status: {} } } : {}),
        ...(v.selectableFields ? { selectableFields: v.selectableFields.map((f) => ({ jsonPath: `.${f}` })) } : {}),
        additionalPrinterColumns: v.columns?.filter(({ jsonPath }) => jsonPath).map(({ cell: _, ...column }) => column),
      })),
    },
  }));
}
