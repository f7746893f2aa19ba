/** The test runner's hook for the corpus suite. @module */
import { installPrograms } from "../../support/programs/install.ts";

export function prepare(): Promise<void> {
  return installPrograms("corpus");
}
