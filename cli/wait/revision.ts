/** Checks the value of `--revision`. @module */
import { isHash, isRenderName, type Release } from "../../shared/api/mod.ts";

/** Whether `expected` is a name that can point to old content, so that a match would prove nothing. */
export function isMovingName(expected: string, { spec }: Release): boolean {
  if (isRenderName(expected)) return false;
  if (isHash(expected)) return false;
  const version = spec.source.chart ? /^v?\d+(\.\d+){0,2}([-+][\w.+-]+)?$/ : /^v?\d+\.\d+\.\d+([-+_][\w.+-]+)?$/;
  return !version.test(expected);
}
