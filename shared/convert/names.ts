/** Derives the names of imported objects. @module */
import { createHash } from "node:crypto";

/** Kubernetes' limit for a label value. It applies because a Release's name is also used as one. */
const MAX_LENGTH = 63;

/** Joins the parts to a DNS label. A digest of `identity` is appended if one is given or the name is too long. */
export function createName(parts: readonly (string | undefined)[], identity?: string): string {
  const name = parts.join("-").toLowerCase().match(/[a-z0-9]+/g)?.join("-") ?? "";
  if (identity === undefined && name !== "" && name.length <= MAX_LENGTH) return name;
  const digest = createHash("sha256").update(identity ?? name).digest("hex").slice(0, 6);
  return [name.slice(0, MAX_LENGTH - 7).replace(/-$/, ""), digest].filter(Boolean).join("-");
}

/** Assigns unique names. The same identity always gets the same name. */
export class Names {
  readonly #byIdentity = new Map<string, string>();
  readonly #taken = new Set<string>();

  /** Returns the name for `parts`, with a digest of `identity` if another identity has that name. */
  claim(identity: string, ...parts: (string | undefined)[]): string {
    let name = this.#byIdentity.get(identity);
    if (name !== undefined) return name;
    name = createName(parts);
    for (let seed = identity; this.#taken.has(name); seed += "+") name = createName(parts, seed);
    this.#byIdentity.set(identity, name);
    this.#taken.add(name);
    return name;
  }
}
