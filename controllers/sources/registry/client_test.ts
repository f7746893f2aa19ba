import assert from "node:assert/strict";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import type { ServerResponse } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SourceFailure } from "../common/mod.ts";
import { createTestCa, FakeRegistry, type FakeRegistryOptions, sha256Digest } from "../../../tests/support/base/mod.ts";
import type { Credentials } from "./credentials.ts";
import { parseRegistryAddress, RegistryClient, type RegistryLimits } from "./mod.ts";

// Find an unused port to provoke connection failures.
const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
const closed = (listener.addr as Deno.NetAddr).port;
listener.close();

const never = new AbortController().signal;
const failure = (reason: string, text: RegExp = /./) => (e: unknown) =>
  e instanceof SourceFailure && e.reason === reason && text.test(e.message);

interface TestContext {
  registry: FakeRegistry;
  client: RegistryClient;
  folder: string;
}

function test(
  name: string,
  run: (env: TestContext) => Promise<void>,
  options: FakeRegistryOptions & { credentials?: Credentials; limits?: Partial<RegistryLimits> } = {},
): void {
  Deno.test(name, async () => {
    await using registry = await FakeRegistry.start(options);
    const folder = await mkdtemp(join(tmpdir(), "convoy-registry-"));
    const address = parseRegistryAddress(registry.url, !options.tls);
    const client = new RegistryClient(address, options.credentials ?? options.login ?? {}, options.limits);
    try {
      await run({ registry, client, folder });
    } finally {
      client.close();
      await rm(folder, { recursive: true });
    }
  });
}

/** Stores a blob in the fake registry and returns its descriptor. */
function addBlob(registry: FakeRegistry, text: string) {
  const data = new TextEncoder().encode(text);
  const digest = sha256Digest(data);
  registry.blobs.set(digest, data);
  return { mediaType: "x", digest, size: data.length };
}

test("blobs are downloaded intact, and manifests are fetched by tag and digest", async ({ registry, client, folder }) => {
  const digest = registry.push("team/app", "v1", []);
  assert.equal(await client.resolve("team/app", "v1", never), digest);
  assert.equal((await client.manifest("team/app", "v1", never)).digest, digest);
  assert.equal((await client.manifest("team/app", digest, never)).manifest.kind, "manifest");
  const blob = addBlob(registry, "hello");
  await client.download("team/app", blob, join(folder, "b"), never);
  assert.equal(await Deno.readTextFile(join(folder, "b")), "hello");
  assert.equal(new TextDecoder().decode(await client.readBlob("team/app", blob, 5, never)), "hello");
  await assert.rejects(client.readBlob("team/app", blob, 4, never), failure("TooLarge", /5 bytes, but at most 4/));
  await assert.rejects(client.resolve("team/app", "v2", never), failure("NotFound", /team\/app:v2.*push it/));
});

test("tag listing follows pagination and stops at a page that links to itself", async ({ registry, client }) => {
  const tags = Array.from({ length: 25 }, (_, i) => `v${10 + i}`);
  for (const tag of tags) registry.push("app", tag, []);
  assert.deepEqual(await client.tags("app", never), tags);
  assert.equal(registry.requests.length, 3);
  registry.before = (_, response) => {
    response.writeHead(200, { link: `</v2/app/tags/list?last=a>; rel="next"` }).end('{"tags":["a"]}');
    return true;
  };
  assert.deepEqual(await client.tags("app", never), ["a"]);
  registry.before = (_, response) => !!response.writeHead(200).end('{"tags":null}');
  assert.deepEqual(await client.tags("app", never), []);
}, { pageSize: 10 });

const login = { username: "robot", password: "hunter2" };

for (const auth of ["token", "basic"] as const) {
  test(`${auth} authentication sends credentials only after a challenge`, async ({ registry, client }) => {
    registry.push("app", "v1", []);
    await client.ping(never);
    await client.manifest("app", "v1", never);
    await client.manifest("app", "v1", never);
    const registryRequests = registry.requests.filter((r) => !r.path.startsWith("/token"));
    assert.equal(registryRequests[0]!.authorization, undefined);
    assert.match(registryRequests.at(-1)!.authorization!, auth === "token" ? /^Bearer token-/ : /^Basic /);
    const challenged = registryRequests.filter((r) => r.authorization === undefined);
    assert.equal(challenged.length, 2, "expected one challenge for the registry and one for the repository");
  }, { login, auth });

  test(`failed ${auth} authentication suggests a fix and omits the password`, async ({ registry, client }) => {
    registry.push("app", "v1", []);
    await assert.rejects(client.manifest("app", "v1", never), (error: Error) => {
      assert.match(error.message, /denied access \(HTTP 401\); set spec\.secretRef/);
      assert.doesNotMatch(error.message, /wrong/);
      return failure("AuthFailed")(error);
    });
  }, { login, auth, credentials: { username: "robot", password: "wrong" } });
}

test("a token that expires during a session is renewed", async ({ registry, client }) => {
  registry.push("app", "v1", []);
  await client.manifest("app", "v1", never);
  let challenged = 0;
  registry.before = (request, response) => {
    if (request.url!.startsWith("/token") || challenged > 0) return false;
    challenged++;
    response.writeHead(401, { "www-authenticate": `Bearer realm="${registry.origin}/token",service="fake"` }).end();
    return true;
  };
  await client.manifest("app", "v1", never);
  assert.equal(registry.requests.filter((r) => r.path.startsWith("/token")).length, 2);
}, { login });

test("a redirect to another host drops the Authorization header", async ({ registry, client, folder }) => {
  await using store = await FakeRegistry.start();
  const blob = addBlob(registry, "content");
  store.before = (request, response) => {
    if (request.headers.authorization) response.writeHead(400).end("only one auth mechanism allowed");
    else response.writeHead(200).end("content");
    return true;
  };
  registry.before = (request, response) => {
    if (!request.url!.includes("/blobs/") || !request.headers.authorization) return false;
    response.writeHead(307, { location: `${store.origin}/x?X-Amz-Signature=s3cret` }).end();
    return true;
  };
  await client.download("app", blob, join(folder, "b"), never);
  assert.equal(await Deno.readTextFile(join(folder, "b")), "content");
  assert.deepEqual(store.requests.map((r) => r.authorization), [undefined]);

  // Redirected content is verified, and the URL's signature must not appear in errors.
  store.before = (_, response) => !!response.writeHead(200).end("evil..!");
  await assert.rejects(client.download("app", blob, join(folder, "c"), never), failure("DigestMismatch"));
  store.before = (_, response) => !!response.writeHead(403).end();
  await assert.rejects(client.download("app", blob, join(folder, "c"), never), (error: Error) => {
    assert.doesNotMatch(`${error.message} ${error.cause}`, /s3cret|Signature/);
    return failure("AuthFailed")(error);
  });
  registry.before = (request, response) => {
    if (!request.url!.includes("/blobs/")) return false;
    response.writeHead(307, { location: `http://127.0.0.1:${closed}/x?X-Amz-Signature=s3cret` }).end();
    return true;
  };
  await assert.rejects(client.download("app", blob, join(folder, "c"), never), (error: Error) => {
    assert.doesNotMatch(`${error.message} ${error.cause}`, /s3cret|Signature/);
    return failure("HostUnreachable")(error);
  });
  assert.deepEqual(await readdir(folder), ["b"]);
}, { login });

test("a same-origin redirect keeps the Authorization header", async ({ registry, client, folder }) => {
  const blob = addBlob(registry, "content");
  registry.before = (request, response) => {
    if (!request.url!.includes("/blobs/") || request.url!.endsWith("?moved")) return false;
    response.writeHead(307, { location: `${request.url}?moved` }).end();
    return true;
  };
  await client.download("app", blob, join(folder, "b"), never);
  assert.match(registry.requests.at(-1)!.authorization!, /^Bearer/);
}, { login });

const authority = await createTestCa();
const tls = await authority.server("127.0.0.1");

test(
  "a redirect from HTTPS to HTTP drops credentials and is followed only for content with a known digest",
  async (env) => {
    const { registry, client, folder } = env;
    await using store = await FakeRegistry.start();
    const blob = addBlob(registry, "content");
    store.before = (_, response) => !!response.writeHead(200).end("content");
    registry.before = (request, response) => {
      if (!/\/(blobs|manifests)\//.test(request.url!) || !request.headers.authorization) return false;
      response.writeHead(307, { location: `${store.origin}/x` }).end();
      return true;
    };
    await client.download("app", blob, join(folder, "b"), never);
    assert.deepEqual(store.requests.map((r) => r.authorization), [undefined]);
    await assert.rejects(client.manifest("app", "v1", never), failure("FetchFailed", /redirects from https to http/));
    assert.equal(store.requests.length, 1);
  },
  { tls, login, credentials: { ...login, ca: authority.ca } },
);

test("an unknown CA is reported with a suggested fix", async ({ client }) => {
  await assert.rejects(client.ping(never), failure("CertificateInvalid", /as ca\.crt/));
}, { tls });

test("the client certificate is presented to the registry", async ({ client }) => {
  await client.ping(never);
}, { tls: { ...tls, ca: authority.ca }, credentials: { ca: authority.ca, client: await authority.client("convoy") } });

/** Faulty blob responses, each with a description and the expected failure reason. */
const FAULTY_RESPONSES: [string, string, (response: ServerResponse) => void][] = [
  ["other bytes of the same length", "DigestMismatch", (r) => r.writeHead(200).end("CONTENT")],
  ["too few bytes", "DigestMismatch", (r) => r.writeHead(200).end("cont")],
  ["too many bytes", "DigestMismatch", (r) => r.writeHead(200).end("content and more")],
  ["an endless body", "DigestMismatch", (r) => {
    r.writeHead(200);
    const more = () => {
      while (!r.destroyed && r.write("content".repeat(10_000)));
      if (!r.destroyed) r.once("drain", more);
    };
    more();
  }],
  ["an interrupted connection", "HostUnreachable", (r) => {
    r.writeHead(200, { "content-length": 7 });
    r.write("con", () => r.destroy());
  }],
  ["a server error", "HostUnreachable", (r) => r.writeHead(503).end()],
];

for (const [description, reason, respond] of FAULTY_RESPONSES) {
  test(`the blob is discarded after ${description}`, async ({ registry, client, folder }) => {
    const blob = addBlob(registry, "content");
    registry.before = (_, response) => {
      respond(response);
      return true;
    };
    await assert.rejects(client.download("app", blob, join(folder, "b"), never), failure(reason));
    assert.deepEqual(await readdir(folder), []);
  });
}

test("aborting the signal cancels a stalled download", async ({ registry, client, folder }) => {
  const blob = addBlob(registry, "content");
  const stop = new AbortController();
  registry.before = (_, response) => {
    response.writeHead(200);
    response.write("con", () => stop.abort(new DOMException("Timed out", "TimeoutError")));
    return true;
  };
  await assert.rejects(client.download("app", blob, join(folder, "b"), stop.signal), { name: "TimeoutError" });
  assert.deepEqual(await readdir(folder), []);
});

test("mismatched, oversized and malformed manifests are rejected", async ({ registry, client }) => {
  const digest = registry.push("app", "v1", []);
  registry.before = (_, response) => !!response.writeHead(200).end('{"layers":[]}');
  await assert.rejects(client.manifest("app", digest, never), failure("DigestMismatch"));
  registry.before = (_, response) =>
    !!response.writeHead(200, { "docker-content-digest": digest }).end('{"layers":[]}');
  await assert.rejects(client.manifest("app", "v1", never), failure("DigestMismatch"));
  registry.before = (_, response) => !!response.writeHead(200).end(" ".repeat(2000));
  await assert.rejects(client.manifest("app", "v1", never), failure("TooLarge"));
  registry.before = (_, response) => !!response.writeHead(200).end("<html>");
  await assert.rejects(client.manifest("app", "v1", never), failure("InvalidArtifact", /not valid JSON/));
}, { limits: { manifestBytes: 1000 } });

test(
  "an HTTPS registry cannot use a token realm that is not HTTPS",
  async ({ registry, client }) => {
    for (const realm of ["http://127.0.0.1:1/token", "file:///etc/passwd"]) {
      registry.before = (_, response) => {
        response.writeHead(401, { "www-authenticate": `Bearer realm="${realm}"` }).end();
        return true;
      };
      await assert.rejects(client.ping(never), failure("AuthFailed", /^Cannot authenticate/));
    }
  },
  { tls, credentials: { ...login, ca: authority.ca } },
);

/** Responds like Harbor, whose `/v2/` needs a login even if a project is public. Returns the token queries. */
function actAsHarbor(registry: FakeRegistry, parameters = ""): string[] {
  const queries: string[] = [];
  registry.before = ({ url = "", headers }, response) => {
    const { pathname, search } = new URL(url, `http://${registry.host}`);
    if (pathname === "/token") {
      queries.push(decodeURIComponent(search));
      response.end(JSON.stringify({ token: headers.authorization ? "user" : "anonymous" }));
    } else if (headers.authorization === "Bearer user") response.end("{}");
    else {
      const challenge = `Bearer realm="http://${registry.host}/token",service="harbor"${parameters}`;
      response.writeHead(401, { "www-authenticate": challenge }).end();
    }
    return true;
  };
  return queries;
}

test("without credentials, a challenge proves that the registry is reachable", async ({ registry, client }) => {
  actAsHarbor(registry);
  await client.ping(never);
  registry.before = (_, response) => (response.writeHead(401).end(), true);
  await assert.rejects(client.ping(never), failure("AuthFailed"));
});

test("a token request has no empty scope", async ({ registry, client }) => {
  const queries = actAsHarbor(registry);
  await client.ping(never);
  assert.deepEqual(queries, ["?service=harbor"]);
}, { credentials: { username: "robot", password: "hunter2" } });

test("a token request includes the scope of the challenge, as Helm's does", async ({ registry, client }) => {
  const queries = actAsHarbor(registry, ',scope="repository:mirror/app:pull"');
  await client.tags("app", never);
  assert.deepEqual(queries, ["?service=harbor&scope=repository:app:pull&scope=repository:mirror/app:pull"]);
}, { credentials: { username: "robot", password: "hunter2" } });
