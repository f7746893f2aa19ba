/** Maps the error output of git and ssh to reasons and messages for the `Ready` condition. @module */
import { redactText } from "../../../shared/base/runtime/mod.ts";
import { type FailureReason, printable, SourceFailure } from "../common/mod.ts";

const connectionInterrupted = (host: string) => `the connection to ${host} was interrupted`;

/** Patterns for git and ssh errors in the C locale, each with its reason and message. The first match wins. */
const ERROR_PATTERNS: readonly [RegExp, FailureReason, (host: string) => string, advice?: string][] = [
  [/^error: cannot run ssh:/m, "FetchFailed", () => "the program ssh is not installed where Convoy runs"],
  [
    // This must precede the other patterns, because they would attribute the proxy's status code to the remote.
    /CONNECT tunnel failed|from proxy after CONNECT|proxy CONNECT|resolve proxy|(unsupported|invalid) proxy|\bSOCKS[45] |returned error: 407/i,
    "HostUnreachable",
    (host) => `the proxy did not connect to ${host}; check its address and credentials, or add the host to NO_PROXY`,
  ],
  [
    /host key verification failed|no .*host key is known|remote host identification has changed/i,
    "HostKeyUnknown",
    (host) => `the host key of ${host} does not match known_hosts in the Secret`,
    "get the key with ssh-keyscan, verify it, and add it to known_hosts",
  ],
  [
    /permission denied \(|could not read (username|password)|authentication failed|terminal prompts disabled|returned error: 40[13]|HTTP 40[13]|access denied|invalid credentials/i,
    "AuthFailed",
    (host) => `authentication to ${host} failed`,
    "set spec.secretRef to a Secret with valid credentials",
  ],
  [
    /couldn't find remote ref|remote ref does not exist|not our ref|unadvertised object|no such remote ref/i,
    "RefNotFound",
    () => "the requested ref was not found in the remote repository",
    "push it or correct spec.ref",
  ],
  [
    /returned error: 429/i,
    "HostUnreachable",
    (host) => `${host} is rate limiting requests (HTTP 429)`,
    "increase spec.interval",
  ],
  [
    /returned error: 5[0-9]{2}/i,
    "HostUnreachable",
    (host) => `${host} returned a server error (HTTP 5xx)`,
    "the fetch will be retried",
  ],
  [
    /unable to update url base from redirection|returned error: 30[0-9]/i,
    "FetchFailed",
    () => "the server redirects to another URL; set spec.url to the final URL (often the .git suffix is missing)",
  ],
  [
    /tls fatal alert|alert (certificate required|handshake failure|bad certificate|unknown ca)/i,
    "AuthFailed",
    (host) => `${host} rejected the TLS connection`,
    "if it requires a client certificate, add tls.crt and tls.key to the Secret",
  ],
  [
    /certificate|self.signed|CAfile|verification failed/i,
    "CertificateInvalid",
    (host) => `the certificate of ${host} is not trusted`,
    "add its CA certificate to the Secret as ca.crt",
  ],
  [
    /could not resolve host|name or service not known|connection (refused|timed out|reset)|failed to connect|no route to host|network is unreachable|couldn't connect|operation timed out|connection closed by/i,
    "HostUnreachable",
    (host) => `${host} cannot be reached`,
    "check the host in spec.url, DNS and the network",
  ],
  [
    /repository .* not found|does not appear to be a git repository|returned error: 404|repository not found|not a git repository|is this a git repository/i,
    "NotFound",
    () => "no repository at spec.url",
    "check the path and that the credentials grant access to it",
  ],
  [
    // This must precede the corruption pattern, because git also reports a truncated response as corrupt.
    /curl (18|28|52|55|56|92)\b/i,
    "HostUnreachable",
    connectionInterrupted,
    "the fetch will be retried",
  ],
  [
    /bad line length|inflate|corrupt|bad (pack|object)|sha1 mismatch|garbage at|did not send all/i,
    "FetchFailed",
    (host) => `${host} sent corrupt data`,
    "the fetch will be retried",
  ],
  [
    /operation too slow|early EOF|unexpected eof|non-properly terminated|ssl_error_syscall|hung up unexpectedly|unexpected disconnect|rpc failed/i,
    "HostUnreachable",
    connectionInterrupted,
    "the fetch will be retried",
  ],
];

/** The errors that a caller handles itself. */
const HANDLED_ERRORS = {
  DiskFull: /^(?!remote:).*(no space left on device|out of diskspace|disk quota exceeded)/im,
  FetchByIdDenied: /unadvertised|not our ref|not allow/,
  ShallowUnsupported: /dumb http transport does not support shallow/,
  NotARepository: /is this a git repository/,
  MergeTreeUnsupported: /^usage: git merge-tree|unknown rev --write-tree/,
  WrongPassphrase: /incorrect passphrase/,
} as const;

export function isGitError(stderr: string, type: keyof typeof HANDLED_ERRORS): boolean {
  return HANDLED_ERRORS[type].test(stderr);
}

/** Describes an HTML response in place of a list of refs. */
export function webPageFailure(reason: FailureReason, host: string): SourceFailure {
  const hint = "set spec.url to the clone URL, and check spec.secretRef and any proxy";
  return new SourceFailure(
    reason,
    `Cannot fetch: ${host} returned a web page, such as a sign-in page, instead of a Git repository; ${hint}`,
  );
}

/**
 * @param retryAfterMs The delay that the last HTTP response requested.
 * @param proxy The proxy that is configured for the remote.
 */
export function classifyGitError(stderr: string, host: string, retryAfterMs?: number, proxy?: URL): SourceFailure {
  // Depending on its version, curl names the proxy in place of the remote, after "via" or after "over proxy".
  const [, direct, via] = /Failed to connect to (\S+)(?: port |:)\d+(?: (?:via|over proxy) (\S+))?/.exec(stderr) ?? [];
  if (proxy && (via ?? direct)?.toLowerCase() === proxy.hostname.replace(/^\[|\]$/g, "")) {
    const hint = `check its address in the proxy variables or http.proxy, or add ${host} to NO_PROXY`;
    return new SourceFailure("HostUnreachable", `Cannot fetch: the proxy ${proxy.host} cannot be reached; ${hint}`);
  }
  // Remove URLs and paths first, because they could match an error pattern.
  const output = stderr.replace(/[a-z]{1,20}:\/\/[^\s']+|'[^'\s/]*\/[^'\s]*'/gi, "''");
  for (const [pattern, reason, formatMessage, advice] of ERROR_PATTERNS) {
    if (pattern.test(output)) {
      return new SourceFailure(reason, `Cannot fetch: ${formatMessage(host)}`, { retryAfterMs, advice });
    }
  }
  const line = stderr.split("\n").map((l) => l.trim()).filter((l) => /^(fatal|error):/.test(l)).at(-1) ?? "";
  return new SourceFailure(
    "FetchFailed",
    `Cannot fetch: git failed${line ? `: ${printable(redactText(line), 300)}` : ""}`,
  );
}

/**
 * Returns the failure's message with `spec.url` replaced by `place`. Use it if the URL does not come from that field.
 * For a submodule, for example, `place` is "its URL in .gitmodules".
 */
export function replaceUrlField({ message }: SourceFailure, place: string): string {
  return message.replaceAll("spec.url", place);
}
