/**
 * Reads a Release's Render (the stored snapshot of its rendered objects), and retries if a new commit has just replaced
 * that Render.
 * @module
 */
import { type Release, RELEASES } from "../../shared/api/mod.ts";
import { sleep } from "../../shared/base/runtime/mod.ts";
import { hasReason } from "../../shared/kube/client/mod.ts";
import type { ApiConnection } from "../common/connect.ts";

const MAX_ATTEMPTS = 5;
/**
 * The base delay between attempts. A retry is needed because the controller deletes a replaced Render just before it
 * writes the name of the new Render to the Release's status.
 */
const RETRY_MS = 300;

/**
 * Returns the result of `read`. If the Render that it reads was deleted, this fetches the Release again and retries.
 */
export async function withNewestRender<T>(
  { client, clock }: ApiConnection,
  release: Release,
  read: (release: Release) => Promise<T>,
): Promise<T> {
  for (let attempt = 1;; attempt++) {
    try {
      return await read(release);
    } catch (error) {
      if (attempt === MAX_ATTEMPTS || !hasReason(error, "NotFound")) throw error;
    }
    await sleep(clock, attempt * RETRY_MS);
    release = await client.get<Release>(RELEASES, release.metadata);
  }
}
