/** Sets up the fetches of dependencies in a role. @module */
import { join } from "node:path";
import type { RoleContext } from "../../../shared/role/mod.ts";
import { ChartIndexes } from "../charts/mod.ts";
import { GitHubApps } from "../git/mod.ts";
import type { RemoteDeps } from "./fetch_remote.ts";

/** @param folder the name of the work directory, which the caller must clean before the first fetch */
export function createRemoteDeps(ctx: RoleContext, folder: string): RemoteDeps {
  const { client, artifacts, events, clock, logger, options } = ctx;
  return {
    client,
    artifacts,
    events,
    logger,
    workDir: join(options.dataDir, folder),
    // A version range is resolved only once, so always revalidate the index to see the latest versions.
    indexes: new ChartIndexes(clock, 0),
    credentialPlugins: options.credentialPlugins,
    githubApps: new GitHubApps(clock),
    allowFile: options.allowFileProtocol ?? false,
    isRestricted: true,
  };
}
