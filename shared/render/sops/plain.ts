/** Formats unencrypted values for the MAC. SOPS hashes them after parsing with Go's YAML library. @module */
import { type LocatedScalar, parseYaml, YamlError } from "../../base/yaml/mod.ts";

/** Returns the text that SOPS hashes for a scalar, or undefined for null, which SOPS skips. */
export function formatForMac({ text, style }: Pick<LocatedScalar, "text" | "style">): string | undefined {
  if (style !== "plain") return text;
  if (/^[0-9]{4}-[0-9]{2}-[0-9]{2}$/.test(text)) return `${text}T00:00:00Z`;
  const value = parseScalar(text);
  if (value === null) return undefined;
  // SOPS treats the other YAML 1.1 booleans, such as `yes` and `on`, as strings.
  if (typeof value === "boolean") return /^true$/i.test(text) ? "True" : /^false$/i.test(text) ? "False" : text;
  return typeof value === "number" ? formatDecimal(value) : String(value);
}

function parseScalar(text: string) {
  if (text === "") return null;
  try {
    const { value } = parseYaml(text);
    return typeof value === "object" ? null : value;
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    // The parser rejects NaN and infinity, because JSON cannot represent them.
    return /nan/i.test(text) ? "NaN" : text.startsWith("-") ? "-Inf" : "+Inf";
  }
}

/** Formats a number as the shortest decimal that round-trips, without an exponent. */
function formatDecimal(value: number): string {
  const [mantissa, exponent] = Math.abs(value).toExponential().split("e") as [string, string];
  const [integer, rest = ""] = mantissa.split(".") as [string, string?];
  const all = integer + rest;
  const point = integer.length + Number(exponent);
  const sign = value < 0 ? "-" : "";
  if (point <= 0) return `${sign}0.${"0".repeat(-point)}${all}`;
  return `${sign}${all.slice(0, point).padEnd(point, "0")}${all.length > point ? `.${all.slice(point)}` : ""}`;
}
