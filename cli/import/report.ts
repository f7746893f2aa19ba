/** Formats what an import did not carry over. @module */
import { SecretTexts } from "../../shared/render/pipeline/mod.ts";
import { formatCount } from "../../shared/base/format/mod.ts";
import type { InputObject } from "./checkout.ts";
import type { Conversion } from "./conversion.ts";
import { maskCredentials } from "./credentials.ts";
import { getKey } from "./input.ts";

/** Each line has the form `LOCATION: KIND NAMESPACE/NAME: CATEGORY: TEXT`. */
export class Report {
  readonly counts = { converted: 0, partial: 0, failed: 0, outOfScope: 0, fields: 0, unreadable: 0 };
  readonly #lines: string[] = [];
  readonly #secrets = new Map<string, string>();
  readonly #reminders = new Set<string>();
  readonly #masked: string[] = [];

  addConversion(from: InputObject, { fields, notes, reminders, secrets }: Conversion, cluster?: string): void {
    const dropped = new Set(fields.listDropped().map(({ path, reason }) => `${path}: ${reason}`));
    for (const text of dropped) this.#add(from, cluster, `not carried over: ${text}`);
    for (const text of new Set([...fields.notes, ...notes])) this.#add(from, cluster, `note: ${text}`);
    for (const text of reminders) this.#reminders.add(`note: ${text}`);
    for (const [name, text] of secrets) this.#secrets.set(name, text);
    this.counts[dropped.size > 0 ? "partial" : "converted"]++;
    this.counts.fields += dropped.size;
  }

  addFailure(from: InputObject, reason: string, cluster?: string): void {
    this.#add(from, cluster, `not converted: ${reason}`);
    this.counts.failed++;
  }

  /** Records an object of a feature that Convoy does not provide. */
  addOutOfScope(from: InputObject, reason: string, cluster?: string): void {
    this.#add(from, cluster, `out of scope: ${reason}`);
    this.counts.outOfScope++;
  }

  /** Adds information about an object without counting it. */
  addNote(from: InputObject, text: string, cluster?: string): void {
    this.#add(from, cluster, `note: ${text}`);
  }

  addUnreadable(message: string): void {
    this.#lines.push(message);
    this.counts.unreadable++;
  }

  /** Hides the values of Secrets, which may be part of an object's name. */
  mask(values: readonly string[]): void {
    this.#masked.push(...values);
  }

  /** Returns all lines. The last one has the counts. */
  format(): string {
    const { converted, partial, failed, outOfScope, fields, unreadable } = this.counts;
    const summary = `${formatCount(converted + partial + failed + outOfScope, "object")}: ${converted} converted, ` +
      `${partial} converted with ${formatCount(fields, "field")} not carried over, ${failed} not converted, ` +
      `${outOfScope} out of scope${unreadable > 0 ? `; ${formatCount(unreadable, "input")} could not be read` : ""}`;
    const secrets = [...this.#secrets].map(([name, text]) => `Secret ${name} is needed: ${text}`).sort();
    const { mask } = SecretTexts.of(this.#masked);
    return [...[...this.#lines, ...this.#reminders, ...secrets].map(mask).map(maskCredentials), summary].join("\n");
  }

  #add({ object, location }: InputObject, cluster: string | undefined, text: string): void {
    const { namespace, name } = getKey(object);
    const subject = `${object.kind} ${namespace && `${namespace}/`}${name}${cluster ? ` (${cluster})` : ""}`;
    this.#lines.push(`${location}: ${subject}: ${text.replace(/\s*\n\s*/g, " ")}`);
  }
}
