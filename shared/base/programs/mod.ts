/** Runs credential plugins, and decides which of them a Secret may use. @module */
export { PluginAllowlist } from "./allowlist.ts";
export { MAX_CONCURRENT_PLUGINS, MissingProgramError, type Program, ProgramError, runProgram } from "./run_program.ts";
