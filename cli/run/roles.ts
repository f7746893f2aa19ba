/** The role table. The values and help of `--role` and the start order are derived from it. @module */
import type { ApiServerRoleOptions } from "../../apiserver/mod.ts";
import type { SimClusterRoleOptions } from "../../apiserver/simcluster/mod.ts";
import type { Role, ServerRole } from "../../shared/role/mod.ts";
import { UsageError } from "../common/output.ts";

type Server = ServerRole<ApiServerRoleOptions & SimClusterRoleOptions>;

/** Repeats the properties of a role, so that a process loads only the code of the roles that it runs. */
export interface RoleEntry extends Partial<Pick<Role, "group" | "shardable">>, Pick<Server, "name" | "optIn"> {
  load(): Promise<Role | Server>;
}

export type LoopEntry = RoleEntry & Pick<Role, "group">;

const group = "controller-manager";

/** Every role, in start order. */
const ROLES: readonly RoleEntry[] = [
  { name: "apiserver", load: async () => (await import("../../apiserver/mod.ts")).apiServerRole },
  {
    name: "simcluster",
    optIn: true,
    load: async () => (await import("../../apiserver/simcluster/mod.ts")).simClusterRole,
  },
  {
    name: "cluster",
    group,
    shardable: true,
    load: async () => (await import("../../controllers/cluster/mod.ts")).clusterRole,
  },
  {
    name: "gitrepository",
    group,
    load: async () => (await import("../../controllers/sources/gitrepository/mod.ts")).gitRepositoryRole,
  },
  {
    name: "helmregistry",
    group,
    load: async () => (await import("../../controllers/sources/helmregistry/mod.ts")).helmRegistryRole,
  },
  {
    name: "ociregistry",
    group,
    load: async () => (await import("../../controllers/sources/ociregistry/mod.ts")).ociRegistryRole,
  },
  {
    name: "release",
    group,
    shardable: true,
    load: async () => (await import("../../controllers/release/mod.ts")).releaseRole,
  },
  {
    name: "releaseset",
    group,
    load: async () => (await import("../../controllers/releaseset/mod.ts")).releaseSetRole,
  },
  { name: "plan", group, load: async () => (await import("../../controllers/plan/mod.ts")).createPlanRole() },
  { name: "notifier", group, load: async () => (await import("../../controllers/notifier/mod.ts")).notifierRole },
  {
    name: "drift",
    group: "observer",
    shardable: true,
    load: async () => (await import("../../observer/drift/mod.ts")).driftRole,
  },
  {
    name: "health",
    group: "observer",
    shardable: true,
    load: async () => (await import("../../observer/health/mod.ts")).healthRole,
  },
  {
    name: "inspect",
    group: "observer",
    shardable: "optional",
    load: async () => (await import("../../observer/inspect/mod.ts")).createInspectRole(),
  },
];

export function isLoopRole(role: RoleEntry): role is LoopEntry {
  return role.group !== undefined;
}

const GROUPS = new Map<string, RoleEntry[]>([
  ["all", ROLES.filter((role) => !role.optIn)],
  ...Map.groupBy(ROLES.filter(isLoopRole), (role) => role.group),
]);

const formatNames = (roles: readonly RoleEntry[]): string => roles.map((role) => role.name).join(", ");

/** Lists the roles and groups for the help of `--role`. */
export function describeRoles(): string {
  const groups = [...GROUPS].map(([name, roles]) => `${name} (${formatNames(roles)})`);
  return `Roles: ${formatNames(ROLES)}. Groups: ${groups.join(", ")}`;
}

/** Resolves comma-separated role and group names to roles, in start order. @throws UsageError */
export function selectRoles(values: readonly string[]): RoleEntry[] {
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
export function checkShardable(selected: readonly RoleEntry[]): void {
  const sets = [
    ...Map.groupBy(ROLES.filter(isLoopRole).filter((role) => role.shardable), (role) => role.group).values(),
  ];
  const used = sets.filter((set) => set.some((role) => selected.includes(role)));
  const isRequired = (role: RoleEntry): boolean => role.shardable !== "optional";
  if (used.length > 0 && used.flat().filter(isRequired).every((role) => selected.includes(role))) return;
  const choices = sets.map((set) => set.filter(isRequired).map(({ name }) => name).join(" and ")).join(", or ");
  throw new UsageError(`Cannot use --sharded with these roles: --role must include both ${choices}`);
}
