/** Keeps text from users and clusters from controlling a terminal. @module */

/** C0 and C1 controls and DEL, except tab and line feed, and the characters that reorder bidirectional text. */
const CONTROLS = /\r\n|[^\P{Cc}\t\n]|\p{Bidi_Control}/gu;

/**
 * Replaces control characters with escapes such as `\u001b`, and CRLF with LF. JSON and the output of `toYaml` keep
 * their meaning, because they contain such characters only in double-quoted strings.
 */
export function escapeControls(text: string): string {
  return text.replace(CONTROLS, (c) => c === "\r\n" ? "\n" : `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
