/** Locates scalars in YAML text, so that callers can replace some of them without reformatting the rest. @module */
import { type Event, EVENT_ID, SCALAR_STYLE, type ScalarEvent, YAMLException } from "js-yaml";
import { Positions, YamlError } from "./error.ts";
import { Section } from "./events.ts";

export interface LocatedScalar {
  /** The zero-based index of the document that contains the scalar. */
  document: number;
  /** The map keys that lead to the scalar. List indexes are not included. */
  path: readonly string[];
  role: "key" | "value" | "item";
  /** The decoded string, or the anchor name for an alias. */
  text: string;
  /** A "plain" scalar has no quotes or tag, so it may represent a number, a boolean or null. */
  style: "plain" | "quoted" | "alias";
  /** `start` and `end` are offsets that span the entire scalar, including its quotes. */
  start: number;
  end: number;
  /** The zero-based column of the scalar's key or, for a list item, of its list. */
  column: number;
}

interface Frame {
  path: readonly string[];
  isList: boolean;
  column: number;
  /** The map key whose value comes next. */
  key?: string;
}

const MAX_DEPTH = 500;
/** Every scalar has its own path, so long or deeply nested keys multiply. This limits their total length. */
const MAX_PATH_CHARACTERS = 128 * 2 ** 20;

/**
 * Iterates over all scalars of YAML or JSON text in source order.
 * @throws YamlError if the input is invalid. The message never quotes the input.
 */
export function* locateScalars(text: string): Generator<LocatedScalar> {
  const frames: Frame[] = [];
  const input = new Section(text, "", new Positions(text));
  const getColumn = (offset: number) => input.locate(offset).column - 1;
  let document = -1;
  let pathCharacters = 0;
  for (const event of readEvents(input)) {
    if (event.type === EVENT_ID.DOCUMENT) {
      document++;
      frames.push({ path: [], isList: true, column: 0 });
      continue;
    }
    if (event.type === EVENT_ID.POP) {
      frames.pop();
      continue;
    }
    const frame = frames.at(-1)!;
    const isKey = !frame.isList && frame.key === undefined;
    const path = frame.key === undefined ? frame.path : [...frame.path, frame.key];
    // Each element also takes a pointer.
    for (const key of path) pathCharacters += key.length + 8;
    if (pathCharacters > MAX_PATH_CHARACTERS) {
      const problem = `the paths of all values exceed the limit of ${
        MAX_PATH_CHARACTERS / 2 ** 20
      } MiB; split the file`;
      throw input.createError(0, problem, { code: "TooLarge" });
    }
    if (event.type === EVENT_ID.SCALAR || event.type === EVENT_ID.ALIAS) {
      const scalar = event.type === EVENT_ID.SCALAR ? readScalar(input, event) : {
        text: text.slice(event.anchorStart, event.anchorEnd),
        style: "alias" as const,
        start: event.anchorStart - 1,
        end: event.anchorEnd,
      };
      if (isKey) {
        frame.key = scalar.text;
        frame.column = getColumn(scalar.start);
      } else delete frame.key;
      const role = isKey ? "key" : frame.isList ? "item" : "value";
      yield { document, path, role, ...scalar, column: frame.column };
    } else {
      if (isKey) throw new YamlError("a map key must be a scalar", "", 0, 0);
      delete frame.key;
      frames.push({ path, isList: event.type === EVENT_ID.SEQUENCE, column: getColumn(event.start) });
    }
  }
}

function readEvents(input: Section): Event[] {
  try {
    return input.readEvents(MAX_DEPTH);
  } catch (error) {
    if (!(error instanceof YAMLException)) throw error;
    const mark = error.mark;
    throw new YamlError("invalid YAML syntax", "", (mark?.line ?? -1) + 1, (mark?.column ?? -1) + 1);
  }
}

function readScalar(input: Section, event: ScalarEvent): Pick<LocatedScalar, "text" | "style" | "start" | "end"> {
  const { valueStart, valueEnd, style, tagStart } = event;
  const text = input.readScalar(event);
  if (valueStart < 0) return { text, style: "plain", start: Math.max(tagStart, 0), end: Math.max(event.tagEnd, 0) };
  if (style === SCALAR_STYLE.PLAIN) {
    return { text, style: tagStart < 0 ? "plain" : "quoted", start: valueStart, end: valueEnd };
  }
  if (style === SCALAR_STYLE.SINGLE_QUOTED || style === SCALAR_STYLE.DOUBLE_QUOTED) {
    return { text, style: "quoted", start: valueStart - 1, end: valueEnd + 1 };
  }
  // A block scalar starts at its `|` or `>` indicator, on the line before its content.
  const header = input.text.lastIndexOf(style === SCALAR_STYLE.LITERAL_BLOCK ? "|" : ">", valueStart);
  return { text, style: "quoted", start: header, end: valueEnd };
}
