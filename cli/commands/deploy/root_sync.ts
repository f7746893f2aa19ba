/** Fetches for the Releases of following roots. A commit can change their specs, so their own sources are not enough. @module */
import { getSourceRef, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { ifReadable, ignoreForbidden, keyOf } from "../../../shared/kube/client/mod.ts";
import type { ApiConnection } from "../../common/connect.ts";
import type { Target } from "../../common/targets.ts";
import { findFollowingRoot, waitForConversion } from "../../wait/conversion.ts";
import type { WaitOptions } from "../../wait/poll.ts";
import { requestFetch } from "./set_sync.ts";

/** Each root gets one request. */
export class RootFetcher {
  readonly #fetches = new Map<string, Promise<boolean>>();

  /** @param waiting unset to only request the fetch */
  constructor(private readonly api: ApiConnection, private readonly waiting: WaitOptions | undefined) {}

  /** Returns false if the target is a converted Release, and the user may not fetch for its root. */
  async fetchFor(target: Target): Promise<boolean> {
    const { client } = this.api;
    const release = await ifReadable(client.get<Release>(RELEASES, target));
    const root = release && await ignoreForbidden(findFollowingRoot(client, release));
    return root ? await this.fetch(root) : !release?.spec.convertedFrom;
  }

  /** Returns false if the user may not fetch. @throws Error if the fetch fails */
  fetch(root: Release): Promise<boolean> {
    const { api: { client, clock }, waiting } = this;
    return this.#fetches.getOrInsertComputed(keyOf(root), async () => {
      const requested = await ignoreForbidden(requestFetch(client, getSourceRef(root), clock));
      if (requested && waiting) await waitForConversion(client, root, requested, waiting);
      return requested !== undefined;
    });
  }
}
