/** An in-process API server with RBAC and in-memory storage for tests. @module */
import assert from "node:assert/strict";
import { isObject, type JsonObject, parseJson } from "../../../shared/base/json/mod.ts";
import { silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import {
  type ApiServer,
  type Authorizer,
  createApiHandler,
  type KindDefinition,
  type UserInfo,
} from "../../../apiserver/generic/mod.ts";
import { MemoryStorage } from "../../../apiserver/storage/mod.ts";
import { servedKinds } from "../../../apiserver/mod.ts";
import { createNamespaces } from "../../../apiserver/maintenance/namespaces.ts";
import { type Access, openAccess } from "../../../apiserver/auth/mod.ts";
import { chainVerifiers, type TokenVerifier } from "../../../apiserver/auth/tokens/verifier.ts";

/** A JSON object whose fields tests can access without type checks. */
// deno-lint-ignore no-explicit-any
export type Loose = Record<string, any>;

/** The test server and its request helpers. Requests are sent as an administrator unless a user is specified. */
export interface AccessFixture {
  access: Access;
  storage: MemoryStorage;
  api: ApiServer;
  authorizer: Authorizer;
  send(
    method: string,
    path: string,
    body?: object,
    user?: UserInfo,
  ): Promise<{ status: number; body: JsonObject; headers: Record<string, string> }>;
  /** Unlike `send`, the helpers `get`, `post`, `put` and `remove` assert that the request succeeded. */
  get(path: string): Promise<Loose>;
  post(path: string, body: object): Promise<Loose>;
  put(path: string, body: object): Promise<Loose>;
  remove(path: string): Promise<void>;
  /** Restarts the server on the same storage. */
  restart(): Promise<void>;
}

const ADMIN: UserInfo = { name: "root", groups: ["system:masters"] };

export interface AccessFixtureOptions {
  verifier?: TokenVerifier;
  kinds?(storage: MemoryStorage): KindDefinition[];
}

/** Starts a test server, calls `run`, and closes the server. */
export async function withAccess(
  run: (fixture: AccessFixture) => Promise<void>,
  options: AccessFixtureOptions = {},
): Promise<void> {
  const storage = new MemoryStorage({ clock: systemClock });
  const fixture = { storage } as AccessFixture;
  const open = async () => {
    const access = await openAccess({
      storage,
      logger: silentLogger,
      verifier: options.verifier ?? chainVerifiers([]),
      audiences: ["convoy"],
    });
    const { authorizer, admit } = access;
    const kinds = [...(options.kinds?.(storage) ?? servedKinds()), ...access.kinds];
    const api = createApiHandler({ kinds, storage, authorizer, admit });
    Object.assign(fixture, { access, api, authorizer });
    await createNamespaces(api);
    await access.start(api);
  };
  const close = async () => {
    await fixture.access.close();
    await fixture.api.close();
  };
  fixture.restart = async () => {
    await close();
    await open();
  };
  fixture.send = async (method, path, body, user = ADMIN) => {
    const response = await fixture.api.handle({
      method,
      path,
      headers: { "content-type": "application/json", accept: "application/json" },
      ...(body ? { body: JSON.stringify(body) } : {}),
      user,
    });
    const value = typeof response.body === "string" && response.body !== "" ? parseJson(response.body) : {};
    return { status: response.status, headers: response.headers, body: isObject(value) ? value : {} };
  };
  const sendOk = async (method: string, path: string, body?: object) => {
    const response = await fixture.send(method, path, body);
    assert.ok(response.status < 300, `${method} ${path}: ${response.status} ${String(response.body["message"])}`);
    return response.body as Loose;
  };
  fixture.get = (path) => sendOk("GET", path);
  fixture.post = (path, body) => sendOk("POST", path, body);
  fixture.put = (path, body) => sendOk("PUT", path, body);
  fixture.remove = async (path) => void await sendOk("DELETE", path);
  await open();
  try {
    await run(fixture);
  } finally {
    await close();
    await storage.close();
  }
}
