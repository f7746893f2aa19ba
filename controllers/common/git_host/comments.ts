/** Keeps one comment on a pull request. @module */
import * as z from "zod";
import type { GitHostClient } from "./client.ts";

const withId = z.object({ id: z.int().min(1) });
/** Gitea gives deleted and built-in users negative IDs. */
const user = z.object({ id: z.number() });
const viewer = z.object({ data: z.object({ viewer: z.object({ databaseId: z.number() }) }) });

interface Comment {
  /** Number of the pull request. */
  number: number;
  /** The result of the last call, which saves the search. */
  id: number | undefined;
  /** An invisible first line that identifies the comment among those of the token's user. */
  marker: string;
  markdown: string;
  mayCreate: boolean;
}

/** Edits or creates the comment, and returns its ID. Repeating it after a lost response creates no second comment. */
export async function putComment(client: GitHostClient, comment: Comment): Promise<number | undefined> {
  const { number, id, marker, markdown, mayCreate } = comment;
  const isGitLab = client.type === "GitLab";
  const path = `${client.root}/${isGitLab ? `merge_requests/${number}/notes` : `issues/${number}/comments`}`;
  // GitLab runs a line such as "/merge" as the token's user, and not every version recognizes every code fence.
  const body = { body: `${marker}\n\n${markdown.replace(/^\//gm, " /")}` };
  const existing = id ?? await findOwnComment(client, path, marker);
  if (existing === undefined) return mayCreate ? (await client.request("POST", path, withId, body)).id : undefined;
  const response = isGitLab
    ? await client.send("PUT", `${path}/${existing}`, body)
    : await client.send("PATCH", `${client.root}/issues/comments/${existing}`, body);
  // The comment was deleted, or the token now belongs to another user.
  if (id !== undefined && [403, 404].includes(response.status)) {
    return putComment(client, { ...comment, id: undefined });
  }
  return client.parse(response, withId).id;
}

async function findOwnComment(client: GitHostClient, path: string, marker: string): Promise<number | undefined> {
  const schema = withId.extend({ body: z.string().nullish(), user: user.nullish(), author: user.nullish() })
    .transform(({ id, body, user, author }) => body?.startsWith(marker) ? [{ id, author: (user ?? author)?.id }] : []);
  // Read first, so that a token without this permission fails at its first comment and not after a later outage.
  const own = await getOwnUserId(client);
  return (await client.list(path, {}, schema)).flat().find(({ author }) => author === own)?.id;
}

async function getOwnUserId(client: GitHostClient): Promise<number> {
  const response = await client.send("GET", "user");
  if (client.type !== "GitHub" || response.status !== 403) return client.parse(response, user).id;
  // Only GraphQL identifies the token of a GitHub App. It is at /graphql, or at /api/graphql next to /api/v3.
  const { data } = await client.request("POST", "../graphql", viewer, { query: "{ viewer { databaseId } }" });
  return data.viewer.databaseId;
}
