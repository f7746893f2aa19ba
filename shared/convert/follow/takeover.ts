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
   * @param stopped the keys from {@link listReturning} whose objects the cluster shows as still stopped by
   * `convoy switch`
   */
  constructor(
    private readonly settings: ConvertSettings,
    previous: readonly ConvertedFrom[] | undefined,
    private readonly stopped: ReadonlySet<string> = new Set(),
  ) {
    this.#last = previous && new Map(previous.map((origin) => [formatOrigin(origin), origin]));
  }

  /**
   * Returns those `keys` whose objects `convoy switch` has handed over to Convoy, and that are back in Git after being
   * absent from the previous conversion. Argo CD may have deleted such an object meanwhile. Flux never does, so for
   * Flux the list is empty.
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
    // Let Convoy deploy an Application that is back in Git only if the cluster shows that `convoy switch` still has it
    // stopped. If Argo CD pruned it while it was gone from Git, Argo CD recreates it as an active one and deploys it.
    const isLost = this.listReturning([key]).length > 0 && !this.stopped.has(key);
    const hasLapsed = isLost || this.#last?.get(key)?.lapsedSwitch === time;
    const lapsedSwitch = hasLapsed ? time : undefined;
    return { isWanted: isSwitchWanted(settings, key, lapsedSwitch), lapsedSwitch };
  }
}
