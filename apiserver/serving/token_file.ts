/** Static tokens in kube-apiserver's `--token-auth-file` format: `token,user,uid,"group1,group2"`. @module */
import { createHash } from "node:crypto";
import { describeReadError, readTextFileSync } from "../../shared/base/text/mod.ts";
import type { Clock, Logger } from "../../shared/base/runtime/mod.ts";
import type { UserInfo } from "../generic/mod.ts";
import { type Authenticator, bearerToken } from "./authenticate.ts";

/** Minimum interval between checks of the token file for changes. */
const CHECK_INTERVAL_MS = 1_000;

interface TokenEntry {
  token: string;
  user: UserInfo;
}

/**
 * Parses a token file. Empty lines and lines that start with `#` are skipped.
 * @throws Error that includes the line number but never the contents of the line.
 */
export function parseTokens(text: string, file = "the token file"): TokenEntry[] {
  const entries: TokenEntry[] = [];
  const seen = new Set<string>();
  for (const [index, line] of text.split(/\r\n?|\n/).entries()) {
    if (line.trim() === "" || line.startsWith("#")) continue;
    const lineError = (cause: string) => new Error(`Cannot read ${file}: line ${index + 1}: ${cause}`);
    const fields = splitCsv(line);
    if (!fields) throw lineError("a quote is not closed");
    const [token = "", name = "", uid = "", groups = ""] = fields.map((field) => field.trim());
    if (fields.length < 3) {
      const hint = /[;\t]/.test(line) ? "; separate the fields with commas, not semicolons or tabs" : "";
      throw lineError(`found ${fields.length} fields, but expected token,user,uid[,"group1,group2"]${hint}`);
    }
    if (token === "" || name === "") throw lineError("token and user must not be empty");
    if (/\s/.test(token)) throw lineError("a token must not contain whitespace");
    if (seen.has(token)) throw lineError("duplicate token");
    seen.add(token);
    const user: UserInfo = { name, groups: groups.split(",").map((g) => g.trim()).filter((g) => g !== "") };
    if (uid) user.uid = uid;
    entries.push({ token, user });
  }
  return entries;
}

/** Splits a CSV line into fields. Returns undefined if a quote is not closed. */
function splitCsv(line: string): string[] | undefined {
  const fields: string[] = [];
  let field = "";
  let quoted = false;
  for (let i = 0; i < line.length; i++) {
    const c = line[i];
    if (quoted && c === '"' && line[i + 1] === '"') field += line[++i];
    else if (c === '"') quoted = !quoted;
    else if (c === "," && !quoted) {
      fields.push(field);
      field = "";
    } else field += c;
  }
  fields.push(field);
  return quoted ? undefined : fields;
}

/** Authenticates static bearer tokens. Tokens are looked up by their SHA-256 digest to prevent timing attacks. */
export function tokenAuthenticator(entries: () => readonly TokenEntry[]): Authenticator {
  let known: readonly TokenEntry[] | undefined;
  let users = new Map<string, UserInfo>();
  return {
    async authenticate({ headers }) {
      const token = bearerToken(headers);
      if (token === undefined) return headers["authorization"] === undefined ? undefined : "invalid";
      const current = entries();
      if (current !== known) {
        users = new Map(current.map((entry) => [digest(entry.token), entry.user]));
        known = current;
      }
      return users.get(digest(token)) ?? "invalid";
    },
  };
}

function digest(token: string): string {
  return createHash("sha256").update(token).digest("base64");
}

/**
 * Returns a function that provides the tokens in a file and reloads them when it changes. If a reload fails, the
 * previous tokens remain valid.
 * @throws Error if the initial read fails.
 */
export function watchTokenFile(path: string, clock: Clock, logger: Logger): () => readonly TokenEntry[] {
  const readFingerprint = () => {
    const { mtime, size, ino } = Deno.statSync(path);
    return `${mtime?.getTime()} ${size} ${ino}`;
  };
  const read = () => {
    let text: string;
    try {
      text = readTextFileSync(path);
    } catch (error) {
      throw new Error(`Cannot read the token file ${path}: ${describeReadError(error)}`, { cause: error });
    }
    return parseTokens(text, path);
  };
  let entries = read();
  let seen = readFingerprint();
  let checkedAt = clock.monotonic();
  return () => {
    if (clock.monotonic() - checkedAt < CHECK_INTERVAL_MS) return entries;
    checkedAt = clock.monotonic();
    try {
      const current = readFingerprint();
      if (current === seen) return entries;
      seen = current;
      entries = read();
    } catch (error) {
      logger.error("Cannot reload the token file; the previously loaded tokens remain valid", error, { file: path });
    }
    return entries;
  };
}
