/**
 * Generates the field numbers and types of the protobuf messages that kubectl and other typed clients send. They come
 * from the struct tags in k8s.io/api and k8s.io/apimachinery.
 * @module
 */
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { downloadStagingModule, STAGING_VERSION } from "./go_module.ts";

/** The kinds that Convoy serves or accepts on subresources, keyed by Go package. */
const ROOTS: Record<string, string[]> = {
  "core/v1":
    "Namespace Secret ConfigMap Event Pod Service ServiceAccount PersistentVolume PersistentVolumeClaim Node Endpoints LimitRange ResourceQuota ReplicationController PodTemplate Binding"
      .split(" "),
  "apps/v1": "Deployment StatefulSet DaemonSet ReplicaSet ControllerRevision".split(" "),
  "batch/v1": ["Job", "CronJob"],
  "rbac/v1": ["Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding"],
  "networking/v1": ["Ingress", "IngressClass", "NetworkPolicy"],
  "policy/v1": ["PodDisruptionBudget", "Eviction"],
  "autoscaling/v1": ["Scale", "HorizontalPodAutoscaler"],
  "autoscaling/v2": ["HorizontalPodAutoscaler"],
  "storage/v1": ["StorageClass", "CSIDriver"],
  "coordination/v1": ["Lease"],
  "events/v1": ["Event"],
  "scheduling/v1": ["PriorityClass"],
  "discovery/v1": ["EndpointSlice"],
  "admissionregistration/v1": ["ValidatingWebhookConfiguration", "MutatingWebhookConfiguration"],
  "authorization/v1": [
    "SelfSubjectAccessReview",
    "SelfSubjectRulesReview",
    "SubjectAccessReview",
    "LocalSubjectAccessReview",
  ],
  "authentication/v1": ["SelfSubjectReview", "TokenReview", "TokenRequest"],
  "meta/v1":
    "DeleteOptions Status PartialObjectMetadata PartialObjectMetadataList APIVersions APIGroupList APIGroup APIResourceList"
      .split(" "),
};

const META = "meta/v1";
/** API group names that differ from their Go directory name. */
const GROUPS: Record<string, string> = {
  core: "",
  rbac: "rbac.authorization.k8s.io",
  networking: "networking.k8s.io",
  storage: "storage.k8s.io",
  coordination: "coordination.k8s.io",
  events: "events.k8s.io",
  scheduling: "scheduling.k8s.io",
  discovery: "discovery.k8s.io",
  admissionregistration: "admissionregistration.k8s.io",
  authorization: "authorization.k8s.io",
  authentication: "authentication.k8s.io",
};

/**
 * Type codes of Go types with a custom JSON encoding. See `FieldType` in apiserver/generic/codec/protobuf/messages.ts.
 */
const SPECIAL: Record<string, string> = {
  "meta/v1.Time": "t",
  "meta/v1.MicroTime": "u",
  "meta/v1.FieldsV1": "r",
  "resource.Quantity": "q",
  "intstr.IntOrString": "o",
  "runtime.RawExtension": "r",
  "types.UID": "s",
};

interface Field {
  number: number;
  json: string;
  goType: string;
  inline: boolean;
}

interface GoPackage {
  imports: Map<string, string>;
  structs: Map<string, Field[]>;
  /** The underlying types of declarations such as `type X string`. */
  named: Map<string, string>;
}

const packages = new Map<string, GoPackage>();

async function loadPackage(name: string): Promise<GoPackage> {
  const cached = packages.get(name);
  if (cached) return cached;
  const folder = name === META
    ? join(await downloadStagingModule("apimachinery"), "pkg/apis/meta/v1")
    : join(await downloadStagingModule("api"), name);
  const parsed: GoPackage = { imports: new Map(), structs: new Map(), named: new Map() };
  for (const file of (await readdir(folder)).sort()) {
    if (!file.endsWith(".go") || file.startsWith("zz_") || file.includes("_test") || file.includes("generated")) {
      continue;
    }
    parseSource(await readFile(join(folder, file), "utf8"), parsed);
  }
  packages.set(name, parsed);
  return parsed;
}

function parseSource(text: string, target: GoPackage): void {
  let struct: Field[] | undefined;
  for (const line of text.split("\n")) {
    const imported = /^\s+(?:(\w+) )?"(k8s\.io\/[^"]+)"/.exec(line);
    if (imported) target.imports.set(imported[1] ?? imported[2]!.split("/").at(-1)!, imported[2]!);
    const declaration = /^type (\w+) struct \{/.exec(line);
    if (declaration) target.structs.set(declaration[1]!, struct = []);
    else if (line === "}") struct = undefined;
    const alias = /^type (\w+) ([\w.[\]]+)(?:\s*\/\/.*)?$/.exec(line);
    if (alias) target.named.set(alias[1]!, alias[2]!);
    const field = /^\s+(?:\w+\s+)?([*\w.[\]]+)\s+`(.*)`/.exec(line);
    const tag = field && /protobuf:"\w+,(\d+)/.exec(field[2]!);
    const json = field && /json:"([^",]*)(,[^"]*)?"/.exec(field[2]!);
    if (struct && tag && json) {
      const inline = json[2]?.includes("inline") ?? false;
      struct.push({ number: Number(tag[1]), json: json[1]!, goType: field[1]!, inline });
    }
  }
}

/** Returns the type code of a Go type and, for a struct, the name of its message. */
async function resolveType(goType: string, currentPackage: string): Promise<{ code: string; message?: string }> {
  if (goType.startsWith("*")) return addPrefix("*", await resolveType(goType.slice(1), currentPackage));
  if (goType === "[]byte") return { code: "B" };
  if (goType.startsWith("[]")) return addPrefix("+", await resolveType(goType.slice(2), currentPackage));
  const map = /^map\[[^\]]+\](.*)$/.exec(goType);
  if (map) return addPrefix("%", await resolveType(map[1]!, currentPackage));
  const basic: Record<string, string> = { string: "s", bool: "b", int: "i", int32: "i", int64: "i" };
  if (basic[goType]) return { code: basic[goType] };
  const dot = goType.indexOf(".");
  let packageName = currentPackage;
  let name = goType;
  if (dot > 0) {
    const path = (await loadPackage(currentPackage)).imports.get(goType.slice(0, dot)) ?? "";
    name = goType.slice(dot + 1);
    packageName = path === "k8s.io/apimachinery/pkg/apis/meta/v1"
      ? META
      : path.startsWith("k8s.io/api/")
      ? path.slice("k8s.io/api/".length)
      : path.split("/").at(-1)!;
  }
  const special = SPECIAL[`${packageName}.${name}`];
  if (special) return { code: special };
  const goPackage = await loadPackage(packageName);
  if (goPackage.structs.has(name)) return { code: "m", message: `${packageName}.${name}` };
  const alias = goPackage.named.get(name);
  if (alias === undefined) {
    throw new Error(`Cannot find the Go type ${goType} that package ${currentPackage} references`);
  }
  // A named slice type is encoded as a message with the items in field 1.
  if (alias === "[]string") return { code: "x" };
  return resolveType(alias, packageName);
}

function addPrefix(prefix: string, type: { code: string; message?: string }): { code: string; message?: string } {
  return { ...type, code: prefix + type.code };
}

export async function generate(): Promise<string> {
  const lines: string[] = [];
  const roots: string[] = [];
  const numbers = new Map<string, number>();
  const queue: string[] = [];
  const assignIndex = (message: string) => {
    let n = numbers.get(message);
    if (n === undefined) {
      numbers.set(message, n = numbers.size);
      queue.push(message);
    }
    return n;
  };
  for (const [name, kinds] of Object.entries(ROOTS)) {
    const [folder = "", version = ""] = name.split("/");
    const group = GROUPS[folder] ?? folder;
    for (const kind of kinds) {
      const apiVersion = name === META ? "*" : group === "" ? version : `${group}/${version}`;
      roots.push(`${apiVersion} ${kind} ${assignIndex(`${name}.${kind}`)}`);
    }
  }
  for (let message = queue.shift(); message !== undefined; message = queue.shift()) {
    const dot = message.lastIndexOf(".");
    const currentPackage = message.slice(0, dot);
    const fields = (await loadPackage(currentPackage)).structs.get(message.slice(dot + 1));
    if (!fields) throw new Error(`Cannot find the Go struct ${message}`);
    const parts: string[] = [];
    for (const field of fields) {
      const { code, message: target } = await resolveType(field.goType, currentPackage);
      const json = field.inline ? "^" : field.json;
      parts.push(`${field.number} ${json} ${code}${target === undefined ? "" : assignIndex(target)}`);
    }
    lines.push(parts.join(","));
  }
  return `// Generated by scripts/generate/protobuf.ts from k8s.io/api ${STAGING_VERSION}; do not edit.\n` +
    "/** Each line holds an API version, a kind and the index of its line in MESSAGES. */\n" +
    `export const ROOTS = \`\n${roots.join("\n")}\n\`;\n` +
    "/** Each line describes one message as a comma-separated list of `number name type` fields. */\n" +
    `export const MESSAGES = \`\n${lines.join("\n")}\n\`;\n`;
}
