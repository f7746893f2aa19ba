/**
 * Re-exports the system clock, so that load_commands.ts can import it on demand. A dynamic import of the whole runtime
 * module would keep all of that module's exports in a bundle.
 * @module
 */
export { systemClock } from "../../shared/base/runtime/mod.ts";
