/**
 * Reads rows of the `log` table directly from the pages of a SQLite file. This recovers rows that SQLite cannot reach
 * because an interior B-tree page is corrupt. See sections 1.3 to 2.1 of https://www.sqlite.org/fileformat2.html.
 * @module
 */
import { unlessThrown } from "../../../shared/base/errors/mod.ts";

export interface LogRow {
  revision: number;
  key: string;
  previous: number;
  deleted: number;
  value: string | Uint8Array;
}

/** The page type of a rowid table leaf. Apart from the schema on page 1, only the `log` table uses this type. */
const TABLE_LEAF = 0x0d;
const LEAF_HEADER_BYTES = 8;
const COLUMNS = 5;

/** Yields the intact `log` rows on all pages that are in use. The WAL must already be checkpointed. */
export function* readRowsFromPages(path: string): Generator<LogRow> {
  using file = Deno.openSync(path);
  const pages = Pages.open(file);
  if (!pages) return;
  const free = pages.readFreelist();
  for (let number = 2; number <= pages.count; number++) {
    if (free.has(number)) continue;
    const page = pages.read(number);
    if (page?.getUint8(0) !== TABLE_LEAF) continue;
    for (let cell = 0; cell < page.getUint16(3); cell++) {
      const row = tryRead(() => pages.row(page, page.getUint16(LEAF_HEADER_BYTES + 2 * cell)));
      if (row) yield row;
    }
  }
}

/** Returns undefined if `read` goes out of bounds, which happens with corrupt data. */
function tryRead<T>(read: () => T): T | undefined {
  return unlessThrown(RangeError, read);
}

class Pages {
  private constructor(
    readonly file: Deno.FsFile,
    readonly size: number,
    /** The number of bytes per page, excluding the reserved space at its end. */
    readonly usable: number,
    readonly count: number,
    readonly head: DataView,
  ) {}

  static open(file: Deno.FsFile): Pages | undefined {
    const bytes = new Uint8Array(100);
    if (file.readSync(bytes) !== 100) return undefined;
    const head = new DataView(bytes.buffer);
    // If the magic string is corrupt, ignore the entire header and assume the default page size.
    const headerValid = new TextDecoder().decode(bytes.subarray(0, 15)) === "SQLite format 3";
    if (!headerValid) bytes.fill(0);
    const size = headerValid ? head.getUint16(16) : 4096;
    if (size < 512 || (size & (size - 1)) !== 0) return undefined;
    return new Pages(file, size, size - head.getUint8(20), Math.ceil(file.statSync().size / size), head);
  }

  read(number: number): DataView | undefined {
    if (number < 1 || number > this.count) return undefined;
    const bytes = new Uint8Array(this.size);
    this.file.seekSync((number - 1) * this.size, Deno.SeekMode.Start);
    for (let offset = 0; offset < bytes.length;) {
      const n = this.file.readSync(bytes.subarray(offset));
      if (!n) break;
      offset += n;
    }
    return new DataView(bytes.buffer);
  }

  /** Returns the pages on the freelist, which may still contain deleted rows. */
  readFreelist(): Set<number> {
    const free = new Set<number>();
    for (let trunk = this.head.getUint32(32); trunk !== 0 && !free.has(trunk);) {
      free.add(trunk);
      const page = this.read(trunk);
      if (!page) break;
      const leaves = Math.min(page.getUint32(4), this.usable / 4 - 2);
      for (let i = 0; i < leaves; i++) free.add(page.getUint32(8 + 4 * i));
      trunk = page.getUint32(0);
    }
    return free;
  }

  row(page: DataView, offset: number): LogRow | undefined {
    const length = readVarint(page, offset);
    const revision = readVarint(page, length.next);
    const payload = this.#readPayload(page, revision.next, length.value);
    return payload && parseRecord(revision.value, payload);
  }

  /** Reads the payload of a cell from its page and from its chain of overflow pages. */
  #readPayload(page: DataView, offset: number, length: number): DataView | undefined {
    if (length > this.count * this.size) return undefined;
    const maxLocal = this.usable - 35;
    const minLocal = Math.floor(((this.usable - 12) * 32) / 255) - 23;
    const fitting = minLocal + ((length - minLocal) % (this.usable - 4));
    const local = length <= maxLocal ? length : fitting <= maxLocal ? fitting : minLocal;
    const out = new Uint8Array(length);
    out.set(new Uint8Array(page.buffer, offset, local));
    let next = local < length ? page.getUint32(offset + local) : 0;
    for (let done = local; done < length;) {
      const overflow = this.read(next);
      if (!overflow) return undefined;
      const part = Math.min(length - done, this.usable - 4);
      out.set(new Uint8Array(overflow.buffer, 4, part), done);
      done += part;
      next = overflow.getUint32(0);
    }
    return new DataView(out.buffer);
  }
}

/** Parses a record, which lists the column types and then the values. The revision is the row's rowid. */
function parseRecord(revision: number, record: DataView): LogRow | undefined {
  const head = readVarint(record, 0);
  const types: number[] = [];
  for (let offset = head.next; offset < head.value;) {
    const type = readVarint(record, offset);
    types.push(type.value);
    offset = type.next;
  }
  if (types.length !== COLUMNS) return undefined;
  let offset = head.value;
  const [, key, previous, deleted, value] = types.map((type) => {
    const length = getColumnSize(type);
    const read = readColumn(record, offset, type, length);
    offset += length;
    return read;
  });
  if (typeof key !== "string" || typeof previous !== "number" || typeof deleted !== "number") return undefined;
  if (typeof value !== "string" && !(value instanceof Uint8Array)) return undefined;
  return { revision, key, previous, deleted, value };
}

function getColumnSize(type: number): number {
  return type >= 12 ? (type - (type % 2 === 0 ? 12 : 13)) / 2 : [0, 1, 2, 3, 4, 6, 8, 8, 0, 0][type] ?? 0;
}

function readColumn(
  record: DataView,
  offset: number,
  type: number,
  length: number,
): string | number | Uint8Array | null {
  if (type >= 12) {
    const bytes = new Uint8Array(record.buffer, offset, length);
    return type % 2 === 0 ? bytes.slice() : new TextDecoder().decode(bytes);
  }
  if (type === 8 || type === 9) return type - 8;
  if (type === 0 || type > 6) return null;
  let number = record.getInt8(offset);
  for (let i = 1; i < length; i++) number = number * 256 + record.getUint8(offset + i);
  return number;
}

/** Reads a SQLite varint. It has up to nine bytes, with seven bits in each of the first eight and eight in the last. */
function readVarint(view: DataView, offset: number): { value: number; next: number } {
  let value = 0;
  for (let i = 0; i < 8; i++) {
    const byte = view.getUint8(offset + i);
    value = value * 128 + (byte & 0x7f);
    if (byte < 0x80) return { value, next: offset + i + 1 };
  }
  return { value: value * 256 + view.getUint8(offset + 8), next: offset + 9 };
}
