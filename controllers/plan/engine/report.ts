/** Collects the results of a plan, and groups equal diffs. @module */
import { RELEASE_SET } from "../../../shared/api/mod.ts";
import type { Gap, GapCause, NotChecked, PlanDiff, PlannedRelease, PlanReport } from "../../../shared/api/plan/mod.ts";
import { sha256, sortByKey } from "../../../shared/hub/mod.ts";
import type { Prediction } from "../predict/types.ts";
import { getRelease, PlanLimitError, type PlanLimits, type Subject } from "./types.ts";
import type { NotFetched } from "../../sources/plan/mod.ts";

interface Entry {
  release?: PlannedRelease | undefined;
  diff?: PlanDiff | undefined;
  notChecked: NotChecked[];
}

export class ReportBuilder {
  /** By `Kind namespace/name`, or by the message if it concerns the whole plan. */
  readonly #entries = new Map<string, Entry>();
  readonly #diffs = new Map<string, PlanDiff>();
  #diffLength = 0;
  #size = 0;
  examined = 0;

  constructor(private readonly limits: PlanLimits) {}

  /** Discards the results of an earlier round. */
  clear(): void {
    this.#entries.clear();
    this.#diffs.clear();
    this.#diffLength = 0;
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
    const { metadata: { namespace = "", name, labels }, spec } = getRelease(subject);
    const { holds = [], notChecked = [], renderRef } = prediction;
    const consequences = [subject.consequence ?? [], prediction.consequences ?? []].flat();
    const action = !subject.merged ? "Uninstall" : exists ? "Update" : "Install";
    const isListed = prediction.isChanged || action !== "Update" || subject.consequence !== undefined;
    const set = labels?.[RELEASE_SET];
    const release: PlannedRelease = {
      namespace,
      name,
      cluster: spec.cluster.name,
      ...set && { set },
      action,
      consequences,
      ...holds.length > 0 && { holds },
      ...renderRef && { renderRef },
    };
    this.#count(consequences.length + notChecked.length);
    this.#entries.set(`Release ${subject.key}`, {
      release: isListed ? release : undefined,
      diff: isListed && prediction.diff ? this.#share(namespace, prediction.diff) : undefined,
      notChecked: notChecked.map((entry) => ({ ...entry, subject: { kind: "Release", namespace, name } })),
    });
  }

  /** Adds to the result for a Release, if it has one. @throws PlanLimitError */
  addGap(subject: Subject, { cause, message }: Gap): void {
    const { namespace = "", name } = getRelease(subject).metadata;
    const entry = this.#entries.get(`Release ${subject.key}`) ?? { notChecked: [] };
    if (entry.notChecked.some((known) => known.message === message)) return;
    this.#count(1);
    entry.notChecked.push({ subject: { kind: "Release", namespace, name }, cause, message });
    this.#entries.set(`Release ${subject.key}`, entry);
  }

  build(): PlanReport {
    const entries = sortByKey(this.#entries).map(([, entry]) => entry);
    const diffs = [...new Set(entries.flatMap(({ diff }) => diff ?? []))];
    const indexes = new Map(diffs.map((diff, index) => [diff, index]));
    return {
      examined: this.examined,
      releases: entries.flatMap(({ release, diff }) =>
        release ? { ...release, ...diff && { diff: indexes.get(diff)! } } : []
      ),
      diffs,
      notChecked: entries.flatMap(({ notChecked }) => notChecked),
    };
  }

  /** Equal changes can have different context lines, so namespaces never share a diff. */
  #share(namespace: string, { key, ...diff }: NonNullable<Prediction["diff"]>): PlanDiff {
    const id = `${namespace} ${sha256(key)}`;
    if (!this.#diffs.has(id)) {
      this.#count(diff.objects.length);
      const fits = this.#diffLength + diff.text.length <= this.limits.diffLength;
      if (fits) this.#diffLength += diff.text.length;
      this.#diffs.set(id, fits ? diff : { ...diff, text: "", truncated: true });
    }
    return this.#diffs.get(id)!;
  }

  #count(entries: number): void {
    this.#size += entries;
    if (this.#size <= this.limits.entries) return;
    throw new PlanLimitError(`The report has reached its limit of ${this.limits.entries} entries. Split the change`);
  }
}
