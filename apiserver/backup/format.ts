/** The backup file: JSON Lines with a header, one record per object, and a trailer with a checksum. @module */
import { createHash } from "node:crypto";
import * as z from "zod";
import { type BackupRecord, backupRecord } from "./record.ts";

const FORMAT = "convoy-backup";
const VERSION = 1;

const header = z.object({
  format: z.literal(FORMAT),
  version: z.literal(VERSION),
  createdAt: z.string(),
  revision: z.int().nonnegative(),
  aggregated: z.boolean(),
});
export type BackupHeader = z.infer<typeof header>;

const trailer = z.object({
  objects: z.int(),
  /** The storage keys of the host cluster's objects that the backup refers to. */
  hostObjects: z.array(backupRecord.shape.key),
  sha256: z.string(),
});
type BackupTrailer = z.infer<typeof trailer>;

export function backupHeader(fields: Omit<BackupHeader, "format" | "version">): BackupHeader {
  return { format: FORMAT, version: VERSION, ...fields };
}

/** Computes the trailer from the lines before it. */
export class BackupChecksum {
  readonly #hash = createHash("sha256");
  #lines = 0;

  /** Adds a line, and returns it with its line break. */
  add(line: string): string {
    this.#lines++;
    this.#hash.update(`${line}\n`);
    return `${line}\n`;
  }

  finish(hostObjects: string[]): BackupTrailer {
    const sha256 = this.#hash.update(JSON.stringify(hostObjects)).digest("hex");
    return { objects: this.#lines - 1, hostObjects, sha256 };
  }
}

/** Parses and verifies a backup line by line. Errors name the problem and never quote the file. */
export class BackupReader {
  readonly #checksum = new BackupChecksum();
  #header: BackupHeader | undefined;
  #trailer: BackupTrailer | undefined;
  #number = 0;

  /** Returns the record on this line, or undefined for the header and the trailer. */
  read(line: string): BackupRecord | undefined {
    this.#number++;
    if (this.#trailer) throw new Error(`it is corrupt: line ${this.#number} follows the checksum`);
    const value = parseLine(line);
    if (this.#header && (this.#trailer = trailer.safeParse(value).data)) return undefined;
    this.#checksum.add(line.trimEnd());
    if (this.#header) return this.#parse(backupRecord, value);
    if (value?.format !== FORMAT) throw new Error("it was not written by convoy backup, or has been compressed");
    if (typeof value.version === "number" && value.version > VERSION) {
      throw new Error(
        `it has format version ${value.version}, and this Convoy reads only up to version ${VERSION}. Upgrade Convoy`,
      );
    }
    this.#header = this.#parse(header, value);
  }

  /** @throws Error unless the lines were a complete and unchanged backup */
  finish(): BackupHeader & BackupTrailer {
    if (!this.#header) throw new Error("it is empty");
    if (!this.#trailer) throw new Error("it is truncated: the checksum is missing");
    const { objects, sha256 } = this.#checksum.finish(this.#trailer.hostObjects);
    if (sha256 !== this.#trailer.sha256 || objects !== this.#trailer.objects) {
      throw new Error("it is corrupt: the checksum does not match");
    }
    return { ...this.#header, ...this.#trailer };
  }

  #parse<T>(schema: z.ZodType<T>, value: unknown): T {
    const { data } = schema.safeParse(value);
    if (!data) throw new Error(`it is truncated or corrupt at line ${this.#number}`);
    return data;
  }
}

function parseLine(line: string): Record<string, unknown> | undefined {
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}
