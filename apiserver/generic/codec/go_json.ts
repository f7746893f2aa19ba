/**
 * Scans JSON text for problems that `JSON.parse` does not report: duplicate fields, excessive nesting, and syntax
 * errors with Go's messages. The scanner does not build values.
 * @module
 */
import { MAX_DEPTH } from "../../../shared/kube/patch/mod.ts";
import { goQuote } from "../go_text.ts";

/** Maximum total length of the recorded paths. A malicious body can contain many deeply nested duplicates. */
const MAX_TOTAL_PATH_LENGTH = 1024 * 1024;

/** Details of valid JSON text that are lost when it is parsed. */
interface JsonScanResult {
  /** Paths of duplicate fields, such as `spec.list[0].name`, in source order. A very long list is truncated. */
  duplicates: string[];
  /** Number literals, by path, that overflow a float64 or are integers in another notation, such as `1.0`. */
  numbers: Map<string, string>;
  /** The first number literal that overflows a float64. */
  overflow: string | undefined;
}

/** A JSON syntax error with the same message as in Go's `encoding/json`. */
export class GoJsonError extends Error {
  override readonly name = "GoJsonError";
}

/** Returns Go's error message for invalid JSON, or undefined if the text is valid. */
export function findJsonSyntaxError(text: string): string | undefined {
  try {
    new Scanner(text).run();
    return undefined;
  } catch (error) {
    if (error instanceof GoJsonError) return error.message;
    throw error;
  }
}

/** Scans JSON text. @throws GoJsonError if the text is invalid or nested too deeply. */
export function scanJson(text: string): JsonScanResult {
  return new Scanner(text).run();
}

/** Replaces escaped unpaired surrogates with U+FFFD, as Go's decoder does. */
export function replaceLoneSurrogates(text: string): string {
  if (!/\\u[dD][89a-fA-F]/.test(text)) return text;
  return text.replace(
    /\\u[dD][89abAB]..\\u[dD][c-fC-F]..|\\u[dD][89a-fA-F]..|\\./g,
    (escape) => escape.length === 6 ? "\\ufffd" : escape,
  );
}

class Scanner {
  #i = 0;
  #duplicates: string[] = [];
  #numbers = new Map<string, string>();
  #overflow: string | undefined;
  #totalPathLength = 0;
  constructor(private readonly text: string) {}

  run(): JsonScanResult {
    this.#scanValue();
    this.#skipSpace();
    if (this.#i < this.text.length) this.#fail("after top-level value");
    return { duplicates: this.#duplicates, numbers: this.#numbers, overflow: this.#overflow };
  }

  #failAtEnd(): never {
    throw new GoJsonError("unexpected end of JSON input");
  }

  #fail(context: string): never {
    if (this.#i >= this.text.length) this.#failAtEnd();
    const ch = String.fromCodePoint(this.text.codePointAt(this.#i)!);
    const quoted = ch === "'" ? `'\\''` : ch === '"' ? `'"'` : `'${goQuote(ch).slice(1, -1)}'`;
    throw new GoJsonError(`invalid character ${quoted} ${context}`);
  }

  #skipSpace(): void {
    for (;;) {
      const c = this.text.charCodeAt(this.#i);
      if (c === 0x20 || c === 0x0a || c === 0x0d || c === 0x09) this.#i++;
      else return;
    }
  }

  /** Scans one value without recursion, so deep nesting cannot overflow the stack. */
  #scanValue(): void {
    const stack: Frame[] = [];
    for (;;) {
      this.#skipSpace();
      const c = this.text[this.#i];
      if (c === "{") {
        this.#i++;
        if (stack.length >= MAX_DEPTH) throw new GoJsonError("exceeded max depth");
        const frame: Frame = { keys: new Set(), index: -1, key: "" };
        stack.push(frame);
        this.#skipSpace();
        if (this.text[this.#i] === "}") {
          this.#i++;
          stack.pop();
        } else {
          this.#scanKey(frame, stack);
          continue;
        }
      } else if (c === "[") {
        this.#i++;
        if (stack.length >= MAX_DEPTH) throw new GoJsonError("exceeded max depth");
        stack.push({ keys: undefined, index: 0, key: "" });
        this.#skipSpace();
        if (this.text[this.#i] === "]") {
          this.#i++;
          stack.pop();
        } else continue;
      } else {
        const start = this.#i;
        this.#scanScalar(c);
        // Digits and the minus sign sort before letters, so this matches only numbers.
        if (c !== '"' && c! <= "9" && this.#i - start > 2) this.#recordNumber(this.text.slice(start, this.#i), stack);
      }
      // The value is complete. Close the enclosing container or advance to its next element.
      for (;;) {
        const frame = stack.at(-1);
        if (!frame) return;
        this.#skipSpace();
        const next = this.text[this.#i];
        if (frame.keys) {
          if (next === ",") {
            this.#i++;
            this.#skipSpace();
            this.#scanKey(frame, stack);
            break;
          }
          if (next !== "}") this.#fail("after object key:value pair");
        } else {
          if (next === ",") {
            this.#i++;
            frame.index++;
            break;
          }
          if (next !== "]") this.#fail("after array element");
        }
        this.#i++;
        stack.pop();
      }
    }
  }

  #recordNumber(text: string, stack: Frame[]): void {
    if (/^-?\d{1,15}$/.test(text)) return;
    const value = Number(text);
    const overflow = !Number.isFinite(value);
    if (overflow) this.#overflow ??= text;
    if ((!overflow && !Number.isInteger(value)) || this.#totalPathLength >= MAX_TOTAL_PATH_LENGTH) return;
    const path = formatPath(stack);
    this.#totalPathLength += path.length;
    this.#numbers.set(path, text);
  }

  #scanKey(frame: Frame, stack: Frame[]): void {
    const start = this.#i;
    if (this.text[start] !== '"') this.#fail("looking for beginning of object key string");
    this.#scanString();
    const raw = this.text.slice(start, this.#i);
    const key = raw.includes("\\") ? JSON.parse(raw) as string : raw.slice(1, -1);
    frame.key = key;
    if (!frame.keys!.has(key)) frame.keys!.add(key);
    else if (this.#totalPathLength < MAX_TOTAL_PATH_LENGTH) {
      const path = formatPath(stack);
      this.#totalPathLength += path.length;
      this.#duplicates.push(path);
    }
    this.#skipSpace();
    if (this.text[this.#i] !== ":") this.#fail("after object key");
    this.#i++;
  }

  #scanString(): void {
    this.#i++;
    for (;;) {
      if (this.#i >= this.text.length) this.#failAtEnd();
      const c = this.text.charCodeAt(this.#i);
      if (c === 0x22) {
        this.#i++;
        return;
      }
      if (c < 0x20) this.#fail("in string literal");
      if (c === 0x5c) {
        this.#i++;
        const e = this.text[this.#i];
        if (e === undefined) this.#failAtEnd();
        if (e === "u") {
          for (let k = 0; k < 4; k++) {
            this.#i++;
            const h = this.text[this.#i];
            if (h === undefined) this.#failAtEnd();
            if (!/[0-9a-fA-F]/.test(h)) this.#fail("in \\u hexadecimal character escape");
          }
        } else if (!'"\\/bfnrt'.includes(e)) this.#fail("in string escape code");
      }
      this.#i++;
    }
  }

  #scanScalar(c: string | undefined): void {
    if (c === undefined) this.#failAtEnd();
    if (c === '"') return this.#scanString();
    for (const literal of ["true", "false", "null"]) {
      if (c === literal[0]) {
        for (let k = 1; k < literal.length; k++) {
          this.#i++;
          if (this.text[this.#i] !== literal[k]) this.#fail(`in literal ${literal} (expecting '${literal[k]}')`);
        }
        this.#i++;
        return;
      }
    }
    if (c === "-" || (c >= "0" && c <= "9")) return this.#scanNumber();
    this.#fail("looking for beginning of value");
  }

  #scanNumber(): void {
    const digit = () => {
      const c = this.text[this.#i];
      return c !== undefined && c >= "0" && c <= "9";
    };
    if (this.text[this.#i] === "-") {
      this.#i++;
      if (!digit()) this.#fail("in numeric literal");
    }
    if (this.text[this.#i] === "0") this.#i++;
    else while (digit()) this.#i++;
    if (this.text[this.#i] === ".") {
      this.#i++;
      if (!digit()) this.#fail("after decimal point in numeric literal");
      while (digit()) this.#i++;
    }
    if (this.text[this.#i] === "e" || this.text[this.#i] === "E") {
      this.#i++;
      if (this.text[this.#i] === "+" || this.text[this.#i] === "-") this.#i++;
      if (!digit()) this.#fail("in exponent of numeric literal");
      while (digit()) this.#i++;
    }
  }
}

interface Frame {
  keys: Set<string> | undefined;
  index: number;
  key: string;
}

function formatPath(stack: readonly Frame[]): string {
  let path = "";
  for (const f of stack) path += f.keys ? (path ? "." : "") + f.key : `[${f.index}]`;
  return path;
}
