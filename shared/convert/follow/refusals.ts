/**
 * Tracks the objects that are refused because their conversion produces too much, for example through endless
 * recursion. The conversion is then repeated without them.
 * @module
 */
import { stringifyJson } from "../../base/json/mod.ts";
import { getField, getItems, getObject } from "../../base/json_fields/mod.ts";
import { ConversionError } from "../fields.ts";
import { getObjectKey, type InputObject } from "../objects.ts";

/**
 * How many levels of a tree may build the same folder, by kind. Applications get more, because an app of apps often
 * reuses one chart at each level.
 */
const MAX_LEVELS: Record<string, number> = { Kustomization: 3, Application: 5 };

export class Refusals {
  /** By `KIND NAMESPACE/NAME`. */
  readonly errors = new Map<string, string>();

  /** @throws ConversionError if the object is refused */
  check({ object }: InputObject): void {
    const error = this.errors.get(getObjectKey(object));
    if (error) throw new ConversionError(error);
  }

  /**
   * Like {@link check}, but also refuses a folder that applies itself recursively, before its objects multiply.
   * @throws ConversionError
   */
  checkBuild(from: InputObject): void {
    this.check(from);
    const max = MAX_LEVELS[String(from.object.kind)] ?? Infinity;
    const folder = identifyFolder(from);
    const levels: InputObject[] = [];
    for (let at: InputObject | undefined = from; at; at = at.parent) if (identifyFolder(at) === folder) levels.push(at);
    if (levels.length <= max) return;
    const error = `its folder applies itself under new names, more than ${max} levels deep: correct its path`;
    // Refuse the second level from the top. The first only points to the folder, and is not part of the recursion.
    this.errors.set(getObjectKey(levels.at(-2)!.object), error);
    throw new ConversionError(error);
  }
}

function identifyFolder({ object }: InputObject): string {
  const spec = getObject(object, "spec");
  const sources = [spec, getObject(spec, "source"), ...getItems(spec, "sources")];
  return stringifyJson([
    object.kind ?? null,
    ...sources.map((one) => [one.path ?? null, getField(one, "sourceRef") ?? null]),
  ]);
}
