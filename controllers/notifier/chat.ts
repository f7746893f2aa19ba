/** Builds the payloads for Slack and Microsoft Teams. Both use only elements that render no Markdown. @module */
import type { NotificationMessage } from "../../shared/api/mod.ts";
import { formatCount } from "../../shared/base/format/mod.ts";
import { neutralize, truncate } from "./text.ts";

type Group = NotificationMessage["groups"][number];

/** Slack allows 3,000 characters in a section. Teams allows 28 kB in a message, which has up to nine groups. */
const MAX_GROUP_BYTES = 1_800;

/** The wording for a transition and for its recovery. */
const TITLES: Record<Group["event"], readonly [string, string?]> = {
  Failed: ["failed", "recovered from a failure"],
  Degraded: ["became degraded", "became healthy again"],
  Unreachable: ["became unreachable", "became reachable again"],
  Drifted: ["drifted", "returned to the desired state"],
  Succeeded: ["rolled out"],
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
    ...formatLines(group).map((line) => plain(line)),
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

function formatTitle({ event, recovered, count }: Group): string {
  return `${formatCount(count, "Release")} ${TITLES[event][Number(recovered)]}`;
}

function formatFooter(namespace: string, time: string): string {
  return `Convoy, namespace ${namespace}, ${time}`;
}

/** Returns a line for each Release that fits, and the number of the others. */
function formatLines({ releases, count }: Group): string[] {
  const lines: string[] = [];
  for (const { name, cluster, revision, reason, message } of releases) {
    const at = revision && ` at ${revision.replace(/(sha\d+:[0-9a-f]{12})[0-9a-f]+$/, "$1")}`;
    const line = truncate(neutralize(`${name} on ${cluster}${at}: ${reason}: ${message}`), MAX_GROUP_BYTES);
    const all = [...lines, line].join("\n");
    if (lines.length > 0 && truncate(all, MAX_GROUP_BYTES) !== all) break;
    lines.push(line);
  }
  return count > lines.length ? [...lines, `and ${count - lines.length} more`] : lines;
}
