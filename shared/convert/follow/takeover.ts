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
   * @param previous the `spec.convertedFrom` of each Release from the previous conversion of the repository, if any
   * @param stopped the objects that have returned to Git and that `convoy switch` still has stopped on the cluster, as
   * `KIND NAMESPACE/NAME`
   */
  constructor(
    private readonly settings: ConvertSettings,
    previous: readonly ConvertedFrom[] | undefined,
    private readonly stopped: ReadonlySet<string> = new Set(),
  ) {
    this.#last = previous && new Map(previous.map((origin) => [formatOrigin(origin), origin]));
  }

  /**
   * Returns the `keys` of the objects that `convoy switch` handed over to Convoy, that then left Git, and that are back
   * in this commit. Argo CD may have pruned such an object meanwhile. Flux never prunes a switched object, so for Flux
   * the list is empty.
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
    // If an Application is back in Git, Convoy may deploy it only if the live Application is still stopped. If Argo CD
    // has pruned it meanwhile, Argo CD recreates it unstopped, and both tools would deploy it.
    const isLost = this.listReturning([key]).length > 0 && !this.stopped.has(key);
    const hasLapsed = isLost || this.#last?.get(key)?.lapsedSwitch === time;
    const lapsedSwitch = hasLapsed ? time : undefined;
    return { isWanted: isSwitchWanted(settings, key, lapsedSwitch), lapsedSwitch };
  }
}
