/** Limits the memory that responses from a target cluster can take. @module */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { LRUCache } from "lru-cache";
import { formatByteLimit, hasMoreValues } from "../../../base/net/mod.ts";
import { limitEntries } from "../../../base/runtime/mod.ts";
import { formatNumber } from "../../../base/format/mod.ts";
import { TransportError, type TransportResponse } from "../contract.ts";

export interface ResponseLimits {
  /** Size of a watch event, an object, an error, or a page of a list that could be requested in smaller pages. */
  objectBytes: number;
  /** Size of a list response that cannot be made smaller. */
  pageBytes: number;
  /** JSON values in one response or event. A value of two bytes takes 30 times that in memory. */
  values: number;
  /** Size of all pages of a list, or of the initial events of a watch. */
  listBytes: number;
  /** Objects in all pages of a list, or in the initial events of a watch. */
  listObjects: number;
}

export const TARGET_LIMITS: ResponseLimits = {
  objectBytes: 16 * 2 ** 20,
  pageBytes: 64 * 2 ** 20,
  values: 3_000_000,
  listBytes: 512 * 2 ** 20,
  listObjects: 250_000,
};

/** A response exceeded a limit. The message names the server and the limit. */
export class ResponseLimitError extends TransportError {
  constructor(server: string, subject: string, limit: string) {
    super(`Cannot read ${subject} from ${server}: it exceeds the limit of ${limit}`);
  }
}

/** The amount that a list has returned so far. */
export interface ListSize {
  bytes: number;
  objects: number;
}

/** Applies limits to the responses of one server. */
export class ResponseLimiter {
  /** The size of unfinished lists, by the digest of their continue token. */
  readonly #lists = new LRUCache<string, ListSize>(limitEntries(256));

  constructor(private readonly server: string, private readonly limits: ResponseLimits) {}

  /** Returns a response whose body throws ResponseLimitError. `size` counts the bytes of a list. */
  limit(response: TransportResponse, size?: ListSize, isIndivisibleList = false): TransportResponse {
    const { server, limits } = this;
    const check = (text: string, subject: string): string => {
      if (size) size.bytes += Buffer.byteLength(text);
      if (!hasMoreValues(text, limits.values)) return text;
      throw new ResponseLimitError(server, subject, `${formatNumber(limits.values)} JSON values`);
    };
    const bytes = (max: number, subject: string) => ({
      max,
      error: () => new ResponseLimitError(server, subject, formatByteLimit(max)),
    });
    const maxBytes = isIndivisibleList && response.status === 200 ? limits.pageBytes : limits.objectBytes;
    return {
      ...response,
      text: async () => check(await response.text(bytes(maxBytes, "a response")), "a response"),
      async *lines() {
        for await (const line of response.lines(bytes(limits.objectBytes, "a watch event"))) {
          yield check(line, "a watch event");
        }
      },
    };
  }

  /** Returns the size of the pages that precede a continue token. */
  resumeList(token: string | undefined): ListSize {
    return { bytes: 0, objects: 0, ...(token ? this.#lists.get(digest(token)) : {}) };
  }

  /** Adds objects to a list, and remembers its size for the next page. @throws ResponseLimitError */
  addObjects(size: ListSize, objects: number, nextToken?: unknown): void {
    const { listBytes, listObjects } = this.limits;
    // An empty page counts too, so that every list ends.
    size.objects += Math.max(objects, 1);
    if (size.bytes > listBytes) throw new ResponseLimitError(this.server, "a list", formatByteLimit(listBytes));
    if (size.objects > listObjects) {
      throw new ResponseLimitError(this.server, "a list", `${formatNumber(listObjects)} objects`);
    }
    if (nextToken) this.#lists.set(digest(String(nextToken)), size);
  }
}

function digest(token: string): string {
  return createHash("sha256").update(token).digest("base64");
}
