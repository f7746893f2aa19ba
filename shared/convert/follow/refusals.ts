/**
 * Tracks the Argo CD or Flux objects that Convoy refuses to convert because the result would exceed its size limits,
 * for example through endless recursion. The repository is then converted again without them.
 * @module
 */
import { stringifyJson } from "../../base/json/mod.ts";
import { getField, getItems, getObject } from "../../base/json_fields/mod.ts";
import { ConversionError } from "../fields.ts";
import { getObjectKey, type InputObject } from "../objects.ts";

/**
 * How many objects in one chain of parents and children may have the same source path, by kind. Applications get more,
 * because an app of apps often reuses one chart at each level.
 */
const MAX_LEVELS: Record<string, number> = { Kustomization: 3, Application: 5 };

export class Refusals {
  /** The error message for each refused object, by `KIND NAMESPACE/NAME`. */
  readonly errors = new Map<string, string>();

  /** @throws ConversionError if the object is refused */
  check({ object }: InputObject): void {
    const error = this.errors.get(getObjectKey(object));
    if (error) throw new ConversionError(error);
  }

  /**
   * Like {@link check}, but also detects endless recursion, as when a Kustomization's folder defines another
   * Kustomization for the same folder under a new name. Call it before building the object's folder.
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
    // `levels` lists the objects with this folder, from the innermost to the outermost. The outermost is the legitimate
    // one that deploys the folder, so refuse the next one, with which the recursion starts.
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
