/** The `ociregistry` role, which fetches OCI artifacts. @module */
export { ociRegistryRole } from "./role.ts";
export { openSession as openOciSession } from "./session.ts";
