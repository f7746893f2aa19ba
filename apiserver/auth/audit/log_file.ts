/** Writes audit events to a file in the background, with a bounded queue and size-based rotation. @module */
import { basename, dirname, extname, join } from "node:path";
import { escapeControls, type Logger, type Metrics } from "../../../shared/base/runtime/mod.ts";
import { unlessRejected } from "../../../shared/base/errors/mod.ts";

export interface AuditFileOptions {
  /** Path of the log file, or "-" for standard output. */
  path: string;
  /** File size in MiB at which the log is rotated. @default 100 */
  maxSizeMb?: number;
  /** Maximum number of rotated files to keep; 0 keeps all. @default 10 */
  maxBackups?: number;
  /** Maximum number of days to keep rotated files; 0 means no age limit. @default 0 */
  maxAgeDays?: number;
  /** Maximum number of queued events. Further events are dropped and counted. @default 10_000 */
  queue?: number;
  metrics: Metrics;
  logger: Logger;
}

/** The queue and each batch are also limited by size, because a single event can contain an entire list response. */
const MAX_QUEUED_CHARS = 64 * 1024 * 1024;
const MAX_BATCH_CHARS = 4 * 1024 * 1024;

export interface AuditSink {
  write(line: string): void;
  /** Resolves when all queued lines have been written. */
  idle(): Promise<void>;
  /** Writes the queued lines and closes the file. */
  close(): Promise<void>;
}

/** Opens the audit log for appending. @throws Error if the file cannot be written */
export async function openAuditFile(options: AuditFileOptions): Promise<AuditSink> {
  const sink = new AuditFile(options);
  await sink.open();
  return sink;
}

class AuditFile implements AuditSink {
  readonly #options: Required<AuditFileOptions>;
  readonly #dropped;
  readonly #written;
  #file: Deno.FsFile | undefined;
  #size = 0;
  #queue: string[] = [];
  #queuedChars = 0;
  #flushing: Promise<void> | undefined;

  constructor(options: AuditFileOptions) {
    this.#options = { maxSizeMb: 100, maxBackups: 10, maxAgeDays: 0, queue: 10_000, ...options };
    this.#written = options.metrics.counter("convoy_apiserver_audit_events_total", "Number of audit events queued");
    this.#dropped = options.metrics.counter(
      "convoy_apiserver_audit_dropped_total",
      "Number of audit events dropped because the queue was full or the log could not be written",
    );
  }

  async open(): Promise<void> {
    const { path } = this.#options;
    if (path === "-") return;
    try {
      await Deno.mkdir(dirname(path), { recursive: true, mode: 0o700 });
      this.#file = await Deno.open(path, { append: true, create: true, mode: 0o600 });
      this.#size = (await this.#file.stat()).size;
    } catch (error) {
      throw new Error(`Cannot write the audit log ${path}: ${(error as Error).message}`, { cause: error });
    }
  }

  write(line: string): void {
    if (this.#queue.length >= this.#options.queue || this.#queuedChars + line.length > MAX_QUEUED_CHARS) {
      this.#dropped.inc();
      return;
    }
    this.#written.inc();
    this.#queue.push(line);
    this.#queuedChars += line.length;
    this.#flushing ??= this.#flush().finally(() => this.#flushing = undefined);
  }

  async idle(): Promise<void> {
    await this.#flushing;
  }

  async close(): Promise<void> {
    await this.#flushing;
    this.#file?.close();
    this.#file = undefined;
  }

  async #flush(): Promise<void> {
    // Yield once so that events from concurrent requests are written in one batch.
    await new Promise((resolve) => setTimeout(resolve, 0));
    while (this.#queue.length > 0) {
      let n = 0;
      let chars = 0;
      while (n < this.#queue.length && n < 500 && (n === 0 || chars < MAX_BATCH_CHARS)) {
        chars += this.#queue[n++]!.length;
      }
      const lines = this.#queue.splice(0, n);
      this.#queuedChars -= chars;
      try {
        await this.#append(new TextEncoder().encode(lines.map((line) => escapeControls(line) + "\n").join("")));
      } catch (error) {
        this.#dropped.inc({}, lines.length);
        this.#options.logger.error("Cannot write the audit log", error, {
          file: this.#options.path,
          lost: lines.length,
        });
      }
    }
  }

  async #append(bytes: Uint8Array): Promise<void> {
    const { path, maxSizeMb } = this.#options;
    if (path !== "-" && this.#size > 0 && this.#size + bytes.length > maxSizeMb * 1024 * 1024) await this.#rotate();
    if (path !== "-" && !this.#file) await this.open();
    const output = this.#file ?? Deno.stdout;
    try {
      for (let at = 0; at < bytes.length;) at += await output.write(bytes.subarray(at));
    } catch (error) {
      // A full disk can leave a partial line, which would also corrupt the next event.
      await this.#file?.truncate(this.#size).catch(() => {});
      throw error;
    }
    this.#size += bytes.length;
  }

  async #rotate(): Promise<void> {
    const { path } = this.#options;
    this.#file?.close();
    this.#file = undefined;
    const extension = extname(path);
    const stem = basename(path, extension);
    const stamp = new Date().toISOString().replace(/[:.]/g, "-");
    // The file is missing if an external tool has already rotated it.
    await unlessRejected(Deno.errors.NotFound, Deno.rename(path, join(dirname(path), `${stem}-${stamp}${extension}`)));
    await this.open();
    await this.#deleteOldBackups(stem, extension);
  }

  async #deleteOldBackups(stem: string, extension: string): Promise<void> {
    const { path, maxBackups, maxAgeDays } = this.#options;
    const folder = dirname(path);
    const backups: string[] = [];
    for await (const entry of Deno.readDir(folder)) {
      const rest = entry.name.slice(stem.length, entry.name.length - extension.length);
      const hasSameStem = entry.name.startsWith(`${stem}-`) && entry.name.endsWith(extension);
      if (hasSameStem && /^-\d{4}-\d\d-\d\dT[\d-]+Z$/.test(rest)) backups.push(entry.name);
    }
    backups.sort().reverse();
    for (const [i, name] of backups.entries()) {
      const at = Date.parse(name.slice(stem.length + 1, stem.length + 11));
      const tooOld = maxAgeDays > 0 && Date.now() - at > (maxAgeDays + 1) * 86_400_000;
      if ((maxBackups > 0 && i >= maxBackups) || tooOld) await Deno.remove(join(folder, name));
    }
  }
}
