/** What Notifications and checks share when they call a URL from a Secret. @module */
import { HostAllowlist, NetworkTimeoutError, ProxyError } from "../../shared/base/net/mod.ts";
import { DEFAULT_NOTIFICATION_HOSTS, type RoleOptions } from "../../shared/role/mod.ts";

export function getAllowedHosts({ notificationHosts }: Pick<RoleOptions, "notificationHosts">): HostAllowlist {
  return notificationHosts ?? new HostAllowlist(DEFAULT_NOTIFICATION_HOSTS);
}

/** Error messages can contain the host, so only their code or their class is reported. */
export function describeRequestError(error: unknown): string {
  const { code } = error as { code?: unknown };
  if (error instanceof ProxyError) return "the proxy refused the connection or is unreachable";
  if (typeof code === "string" && /^[A-Z_]+$/.test(code)) return code;
  return error instanceof NetworkTimeoutError ? "the request timed out" : "the connection failed";
}
