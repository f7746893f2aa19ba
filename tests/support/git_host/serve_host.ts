/** A Git host with a private repository, for the tests of `convoy bootstrap`. @module */
import { FakeGitHost } from "./fake_git_host.ts";

export const TOKEN = "dummy-access-token";

/** Serves Git and the API at one address. Only `access.writes` may be posted to. */
export function serveHost(
  type: FakeGitHost["type"],
  gitUrl: string,
  access: { writes: RegExp; level: number },
): FakeGitHost {
  const host = new FakeGitHost(type).listen();
  host.token = TOKEN;
  host.intercept = async (request, respond) => {
    const { method, headers, url } = request;
    const reply = (status: number): Response => Response.json({}, { status });
    if (url.includes(".git/")) {
      if (headers.get("authorization") !== `Basic ${btoa(`x-access-token:${host.token}`)}`) {
        return new Response(null, { status: 401, headers: { "www-authenticate": "Basic" } });
      }
      return await fetch(url.replace(host.origin, gitUrl), { method, headers, body: request.body });
    }
    if (!url.startsWith(host.apiURL)) return reply(404);
    if (url.endsWith("/access_tokens")) return Response.json({ token: host.token }, { status: 201 });
    if (headers.get("authorization") !== `Bearer ${host.token}`) return reply(401);
    // GitLab shows no role that comes from a shared group.
    const roles = { project_access: null, group_access: null };
    if (url.endsWith("apps")) return Response.json({ id: 1, permissions: type === "GitLab" ? roles : { push: true } });
    if (method !== "POST") return await respond();
    if (!access.writes.test(url)) return reply(403);
    const isInvalid = typeof (await request.clone().json()).state === "object";
    if (isInvalid) return reply(type === "GitLab" ? 400 : 422);
    if (access.level < 30) return reply(403);
    return url.endsWith("0".repeat(40)) ? reply(404) : await respond();
  };
  return host;
}
