/** Saves the refreshed tokens of the auth-provider `oidc` in a kubeconfig file, as kubectl does. @module */
import { Buffer } from "node:buffer";
import { isObject, type JsonObject } from "../../../base/json/mod.ts";
import { readTextFile } from "../../../base/text/mod.ts";
import { toYaml } from "../../../base/yaml/mod.ts";
import { parseKubeconfigDocument } from "./kubeconfig_document.ts";
import { getField, getItems } from "../../../base/json_fields/mod.ts";

export type OidcTokens = Record<"id-token" | "refresh-token", string | undefined>;

export interface TokenOwner {
  /** The kubeconfig file that defines the user. */
  file: string | undefined;
  userName: string;
  issuerUrl: string;
  clientId: string;
}

/** A locked kubeconfig file. Disposing of it releases the lock. */
interface TokenStore extends Disposable {
  /** The tokens in the file, which another process may have refreshed. */
  tokens: OidcTokens | undefined;
  save(tokens: OidcTokens): Promise<void>;
}

/**
 * Locks the file against other Convoy processes, because an issuer may accept a refresh token only once.
 * @returns undefined unless there is a regular, writable file
 */
export async function openTokenStore(owner: TokenOwner): Promise<TokenStore | undefined> {
  const { file: path } = owner;
  if (!path || !(await Deno.stat(path).catch(() => undefined))?.isFile) return undefined;
  using cleanup = new DisposableStack();
  const file = cleanup.use(await Deno.open(path, { read: true, write: true }).catch(() => undefined));
  if (!file) return undefined;
  // Some network file systems have no locks.
  await file.lock(true).catch(() => {});
  const read = async () => parseKubeconfigDocument(await readTextFile(path), { label: path, allowFiles: true });
  const config = findConfig(await read(), owner);
  const getToken = (field: string) => typeof config?.[field] === "string" ? config[field].trim() : undefined;
  const lock = cleanup.move();
  return {
    tokens: config && { "id-token": getToken("id-token"), "refresh-token": getToken("refresh-token") },
    async save(tokens) {
      // kubectl may have changed the file during the refresh.
      const document = await read();
      const config = findConfig(document, owner);
      if (!config) return;
      for (const [field, token] of Object.entries(tokens)) if (token) config[field] = token;
      await overwrite(path, Buffer.from(toYaml(document)));
    },
    [Symbol.dispose]: () => lock.dispose(),
  };
}

function findConfig(document: unknown, { userName, issuerUrl, clientId }: TokenOwner): JsonObject | undefined {
  const entry = getItems(document, "users").find((user) => user.name === userName);
  const config = getField(entry, "user", "auth-provider", "config");
  const isSameClient = getField(config, "idp-issuer-url") === issuerUrl && getField(config, "client-id") === clientId;
  return isSameClient && isObject(config) ? config : undefined;
}

/** Writes in place, which preserves the lock, the owner and links. The file grows first, in case the disk is full. */
async function overwrite(path: string, data: Buffer): Promise<void> {
  const { size } = await Deno.stat(path);
  await Deno.writeFile(path, Buffer.alloc(Math.max(0, data.length - size), "\n"), { append: true });
  using file = await Deno.open(path, { write: true });
  const padded = Buffer.concat([data, Buffer.alloc(Math.max(0, size - data.length), "\n")]);
  for (let offset = 0; offset < padded.length;) offset += await file.write(padded.subarray(offset));
  await file.truncate(data.length);
}
