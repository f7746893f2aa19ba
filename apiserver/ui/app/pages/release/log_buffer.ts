/** Holds the newest lines of a log. @module */

export interface LogLine {
  /** Counts the lines from the start of the stream. */
  number: number;
  /** The kubelet's timestamp, or "" if the line has none. */
  time: string;
  text: string;
}

export const MAX_LINES = 10_000;
const MAX_CHARACTERS = 8_000_000;
const TIMESTAMP = /^\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)(?= )/;

export class LogBuffer {
  #lines: LogLine[] = [];
  #characters = 0;
  #count = 0;
  /** The lines that a resumed stream repeats, with their number of occurrences. */
  #repeated = new Map<string, number>();
  /** A resumed stream may also repeat lines up to this time that are no longer held. */
  #droppedUntil = "";

  /** Adds lines that were requested with `timestamps=true`. */
  append(rawLines: string[]): void {
    for (const raw of rawLines) {
      const time = TIMESTAMP.exec(raw)?.[0] ?? "";
      const text = time ? raw.slice(time.length + 1) : raw;
      if (this.#isRepeated(time, text)) continue;
      this.#lines.push({ number: ++this.#count, time, text });
      this.#characters += text.length;
    }
    let dropped = 0;
    while (this.#lines.length - dropped > MAX_LINES || this.#characters > MAX_CHARACTERS) {
      this.#characters -= this.#lines[dropped++]!.text.length;
    }
    this.#lines.splice(0, dropped);
  }

  #isRepeated(time: string, text: string): boolean {
    if (this.#repeated.size === 0) return false;
    if (time && time < this.#droppedUntil) return true;
    const key = `${time} ${text}`;
    const count = this.#repeated.get(key);
    if (count === 1) this.#repeated.delete(key);
    else if (count) this.#repeated.set(key, count - 1);
    return count !== undefined;
  }

  /** Returns the `sinceTime` that continues the log. It has whole seconds, so the repeated lines are skipped. */
  resume(): string | undefined {
    const last = this.#lines.findLast(({ time }) => time)?.time;
    const second = last?.slice(0, "2006-01-02T15:04:05".length) ?? "";
    this.#repeated.clear();
    this.#droppedUntil = this.#count > this.#lines.length ? this.#lines[0]?.time ?? "" : "";
    for (const { time, text } of this.#lines) {
      const key = `${time} ${text}`;
      if (!time || time >= second) this.#repeated.set(key, (this.#repeated.get(key) ?? 0) + 1);
    }
    return last?.replace(/\.\d+/, "");
  }

  snapshot(): LogLine[] {
    return this.#lines.slice();
  }
}
