/** Suggests and formats the commands to run for a condition. @module */
import {
  activeRender,
  getClusterRef,
  getSourceRef,
  type Release,
  RELEASE_SET,
  SET_ROLLOUT,
} from "../../shared/api/mod.ts";
import {
  awaitsFirstPush,
  describeTakeover,
  describeUnpause,
  getSwitchCommands,
  isMissingPath,
  isRolledBack,
  needsSync,
  type NextStep,
  parsePodDeletions,
  parseStepRevision,
  type ShownCondition,
} from "../../shared/api/state/mod.ts";
import { hasContainerLog } from "../../shared/cluster/health/mod.ts";
import { HOOKS_ANNOTATION } from "../../shared/release/diff/mod.ts";
import { formatRows } from "../common/output.ts";

/** Returns the `-n` flag, with a leading space, that a command needs for an object in this namespace. */
export type NamespaceFlag = (namespace: string) => string;

/** Returns the command, and its purpose on a row below, because an interactive zsh would pass a comment as arguments. */
export function listStepRows({ command, purpose }: NextStep, prefix: string): string[][] {
  return [[prefix + command], [" ".repeat(prefix.length + 4) + purpose]];
}

/** Returns the section `Next:` of a report, or "" if there are no steps. */
export function formatNextSteps(steps: readonly NextStep[]): string {
  return steps.length > 0 ? formatRows([["Next:"], ...steps.flatMap((step) => listStepRows(step, "  "))]) : "";
}

export function suggestNextSteps(release: Release, condition: ShownCondition, flag: NamespaceFlag): NextStep[] {
  const { name, namespace = "" } = release.metadata;
  const cluster = getClusterRef(release);
  const source = getSourceRef(release);
  const step = (verb: string, purpose: string, flags = ""): NextStep => ({
    command: `convoy ${verb} ${name}${flags}${flag(namespace)}`,
    purpose,
  });
  // Under manual sync, a sync that names no Render would also approve whatever is newest.
  const isManual = needsSync(release);
  const next = release.status?.next;
  const sync = (
    purpose: string,
    flags = "",
    render: { renderRef: string } | undefined = activeRender(release.status),
  ) => step("sync", purpose, `${isManual && render ? ` --revision ${render.renderRef}` : ""}${flags}`);
  const show = (kind: string, key: { namespace: string; name: string }): NextStep => ({
    command: `convoy get ${kind.toLowerCase()} ${key.name} -o yaml${flag(key.namespace)}`,
    purpose: `show the ${kind}`,
  });
  // An observing Release has no rollout to wait for or to undo.
  const isUnhealthy = release.spec.observeOnly && condition.type === "Healthy";
  if (isUnhealthy && ["Progressing", "Degraded"].includes(condition.reason)) {
    return [step("tree", "show each object and its Pods")];
  }
  switch (condition.reason) {
    case "Stale":
    case "Outdated":
    case "Pending":
      return [{ command: "convoy check", purpose: "if this persists, check that all roles are running" }];
    case "HookFailed":
      return [
        step("logs", "read the hook's log"),
        ...suggestSkippingHooks(release, flag),
        sync("run the hook again"),
        ...suggestRollback(release, flag),
      ];
    case "NoDeployer": {
      const commands = getSwitchCommands(release);
      return [
        { command: commands.continue + flag(namespace), purpose: "continue the switch" },
        { command: commands.undo + flag(namespace), purpose: "undo the switch" },
      ];
    }
    case "ManifestRejected":
      return [step("render", "show the manifests")];
    case "Drifted":
      if (release.status?.observedSince) return [step("diff", "show what a takeover would change")];
      return [step("diff", "show the changes", isManual && next ? " --revision live" : ""), sync("undo them")];
    case "ObserveOnly": {
      const { command, purpose } = describeTakeover(name);
      return [step("diff", "show what a takeover would change"), { command: command + flag(namespace), purpose }];
    }
    case "WaitingForSync":
      if (isRolledBack(release)) {
        return [
          step("diff", "show the pending changes"),
          step(
            "unpin",
            "deploy the changes, but only if they fix the cause of the rollback",
            ` --revision ${next!.renderRef}`,
          ),
        ];
      }
      return [step("diff", "show the pending changes"), ...(next ? [sync("deploy them", "", next)] : [])];
    case "Frozen":
      return [
        ...next ? [step("diff", "show the pending changes", " --revision next")] : [],
        ...next
          ? [step("sync", "deploy them as a hotfix", ` --revision ${next.renderRef} --override-freeze REASON`)]
          : [],
        {
          command: `convoy unpause cluster/${cluster.name} --freeze${flag(cluster.namespace)}`,
          purpose: "end the freeze early",
        },
      ];
    case "SourceFailed":
      if (awaitsFirstPush(release)) {
        return [sync("fetch again after you have pushed the Release's directory", " --wait")];
      }
      if (isMissingPath(condition.message)) {
        const set = release.metadata.labels?.[RELEASE_SET];
        const field = `source.${release.spec.source.git ? "git" : "oci"}.path`;
        return [
          {
            command: `kubectl edit ${set ? `releaseset ${set}` : `release ${name}`}${flag(namespace)}`,
            purpose: set ? `correct ${field} in the template` : `correct spec.${field}`,
          },
          sync("or push the missing directory to the source, and fetch again", " --wait"),
        ];
      }
      return [show(source.resource.kind, source), sync("fetch again after the fix", " --wait")];
    case "RenderFailed":
    case "EmptyRender":
      // The cause names the file, which is not among those that the Release renders.
      if (release.spec.convertedFrom?.error !== undefined) return [];
      return [step("diff", "try a fix in a local checkout", " -f DIR")];
    case "ApplyFailed":
    case "OwnershipConflict":
      return [step("events", "show what was attempted"), sync("apply again after the fix", " --wait")];
    case "PruneBlocked":
      return [
        step("diff", "show what would be deleted", " --from previous"),
        step("sync", "confirm the deletion, which can include data", " --confirm-prune"),
      ];
    case "RestoreBlocked": {
      const set = release.metadata.labels?.[RELEASE_SET];
      const diff = step("diff", "show how the cluster differs from the backup");
      if (!set) return [diff];
      return [
        { command: `convoy status releaseset/${set}${flag(namespace)}`, purpose: "show what its step waits for" },
        diff,
      ];
    }
    case "ClusterNotFound":
      return [{
        command: `convoy cluster add CONTEXT --name ${cluster.name}${flag(cluster.namespace)}`,
        purpose: "register the cluster",
      }];
    case "ClusterUnreachable":
      return [show("Cluster", cluster)];
    case "Suspended":
      return release.spec.suspend ? [step("unpause", describeUnpause(release))] : [show("Cluster", cluster)];
    case "WaitingForResume":
      return release.spec.desiredState === "Suspended"
        ? [step("resume", "start the workloads")]
        : [step("wait", "wait for the result")];
    case "Stopped":
      return [step("resume", "start the workloads")];
    case "Retired":
      return [step("resume", "install it again")];
    case "RollingBack":
    case "RolledBack":
      return [step("diff", "show the change that failed", " --revision next"), sync("try it again", " --wait", next)];
    case "RollbackFailed":
      return [
        step("tree", "show each object and its Pods"),
        step("history", "find a revision to pin"),
        ...suggestSkippingHooks(release, flag),
      ];
    case "WaitingForPromotion": {
      if (!release.metadata.labels?.[RELEASE_SET]) return [];
      const command = `convoy status releaseset/${release.metadata.labels?.[RELEASE_SET]}${flag(namespace)}`;
      return [{ command, purpose: "show the gate that holds it" }];
    }
    case "DependencyCycle":
    case "WaitingForDependency":
    case "WaitingForClusterWave":
      return [{ command: `convoy status${flag(namespace)}`, purpose: "show the Releases that it waits for" }];
    case "Progressing":
    case "Degraded":
    case "Failed":
    case "TimedOut": {
      return [
        hasContainerLog(condition.message) && !release.spec.hub
          ? step("logs", "read the failing containers' logs")
          : step("tree", "show each object and its Pods"),
        ...condition.status === "False" ? suggestRollback(release, flag) : [],
        ...(condition.status === "Unknown" ? [step("wait", "wait for the result")] : []),
      ];
    }
    default:
      return [step("events", "show what was attempted")];
  }
}

/** Lists what a message asks a user to do on a cluster, because Kubernetes does not do it by itself. */
export function suggestManualSteps(message: string, cluster: string): NextStep[] {
  return parsePodDeletions(message).map((command) => ({
    command,
    purpose: `on cluster ${cluster}, replace the Pod that has the old template`,
  }));
}

function suggestRollback({ metadata, spec, status: { history = [] } = {} }: Release, flag: NamespaceFlag): NextStep[] {
  const last = history.at(-1);
  // Another rollback would go back one more revision, and downgrade the objects that are healthy.
  if (
    last?.action === "Rollback" || last?.restores || spec.pin?.renderRef !== undefined || last?.result === "Succeeded"
  ) return [];
  if (!history.some(({ result, renderRef }) => result === "Succeeded" && renderRef !== last?.renderRef)) return [];
  const set = metadata.labels?.[RELEASE_SET];
  const step = parseStepRevision(metadata.annotations?.[SET_ROLLOUT])?.step;
  const target = set && step ? `releaseset/${set} --step ${step}` : metadata.name;
  return [{
    command: `convoy rollback ${target}${flag(metadata.namespace!)}`,
    purpose: "return to the last successful rollout",
  }];
}

/** A `pre-rollback` hook can need the workload that the rollback is meant to repair. */
function suggestSkippingHooks(
  { metadata: { name, namespace = "" }, status }: Release,
  flag: NamespaceFlag,
): NextStep[] {
  const last = status?.history?.at(-1);
  if (last?.action !== "Rollback" || last.result !== "HookFailed") return [];
  const command = `kubectl annotate release ${name} ${HOOKS_ANNOTATION}=Disabled${flag(namespace)}`;
  return [{ command, purpose: "roll back without hooks; remove the annotation afterward" }];
}
