import { connectionFailure, getHostLimit, UnplannedFetch } from "../../../common/remote/mod.ts";
import { printable, type SourceFailure } from "../../common/mod.ts";
import { toApiHost } from "../../registry/mod.ts";

/** A denial by the host limit is certain without a connection, so it takes precedence. */
export function newAddressFailure(url: string): SourceFailure {
  try {
    getHostLimit()?.checkUrl(url.replace(/(?<=^oci:\/\/)[^/]+/, toApiHost));
  } catch (error) {
    return connectionFailure(error, printable(url));
  }
  const message = `A plan does not contact ${printable(url)}, because the address is not in use yet`;
  return new UnplannedFetch("HostNotAllowed", message);
}
