/**
 * Applies the common rules of the Pod Security Standards where the cluster cannot, as for a namespace that does not exist
 * yet. Its messages name only fields.
 * @module
 */
import { getField, getItems } from "../../../../shared/base/json_fields/mod.ts";
import { NAMESPACES } from "../../../../shared/api/mod.ts";
import type { ClusterContext } from "./cluster_context.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import { unlessForbidden } from "../../../../shared/cluster/deletion/mod.ts";
import { getLive } from "../../../../shared/cluster/apply/mod.ts";
import { unconfined } from "../../../../shared/cluster/target/mod.ts";

const ENFORCE = "pod-security.kubernetes.io/enforce";
const LEVELS = ["privileged", "baseline", "restricted"];
const BASELINE_CAPABILITY =
  /^(AUDIT_WRITE|CHOWN|DAC_OVERRIDE|FOWNER|FSETID|KILL|MKNOD|NET_BIND_SERVICE|SET(FCAP|GID|PCAP|UID)|SYS_CHROOT)$/;

type Context = ClusterContext & { shown: readonly Unstructured[]; listEdits(): readonly Unstructured[] };

/** Returns the level that a Release of the plan sets for the namespace. */
export function findPlannedLevel({ peers, shown }: Context, name: string): string | undefined {
  const labels = peers.listWith(shown).flatMap(({ release: { spec }, objects = [] }) => [
    objects.find((object) => isNamespace(object, name))?.metadata.labels,
    spec.render.targetNamespace === name ? spec.createNamespace?.labels : undefined,
  ]);
  return labels.map((one) => one?.[ENFORCE]).find(Boolean);
}

export async function readLiveLevel({ target, signal }: Context, name: string): Promise<string | undefined> {
  return (await unlessForbidden(getLive(unconfined(target), NAMESPACES, { name }, signal)))?.metadata.labels?.[ENFORCE];
}

/** Whether the change sets a lower level, or edits the namespace and sets none. */
export function lowersLevel(ctx: Context, name: string, level: string): boolean {
  const planned = findPlannedLevel(ctx, name);
  return planned
    ? LEVELS.indexOf(planned) < LEVELS.indexOf(level)
    : ctx.listEdits().some((object) => isNamespace(object, name));
}

function isNamespace({ kind, metadata }: Unstructured, name: string): boolean {
  return kind === "Namespace" && metadata.name === name;
}

/** Returns the fields of a Pod's spec that the level forbids or requires. */
export function listViolations(level: string | undefined, spec: unknown): string[] {
  if (level !== "baseline" && level !== "restricted") return [];
  const violations = new Set(["hostNetwork", "hostPID", "hostIPC"].filter((field) => getField(spec, field) === true));
  if (getItems(spec, "volumes").some(({ hostPath }) => hostPath)) violations.add("hostPath");
  const restrictsUser = level === "restricted" && getField(spec, "hostUsers") !== false;
  const restrictsLinux = level === "restricted" && getField(spec, "os", "name") !== "windows";
  for (const container of [...getItems(spec, "containers"), ...getItems(spec, "initContainers")]) {
    const read = (...path: string[]): unknown =>
      getField(container, "securityContext", ...path) ?? getField(spec, "securityContext", ...path);
    const list = (field: string): string[] => [read("capabilities", field) ?? []].flat().map(String);
    const seccomp = read("seccompProfile", "type");
    const rules = {
      hostPort: getItems(container, "ports").some(({ hostPort }) => hostPort),
      privileged: read("privileged") === true,
      "capabilities.add": list("add").some((name) =>
        restrictsLinux ? name !== "NET_BIND_SERVICE" : !BASELINE_CAPABILITY.test(name)
      ),
      "capabilities.drop": restrictsLinux && !list("drop").includes("ALL"),
      allowPrivilegeEscalation: restrictsLinux && read("allowPrivilegeEscalation") !== false,
      seccompProfile: seccomp ? seccomp === "Unconfined" : restrictsLinux,
      runAsNonRoot: restrictsUser && read("runAsNonRoot") !== true,
      runAsUser: restrictsUser && read("runAsUser") === 0,
    };
    for (const [field, isViolated] of Object.entries(rules)) if (isViolated) violations.add(field);
  }
  return [...violations];
}
