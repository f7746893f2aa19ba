import { connectionFailure, getHostLimit, UnplannedFetch } from "../../../common/remote/mod.ts";
import { printable, type SourceFailure } from "../../common/mod.ts";
import { toApiHost } from "../../registry/mod.ts";

/**
 * Returns the failure for an address that a plan does not contact because no source uses it yet. If the limit on
 * allowed hosts forbids the address anyway, returns that failure instead.
 */
export function newAddressFailure(url: string): SourceFailure {
  try {
    getHostLimit()?.checkUrl(url.replace(/(?<=^oci:\/\/)[^/]+/, toApiHost));
  } catch (error) {
    return connectionFailure(error, printable(url));
  }
  const message = `A plan does not contact ${printable(url)}, because the address is not in use yet`;
  return new UnplannedFetch("HostNotAllowed", message);
}
