/** Restricts git to public HTTPS servers, for a URL that no GitRepository permits. @module */
import { SourceFailure } from "../common/mod.ts";
import { HttpClient } from "../registry/mod.ts";
import { type Address, parseAddress } from "./address.ts";

const REFS_PATH = "/info/refs";

/**
 * Follows the server's redirects, for example those of a renamed repository, and checks each host. Git cannot check
 * them, so it must use the result without following redirects.
 * @throws SourceFailure (HostNotAllowed, or a connection failure)
 */
export async function resolvePublicAddress(
  address: Address,
  signal: AbortSignal,
  http: Pick<HttpClient, "send" | "close"> = new HttpClient("", {}, { publicOnly: true }),
): Promise<Address> {
  try {
    if (address.protocol !== "https") throw new SourceFailure("HostNotAllowed", "");
    const url = new URL(`${address.url.replace(/\/$/, "")}${REFS_PATH}?service=git-upload-pack`);
    const response = await http.send(url, { headers: { "git-protocol": "version=2" }, signal });
    await response.body?.cancel();
    const { origin, pathname } = new URL(response.url);
    // Git reports any other response, such as a sign-in page.
    if (!pathname.endsWith(REFS_PATH)) return address;
    return parseAddress(origin + pathname.slice(0, -REFS_PATH.length), { allowFile: false }, "the redirect");
  } catch (error) {
    if (!(error instanceof SourceFailure) || error.reason !== "HostNotAllowed") throw error;
    const detail = "it is not a public HTTPS server, or it redirects to a server that is not; " +
      "create a GitRepository with this URL to allow it";
    throw new SourceFailure("HostNotAllowed", `Cannot fetch from ${address.host}: ${detail}`);
  } finally {
    http.close();
  }
}
