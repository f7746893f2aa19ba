/** Reads a JSON Web Token without verifying it. @module */
import { Buffer } from "node:buffer";
import { type JsonObject, type JsonValue, parseJsonObject } from "../json/mod.ts";

/** Returns undefined if the token is not a compact JWT. */
export function decodeTokenPart(token: string, part: "header" | "claims"): JsonObject | undefined {
  const encoded = /^([\w-]+)\.([\w-]+)\.[\w-]*$/.exec(token)?.[part === "header" ? 1 : 2];
  return encoded ? parseJsonObject(Buffer.from(encoded, "base64url").toString()) : undefined;
}

/** Converts a claim such as `exp` to milliseconds, or NaN. As in Kubernetes, the number may be in a string. */
export function readTimeClaim(value: JsonValue | undefined): number {
  const isNumber = typeof value !== "object" && /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i.test(String(value));
  return isNumber && Number.isFinite(Number(value)) ? Math.trunc(Number(value)) * 1000 : NaN;
}
