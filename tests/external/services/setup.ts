import { bundledConvoy } from "../../support/programs/convoy.ts";
import { installPrograms } from "../../support/programs/install.ts";
import { findEtcdBinary } from "../../support/storage/etcd.ts";

/** Installs and builds the programs of the suite before its first test. */
export async function prepare(): Promise<void> {
  await installPrograms("services");
  await findEtcdBinary("3.4");
  await bundledConvoy();
}
