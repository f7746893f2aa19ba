/** Checks the objects of a store in etcd. It does not check etcd's own data files. @module */
import type { EtcdStorageOptions } from "./etcd/mod.ts";
import { createProblemRecorder, type StorageReport, validateStoredObject } from "./sqlite/check.ts";

/**
 * Checks that every object is readable at a single revision. API servers may keep running.
 * @throws StorageUnavailable
 */
export async function checkEtcd(endpoints: readonly string[], options: EtcdStorageOptions): Promise<StorageReport> {
  const { EtcdBulk } = await import("./etcd/bulk.ts");
  const bulk = new EtcdBulk(endpoints, options);
  try {
    const { revision, migration } = await bulk.readState();
    const report: StorageReport = { file: bulk.prefix, ok: true, objects: 0, revision, problems: [], found: 0 };
    const addProblem = createProblemRecorder(report);
    if (migration !== undefined) {
      addProblem("database", "a migration into this store is incomplete: run convoy storage migrate again");
    }
    for await (const page of bulk.rawPages()) {
      for (const { key, read, revision } of page) {
        const reason = validateStoredObject(key, read);
        if (reason === undefined) report.objects++;
        else addProblem("value", `revision ${revision} cannot be read: ${reason}`, key);
      }
    }
    return report;
  } finally {
    bulk.close();
  }
}
