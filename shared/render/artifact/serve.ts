/** The server side of the artifact endpoint. @module */
import { Buffer } from "node:buffer";
import { timingSafeEqual } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { Readable } from "node:stream";
import { BASE_HEADER } from "./remote.ts";
import { sha256 } from "./tree.ts";
import type { DiskArtifactStore } from "./store.ts";

const PATH = /^\/artifacts\/(sha256:[0-9a-f]{64})$/;

export function artifactPath(digest: string): string {
  return `/artifacts/${digest}`;
}

/**
 * Creates a handler that serves `GET /artifacts/<digest>` as tar.gz. The bearer token must be the access key. For
 * other paths, the handler returns false and the caller must respond.
 */
export function createArtifactHandler(
  store: Pick<DiskArtifactStore, "archive" | "archiveChanges">,
  accessKey: () => Promise<string | undefined>,
): (request: IncomingMessage, response: ServerResponse) => Promise<boolean> {
  return async (request, response) => {
    const path = (request.url ?? "").split("?")[0]!;
    if (!path.startsWith("/artifacts/")) return false;
    const respond = (code: number, text: string) => {
      response.writeHead(code, { "content-type": "text/plain" }).end(`${text}\n`);
      return true;
    };
    if (request.method !== "GET") return respond(405, "Only GET is allowed");
    const token = /^Bearer (\S+)$/.exec(request.headers.authorization ?? "")?.[1];
    const key = await accessKey().catch(() => undefined);
    if (!key || !token || !equalInConstantTime(token, key)) return respond(401, "A valid bearer token is required");
    const digest = PATH.exec(path)?.[1];
    if (!digest) return respond(404, "Artifact not found");
    const changes = await store.archiveChanges(digest, String(request.headers[BASE_HEADER] ?? "").split(","));
    const body = changes?.body ?? await store.archive(digest);
    if (!body) return respond(404, "Artifact not found");
    response.writeHead(200, { "content-type": "application/gzip", ...changes && { [BASE_HEADER]: changes.base } });
    await new Promise<void>((resolve) => {
      const stream = Readable.fromWeb(body as never);
      // If a file is missing or corrupt, abort the response so that the client sees a truncated archive.
      stream.on("error", () => response.destroy());
      response.on("close", () => {
        stream.destroy();
        resolve();
      });
      stream.pipe(response);
    });
    return true;
  };
}

function equalInConstantTime(a: string, b: string): boolean {
  return timingSafeEqual(Buffer.from(sha256(a)), Buffer.from(sha256(b)));
}
