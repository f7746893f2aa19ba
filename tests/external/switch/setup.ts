/** The test runner's hook for the switch suite. @module */
import { installPrograms } from "../../support/programs/install.ts";

export function prepare(): Promise<void> {
  return installPrograms("switch");
}
