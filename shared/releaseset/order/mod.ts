/**
 * The Releases of a set stay at their own revision until their step updates them, so their status does not show whether
 * they are up to date. These modules answer that from the set, for the Releases that come after them.
 * @module
 */
export * from "./followed.ts";
export { hasReadInputs } from "./required_revision.ts";
export { type FutureRelease, SetOrder, type SetOrderDeps } from "./set_order.ts";
