/** Builds the payloads for Slack and Microsoft Teams. Free text goes only into elements that render no Markdown. @module */
import type { NotificationMessage } from "../../shared/api/mod.ts";
import { parseRootCause } from "../../shared/api/state/mod.ts";
import { formatCount } from "../../shared/base/format/mod.ts";
import { neutralize, truncate } from "./text.ts";
import { isDeletion } from "./transitions.ts";

type Group = NotificationMessage["groups"][number];

/** Slack allows 3,000 characters in a section. Teams allows 28 kB in a message, which has up to 14 groups. */
const MAX_GROUP_BYTES = 1_800;
const MAX_LINKS = 5;
/** Discord allows 2,000 characters, including a title and a link. */
const MAX_PLAIN_BYTES = 1_400;

/** The wording for a transition and for its recovery. */
const TITLES: Record<Group["event"], readonly [string, string?]> = {
  Failed: ["failed", "recovered from a failure"],
  Degraded: ["became degraded", "became healthy again"],
  Unreachable: ["became unreachable", "became reachable again"],
  Drifted: ["drifted", "returned to the desired state"],
  Succeeded: ["rolled out"],
  ApprovalNeeded: ["awaiting approval"],
};

export function buildSlackPayload(namespace: string, { groups, time }: NotificationMessage): object {
  const plain = (text: string): object => ({ type: "plain_text", text, emoji: false });
  return {
    // The text of push notifications. It contains no free text.
    text: `Convoy, namespace ${namespace}: ${groups.map(formatTitle).join(", ")}`,
    mrkdwn: false,
    unfurl_links: false,
    unfurl_media: false,
    blocks: [
      ...groups.flatMap((group) => [
        { type: "header", text: plain(formatTitle(group)) },
        { type: "section", text: plain(formatLines(group).join("\n")) },
        ...listLinks(group).length > 0
          ? [{
            type: "context",
            elements: listLinks(group).map(({ title, url }) => ({
              type: "mrkdwn",
              text: `<${url}|${title}>`,
              verbatim: true,
            })),
          }]
          : [],
      ]),
      { type: "context", elements: [plain(formatFooter(namespace, time))] },
    ],
  };
}

/** Builds the body for the Workflows trigger "When a Teams webhook request is received". */
export function buildTeamsPayload(namespace: string, { groups, time }: NotificationMessage): object {
  const plain = (text: string, style?: object): object => ({
    type: "RichTextBlock",
    inlines: [{ type: "TextRun", text, ...style }],
  });
  const body = groups.flatMap((group) => [
    plain(formatTitle(group), {
      weight: "Bolder",
      size: "Medium",
      color: group.recovered || group.event === "Succeeded" ? "Good" : "Attention",
    }),
    ...formatLines(group).flatMap((lines) => lines.split("\n")).map((line) => plain(line)),
    ...listLinks(group).length > 0
      ? [{ type: "ActionSet", actions: listLinks(group).map((link) => ({ type: "Action.OpenUrl", ...link })) }]
      : [],
  ]);
  return {
    type: "message",
    attachments: [{
      contentType: "application/vnd.microsoft.card.adaptive",
      contentUrl: null,
      content: {
        $schema: "http://adaptivecards.io/schemas/adaptive-card.json",
        type: "AdaptiveCard",
        version: "1.2",
        body: [...body, plain(formatFooter(namespace, time), { isSubtle: true, size: "Small" })],
        msteams: { width: "Full" },
      },
    }],
  };
}

/** Returns the title and the text for another chat. The text can neither end a Markdown code block nor mention anyone. */
export function formatPlainMessage(groups: readonly Group[]): { title: string; text: string } {
  const text = groups.flatMap((group) => [...groups.length > 1 ? [formatTitle(group)] : [], ...formatLines(group)])
    .join("\n");
  return {
    title: groups.map(formatTitle).join(", "),
    text: truncate(text.replaceAll("`", "'").replace(/@(?=everyone|here|all|channel)/g, "@ "), MAX_PLAIN_BYTES),
  };
}

/** The names of objects have no markup. */
function listLinks({ event, releases }: Group): { title: string; url: string }[] {
  return releases.slice(0, MAX_LINKS).flatMap(({ name, releaseSet = name, url }) =>
    url ? { title: `${event === "ApprovalNeeded" ? "Review" : "Open"} ${releaseSet}`, url } : []
  );
}

function formatTitle({ event, recovered, count, releases }: Group): string {
  return `${formatCount(count, releases.every(({ releaseSet }) => releaseSet) ? "step" : "Release")} ${
    isDeletion({ recovered }, releases[0]) ? `deleted while ${event.toLowerCase()}` : TITLES[event][Number(recovered)]
  }`;
}

function formatFooter(namespace: string, time: string): string {
  return `Convoy, namespace ${namespace}, ${time}`;
}

/** Returns a line for each Release that fits, and the number of the others. */
function formatLines({ releases, count }: Group): string[] {
  const lines: string[] = [];
  for (const { name, cluster, revision, reason, message, releaseSet, versions, commits = [], command } of releases) {
    const at = commits.length > 0 ? "" : revision && ` at ${revision.replace(/(sha\d+:[0-9a-f]{12})[0-9a-f]+$/, "$1")}`;
    const first = releaseSet
      ? `${releaseSet}: ${message}`
      : `${name} on ${cluster}${at}: ${reason}: ${parseRootCause(message)}`;
    const details = [versions, ...commits, command].flatMap((text) => text ? `  ${text}` : []);
    const line = truncate([first, ...details].map(neutralize).join("\n"), MAX_GROUP_BYTES);
    const all = [...lines, line].join("\n");
    if (lines.length > 0 && truncate(all, MAX_GROUP_BYTES) !== all) break;
    lines.push(line);
  }
  return count > lines.length ? [...lines, `and ${count - lines.length} more`] : lines;
}
