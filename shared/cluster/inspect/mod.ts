/**
 * Reads the live objects, events and logs of a Release, for the `inspect` role and for the CLI. `ownership.ts` decides
 * which objects belong to a Release. The results are not masked.
 * @module
 */
export { readEvents } from "./events.ts";
export { listByNamespace } from "./list.ts";
export { openLog, truncateLines } from "./log.ts";
export { toLiveNode } from "./nodes.ts";
export { findOwnedObject, isOwned, listRoots, mayOwnPods, type ReadTarget, type Root } from "./ownership.ts";
export { readTree } from "./tree.ts";
