import { bundledConvoy } from "../../support/programs/convoy.ts";
import { installPrograms } from "../../support/programs/install.ts";
import { findSkipReason, installClient } from "./python_client.ts";

/** Installs and builds the programs of the suite before its first test. */
export async function prepare(): Promise<void> {
  await installPrograms("clients");
  if (!await findSkipReason()) await installClient();
  await bundledConvoy();
}
