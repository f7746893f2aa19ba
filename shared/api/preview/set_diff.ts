/** Reads the diffs of a ReleaseSet's waiting Releases, and groups the equal ones. @module */
import type { Release, ReleaseSet } from "../kinds/types.ts";
import type { SetPreview } from "./awaited.ts";
import type { ImageChange } from "./images.ts";
import {
  type DiffReader,
  type Findings,
  listSetPreviews,
  type PendingRevision,
  type Preview,
  readPreviews,
  type SetDiffOptions,
  UNKNOWN_BASE,
  type WaitingRelease,
} from "./set_previews.ts";

/** The part of a ReleaseDiff that is compared. */
export interface ObjectsReport {
  objects: { group: string; kind: string; namespace: string; name: string; change: string }[];
  images?: ImageChange[] | undefined;
  notes?: unknown[] | undefined;
  hooks?: unknown[] | undefined;
  incomplete?: string | undefined;
  warning?: string | undefined;
}

/** Releases with the same changed values. Their unchanged values may differ. */
export interface DiffGroup extends ObjectsReport {
  releases: WaitingRelease[];
  images: ImageChange[];
  settings: NonNullable<SetPreview["settings"]>;
  /** The unified diff of the first Release. */
  text: string;
}

export interface RevisionDiff extends Omit<PendingRevision, "previews"> {
  /** The largest first. */
  groups: DiffGroup[];
}

export interface SetDiff {
  /** One entry for each revision that a selected step waits for. */
  revisions: RevisionDiff[];
  /** Why a part of the diff is missing. */
  problems: string[];
  /** Why a rollout can differ from the diff. */
  warnings: string[];
  /** `Unknown` takes precedence, so that a partial diff is never taken for the whole. */
  result: "Unchanged" | "Changed" | "Unknown";
}

/** @param releases those with the set's label */
export async function collectSetDiff(
  set: ReleaseSet,
  releases: readonly Release[],
  reader: DiffReader,
  options: SetDiffOptions = {},
): Promise<SetDiff> {
  const { revisions: pending, problems, findings } = await listSetPreviews(set, releases, reader, options);
  const revisions: RevisionDiff[] = [];
  for (const { previews, ...revision } of pending) {
    revisions.push({ ...revision, groups: await groupDiffs(previews, reader, findings) });
  }
  problems.push(...findings.list("problem"));
  const isChanged = revisions.some(({ groups, installed, removed }) =>
    installed.count + removed.count > 0 || groups.some(({ objects, settings }) => objects.length + settings.length > 0)
  );
  const isUnknown = problems.length > 0 || (!isChanged && findings.list("incomplete").length > 0);
  const warnings = [...findings.list("incomplete"), ...findings.list("held")];
  return { revisions, problems, warnings, result: isUnknown ? "Unknown" : isChanged ? "Changed" : "Unchanged" };
}

async function groupDiffs(previews: readonly Preview[], reader: DiffReader, findings: Findings): Promise<DiffGroup[]> {
  const groups = new Map<string, DiffGroup>();
  const read = (preview: Preview): Promise<ReleaseChanges> => readDiff(preview, reader, findings);
  await readPreviews(previews, findings, read, async ({ key, readText, ...changes }, { member }) => {
    if (!groups.has(key)) groups.set(key, { releases: [], ...changes, text: await readText() });
    groups.get(key)!.releases.push(member);
  });
  return [...groups.values()].sort((a, b) => b.releases.length - a.releases.length);
}

interface ReleaseChanges extends Omit<DiffGroup, "releases" | "text"> {
  /** It is equal for Releases with the same changes. */
  key: string;
  readText(): Promise<string>;
}

async function readDiff(
  { member, preview, request }: Preview,
  reader: DiffReader,
  findings: Findings,
): Promise<ReleaseChanges> {
  const { settings = [] } = preview ?? {};
  const report = await reader.json(request) as ObjectsReport;
  const { objects, images = [], notes = [], hooks = [], incomplete } = report;
  if (incomplete) findings.add("problem", member.name, `${incomplete}. ${UNKNOWN_BASE}`);
  if (report.warning) findings.add("incomplete", member.name, report.warning);
  // The report lacks the content of an added object.
  const text = objects.some(({ change }) => change === "Added") ? await reader.text(request) : undefined;
  const added = text?.split(/^(?=--- )/m).filter((part) => part.startsWith("--- /dev/null"))
    .map((part) => part.slice(part.indexOf("\n@@")));
  const changes = { objects, images, settings, notes, hooks };
  return {
    ...changes,
    key: JSON.stringify(
      [changes, added, incomplete, report.warning],
      (_, value) => typeof value === "bigint" ? `${value}n` : value,
    ),
    readText: async () => text ?? await reader.text(request),
  };
}
