/** Converts sync windows to the windows of a ReleaseSet, which can only allow updates. @module */
import { validateWindow } from "../../../api/releaseset/mod.ts";
import type { JsonObject } from "../../../base/json/mod.ts";

export interface Period {
  schedule: string;
  duration: string;
  timeZone: string;
}

/** Whether each minute of the week is included, starting on Sunday. */
type Week = boolean[];

const WEEK_MINUTES = 7 * 24 * 60;
const MAX_WINDOWS = 20;
const DAYS = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

/**
 * Returns windows that are open while one of `anyOf` (if there is one) and all of `allOf` are active, and none of
 * `noneOf` is. The result is empty if that is always true. It is a reason if no windows can express it.
 */
export function convertSchedules(anyOf: Period[], allOf: Period[], noneOf: Period[]): JsonObject[] | string {
  if (![...anyOf, ...allOf, ...noneOf].every(isValid)) return "one of them is invalid";
  if (isAlwaysActive(anyOf)) anyOf = [];
  allOf = allOf.filter((period) => !isAlwaysActive([period]));
  const all = [...anyOf, ...allOf, ...noneOf];
  if (all.length === 0) return [];
  const isUnion = noneOf.length === 0 && (allOf.length === 0 || all.length === 1);
  const windows: JsonObject[] = [];
  const zones = Map.groupBy(all, ({ timeZone }) => timeZone);
  if (!isUnion && zones.size > 1) return "they overlap in different time zones";
  for (const [timeZone, periods] of zones) {
    if (isUnion && timeZone === "UTC") {
      windows.push(
        ...periods.map(({ schedule, duration }) => ({
          schedule,
          duration: formatMinutes(Math.floor(toMinutes(duration))),
        })),
      );
      continue;
    }
    const weeks = new Map(periods.map((period) => [period, toWeek(period, noneOf.includes(period))]));
    if ([...weeks.values()].includes(undefined)) return "a schedule depends on the date";
    const open = Array.from({ length: WEEK_MINUTES }, (_, minute) => {
      const isActive = (period: Period): boolean => weeks.get(period)?.[minute] ?? false;
      return (anyOf.length === 0 || anyOf.some(isActive)) && allOf.every(isActive) && !noneOf.some(isActive);
    });
    if (!open.includes(false)) return [];
    windows.push(...toWindows(open).map((window) => timeZone === "UTC" ? window : { ...window, timeZone }));
  }
  if (windows.length === 0) return "they never allow an automated sync";
  return windows.length > MAX_WINDOWS ? `they need more than ${MAX_WINDOWS} windows` : windows;
}

/** Whether the periods of one time zone cover the whole week. */
export function isAlwaysActive(periods: readonly Period[]): boolean {
  return [...Map.groupBy(periods.filter(isValid), ({ timeZone }) => timeZone).values()].some((group) => {
    const weeks = group.map((period) => toWeek(period, false)).filter((week) => week !== undefined);
    return weeks[0]?.every((_, minute) => weeks.some((week) => week[minute]));
  });
}

function isValid(period: Period): boolean {
  return toMinutes(period.duration) > 0 && !validateWindow(period);
}

/** Returns 0 for an invalid duration. */
function toMinutes(duration: string): number {
  const [, hours = 0, minutes = 0, seconds = 0] = /^(?:([\d.]+)h)?(?:([\d.]+)m)?(?:([\d.]+)s)?$/.exec(duration) ?? [];
  return +hours * 60 + +minutes + +seconds / 60 || 0;
}

function formatMinutes(minutes: number): string {
  return minutes % 60 === 0 ? `${minutes / 60}h` : `${minutes}m`;
}

/** Returns undefined if the schedule does not repeat every week. */
function toWeek({ schedule, duration }: Period, roundsUp: boolean): Week | undefined {
  const [minute = "", hour = "", date, month, day = ""] = schedule.trim().toLowerCase().replaceAll("?", "*").split(
    /\s+/,
  );
  const numbered = day.replace(/[a-z]+/g, (name) => String(DAYS.indexOf(name)));
  const [minutes, hours, days] = [parseField(minute, 59), parseField(hour, 23), parseField(numbered, 6)];
  if (date !== "*" || month !== "*" || !minutes || !hours || !days) return undefined;
  const length = (roundsUp ? Math.ceil : Math.floor)(toMinutes(duration));
  const week: Week = [];
  let end = 0;
  // The first week only finds the periods that extend into the second.
  for (let at = 0; at < 2 * WEEK_MINUTES; at++) {
    if (minutes.has(at % 60) && hours.has(Math.floor(at / 60) % 24) && days.has(Math.floor(at / 1440) % 7)) {
      end = at + length;
    }
    week[at % WEEK_MINUTES] = at < end;
  }
  return week;
}

function parseField(field: string, max: number): Set<number> | undefined {
  const values = new Set<number>();
  for (const part of field.split(",")) {
    const [match, first, last, step] = /^(?:\*|(\d+)(?:-(\d+))?)(?:\/([1-9]\d*))?$/.exec(part) ?? [];
    const end = Number(last ?? (step ? max : first ?? max));
    if (!match || end > max) return undefined;
    for (let value = Number(first ?? 0); value <= end; value += Number(step ?? 1)) values.add(value);
  }
  return values;
}

/**
 * Returns windows that each lie within one hour. Argo CD measures a window in local time, and a ReleaseSet in elapsed
 * time, so a longer window would end an hour late when the clocks go forward.
 */
function toWindows(week: Week): JsonObject[] {
  const runs = Array.from({ length: 7 * 24 }).flatMap((_, at) =>
    [...week.slice(at * 60, at * 60 + 60).map(Number).join("").matchAll(/1+/g)]
      .map(({ 0: { length }, index }) => ({ day: Math.floor(at / 24), hour: at % 24, start: index, length }))
  );
  return [...Map.groupBy(runs, ({ start, length }) => `${start}+${length}`).values()].flatMap((equal) => {
    const { start, length } = equal[0]!;
    const days = Map.groupBy(equal, ({ day }) => day);
    const byHours = Map.groupBy(days.keys(), (day) => formatField(days.get(day)!.map(({ hour }) => hour), 24));
    return [...byHours].map(([hours, days]) => ({
      schedule: `${start} ${hours} * * ${formatField(days, 7)}`,
      duration: formatMinutes(length),
    }));
  });
}

function formatField(values: number[], count: number): string {
  if (values.length === count) return "*";
  const ends = values.filter((value) => !values.includes(value + 1));
  return values.filter((value) => !values.includes(value - 1))
    .map((start, i) => start === ends[i] ? start : `${start}-${ends[i]}`).join(",");
}
