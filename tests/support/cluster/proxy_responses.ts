/** Responses that a proxy in front of an API server sends instead of forwarding a request. @module */
import { failure } from "../../../shared/kube/client/mod.ts";

export interface ProxyResponse {
  status: number;
  headers: Record<string, string>;
  body: string;
}

function page(status: number, type: string, body: string, headers: Record<string, string> = {}): ProxyResponse {
  return { status, headers: { "content-type": type, ...headers }, body };
}

export function json(status: number, body: unknown, headers?: Record<string, string>): ProxyResponse {
  return page(status, "application/json", JSON.stringify(body), headers);
}

export function status(...args: Parameters<typeof failure>): ProxyResponse {
  return json(args[0], failure(...args).status);
}

const GATEWAY_CLUSTER = { name: "c-1", group: "management.cattle.io", kind: "clusters" };
const GATEWAY_NOT_FOUND = status(404, "NotFound", 'clusters.management.cattle.io "c-1" not found', GATEWAY_CLUSTER);

export const PROXY_RESPONSES = {
  "Go's 404 page": page(404, "text/plain; charset=utf-8", "404 page not found\n"),
  "a 404 in HTML": page(404, "text/html", "<html><h1>404 Not Found</h1></html>"),
  "a 404 in JSON": json(404, { type: "error", status: "404", message: "no such cluster" }),
  "an empty 404": { status: 404, headers: {}, body: "" },
  "a 404 Status without a name": status(404, "NotFound", "the server could not find the requested resource", {}),
  "a 404 Status about a gateway's Cluster": GATEWAY_NOT_FOUND,
  "a 404 Status from the API server of a gateway": { ...GATEWAY_NOT_FOUND, headers: { "audit-id": "1" } },
  "a 404 Status about a proxied Service": status(404, "NotFound", 'services "api" not found', {
    name: "api",
    kind: "services",
  }),
  "a login page": page(200, "text/html", "<html>Sign in</html>"),
  "a 200 in JSON": json(200, { login: "https://sso.example.test" }),
  "an empty 200": { status: 200, headers: {}, body: "" },
  "an empty 204": { status: 204, headers: {}, body: "" },
  "a redirect": page(302, "text/html", "Found", { location: "https://sso.example.test" }),
  "a 403 page": page(403, "text/html", "<html>Access denied</html>"),
  "a 403 Status about a gateway's Cluster": status(
    403,
    "Forbidden",
    'clusters.management.cattle.io "c-1" is forbidden: User "u-1" cannot get resource "clusters" in API group ' +
      '"management.cattle.io" at the cluster scope',
    GATEWAY_CLUSTER,
  ),
  "a 405 page": page(405, "text/html", "<html>Not allowed</html>"),
  "a 409 page": page(409, "text/plain", "Conflict"),
  "a 410 page": page(410, "text/plain", "Gone"),
  "a 500 page": page(500, "text/plain", "Internal Server Error"),
  "a 502 page": page(502, "text/plain", "Bad Gateway"),
  "a 502 Status": status(502, "", "bad gateway"),
  "a 503 page": page(503, "text/plain", "no available server\n"),
} satisfies Record<string, ProxyResponse>;

export const PROXY_UNAUTHORIZED: ProxyResponse = page(401, "text/plain", "401 Unauthorized\n");
