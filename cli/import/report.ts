/** Formats what an import did not carry over. @module */
import { formatCount } from "../../shared/base/format/mod.ts";
import { getNamespacedName, type InputObject } from "../../shared/convert/objects.ts";
import type { Findings } from "../../shared/convert/collector.ts";
import type { Conversion } from "../../shared/convert/conversion.ts";
import { maskCredentials } from "../../shared/convert/credentials.ts";
import { type Finding, summarizeFindings } from "./summary.ts";
import type { Impact, Remark } from "../../shared/convert/fields.ts";
import { createRedactor } from "../../shared/masking/mod.ts";

/** Each finding has a line of the form `LOCATION: KIND NAMESPACE/NAME: CATEGORY: TEXT`. A summary follows them. */
export class Report implements Findings {
  readonly counts = { converted: 0, partial: 0, failed: 0, outOfScope: 0, fields: 0, unreadable: 0 };
  readonly #lines: string[] = [];
  readonly #findings: Finding[] = [];
  readonly #secrets = new Map<string, string>();
  readonly #reminders = new Set<string>();
  readonly #masked: string[] = [];

  addConversion(from: InputObject, { fields, notes, reminders, secrets }: Conversion, cluster?: string): void {
    const subject = describe(from, cluster);
    const dropped = removeRepeats(fields.listDropped());
    for (const remark of dropped) this.#add(subject, "not carried over", remark.impact, remark);
    for (const remark of removeRepeats([...fields.notes, ...notes])) this.#add(subject, "note", remark.impact, remark);
    for (const { reason, impact } of reminders) this.addReminder(reason, impact, subject);
    for (const [name, text] of secrets) this.#secrets.set(name, text);
    this.counts[dropped.length > 0 ? "partial" : "converted"]++;
    this.counts.fields += dropped.length;
  }

  addFailure(from: InputObject, reason: string, cluster?: string): void {
    this.#add(describe(from, cluster), "not converted", "Failed", { reason });
    this.counts.failed++;
  }

  /** Records an object of a feature that Convoy does not provide. With `impact`, the summary ranks it by that. */
  addOutOfScope(from: InputObject, reason: string, cluster?: string, impact?: Impact): void {
    this.#add(describe(from, cluster), "out of scope", impact ?? "OutOfScope", { reason });
    this.counts.outOfScope++;
  }

  /** Adds information about an object without counting it. */
  addNote(from: InputObject, text: string, cluster?: string, impact: Impact = "Deployment"): void {
    this.#add(describe(from, cluster), "note", impact, { reason: text });
  }

  /** Adds information about the whole import, such as an assumption. It is printed once. */
  addReminder(text: string, impact: Impact = "Deployment", subject = "", cause?: string): void {
    this.#reminders.add(`note: ${text}`);
    this.#findings.push({ section: impact, text, subject, cause });
  }

  addUnreadable(message: string): void {
    this.#lines.push(message);
    this.#findings.push({ section: "Failed", text: message, subject: message });
    this.counts.unreadable++;
  }

  /** Hides the values of Secrets, which may be part of an object's name. */
  mask(values: readonly string[]): void {
    this.#masked.push(...values);
  }

  /** Returns all lines. The last one has the counts. */
  format(): string {
    const { converted, partial, failed, outOfScope, fields, unreadable } = this.counts;
    const total = `${formatCount(converted + partial + failed + outOfScope, "object")}: ${converted} converted, ` +
      `${partial} converted with ${formatCount(fields, "field")} not carried over, ${failed} not converted, ` +
      `${outOfScope} out of scope${unreadable > 0 ? `; ${formatCount(unreadable, "input")} could not be read` : ""}`;
    const secrets = [...this.#secrets].map(([name, text]) => `Secret ${name} is needed: ${text}`).sort();
    const mask = createRedactor({ hasSecretInputs: false, secrets: this.#masked });
    const hide = (text: string): string => maskCredentials(mask(text));
    // The summary shortens texts, so they are masked before it could cut a secret in two.
    const summary = summarizeFindings([
      ...this.#findings.map((finding) => ({
        ...finding,
        text: hide(finding.text),
        path: finding.path && hide(finding.path),
      })),
      ...secrets.map((subject): Finding => ({ section: "Secret", text: "see the commands above", subject })),
    ]);
    const lines = [...this.#lines, ...this.#reminders, ...secrets].map(hide);
    return [
      ...lines,
      ...summary.length > 0 ? ["", "Summary, with the number of objects for each cause", ...summary, ""] : [],
      total,
    ].join("\n");
  }

  #add(subject: string, category: string, section: Finding["section"], { path, reason }: Omit<Remark, "impact">): void {
    const text = reason.replace(/\s*\n\s*/g, " ");
    this.#lines.push(`${subject}: ${category}: ${path === undefined ? "" : `${path}: `}${text}`);
    this.#findings.push({ section, path, text, subject });
  }
}

function describe({ object, location }: InputObject, cluster: string | undefined): string {
  const { namespace, name } = getNamespacedName(object);
  return `${location}: ${object.kind} ${namespace && `${namespace}/`}${name}${cluster ? ` (${cluster})` : ""}`;
}

function removeRepeats(remarks: readonly Remark[]): Remark[] {
  return [...new Map(remarks.map((remark) => [`${remark.path}: ${remark.reason}`, remark])).values()];
}
