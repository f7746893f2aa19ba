/** Makes text from users and clusters safe to send. @module */
import { Buffer } from "node:buffer";

/** Shortens text to at most `maxBytes` when it is encoded as a JSON string. No character is split. */
export function truncate(text: string, maxBytes: number): string {
  let result = "";
  let bytes = Buffer.byteLength("…");
  for (const character of text.toWellFormed()) {
    bytes += Buffer.byteLength(JSON.stringify(character)) - 2;
    if (bytes > maxBytes) return `${result}…`;
    result += character;
  }
  return result;
}

/**
 * Returns one line without the syntax that chats interpret outside Markdown: `<!channel>`, `<at>`, entities, `{{DATE()}}`
 * and characters that change the writing direction.
 */
export function neutralize(text: string): string {
  return text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, " ").replaceAll("<", "‹").replaceAll(">", "›")
    .replace(/&(?=#?\w+;)|\{(?=\{)/g, "$& ");
}

/** @param base the address of the web UI, with or without `/ui` */
export function formatUiLink(base: string, path: string): string {
  return `${base.replace(/(\/ui)?\/*$/, "")}/ui/${path}`;
}
