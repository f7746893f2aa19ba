/** Decides which converted Releases deploy. Only the root's spec can switch one, and a commit can only hold it. @module */
import { type ConvertedFrom, type ConvertSettings, formatOrigin } from "../../api/mod.ts";

export interface Takeover {
  /** Whether the root's spec wants Convoy to deploy the object. */
  isWanted: boolean;
  /** The value of `convertedFrom.lapsedSwitch`. */
  lapsedSwitch?: string;
}

export class Takeovers {
  readonly #times: Map<string, string>;
  readonly #last: Map<string, ConvertedFrom> | undefined;

  /** @param previous the origins in the root's last Render, if there is one */
  constructor(private readonly settings: ConvertSettings, previous: readonly ConvertedFrom[] | undefined) {
    this.#times = new Map(settings.switched?.map(({ object, time }) => [object, time]));
    this.#last = previous && new Map(previous.map((origin) => [formatOrigin(origin), origin]));
  }

  /** @param key the object, as `KIND NAMESPACE/NAME` */
  decide(key: string): Takeover {
    const { finished, tool } = this.settings;
    if (finished) return { isWanted: !finished.except?.includes(key) };
    const time = this.#times.get(key);
    if (time === undefined) return { isWanted: false };
    // Argo CD deletes a stopped Application that leaves Git, and creates an active one if it returns. Flux keeps it.
    const last = this.#last?.get(key);
    const hasLapsed = tool === "ArgoCD" && this.#last !== undefined && (!last || last.lapsedSwitch === time);
    return hasLapsed ? { isWanted: false, lapsedSwitch: time } : { isWanted: true };
  }
}
