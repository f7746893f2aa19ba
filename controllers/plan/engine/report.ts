/** Collects the results of a plan, and groups equal diffs. @module */
import { RELEASE_SET } from "../../../shared/api/mod.ts";
import { readReportOrigin } from "../../../shared/api/plan/mod.ts";
import type { Gap, GapCause, NotChecked, PlanDiff, PlannedRelease, PlanReport } from "../../../shared/api/plan/mod.ts";
import { sortByKey } from "../../../shared/hub/mod.ts";
import { isPlaceholder } from "../predict/converted.ts";
import type { Prediction } from "../predict/types.ts";
import { getSubjectRelease, PlanLimitError, type PlanLimits, type Subject } from "./types.ts";
import type { NotFetched } from "../../sources/plan/mod.ts";
import type { UnformattedDiff } from "../../../shared/release/diff/mod.ts";

interface SharedDiff {
  /** The key of the Release whose context lines it has. */
  source: string;
  content: PlanDiff;
}

interface Entry {
  release?: PlannedRelease | undefined;
  diff?: SharedDiff | undefined;
  notChecked: NotChecked[];
}

export class ReportBuilder {
  /** By `Kind namespace/name`, or by the message if it concerns the whole plan. */
  readonly #entries = new Map<string, Entry>();
  readonly #diffs = new Map<string, SharedDiff>();
  /** The length of the texts that are shown by default, and of the full texts behind the brief ones. */
  #lengths = { shown: 0, full: 0 };
  #size = 0;
  examined = 0;
  roots: NonNullable<PlanReport["roots"]> = [];

  constructor(private readonly limits: PlanLimits) {}

  /** Discards the results of an earlier round. */
  clear(): void {
    this.#entries.clear();
    this.#diffs.clear();
    this.#lengths = { shown: 0, full: 0 };
    this.#size = 0;
  }

  addProblem(cause: GapCause, message: string): void {
    this.#entries.set(message, { notChecked: [{ cause, message }] });
  }

  addSetProblem(key: string, { cause, notFetched: message }: NotFetched): void {
    const [namespace = "", name = ""] = key.split("/");
    const subject = { kind: "ReleaseSet", namespace, name };
    this.#entries.set(`ReleaseSet ${key}`, { notChecked: [{ subject, cause, message }] });
  }

  /** Adds or replaces the result for a Release. @throws PlanLimitError */
  addRelease(subject: Subject, exists: boolean, prediction: Partial<Prediction>): void {
    const { metadata: { namespace = "", name, labels }, spec } = getSubjectRelease(subject);
    const { charts = [], holds = [], notChecked = [], renderRef } = prediction;
    const consequences = [subject.consequence ?? [], prediction.consequences ?? []].flat();
    const removal = isPlaceholder(getSubjectRelease(subject)) ? "Update" : "Uninstall";
    const action = !subject.merged ? removal : exists ? "Update" : "Install";
    const isListed = prediction.isChanged || action !== "Update" || subject.consequence !== undefined;
    // A parent application in Argo CD or Flux has a Release only while it has an error or deploys objects besides its
    // children. So a change can add or remove that Release although the application stays. Report this as an update,
    // not as an install or uninstall. Omit the chart changes, because one side has no Release to compare with.
    const isStayingParent = subject.isEmptied || subject.isFilled;
    const set = labels?.[RELEASE_SET];
    const origin = readReportOrigin(getSubjectRelease(subject));
    const release: PlannedRelease = {
      namespace,
      name,
      cluster: spec.cluster.name,
      ...set && { set },
      ...origin && { origin },
      action: isStayingParent ? "Update" : action,
      ...charts.length > 0 && !isStayingParent && { charts },
      consequences,
      ...holds.length > 0 && { holds },
      ...renderRef && { renderRef },
    };
    this.#count(consequences.length + notChecked.length);
    this.#entries.set(`Release ${subject.key}`, {
      release: isListed ? release : undefined,
      diff: isListed && prediction.diff ? this.#share(namespace, subject.key, prediction.diff) : undefined,
      notChecked: notChecked.map((entry) => ({
        ...entry,
        subject: { kind: "Release", namespace, name },
        ...origin && { origin },
      })),
    });
  }

  /** Adds to the result for a Release, if it has one. @throws PlanLimitError */
  addGap(subject: Subject, { cause, message }: Gap): void {
    const { namespace = "", name } = getSubjectRelease(subject).metadata;
    const entry = this.#entries.get(`Release ${subject.key}`) ?? { notChecked: [] };
    if (entry.notChecked.some((known) => known.message === message)) return;
    this.#count(1);
    const origin = readReportOrigin(getSubjectRelease(subject));
    entry.notChecked.push({ subject: { kind: "Release", namespace, name }, ...origin && { origin }, cause, message });
    this.#entries.set(`Release ${subject.key}`, entry);
  }

  build(): PlanReport {
    const entries = sortByKey(this.#entries).map(([, entry]) => entry);
    const diffs = [...new Set(entries.flatMap(({ diff }) => diff ?? []))];
    const indexes = new Map(diffs.map((diff, index) => [diff, index]));
    return {
      examined: this.examined,
      ...this.roots.length > 0 && { roots: this.roots },
      releases: entries.flatMap(({ release, diff }) =>
        release ? { ...release, ...diff && { diff: indexes.get(diff)! } } : []
      ),
      diffs: diffs.map(({ content }) => content),
      notChecked: entries.flatMap(({ notChecked }) => notChecked),
    };
  }

  /**
   * Equal changes can have different context lines, so namespaces never share a diff. The lines are those of the first
   * Release by name, so that the report does not depend on which cluster responds first.
   */
  #share(namespace: string, source: string, { key, format }: UnformattedDiff): SharedDiff {
    const id = `${namespace} ${key}`;
    const known = this.#diffs.get(id);
    if (known && known.source <= source) return known;
    if (known) this.#measure(known.content, -1);
    const diff = format(this.limits.diffLength - this.#lengths.full);
    const fits = this.#lengths.shown + (diff.brief ?? diff).text.length <= this.limits.diffLength;
    const content = fits ? diff : { objects: diff.objects, text: "", truncated: true };
    this.#measure(content, 1);
    this.#diffs.set(id, Object.assign(known ?? {}, { source, content }));
    return this.#diffs.get(id)!;
  }

  #measure(diff: PlanDiff, sign: 1 | -1): void {
    this.#count(sign * diff.objects.length);
    this.#lengths.shown += sign * (diff.brief ?? diff).text.length;
    if (diff.brief) this.#lengths.full += sign * diff.text.length;
  }

  #count(entries: number): void {
    this.#size += entries;
    if (this.#size <= this.limits.entries) return;
    throw new PlanLimitError(`The report has reached its limit of ${this.limits.entries} entries. Split the change`);
  }
}
