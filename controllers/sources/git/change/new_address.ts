import { connectionFailure, getHostLimit, UnplannedFetch } from "../../../common/remote/mod.ts";
import { printable, type SourceFailure } from "../../common/mod.ts";
import { toApiHost } from "../../registry/mod.ts";

/**
 * Returns the failure for a URL that a planned change introduces. The message says that a plan does not contact the
 * URL, because no source uses it yet. If the list of allowed hosts also forbids the URL, the message gives that reason.
 */
export function newAddressFailure(url: string): SourceFailure {
  try {
    getHostLimit()?.checkUrl(url.replace(/(?<=^oci:\/\/)[^/]+/, toApiHost));
  } catch (error) {
    return connectionFailure(error, printable(url));
  }
  const message = `A plan does not contact ${printable(url)}, because no existing source uses that address`;
  return new UnplannedFetch("HostNotAllowed", message);
}
