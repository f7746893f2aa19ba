import assert from "node:assert/strict";
import { withTempDir } from "../../../tests/support/apiserver/server.ts";
import { runCommandLine } from "../../program.ts";

/** Serves the ConfigMap `web`, which is deleted at revision 11. Watches end after replaying their events. */
function respond(request: Request, revision: number): Response {
  const { pathname, searchParams } = new URL(request.url);
  if (pathname === "/apis") return Response.json({ groups: [] });
  if (pathname === "/api/v1") {
    const resources = [{ name: "configmaps", kind: "ConfigMap", namespaced: true, verbs: ["list"] }];
    return Response.json({ groupVersion: "v1", resources });
  }
  const metadata = { name: "web", namespace: "default", resourceVersion: "1" };
  const object = { apiVersion: "v1", kind: "ConfigMap", metadata };
  if (searchParams.has("watch")) {
    const start = Number(searchParams.get("resourceVersion"));
    // The object's own resourceVersion has been compacted.
    if (start < 10) return new Response("too old resource version", { status: 410 });
    return new Response(start < 11 ? `${JSON.stringify({ type: "DELETED", object })}\n` : "\n", {
      headers: { "content-type": "application/json" },
    });
  }
  const body = pathname.endsWith("/web") ? object : { metadata: { resourceVersion: `${revision}` }, items: [object] };
  const table = {
    kind: "Table",
    metadata: body.metadata,
    columnDefinitions: [{ name: "Name" }],
    rows: [{ cells: ["web"] }],
  };
  return Response.json(request.headers.get("accept")?.includes("as=Table") ? table : body);
}

const EXPECTED = { table: ["NAME\nweb", "default/web deleted"], name: ["configmaps/web", "configmaps/web"] };

for (const target of ["configmaps", "configmaps web"]) {
  for (const [format, expected] of Object.entries(EXPECTED)) {
    const command = `get ${target} --watch -o ${format}`;
    Deno.test(`convoy ${command} reports a change made right after its initial output`, () =>
      withTempDir(async (dir) => {
        const lines: string[] = [];
        const print = (text: string) => void lines.push(text);
        await using server = Deno.serve(
          { hostname: "127.0.0.1", port: 0, onListen() {} },
          (request) => respond(request, lines.length === 0 ? 10 : 11),
        );
        const kubeconfig = {
          "current-context": "test",
          contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
          clusters: [{ name: "test", cluster: { server: `http://127.0.0.1:${server.addr.port}` } }],
          users: [{ name: "test", user: {} }],
        };
        await Deno.writeTextFile(`${dir}/kubeconfig`, JSON.stringify(kubeconfig));
        const io = { print, printError: print, version: { convoy: "", deno: "", platform: "" } };
        const code = await runCommandLine([...command.split(" "), "--kubeconfig", `${dir}/kubeconfig`], io);
        assert.deepEqual({ code, lines }, { code: 0, lines: expected });
      }));
  }
}
