/** Runs the conversions of an import or of a following root, and collects their output. @module */
import { equalJson, isObject, type JsonObject } from "../base/json/mod.ts";
import { RenderError } from "../render/pipeline/mod.ts";
import type { Checkout } from "./checkout.ts";
import { Conversion, type Naming, type OutputObject } from "./conversion.ts";
import { describeRenderError, findCredential } from "./credentials.ts";
import { ConversionError, type Impact } from "./fields.ts";
import type { InputObject } from "./objects.ts";

export interface OutputOptions {
  /** Convoy's namespace for all output. If it is unset, the output has no namespace. */
  namespace?: string;
  /** The Cluster that stands for the one on which the other tool runs, as NAME or NAMESPACE/NAME. */
  cluster?: string;
  observe?: boolean;
}

/** Receives the outcomes. `cluster` is set if the same file is converted for several clusters. */
export interface Findings {
  addConversion(from: InputObject, conversion: Conversion, cluster?: string): void;
  addFailure(from: InputObject, reason: string, cluster?: string): void;
  addOutOfScope(from: InputObject, reason: string, cluster?: string, impact?: Impact): void;
  addNote(from: InputObject, text: string, cluster?: string, impact?: Impact): void;
  addReminder(text: string, impact?: Impact, subject?: string, cause?: string): void;
}

export abstract class Collector {
  abstract readonly input: { checkouts: readonly Checkout[]; isLive: boolean };
  abstract readonly options: OutputOptions;
  abstract readonly report: Findings;
  protected abstract readonly naming: Naming;
  /** The Releases and ReleaseSets among the output. */
  protected readonly releases: { object: OutputObject; from: InputObject; cluster: string | undefined }[] = [];
  readonly #outputs = new Map<string, OutputObject>();

  /** Returns why the API server would reject the object. */
  protected abstract findError(object: OutputObject): Promise<string | undefined>;

  /**
   * Converts one object and records the outcome. The object counts as not converted if `convert` throws a
   * ConversionError or a RenderError, or if the output is invalid or contains a credential.
   * @param cluster shown in the report if the same file is converted for several clusters
   * @returns whether the object was converted
   */
  async convert(
    from: InputObject,
    convert: (conversion: Conversion) => void | Promise<void>,
    cluster?: string,
  ): Promise<boolean> {
    const conversion = new Conversion(from.object, this.options.namespace, this.naming);
    try {
      await convert(conversion);
      conversion.ignoreBookkeeping();
      for (const object of conversion.outputs) {
        if (this.options.observe) setObserveOnly(object);
        await this.#check(object);
      }
    } catch (error) {
      if (!(error instanceof ConversionError || error instanceof RenderError)) throw error;
      this.report.addFailure(from, error instanceof RenderError ? describeRenderError(error) : error.message, cluster);
      return false;
    }
    for (const object of conversion.outputs) {
      this.#outputs.set(getId(object), object);
      if (object.kind.startsWith("Release")) this.releases.push({ object, from, cluster });
    }
    this.report.addConversion(from, conversion, cluster);
    return true;
  }

  /** Returns the output in a stable order, with the objects that others reference first. */
  listOutputs(): OutputObject[] {
    const sortKey = (object: OutputObject): string => `${object.kind.startsWith("Release") ? 1 : 0}${getId(object)}`;
    return [...this.#outputs.values()].sort((a, b) => sortKey(a) < sortKey(b) ? -1 : 1);
  }

  async #check(object: OutputObject): Promise<void> {
    const existing = this.#outputs.get(getId(object));
    if (existing && equalJson(existing, object)) return;
    if (existing) throw new ConversionError(`another object was already converted to ${getId(object)}`);
    const field = findCredential(object, object.kind);
    if (field) {
      throw new ConversionError(
        `${field} would contain the data of a Secret or a URL with credentials: ` +
          "move the value to a Secret",
      );
    }
    const error = await this.findError(object);
    if (error) throw new ConversionError(`the result is invalid: ${error}`);
  }
}

export function getId({ kind, metadata }: OutputObject): string {
  return `${kind}/${metadata.name}`;
}

function setObserveOnly({ kind, spec }: JsonObject): void {
  const template = isObject(spec) && isObject(spec.template) ? spec.template.spec : undefined;
  const release = kind === "Release" ? spec : kind === "ReleaseSet" ? template : undefined;
  if (isObject(release)) release.observeOnly = true;
}
