/**
 * Separates Convoy's own text in a message from the text of files, values and engines, which may need redaction.
 *
 * @module
 */

/**
 * The parts of a message. Those at even indexes are Convoy's own text. Those at odd indexes are foreign text, which
 * comes from a file, a value or an engine and may need redaction.
 */
export type Wording = readonly string[];

/** A message. A plain string counts as foreign text, so all of it may be redacted. */
export type Message = string | Wording;

/** Marks a text as Convoy's own, so that it is never redacted. It must contain nothing from a file, value or engine. */
export function own(text: string): Wording {
  return [text];
}

/**
 * A template tag that builds a {@link Wording}. The literal text is Convoy's own. An inserted string may be redacted,
 * together with the quotes around it. An inserted number is never redacted, so it must not come from a user's values.
 */
export function words(texts: TemplateStringsArray, ...inserted: (Message | number)[]): Wording {
  const parts = [""];
  const append = ([first, ...rest]: Wording): void => {
    parts[parts.length - 1] += first!;
    parts.push(...rest);
  };
  for (const [i, text] of texts.entries()) {
    append(own(text));
    const next = inserted[i] ?? own("");
    append(typeof next === "number" ? own(`${next}`) : toWording(next));
  }
  // Move surrounding quotes into the foreign part, because the redactor is stricter with quoted text.
  for (let i = 1; i < parts.length; i += 2) {
    if (!parts[i - 1]!.endsWith('"') || !parts[i + 1]!.startsWith('"') || parts[i]!.startsWith('"')) continue;
    parts.splice(i - 1, 3, parts[i - 1]!.slice(0, -1), `"${parts[i]}"`, parts[i + 1]!.slice(1));
  }
  return parts;
}

function toWording(message: Message): Wording {
  return typeof message === "string" ? ["", message, ""] : message;
}
