/** Limits the size of a Release's objects, both after rendering and after mutations. @module */
import { Buffer } from "node:buffer";
import type { JsonValue } from "../../../base/json/mod.ts";
import { formatNumber } from "../../../base/format/mod.ts";

const MIB = 2 ** 20;
/** kube-apiserver accepts no larger request. */
const MAX_OBJECT_BYTES = 3 * MIB;
const MAX_TOTAL_BYTES = 64 * MIB;
const MAX_TOTAL_VALUES = 1_500_000;

/** Adds up the size that objects have as JSON, without serializing them. */
export class ObjectSizes {
  #bytes = 0;
  #values = 0;

  /** Counts an object. If it exceeds a limit, returns a description that follows the object's name. */
  add(object: unknown): string | undefined {
    const pending = [object as JsonValue | undefined];
    let bytes = 0;
    // Stop early, because aliases can repeat a long string very often.
    while (pending.length > 0 && bytes <= MAX_OBJECT_BYTES) {
      const value = pending.pop();
      this.#values++;
      if (typeof value === "string") bytes += measureString(value);
      else if (typeof value !== "object" || value === null) bytes += String(value).length;
      else {
        const children = Object.values(value);
        if (!Array.isArray(value)) { for (const key of Object.keys(value)) bytes += measureString(key) + 1; }
        bytes += Math.max(children.length + 1, 2);
        for (const child of children) pending.push(child);
      }
    }
    this.#bytes += bytes;
    if (bytes > MAX_OBJECT_BYTES) return `exceeds Kubernetes' limit of ${MAX_OBJECT_BYTES / MIB} MiB for one object`;
    const exceeded = this.#bytes > MAX_TOTAL_BYTES
      ? `${MAX_TOTAL_BYTES / MIB} MiB`
      : this.#values > MAX_TOTAL_VALUES && `${formatNumber(MAX_TOTAL_VALUES)} values`;
    return exceeded ? `makes the Release's objects together exceed their limit of ${exceeded}` : undefined;
  }
}

function measureString(text: string): number {
  return /^[ !#-[\]-~]*$/.test(text) ? text.length + 2 : Buffer.byteLength(JSON.stringify(text));
}
