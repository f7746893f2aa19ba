/** Reads the API server's audit log to find out which tool has written each application's ConfigMap. @module */
import { join } from "node:path";
import { NAMESPACE } from "./tool.ts";

export const AUDIT_RULES = [{
  level: "RequestResponse",
  verbs: ["create", "update", "patch", "delete"],
  namespaces: [NAMESPACE],
  resources: [{ group: "", resources: ["configmaps"] }],
}];

export interface Write {
  isByConvoy: boolean;
  /** The version of the application that was written, or NaN for a deletion. */
  version: number;
}

export class AuditLog implements Disposable {
  readonly #file: Deno.FsFile;
  readonly #writes = new Map<string, Write[]>();
  #rest = "";

  constructor(dir: string) {
    this.#file = Deno.openSync(join(dir, "audit.jsonl"));
  }

  /** Returns the successful writes of an application so far, without dry runs. */
  list(name: string): readonly Write[] {
    const buffer = new Uint8Array(1 << 16);
    for (let size; (size = this.#file.readSync(buffer));) {
      const lines = (this.#rest + new TextDecoder().decode(buffer.subarray(0, size))).split("\n");
      this.#rest = lines.pop()!;
      for (const line of lines) {
        const { objectRef, requestURI, responseStatus, responseObject, userAgent } = JSON.parse(line);
        if (requestURI.includes("dryRun") || responseStatus.code >= 300) continue;
        const write = { isByConvoy: /convoy/i.test(userAgent), version: Number(responseObject?.data?.version) };
        this.#writes.getOrInsert(objectRef.name, []).push(write);
      }
    }
    return [...this.#writes.get(name) ?? []];
  }

  [Symbol.dispose](): void {
    this.#file.close();
  }
}
