/** Decides which converted Releases deploy. Only the root's spec can switch one, and a commit can only hold it. @module */
import {
  type ConvertedFrom,
  type ConvertSettings,
  findSwitchTime,
  formatOrigin,
  isSwitchWanted,
} from "../../api/mod.ts";

export interface Takeover {
  /** Whether the root's spec wants Convoy to deploy the object. */
  isWanted: boolean;
  /** The value of `convertedFrom.lapsedSwitch`. */
  lapsedSwitch: string | undefined;
}

export class Takeovers {
  readonly #last: Map<string, ConvertedFrom> | undefined;

  /** @param previous the origins in the root's last Render, if there is one */
  constructor(private readonly settings: ConvertSettings, previous: readonly ConvertedFrom[] | undefined) {
    this.#last = previous && new Map(previous.map((origin) => [formatOrigin(origin), origin]));
  }

  /** @param key the object, as `KIND NAMESPACE/NAME` */
  decide(key: string): Takeover {
    const { settings } = this;
    const time = settings.finished ? undefined : findSwitchTime(settings, key);
    // Argo CD deletes a stopped Application that leaves Git, and creates an active one if it returns. Flux keeps it.
    const last = this.#last?.get(key);
    const hasLapsed = settings.tool === "ArgoCD" && this.#last !== undefined && (!last || last.lapsedSwitch === time);
    const lapsedSwitch = hasLapsed ? time : undefined;
    return { isWanted: isSwitchWanted(settings, key, lapsedSwitch), lapsedSwitch };
  }
}
