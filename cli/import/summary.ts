/** Groups the findings of an import by cause, and ranks them. @module */
import { formatCount } from "../../shared/base/format/mod.ts";

export interface Finding {
  section: keyof typeof SECTIONS;
  text: string;
  /** The field that the finding is about. Without one, findings share a cause if they differ only in names. */
  path?: string | undefined;
  /** Separates findings whose texts differ only in a name that matters, such as a flag. */
  cause?: string | undefined;
  /** Identifies the object, file or Secret. */
  subject: string;
}

const SECTIONS = {
  DataLoss: "Can delete data",
  Deployment: "Can change what is deployed, or when",
  Failed: "Not converted or not read",
  Alerts: "Can change which alerts are sent",
  Secret: "Secrets to create",
  OutOfScope: "Out of scope",
  Minor: "Without effect on what is deployed",
};
/** Minor causes beyond the most frequent ones are only counted. */
const MAX_MINOR_CAUSES = 3;
const MAX_TEXT_LENGTH = 300;
/** Quoted text, and words that are probably names: those with a digit, a capital letter inside, or a separator. */
const NAME = /"[^"]*"|\S*(?:[\d/_]|\w[-.A-Z]\w)\S*/g;
/** A text may end with details in brackets, which the summary omits. */
const DETAILS = / \[.*\]$/;

/** Returns one line for each cause, below the heading of its section. */
export function summarizeFindings(findings: readonly Finding[]): string[] {
  return Object.entries(SECTIONS).flatMap(([section, title]) => {
    const causes = [...Map.groupBy(findings.filter((one) => one.section === section), identifyCause).values()]
      .map((group) => ({ group, count: new Set(group.map(({ subject }) => subject)).size }))
      .sort((a, b) => b.count - a.count);
    const shown = section === "Minor" ? causes.slice(0, MAX_MINOR_CAUSES) : causes;
    const rest = causes.length - shown.length;
    return causes.length === 0 ? [] : [
      `${title}:`,
      ...shown.map(({ group, count }) => `${String(count).padStart(5)}  ${describeCause(group)}`),
      ...rest > 0 ? [`       and ${formatCount(rest, "other cause")}`] : [],
    ];
  });
}

function identifyCause({ path = "", cause = "", text }: Finding): string {
  // An ApplicationSet's template has the fields of an Application.
  const field = path.replace(/^spec\.template\.|\[\d+\]/g, "");
  return cause + field + text.replace(DETAILS, "").replace(NAME, "").replace(/[\s,]+/g, " ");
}

function describeCause(group: readonly Finding[]): string {
  const { path } = group[0]!;
  const [text, ...others] = group.map(({ text }) => text.replace(DETAILS, ""));
  const line = (path ? `${path.replace(/\[\d+\]/g, "[]")}: ` : "") + text;
  const short = line.length > MAX_TEXT_LENGTH ? `${line.slice(0, MAX_TEXT_LENGTH)}…` : line;
  return others.every((other) => other === text) ? short : `${short} (and similar)`;
}
