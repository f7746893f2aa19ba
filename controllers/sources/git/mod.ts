/** Fetches commits from Git remotes with the `git` program. @module */
export { type Address, parseAddress } from "./address.ts";
export { resolvePublicAddress } from "./public_address.ts";
export type { AuthorizeRemote } from "./repository.ts";
export { CloneCache } from "./clone_cache.ts";
export {
  type FetchContext,
  type FetchResult,
  fetchSource,
  formatLfsPointers,
  type PollMemory,
  type PreviousFetch,
  type Secrets,
} from "./fetch_source.ts";
export { type Change, fetchChange, type FetchedChange } from "./change/fetch_change.ts";
export { newAddressFailure } from "./change/new_address.ts";
export type { SubmoduleCheck } from "./read_files.ts";
export { GitHubApps } from "../../common/git_host/mod.ts";
export { formatRevision, parseRevision } from "./remote_refs.ts";
export type { History, NewCommit } from "./history.ts";
export { BatchReader } from "./tree_reader.ts";
