/** Serves `backups` and `restores`. Both need the verb `create`, so no read-only role includes them. @module */
import { Buffer } from "node:buffer";
import type { z } from "zod";
import { API_VERSION } from "../../shared/api/mod.ts";
import { failure } from "../../shared/kube/client/mod.ts";
import {
  type ApiHandler,
  authorize,
  type Authorizer,
  badRequest,
  parseRequest,
  type ServerRequest,
} from "../generic/mod.ts";
import {
  AGGREGATED_KEY,
  EncryptionCodec,
  StorageDiskError,
  StorageTooLarge,
  StorageUnavailable,
  StorageUnreadable,
} from "../storage/mod.ts";
import type { BackupStore } from "./record.ts";
import { restoreRequest, runRestoreStep } from "./restore.ts";
import { backupRequest, readBackupPage } from "./snapshot.ts";

const BACKUPS = `/apis/${API_VERSION}/backups`;
const RESTORES = `/apis/${API_VERSION}/restores`;
const ESCALATE = { verb: "escalate", group: "rbac.authorization.k8s.io", resource: "clusterroles" };

/** Adds the two endpoints to `api`. The caller converts their errors to responses. */
export function serveBackups(
  api: ApiHandler,
  options: BackupStore & { codec?: EncryptionCodec | undefined },
  authorizer: Authorizer,
): ApiHandler {
  const run = async ({ path, user, body }: ServerRequest) => {
    const info = parseRequest("POST", path)!;
    await authorize(authorizer, user, info);
    // The store's own codec treats each value that it encodes as rewritten, which would disturb a key rotation.
    const store = { ...options, codec: options.codec && new EncryptionCodec(options.codec.rules) };
    if (path === BACKUPS) return await readBackupPage(store, parseBody(backupRequest, body));
    // A standalone server stores its RBAC objects, so a restore can grant any permission.
    if (!store.aggregated) await authorize(authorizer, user, { ...info, ...ESCALATE });
    const request = parseBody(restoreRequest, body);
    // A running server has already recorded its own mode.
    return await runRestoreStep(store, {
      ...request,
      records: request.records.filter(({ key }) => key !== AGGREGATED_KEY),
    });
  };
  return {
    handle(request) {
      if (request.method !== "POST" || ![BACKUPS, RESTORES].includes(request.path)) return api.handle(request);
      const headers = { "content-type": "application/json", "cache-control": "no-store" };
      return run(request).then(
        (result) => ({ status: 200, headers, body: JSON.stringify(result) }),
        exposeStorageError,
      );
    },
    close: () => api.close(),
  };
}

function parseBody<T>(schema: z.ZodType<T>, body: ServerRequest["body"]): T {
  try {
    return schema.parse(JSON.parse(Buffer.from(body ?? "").toString("utf8")));
  } catch {
    throw badRequest("The request body is invalid. Use a convoy CLI that has the same version as the server");
  }
}

function exposeStorageError(error: Error): never {
  const isSafe = [StorageUnavailable, StorageUnreadable, StorageTooLarge, StorageDiskError].some((t) =>
    error instanceof t
  );
  throw isSafe ? failure(500, "InternalError", error.message) : error;
}
