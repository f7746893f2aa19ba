/** Fetches what the files of a source reference: chart dependencies, and the remotes of kustomizations. @module */
export { withDependencies } from "./dependency_loop.ts";
export { toDependency } from "./dependency_cache.ts";
export { readOwnSecret, type RemoteDeps } from "./fetch_remote.ts";
export { createRemoteDeps } from "./remote_deps.ts";
export { findOrigin, type NamespaceSources } from "./origin.ts";
