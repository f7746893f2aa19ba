/** The servers of the web UI. The browser's code is in app/, and uses only the public API. See docs/reference/ui.md. @module */
export { bundleUi, UI_ASSET } from "./bundle.ts";
export { type UiOptions, withUi } from "./handler.ts";
export { startLoopbackUi } from "./loopback.ts";
export { createNamespaceLister } from "./namespaces.ts";
export type { UiOidcOptions } from "./oidc_relay.ts";
export { isPublicUiPath, restrictToUi } from "./shared_handler.ts";
export { isUiPath } from "./static_files.ts";
