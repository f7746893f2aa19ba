/** What Notifications and checks share when they call a URL from a Secret. @module */
import { HostAllowlist, ProxyError } from "../../shared/base/net/mod.ts";
import type { RoleOptions } from "../../shared/role/mod.ts";

/** The public endpoints of Slack, Teams Workflows, GitHub and GitLab. */
export const DEFAULT_NOTIFICATION_HOSTS: readonly string[] = [
  "hooks.slack.com",
  "*.environment.api.powerplatform.com",
  "*.logic.azure.com",
  "api.github.com",
  "gitlab.com",
];

export function getAllowedHosts({ notificationHosts }: Pick<RoleOptions, "notificationHosts">): HostAllowlist {
  return notificationHosts ?? new HostAllowlist(DEFAULT_NOTIFICATION_HOSTS);
}

/** Error messages can contain the host, so only their code or their class is reported. */
export function describeRequestError(error: unknown): string {
  const { code, message = "" } = error as { code?: unknown; message?: string };
  if (error instanceof ProxyError) return "the proxy refused the connection or is unreachable";
  if (typeof code === "string" && /^[A-Z_]+$/.test(code)) return code;
  return /timed out/.test(message) ? "the request timed out" : "the connection failed";
}
