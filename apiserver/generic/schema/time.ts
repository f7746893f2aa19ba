/** Parses timestamps like Go's time package and formats them like kube-apiserver. @module */

const MICRO = "2006-01-02T15:04:05.000000Z07:00";
const SECOND = "2006-01-02T15:04:05Z07:00";
/** Matches most timestamps that are already normalized. Each write checks those of all its managedFields entries. */
export const NORMALIZED_TIME =
  /^2\d{3}-(?!02-(29|3)|(0[469]|11)-31)(0[1-9]|1[0-2])-(0[1-9]|[12]\d|3[01])T([01]\d|2[0-3]):[0-5]\d:[0-5]\dZ$/;

type GoTime = {
  /** The timestamp in UTC with second or microsecond precision, or null for Go's zero time. */
  value: string | null;
} | {
  /** Go's error message for the invalid timestamp. */
  error: string;
};

/** Parses a metav1.Time, discarding any decimals, or with `micro` a metav1.MicroTime, which requires six. */
export function parseGoTime(text: string, micro = false): GoTime {
  if (!micro && NORMALIZED_TIME.test(text)) return { value: text };
  try {
    return { value: new TimeReader(text, micro).read() };
  } catch (error) {
    if (error instanceof TimeParseError) return { error: error.message };
    throw error;
  }
}

/** Returns Go's error message for an invalid timestamp, or undefined if it is valid. */
export function findTimeError(text: string, micro = false): string | undefined {
  const time = parseGoTime(text, micro);
  return "error" in time ? time.error : undefined;
}

class TimeParseError extends Error {}

/** Parses one timestamp. Each method consumes the next element of the layout. */
class TimeReader {
  #rest: string;

  constructor(private readonly text: string, private readonly micro: boolean) {
    this.#rest = text;
  }

  read(): string | null {
    const year = Number(this.#take(/^\d{4}/, "2006"));
    this.#take(/^-/, "-");
    const month = this.#number("01", 1, 12, "month");
    this.#take(/^-/, "-");
    const day = Number(this.#take(/^\d\d/, "02"));
    this.#take(/^T/, "T");
    const hour = this.#number("15", 0, 23, "hour", /^\d\d?/);
    this.#take(/^:/, ":");
    const minute = this.#number("04", 0, 59, "minute");
    this.#take(/^:/, ":");
    const second = this.#number("05", 0, 59, "second");
    const fraction = this.#fraction();
    const offset = this.#zone();
    if (this.#rest !== "") this.#fail(`: extra text: ${quote(this.#rest)}`);
    const date = new Date(0);
    date.setUTCFullYear(year, month - 1, day);
    if (day < 1 || date.getUTCMonth() !== month - 1) this.#fail(": day out of range");
    date.setUTCHours(hour, minute - offset, second);
    const formatted = date.toISOString().slice(0, -5)
      // JavaScript pads negative years and years after 9999 to six digits, but Go does not.
      .replace(/^([+-])0*(\d{4,})-/, (_, sign, digits) => `${sign === "-" ? "-" : ""}${digits}-`);
    if (formatted === "0001-01-01T00:00:00" && !(this.micro && Number(fraction) > 0)) return null;
    return formatted + (this.micro ? `.${fraction}Z` : "Z");
  }

  /** Consumes the fractional seconds and returns their digits. */
  #fraction(): string {
    if (!this.micro) return /^[.,]\d+/.test(this.#rest) ? this.#take(/^[.,]\d+/, "").slice(1) : "";
    const digits = this.#take(/^[.,][+-]?\d+/, ".000000", 7).slice(1);
    if (Number(digits) < 0) this.#fail(": fractional second out of range");
    return digits.replace(/^[+-]/, "0");
  }

  /** Consumes the time zone and returns its offset in minutes east of UTC. */
  #zone(): number {
    if (this.#rest.startsWith("Z")) {
      this.#rest = this.#rest.slice(1);
      return 0;
    }
    const hours = /^.(\d\d).:?/s.exec(this.#rest)?.[1];
    const zone = /^([+-])(\d\d):(\d\d)/;
    if (this.#rest.length >= 6 && this.#rest[3] === ":") {
      if (Number(hours) > 24) this.#fail(": time zone offset hour out of range");
      if (hours && Number(/^\d\d/.exec(this.#rest.slice(4))) > 60) {
        this.#fail(": time zone offset minute out of range");
      }
    }
    const [, sign, h, m] = zone.exec(this.#take(zone, "Z07:00"))!;
    return (sign === "-" ? -1 : 1) * (Number(h) * 60 + Number(m));
  }

  #number(element: string, min: number, max: number, name: string, digits = /^\d\d/): number {
    const value = Number(this.#take(digits, element));
    if (value < min || value > max) this.#fail(`: ${name} out of range`);
    return value;
  }

  /** Consumes text that matches `part`. If `length` is set, the match must have exactly that length. */
  #take(part: RegExp, element: string, length?: number): string {
    const found = part.exec(this.#rest.slice(0, length))?.[0];
    if (found === undefined || (length !== undefined && found.length < length)) {
      const layout = this.micro ? MICRO : SECOND;
      return this.#fail(` as ${quote(layout)}: cannot parse ${quote(this.#rest)} as ${quote(element)}`);
    }
    this.#rest = this.#rest.slice(found.length);
    return found;
  }

  #fail(detail: string): never {
    throw new TimeParseError(`parsing time ${quote(this.text)}${detail}`);
  }
}

/** Quotes a string like Go's time package, which escapes control characters and non-ASCII text byte by byte. */
function quote(text: string): string {
  const formatted = text.replace(/["\\]/g, "\\$&").replace(
    // deno-lint-ignore no-control-regex
    /[\x00-\x1f\x80-\uffff]+/g,
    (part) => [...new TextEncoder().encode(part)].map((byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join(""),
  );
  return `"${formatted}"`;
}
