import { bundledConvoy } from "../../support/programs/convoy.ts";
import { installPrograms } from "../../support/programs/install.ts";
import { findEtcdBinary } from "../../support/storage/etcd.ts";

/** Installs and builds the programs of the suite before its first test. */
export async function prepare(files: readonly string[]): Promise<void> {
  await installPrograms("services", files);
  await findEtcdBinary("3.4");
  await bundledConvoy();
}
