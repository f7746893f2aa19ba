import { installPrograms } from "../../support/programs/install.ts";

/** Installs and builds the programs of the suite before its first test. */
export async function prepare(): Promise<void> {
  await installPrograms("ui");
}
