/** Shows one line of a log. Color codes become styles, and everything else stays text. @module */
import Anser from "anser";
import type { ComponentChildren, JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { LogLine } from "./log_buffer.ts";

const SHOWN_CHARACTERS = 1_000;
/** Limits the elements of a line, because a log controls the number of its colors and matches. */
const MAX_PARTS = 40;
// deno-lint-ignore no-control-regex
const COLOR_CODE = /\x1b\[[\d;]*m/g;
// deno-lint-ignore no-control-regex
const CONTROL = /\x1b(?!\[[\d;]*m)|[\x00-\x08\x0a-\x1a\x1c-\x1f\x7f-\x9f\p{Bidi_Control}]/gu;

export function removeColors(text: string): string {
  return text.includes("\x1b") ? text.replace(COLOR_CODE, "") : text;
}

/** Replaces a control character with its Unicode symbol, such as ␛, or with its code. */
function showControl(character: string): string {
  const code = character.charCodeAt(0);
  return code < 0x20 ? String.fromCharCode(0x2400 + code) : `\\u${code.toString(16).padStart(4, "0")}`;
}

function highlight(text: string, search: RegExp | undefined): ComponentChildren {
  const parts = search ? text.split(search) : [text];
  return parts.length > MAX_PARTS
    ? text
    : parts.map((part, index) => index % 2 ? <mark key={index}>{part}</mark> : part);
}

function renderText(raw: string, search: RegExp | undefined): ComponentChildren {
  const text = raw.replace(/\r$/, "").replace(CONTROL, showControl);
  const codes = text.match(COLOR_CODE)?.length ?? 0;
  if (codes === 0 || codes > MAX_PARTS) return highlight(removeColors(text), search);
  return Anser.ansiToJson(text, { use_classes: true, remove_empty: true }).map((
    { content, fg, decorations },
    index,
  ) => (
    <span key={index} class={`${fg?.replace("bright-", "") ?? ""} ${decorations.includes("bold") ? "ansi-bold" : ""}`}>
      {highlight(content, search)}
    </span>
  ));
}

/** `search` has one capturing group. */
export function LogText(
  { line, search, showTime }: { line: LogLine; search: RegExp | undefined; showTime: boolean },
): JSX.Element {
  const [isComplete, setComplete] = useState(false);
  const text = isComplete ? line.text : line.text.slice(0, SHOWN_CHARACTERS);
  const content = useMemo(() => renderText(text, search), [text, search]);
  return (
    <div>
      {showTime && line.time && <span class="muted">{`${line.time.replace(/(\.\d{3})\d+/, "$1")} `}</span>}
      {content}
      {text.length < line.text.length && (
        <button type="button" class="link-button" onClick={() => setComplete(true)}>
          Show {(line.text.length - text.length).toLocaleString("en")} more characters
        </button>
      )}
    </div>
  );
}
