/** Formats strings and numbers as Go does, for messages that must match kube-apiserver's. @module */
export { goQuote, PRINTABLE } from "../../shared/kube/ssa/mod.ts";

/** Returns the length of a string in UTF-8 bytes. */
export function byteLength(text: string): number {
  let n = text.length;
  for (let i = 0; i < text.length; i++) {
    const c = text.charCodeAt(i);
    if (c > 0x7f) n += c > 0x7ff ? (c >= 0xd800 && c <= 0xdfff ? 1 : 2) : 1;
  }
  return n;
}

/** Formats a number like Go's `%v` verb, which uses scientific notation for exponents below -4 or above 20. */
export function goFloat(value: number): string {
  const [digits, exponent] = value.toExponential().split("e") as [string, string | undefined];
  const e = Number(exponent);
  if (value === 0 || Number.isNaN(e)) return Object.is(value, -0) ? "-0" : String(value);
  if (e >= -4 && e < 21) return String(value);
  return `${digits}e${e < 0 ? "-" : "+"}${String(Math.abs(e)).padStart(2, "0")}`;
}
