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

  /**
   * @param previous the origins in the root's last Render, if there is one
   * @param stopped the keys from {@link listReturning} whose objects are still stopped on the cluster
   */
  constructor(
    private readonly settings: ConvertSettings,
    previous: readonly ConvertedFrom[] | undefined,
    private readonly stopped: ReadonlySet<string> = new Set(),
  ) {
    this.#last = previous && new Map(previous.map((origin) => [formatOrigin(origin), origin]));
  }

  /**
   * Returns the `keys` of the switched objects that reappear after they were missing from the root's last Render. Argo
   * CD may have deleted them meanwhile. Flux never does, so for Flux the list is empty.
   */
  listReturning(keys: Iterable<string>): string[] {
    const { settings } = this;
    if (settings.tool !== "ArgoCD" || settings.finished) return [];
    return [...keys].filter((key) => this.#last?.has(key) === false && findSwitchTime(settings, key) !== undefined);
  }

  /** @param key the object, as `KIND NAMESPACE/NAME` */
  decide(key: string): Takeover {
    const { settings } = this;
    const time = settings.finished ? undefined : findSwitchTime(settings, key);
    // If Argo CD has pruned a stopped Application, it recreates it as an active one. The switch of a reappearing
    // Application therefore counts only if the cluster shows that it is still stopped.
    const isLost = this.listReturning([key]).length > 0 && !this.stopped.has(key);
    const hasLapsed = isLost || this.#last?.get(key)?.lapsedSwitch === time;
    const lapsedSwitch = hasLapsed ? time : undefined;
    return { isWanted: isSwitchWanted(settings, key, lapsedSwitch), lapsedSwitch };
  }
}
