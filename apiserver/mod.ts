/** The apiserver role, a standalone API server for Convoy's kinds. @module */
export { apiServerRole, type ApiServerRoleOptions } from "./role.ts";
export { resolveIdentity } from "../shared/role/mod.ts";
export { servedKinds } from "./served_kinds.ts";
export { findRender } from "./convoy/renders/mod.ts";
export type { RunningApiServer, StartApiServerOptions } from "./startup/contract.ts";
export { startApiServer } from "./start.ts";
export { CANNOT_COMPACT, CANNOT_WRITE } from "./middleware/storage_warning.ts";
export type { KeyOptions } from "./startup/credentials.ts";
