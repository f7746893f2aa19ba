/** The role table. The values and help of `--role` and the start order are derived from it. @module */
import { apiServerRole } from "../../apiserver/mod.ts";
import { simClusterRole } from "../../apiserver/simcluster/mod.ts";
import { clusterRole } from "../../controllers/cluster/mod.ts";
import { notifierRole } from "../../controllers/notifier/mod.ts";
import { createInstallRenderer, previewRollout, releaseRole } from "../../controllers/release/mod.ts";
import { createReleaseSetRole } from "../../controllers/releaseset/mod.ts";
import { gitRepositoryRole } from "../../controllers/sources/gitrepository/mod.ts";
import { helmRegistryRole } from "../../controllers/sources/helmregistry/mod.ts";
import { ociRegistryRole } from "../../controllers/sources/ociregistry/mod.ts";
import { driftRole } from "../../observer/drift/mod.ts";
import { healthRole } from "../../observer/health/mod.ts";
import { createInspectHandler, createInspectRole } from "../../observer/inspect/mod.ts";
import type { Role } from "../../shared/role/mod.ts";
import { UsageError } from "../common/output.ts";
import { wirePlanRole } from "./plan_role.ts";

/** Every role, in start order. To add a role, import it and list it here. */
const ROLES = [
  apiServerRole,
  simClusterRole,
  clusterRole,
  gitRepositoryRole,
  helmRegistryRole,
  ociRegistryRole,
  releaseRole,
  createReleaseSetRole(createInstallRenderer),
  wirePlanRole(),
  notifierRole,
  driftRole,
  healthRole,
  createInspectRole((ctx) => createInspectHandler(ctx, previewRollout)),
] as const;

type AnyRole = typeof ROLES[number];

export function isLoopRole(role: AnyRole): role is Role {
  return "group" in role;
}

const GROUPS = new Map<string, AnyRole[]>([
  ["all", ROLES.filter((role) => isLoopRole(role) || !role.optIn)],
  ...Map.groupBy(ROLES.filter(isLoopRole), (role) => role.group),
]);

const formatNames = (roles: readonly AnyRole[]): string => roles.map((role) => role.name).join(", ");

/** Lists the roles and groups for the help of `--role`. */
export function describeRoles(): string {
  const groups = [...GROUPS].map(([name, roles]) => `${name} (${formatNames(roles)})`);
  return `Roles: ${formatNames(ROLES)}. Groups: ${groups.join(", ")}`;
}

/** Resolves comma-separated role and group names to roles, in start order. @throws UsageError */
export function selectRoles(values: readonly string[]): AnyRole[] {
  const names = values.flatMap((value) => value.split(",")).map((name) => name.trim()).filter(Boolean);
  const usage = `--role takes ${[...GROUPS.keys()].join(", ")}, ${formatNames(ROLES)}`;
  if (names.length === 0) throw new UsageError(`Cannot start without a role: ${usage}`);
  const selected = names.flatMap((name) => {
    const match = GROUPS.get(name) ?? ROLES.find((role) => role.name === name);
    if (!match) throw new UsageError(`Cannot use "${name}": ${usage}`);
    return match;
  });
  return ROLES.filter((role) => selected.includes(role));
}

/** The shardable roles of a group share one shard, so a process must run all required ones or none. @throws UsageError */
export function checkShardable(selected: readonly AnyRole[]): void {
  const sets = [
    ...Map.groupBy(ROLES.filter(isLoopRole).filter((role) => role.shardable), (role) => role.group).values(),
  ];
  const used = sets.filter((set) => set.some((role) => selected.includes(role)));
  const isRequired = (role: Role) => role.shardable !== "optional";
  if (used.length > 0 && used.flat().filter(isRequired).every((role) => selected.includes(role))) return;
  const choices = sets.map((set) => set.filter(isRequired).map(({ name }) => name).join(" and ")).join(", or ");
  throw new UsageError(`Cannot use --sharded with these roles: --role must include both ${choices}`);
}
