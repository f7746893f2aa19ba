/** Finds the lines of fields, for error messages. @module */
import { type Event, EVENT_ID } from "js-yaml";
import { Positions } from "./error.ts";
import { type Section, splitSections } from "./events.ts";

interface Frame {
  path: string;
  /** The index of the next item, if the collection is a list. */
  index?: number | undefined;
  /** The path of the value that comes next in a map. */
  pending?: string | undefined;
}

const MAX_DEPTH = 500;

/**
 * Returns a function that finds the line of a field such as `.spec.waves[0].timeout` in the document that starts on
 * `documentLine`. For a field that is not in the text, it returns the line of its nearest parent.
 */
export function locateFields(text: string): (documentLine: number, path: string) => number {
  const sections = [...splitSections(text, "", new Positions(text))]
    .map((section) => ({ section, line: section.locate(0).line, lines: undefined as Map<string, number> | undefined }));
  return (documentLine, path) => {
    const found = sections.findLast(({ line }) => line <= documentLine)!;
    found.lines ??= indexFields(found.section, documentLine);
    const steps = path.replaceAll("]", "").split(/[.[]/);
    while (steps.length > 0 && !found.lines.has(steps.join("."))) steps.pop();
    return Math.max(found.lines.get(steps.join(".")) ?? 0, documentLine);
  };
}

function indexFields(section: Section, documentLine: number): Map<string, number> {
  const lines = new Map<string, number>();
  const frames: Frame[] = [];
  for (const event of tryReadEvents(section)) {
    if (event.type === EVENT_ID.DOCUMENT) continue;
    if (event.type === EVENT_ID.POP) {
      frames.pop();
      continue;
    }
    const frame = frames.at(-1);
    const isScalar = event.type === EVENT_ID.SCALAR;
    const isAlias = event.type === EVENT_ID.ALIAS;
    const { line } = section.locate(isScalar ? event.valueStart : isAlias ? event.anchorStart : event.start);
    let path = "";
    if (frame?.index !== undefined) path = `${frame.path}.${frame.index++}`;
    else if (frame?.pending !== undefined) {
      path = frame.pending;
      frame.pending = undefined;
    } else if (frame) {
      path = `${frame.path}.${isScalar ? section.readScalar(event) : "*"}`;
      frame.pending = path;
    }
    if (line >= documentLine && !lines.has(path)) lines.set(path, line);
    if (!isScalar && !isAlias) frames.push({ path, index: event.type === EVENT_ID.SEQUENCE ? 0 : undefined });
  }
  return lines;
}

/** Returns no events for nonstandard syntax that `parseDocuments` repairs. */
function tryReadEvents(section: Section): Event[] {
  try {
    return section.readEvents(MAX_DEPTH);
  } catch {
    return [];
  }
}
