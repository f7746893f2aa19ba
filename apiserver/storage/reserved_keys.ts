/** Keys in which the API server records its own state. @module */

/** This key exists while the store is used in aggregated mode. */
export const AGGREGATED_KEY = "/core/configmaps/convoy-system/convoy-aggregated";
/** These keys record the UID of the host namespace that stored objects belong to. */
export const NAMESPACE_BINDINGS = "/convoy/namespaces/";
/** This key records the version of the API server that started last. */
export const VERSION_KEY = "/convoy/versions/last";
