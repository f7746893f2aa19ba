/** Builds the API reference from the schemas that the API server serves. @module */
import { kindDefinitions } from "../../apiserver/convoy/mod.ts";
import { API_VERSION } from "../../shared/api/mod.ts";
import type { OpenApiSchema } from "../../shared/kube/ssa/mod.ts";
import { code, codeBlock, escapeText } from "./markdown.ts";

const STANDARD_FIELDS = ["apiVersion", "kind", "metadata"];

/** A ReleaseSet's template repeats the Release spec, so its fields are not listed again. */
const RELEASE_TEMPLATE = "spec.template.spec";

/** The status fields that hold a controller's bookkeeping, by kind. The API reference marks them as internal. */
const INTERNAL_FIELDS: Record<string, string[]> = {
  Release:
    `otherPaths childReads attemptedGenerators failedRevisions commitLog changeLog handledChanges clusterIdentity appliedOverrides
    admittedGeneration appliedSettings applyingGeneration interruptedBy deferredPrune degradedBeforeRollout corrections expired
    takeoverBase sourceRender overlayIgnoredGeneration`.split(/\s+/),
  ReleaseSet: `restoreRevision inputs reads pinnedArtifacts commitLog finishedSequence itemsRevision stepLayout expired
    addedSince`.split(/\s+/),
  Cluster: ["expired"],
  Notification: ["reported", "reportedSteps", "retry"],
};

export function apiReference(): string[] {
  const kinds = kindDefinitions();
  return [
    "# API reference",
    codeBlock("sh", "kubectl explain release.spec.source"),
    `All kinds except HealthRule are namespaced. They belong to ${
      code(API_VERSION)
    }. A required field is required only if its parent is set.`,
    "A controller keeps its own records in the fields that are marked *internal*. [Any version can change them](../operations/compatibility.md#what-can-change).",
    kinds.map(({ kind }) => `[${kind}](#${kind.toLowerCase()})`).join(" · "),
    ...kinds.flatMap(({ kind, plural, shortNames = [], versions: [version] }) => [
      `## ${kind}`,
      `${version!.schema.description} Resource names: ${[plural, ...shortNames].map(code).join(", ")}.`,
      ...describeGroup(kind, version!.schema, ""),
    ]),
  ];
}

/** Returns a list of the object's fields, and then a section for each field that has fields of its own. */
function describeGroup(kind: string, parent: OpenApiSchema, prefix: string): string[] {
  const items: string[] = [];
  const sections: string[] = [];
  for (const [name, field] of Object.entries(parent.properties ?? {})) {
    const path = prefix + name;
    if (STANDARD_FIELDS.includes(path)) continue;
    const isInternal = prefix === "status." && INTERNAL_FIELDS[kind]?.includes(name);
    const members: OpenApiSchema = path === RELEASE_TEMPLATE || isInternal ? {} : field.items ?? field;
    const title = `${kind} ${path}`;
    const hasFields = Object.keys(members.properties ?? {}).length > 0;
    const label = hasFields
      ? `[${code(name)}](#${title.toLowerCase().replaceAll(".", "").replace(" ", "-")})`
      : code(name);
    const hasDefault = field.default !== undefined && field.type !== "object";
    const initial = isInternal
      ? "; *internal*"
      : hasDefault
      ? `; default ${code(JSON.stringify(field.default))}`
      : parent.required?.includes(name)
      ? "; required"
      : "";
    const description = escapeText(field.description ?? "").replaceAll("\n", " ");
    items.push(`- **${label}** (${describeType(field)}${initial})${description && `: ${description}`}`);
    if (!hasFields) continue;
    // The site's outline shows the first two levels.
    sections.push(
      `${path.split(".").length > 2 ? "####" : "###"} ${title}`,
      ...describeGroup(kind, members, `${path}.`),
    );
  }
  return [items.join("\n"), ...sections];
}

function describeType(field: OpenApiSchema): string {
  if (field.enum) return field.enum.map((value) => code(String(value))).join(", ");
  if (field.items) return `list of ${describeType(field.items)}s`;
  if (typeof field.additionalProperties === "object") return `map of ${describeType(field.additionalProperties)}s`;
  if (field["x-kubernetes-int-or-string"]) return "integer or string";
  return field.format === "date-time" ? "time" : field.type ?? "any";
}
