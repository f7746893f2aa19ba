/** Checks the API server: its APIService, its version and the user's permissions. @module */
import { customResourceDefinitions } from "../../apiserver/convoy/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { API_SERVICES, API_VERSION, GROUP, SYSTEM_NAMESPACE, VERSION } from "../../shared/api/mod.ts";
import { type Condition, ignoreNotFound, type KubeClient, type KubeObject } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import { checkCaBundle } from "./certificates.ts";
import { type Finding, passed } from "./finding.ts";

interface ApiService extends KubeObject {
  spec?: { service?: { namespace: string; name: string }; caBundle?: string };
  status?: { conditions?: Condition[] };
}

function readApiService(client: KubeClient): Promise<ApiService | undefined> {
  return ignoreNotFound(client.get<ApiService>(API_SERVICES, { name: `${VERSION}.${GROUP}` }));
}

/** Checks how a host cluster reaches Convoy's API server in aggregated mode. */
export async function checkApiService(client: KubeClient, now: number): Promise<Finding[]> {
  const check = "APIService";
  const name = `${VERSION}.${GROUP}`;
  const found = await readApiService(client);
  if (!found) {
    const fix = "Select Convoy's cluster with --kubeconfig or --context, or install the chart in this one";
    return [{ check, result: "failed", message: `${name} is not registered in this cluster`, fix }];
  }
  const { service, caBundle } = found.spec ?? {};
  const available = findCondition(found.status?.conditions, "Available");
  const certificate = caBundle ? [checkCaBundle("APIService CA", atob(caBundle), now)] : [];
  if (available?.status === "True") {
    return [passed(check, service ? `${name} is available` : "Convoy's kinds are served as CRDs"), ...certificate];
  }
  const message = `${name} is not available${available ? `: ${available.reason}: ${available.message}` : ""}`;
  const fix = `Check the API server's pods and their logs: kubectl -n ${service?.namespace ?? "NAMESPACE"} get pods`;
  return [{ check, result: "failed", message, fix }, ...certificate];
}

interface Schema {
  properties?: Record<string, Schema>;
  items?: Schema;
  "x-kubernetes-group-version-kind"?: { group: string; kind: string }[];
}

/**
 * Detects version skew by comparing the served schemas with this CLI's. The server's /version cannot show it, because
 * that reports a Kubernetes version.
 */
export async function checkVersion(client: KubeClient): Promise<Finding> {
  type Definition = { spec: { names: { kind: string }; versions: { schema: { openAPIV3Schema: Schema } }[] } };
  const check = "version";
  const own = customResourceDefinitions() as Definition[];
  const { components } = await client.raw<{ components: { schemas: Record<string, Schema> } }>({
    method: "GET",
    path: `/openapi/v3/apis/${API_VERSION}`,
  });
  const served = new Map(
    Object.values(components.schemas).flatMap((schema) =>
      (schema["x-kubernetes-group-version-kind"] ?? []).map(({ group, kind }) => [`${group}/${kind}`, schema] as const)
    ),
  );
  const missing: string[] = [];
  const unknown: string[] = [];
  for (const { spec: { names: { kind }, versions } } of own) {
    const ours = versions[0]!.schema.openAPIV3Schema;
    const theirs = served.get(`${GROUP}/${kind}`);
    missing.push(...findExtraFields(kind, ours, theirs));
    if (theirs) unknown.push(...findExtraFields(kind, theirs, ours));
  }
  const list = (fields: string[]) => formatNames(fields, 3);
  if (missing.length > 0) {
    const fix = "Upgrade the server, or use the CLI of the server's version";
    return { check, result: "warning", message: `the server is older than this CLI: it lacks ${list(missing)}`, fix };
  }
  if (unknown.length === 0) return passed(check, "the server has the same API fields as this CLI");
  const message = `this CLI is older than the server: it lacks ${list(unknown)}`;
  return { check, result: "warning", message, fix: "Upgrade the CLI" };
}

/** Returns the outermost fields of `schema` that `other` lacks. Servers add the standard fields in different ways. */
function findExtraFields(path: string, schema: Schema, other: Schema | undefined): string[] {
  if (!other) return [path];
  if (schema.items) return findExtraFields(path, schema.items, other.items);
  return Object.entries(schema.properties ?? {}).filter(([name]) => !["apiVersion", "kind", "metadata"].includes(name))
    .flatMap(([name, field]) => findExtraFields(`${path}.${name}`, field, other.properties?.[name]));
}

/** The verb and resource that each activity needs. Only the first is required. */
const ACTIVITIES = [
  ["list Releases", "list", "releases"],
  ["create Releases", "create", "releases"],
  ["pause", "patch", "releases"],
  ["sync", "create", "releases/sync"],
  ["roll back", "create", "releases/lifecycle"],
  ["approve", "create", "releasesets/approve"],
  ["add Clusters", "create", "clusters"],
] as const;

export async function checkPermissions({ client, namespace }: ApiConnection): Promise<Finding> {
  const check = "permissions";
  const allowed = await Promise.all(ACTIVITIES.map(async ([, verb, path]) => {
    const [resource, subresource = ""] = path.split("/");
    const { status } = await client.raw<{ status: { allowed: boolean } }>({
      method: "POST",
      path: "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
      body: {
        apiVersion: "authorization.k8s.io/v1",
        kind: "SelfSubjectAccessReview",
        spec: { resourceAttributes: { group: GROUP, namespace, verb, resource, subresource } },
      },
    });
    return status.allowed;
  }));
  const list = (value: boolean) => ACTIVITIES.filter((_, i) => allowed[i] === value).map(([name]) => name).join(", ");
  if (!allowed.includes(false)) return passed(check, `you may read and deploy in namespace "${namespace}"`);
  return {
    check,
    result: allowed[0] ? "warning" : "failed",
    message: `in namespace "${namespace}" you may not ${list(false)}`,
    fix: "Select your namespace with -n, or ask an administrator for a RoleBinding in this one",
  };
}

/** Returns the namespace of Convoy's Leases: that of the APIService's Service, or the default. */
export async function findSystemNamespace(client: KubeClient): Promise<string> {
  const service = await readApiService(client).catch(() => undefined);
  return service?.spec?.service?.namespace ?? SYSTEM_NAMESPACE;
}
