import { bundledConvoy } from "../../support/programs/convoy.ts";
import { installPrograms } from "../../support/programs/install.ts";
import { findSkipReason, installClient } from "./python_client.ts";

/** Installs and builds the programs of the suite before its first test. */
export async function prepare(files: readonly string[]): Promise<void> {
  await installPrograms("clients", files);
  if (!await findSkipReason()) await installClient();
  await bundledConvoy();
}
