/** Decides who deploys an application during a migration. Commands, pages and notifications only display the answer. @module */
import type { ReleaseStatus } from "../kinds/release_status.ts";
import type { Release } from "../kinds/types.ts";
import { OWNER_ANNOTATION } from "../metadata_keys.ts";
import { parseCommit } from "../queries/revision.ts";
import { describeCommit } from "./commit_report.ts";
import { DEPLOYER_GROUPS, formatOrigin, TOOL_NAMES } from "./conversion.ts";
import { formatNamespaceFlag } from "./namespace_flag.ts";

/** The reason shown if neither Convoy nor Argo CD or Flux deploys an application, and no `convoy switch` is running. */
export const NO_DEPLOYER = "NoDeployer";

export type Deployer =
  /**
   * Argo CD or Flux deploys the application. This includes an application that is synced manually, one that a user has
   * suspended, and one whose Application, Kustomization or HelmRelease the tool has yet to create.
   */
  | { type: "Tool" }
  | { type: "Convoy" }
  /** `convoy switch` has stopped the Argo CD or Flux object, but the Release still only observes. */
  | {
    type: "Neither";
    /** Whether a `convoy switch` of the object is in progress. */
    isSwitching: boolean;
    /**
     * Whether a user has to continue or undo the switch. False while the switch is in progress. Also false if
     * `convoy switch --finish` has deliberately stopped an object that manages others, such as an app of apps.
     */
    needsAttention: boolean;
  }
  /** The tool's object cannot be read, or has not been read yet. */
  | { type: "Unknown" };

type ToolObject = Pick<NonNullable<ReleaseStatus["toolObject"]>, "state" | "switch">;

/**
 * Returns who deploys the application, based on `spec.observeOnly` and the state of the Argo CD or Flux object.
 * @param object the state of that object, if the caller has a newer one than `status.toolObject`
 */
export function readDeployer(
  { spec: { convertedFrom, observeOnly }, status }: Pick<Release, "spec" | "status">,
  object: ToolObject | undefined = status?.toolObject,
): Deployer {
  const state = object?.state ?? "Unreadable";
  // Without `observeOnly`, Convoy deploys the application. The exception is a Release that was converted from an Argo
  // CD or Flux object that is still running: such a Release applies nothing.
  if (!observeOnly) return { type: convertedFrom && (state === "Active" || state === "Detached") ? "Tool" : "Convoy" };
  // If the Release comes from an ApplicationSet instead of a single Application, Argo CD keeps deploying it, because
  // `convoy switch` never stops an ApplicationSet.
  if (convertedFrom && !DEPLOYER_GROUPS.has(convertedFrom.kind)) return { type: "Tool" };
  if (state === "Unreadable") return { type: "Unknown" };
  // Treat `Detached` like `Stopped`. A detached Flux object still runs, but the Kustomization that applied it no longer
  // updates it. A commit that changes the object's spec is therefore deployed by neither Flux nor Convoy.
  if (state !== "Stopped" && state !== "Detached") return { type: "Tool" };
  return { type: "Neither", isSwitching: object!.switch === "InProgress", needsAttention: !object!.switch };
}

/** Whether the Release is known to replace an Argo CD or Flux object. Reports then say which tool deploys it. */
export function isMigrating({ spec, status }: Pick<Release, "spec" | "status">): boolean {
  return spec.convertedFrom !== undefined || (spec.observeOnly === true && status?.toolObject !== undefined);
}

/** Returns the name of the tool that the Release replaces. */
export function getToolName({ spec, status }: Pick<Release, "spec" | "status">): string {
  const object = status?.toolObject?.object;
  const tool = spec.convertedFrom?.tool ?? (object && (object.startsWith("Application ") ? "ArgoCD" : "Flux"));
  return tool ? TOOL_NAMES[tool] : "another tool";
}

/** Says which tool deploys `subject`, as in `Neither Flux nor Convoy deploys the objects`, without a final period. */
export function formatDeployment({ type }: Deployer, tool: string, subject: string): string {
  if (type === "Unknown") return `It is unknown whether ${tool} deploys ${subject}`;
  return `${type === "Neither" ? `Neither ${tool} nor Convoy` : type === "Tool" ? tool : "Convoy"} deploys ${subject}`;
}

/** Whether neither tool deploys the application, and a user has to continue or undo its switch. */
export function lacksDeployer(release: Pick<Release, "spec" | "status">): boolean {
  const deployer = readDeployer(release);
  return deployer.type === "Neither" && deployer.needsAttention;
}

/** Returns the commands that continue and that undo an unfinished `convoy switch`. The caller must append `-n`. */
export function getSwitchCommands({ metadata, status }: Release): { continue: string; undo: string } {
  const root = status?.toolObject?.parent && metadata.annotations?.[OWNER_ANNOTATION]?.split("/").at(-1);
  return root
    ? { continue: `convoy switch ${root} --finish`, undo: `convoy switch ${root} --back` }
    : { continue: `convoy switch ${metadata.name}`, undo: `convoy switch ${metadata.name} --back` };
}

/** Names who deploys the objects of a Release, for a field of a report. */
export function formatDeployer(release: Release): string {
  const { type } = readDeployer(release);
  return type === "Tool" ? getToolName(release) : type === "Neither" ? "Neither tool" : type;
}

/** Says who deploys the objects of a Release. If a user has to act, the text names the commands. */
export function describeDeployer(release: Release): string {
  const origin = release.spec.convertedFrom;
  const { parent, message = `${origin ? formatOrigin(origin) : "its object"} has not been read yet` } =
    release.status?.toolObject ?? {};
  const deployer = readDeployer(release);
  const text = formatDeployment(deployer, getToolName(release), "the objects");
  if (deployer.type !== "Neither") return deployer.type === "Unknown" ? `${text}, because ${message}` : text;
  if (deployer.isSwitching) return `${text} while their switch is in progress`;
  if (!deployer.needsAttention) return `${text}, because the finish has stopped ${parent}`;
  const commands = getSwitchCommands(release);
  const flag = formatNamespaceFlag(release);
  return `${text}. Continue the switch with "${commands.continue}${flag}", or undo it with "${commands.undo}${flag}"`;
}

/**
 * Explains why a Release with `spec.observeOnly` refuses an action such as a restart or a rollback, and what to do
 * instead. The text continues an error message such as `Cannot restart Release "web": `.
 */
export function explainRefusedAction(release: Release, isRollback: boolean): string {
  const { metadata: { name }, spec: { convertedFrom }, status } = release;
  const cause = describeDeployer(release);
  if (readDeployer(release).type === "Neither") return cause;
  if (!convertedFrom) return "spec.observeOnly is true, so it may not change its cluster; remove that field first";
  const flag = formatNamespaceFlag(release);
  const { revision, commit } = status?.next?.changedBy ?? {};
  const revert = revision
    ? `Revert the commit that last changed them, ${
      describeCommit({ sha: parseCommit(revision) ?? revision, ...commit })
    }`
    : `Revert the change in Git (see "convoy history ${name}${flag}")`;
  const instead = isRollback ? revert : `Make the change in Git or in ${TOOL_NAMES[convertedFrom.tool]}`;
  return `${cause}. ${instead}. To let Convoy deploy them from now on, run "convoy switch ${name}${flag}"`;
}

/**
 * Whether Argo CD or Flux has resumed deploying an application that was switched to Convoy, although no user has undone
 * the switch.
 */
export function hasReturnedToTool(release: Release): boolean {
  const { observeOnly, convertedFrom } = release.spec;
  return readDeployer(release).type === "Tool" && (!observeOnly || convertedFrom?.lapsedSwitch !== undefined);
}

/**
 * Tells the user how to switch an application to Convoy again after Argo CD or Flux has resumed deploying it. The
 * sentence has no final period.
 */
export function describeNewSwitch(release: Release): string {
  return `To switch it again, run "convoy switch ${release.metadata.name}${formatNamespaceFlag(release)}"`;
}

/**
 * Returns a synthetic condition `Deployer=False` if {@link lacksDeployer} is true, so that callers can show this
 * problem like any failed condition.
 */
export function findDeployerFault(
  release: Release,
): { type: string; status: "False"; reason: string; message: string; lastTransitionTime: string } | undefined {
  if (!lacksDeployer(release)) return undefined;
  const lastTransitionTime = release.status!.toolObject!.since;
  return {
    type: "Deployer",
    status: "False",
    reason: NO_DEPLOYER,
    message: describeDeployer(release),
    lastTransitionTime,
  };
}
