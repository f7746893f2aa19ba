/**
 * Formats and parses the facts that Convoy stores or sends only as text. Other versions of Convoy read and write the same
 * text, so its wording must not change.
 * @module
 */
import type { Staleness } from "./release_state.ts";

/** Returns the API server's warning about a condition whose loop is down or behind. */
export function formatStaleWarning(type: string, cause: string): string {
  return `${type} is stale: ${cause}`;
}

export function parseStaleWarnings(warnings: readonly string[]): Staleness {
  const matches = warnings.map((warning) => /^(\w+) is stale: (.*)/.exec(warning));
  return Object.fromEntries(matches.filter((match) => match !== null).map(([, type, cause]) => [type, cause]));
}

/**
 * Returns one warning for each reason why conditions are stale, such as a stopped observer. If one reason affects
 * several conditions, the warning names only the first.
 */
export function formatStaleness(staleness: Staleness): string[] {
  return [...Map.groupBy(Object.entries(staleness), ([, cause]) => cause)]
    .flatMap(([cause, [first]]) => cause === undefined ? [] : formatStaleWarning(first![0], cause));
}

export function formatMissingPath(path: string, revision: string): string {
  return `Cannot read "${path}" of ${revision}: the path does not exist`;
}

export function isMissingPath(message: string): boolean {
  return /^Cannot read .*: the path does not exist/.test(message);
}

export function formatRepositoryFailure(
  name: string,
  { reason, message }: { reason: string; message: string },
): string {
  return `GitRepository ${name}: ${reason}: ${message}`;
}

/** Reads a failure that a source has reported, from the message of a Release or a ReleaseSet. */
export function parseSourceFailure(
  text: string,
): { kind: string; name: string; reason: string; message: string } | undefined {
  const [, kind, name = "", reason = "", message = ""] =
    /\b(GitRepository|HelmRegistry|OCIRegistry) (\S+): (?:cannot fetch .*?: )?([A-Z]\w+): (.*)/s
      .exec(omitAppliedRevision(text)) ?? [];
  return kind ? { kind, name, reason, message } : undefined;
}

/** Removes the suffix "; revision X remains applied", which differs between Releases that have the same problem. */
export function omitAppliedRevision(message: string): string {
  return message.replace(/; revision \S+ remains applied$/, "");
}

/** Returns the error of a failed connection to a target cluster. */
export function parseConnectionError(message: string): string | undefined {
  return /\bCluster \S+ cannot be reached: (.+)/s.exec(message)?.[1];
}

/**
 * Parses a ReleaseSet's message about waiting for a deployment freeze. Returns the name of the first frozen Cluster.
 */
export function parseFrozenCluster(message: string): string | undefined {
  return /the end of the freeze of ([\w.-]*\w)/.exec(message)?.[1];
}

export function isMissingRef(message: string): boolean {
  return /^GitRepository \S+: RefNotFound: /.test(message);
}

/** Returns the message of a ReleaseSet's step: its verdict, then further notes. */
export function formatStepMessage(...sentences: (string | undefined)[]): string {
  return sentences.filter(Boolean).join(". ");
}

export function parseStepNotes(message = ""): string {
  return message.split(". ").slice(1).join(". ");
}

/** The start of the health message, or of the cause, of an inventory entry. */
export const HEALTH_PREFIXES = {
  Ignored: "not assessed ",
  AwaitingOperator: "waiting up to 10s for the operator to react to the spec change",
  UnknownCause: "cause unknown: ",
} as const;

export function hasHealthPrefix(message: string | undefined, type: keyof typeof HEALTH_PREFIXES): boolean {
  return message?.startsWith(HEALTH_PREFIXES[type]) === true;
}

/** Returns the suffix with which a health message names the rule that decided. */
export function formatRuleSuffix(rule = "built-in"): string {
  return ` (rule: ${rule})`;
}

/** Returns the suffix for a message from `assess`, which itself names every rule except the built-in one. */
export function getRuleSuffix(message: string): string {
  if (hasHealthPrefix(message, "Ignored")) return "";
  const start = message.lastIndexOf("(rule: ");
  return start < 0 ? formatRuleSuffix() : ` ${message.slice(start)}`;
}

/** Ends a message with `suffix`, even if a cause was appended or has replaced the rule's own text. */
export function endWithRule(message: string, suffix = ""): string {
  return (` ${message}`.replace(suffix, "") + suffix).trim();
}

/** Shortens a message for a list of objects, in which the default rule would be repeated for each one. */
export function omitBuiltInRule(message: string): string {
  return message.replace(formatRuleSuffix(), "");
}

/** Describes a Pod that its StatefulSet will not replace. */
export function formatOutdatedPod(name: string, namespace: string): string {
  return `pod ${name} has an outdated template and must be deleted (on the target cluster, run kubectl delete pod ${name} -n ${namespace})`;
}

/** Returns the commands that {@link formatOutdatedPod} has put into a message. */
export function parsePodDeletions(message: string): string[] {
  return Array.from(
    message.matchAll(/on the target cluster, run (kubectl delete pod [\w.-]+ -n [\w-]+)\)/g),
    ([, command]) => command!,
  );
}

/** What a step, a rollout and the health loop each put around a cause, from the outside in. */
const WRAPPERS: readonly (readonly [RegExp, string])[] = [
  [/^Failed on \d+ clusters?: [^;]*; (further updates are paused[^;]*; )?(\w+: )?/, ""],
  [/^Timed out after \w+: /, ""],
  [/^\d+ of \d+ objects? of \S+ not applied: /, ""],
  [
    /^\d+ (of \d+ )?objects?( degraded)?: (\S+ \S+) \((?:Degraded: )?(.*?)\)(; (\S+ \S+ \(|and \d+ more).*)?$/,
    "$3: $4",
  ],
  [/^(\S+ \S+: )\d+ of \d+ [a-z ]+; /, "$1"],
  // Helm reports each template on the way to the one that has failed. The text that `tpl` gets is in no file.
  [/template: .*error calling (?:include|tpl): (?=.*\.(?:ya?ml|tpl|txt):\d)/s, ""],
  [/(template: \S+ ).*error calling (?:include|tpl): /s, "$1"],
];

/** Returns the innermost cause of a failure. A message of another form stays as it is. */
export function parseRootCause(message: string): string {
  return omitRejectedName(WRAPPERS.reduce((text, [wrapper, rest]) => text.replace(wrapper, rest), message));
}

/** Removes the object's name from the start of an API server's rejection, which leaves the field and the reason. */
export function omitRejectedName(message: string): string {
  return message.replace(/(^|failed: )[\w.-]+ "[^"]*" is invalid: /, "$1")
    .replace(/(metadata\.name: )Invalid value: "[^"]*": /g, "$1");
}

/** Removes line and column numbers from an error, because an edit elsewhere in the file moves them. */
export function omitPositions(message: string): string {
  return message.replace(/(\.(?:ya?ml|json|tpl|txt|jsonnet|libsonnet))(:[\d-]+)+|\b(line|column) \d+/g, "$1$3");
}

/** Returns the parent for which a child's `Applied` says that it waits, as NAMESPACE/NAME. */
export function parseAwaitedParent(message: string): string | undefined {
  return /^Waiting for Release (\S+), which manages /.exec(message)?.[1];
}

export const RESTORED_SET_MESSAGE = "Restored from a backup; waiting for the sources to be fetched";

/**
 * Whether a set's `WaitingForSource` message is about a fetch that has no result yet. If the fetch has failed, the
 * message has a colon, followed by the cause.
 */
export function isPendingFetch(message: string): boolean {
  return message === RESTORED_SET_MESSAGE || (message.startsWith("Waiting for ") && !message.includes(": "));
}

/** Parses the message of a set's history entry. Returns the failure reason of the first cluster that failed. */
export function parseStepFailureReason(message: string): string | undefined {
  return /^(?:Failed on|No cluster of the current step) [^;]*; (\w+): /.exec(message)?.[1];
}

/** Returns the name of the first Release that `spec.dependsOn` waits for. */
export function parseAwaitedDependency(message: string): string | undefined {
  return /^spec\.dependsOn waits for ([\w.-]+) \(/.exec(message)?.[1];
}

/** Returns what a set or a step waits for, without the counts and the advice that follow it. */
export function parseVerdict(message: string): string {
  return message.split(/; |\. (?=[A-Z])/)[0]!.replace(/, or run convoy approve --skip .*/, "");
}

/** Returns the ID of the set's revision from the `reason` of a Release's rollout. */
export function parseSetRevision(reason: string | undefined): string | undefined {
  return /^[^:]* revision ([0-9a-f]+)(: |$)/.exec(reason ?? "")?.[1];
}

/** Removes the source revisions from a message, so that those of two commits can be compared. */
export function omitRevisions(message: string): string {
  return message.replace(/\S*sha\d+:[0-9a-f]+/g, "");
}

/** Addresses, times and counts, which differ between clusters that have the same problem. */
const VARIABLE_TEXT = /\w+:\/\/\S+|\b\d+(\.\d+){3}(:\d+)?|\d{4}-\d\d-\d\dT\S+|\b\d+( of |\/)\d+|\b\d+(?= [a-z])/gi;

/**
 * Replaces addresses, times, counts and the given names with `*`, so that objects with the same problem get the same
 * message.
 */
export function maskMessage(message: string, names: readonly (string | undefined)[]): string {
  const mask = (name: string, at: number, text: string): string =>
    /[a-z0-9]/.test(text.charAt(at - 1) + text.charAt(at + name.length)) ? name : "*";
  return names.reduce<string>(
    (text, name) => name ? text.replaceAll(name, mask) : text,
    message.replace(VARIABLE_TEXT, "*"),
  );
}

/** Follows the tool's name in `InSync`, if objects differ from a revision that the tool has applied. */
export const SYNCED_BY_TOOL = "reports this revision as synced";

export function isSyncedByReport(inSync: { message: string } | undefined): boolean {
  return inSync?.message.includes(SYNCED_BY_TOOL) ?? false;
}

/**
 * Removes the prefix `Cannot convert SUBJECT: ` from an error message, which leaves the cause.
 * @param subject the Argo CD or Flux object, such as `HelmRelease media/sonarr in apps/sonarr.yaml`
 */
export function omitConversionSubject(message: string, subject: string): string {
  return message.replace(`Cannot convert ${subject}: `, "");
}

/** Replaces each `Release NAME` in the message with the entry for NAME in `titles`, if there is one. */
export function replaceReleaseNames(message: string, titles: ReadonlyMap<string, string>): string {
  return message.replace(/\bRelease ([\w./-]*\w)/g, (text, name) => titles.get(name) ?? text);
}
