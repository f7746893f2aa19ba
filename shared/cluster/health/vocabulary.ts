/** The words that operators use in phases, condition types and reasons. @module */

/** Splits `NotReady`, `NOT_READY` or `not-ready` into `not ready`. */
export function toWords(text: string): string {
  return text.slice(0, 200).replace(/([a-z\d])(?=[A-Z])|([A-Z])(?=[A-Z][a-z])/g, "$1$2 ").toLowerCase()
    .replace(/[^a-z\d]+/g, " ").trim();
}

/** Returns a test for whole words. `alternatives` are patterns separated by white space, with `_` between words. */
function matchWords(alternatives: string, end = "\\b"): (text: string) => boolean {
  const list = alternatives.trim().split(/\s+/).join("|").replaceAll("_", " ");
  const pattern = new RegExp(`(?<!\\b(?:no|not|non|without) )\\b(?:${list})${end}`);
  return (text) => pattern.test(toWords(text));
}

export const namesFailure = matchWords(`
  fail(ed|ures?|ing)?(?!_over) err(ors?|ored)? exception invalid degraded unhealthy rejected denied forbidden
  unauthorized stalled terminal fatal broken aborted cancell?ed timeout timed_out exceeded back_?off crash(ed)? lost
  unrecoverable unreachable unsupported unable cannot conflict(ed)? misconfigured non_?compliant not_allowed red
  rolled_back inadmissible`);

/** A missing reference is an error in a reason, but often only informational as a condition type. */
export const namesMissingReference = matchWords("not_found missing");

export const namesProgress = matchWords(`
  pending progressing in_progress reconciling creating provisioning initiali[sz]ing installing deploying updating
  upgrading (re)?starting scaling waiting applying migrating restoring configuring preparing issuing finali[sz]ing
  promoting expanding pausing stopping resuming deleting terminating queued submitted processing rebalancing
  transitioning rolling_(back|update|out) awaiting retrying inspecting registering bootstrapping booting launching
  allocating attaching building cloning importing downloading resizing draining deprovisioning`);

export const namesWait = matchWords("a?waiting pending queued");

export const namesUnready = matchWords(
  "not unready unavailable unknown offline disconnected new init yellow warn(ing)?",
);

export const namesPause = matchWords("paused suspended hibernated stopped");

export const namesCompletion = matchWords("succeeded success(ful)? completed? done finished");

export const namesReadiness = matchWords(`
  ready running healthy available active bound deployed established provisioned installed created initiali[sz]ed
  accepted applied synced reconciled valid compliant connected online operational serving streaming exists ok green
  stable listening watching`);

/** These words are clear only as the value of a health field. */
export const namesBadHealth = matchWords("critical crit down bad dead faulty?");
export const namesReducedHealth = matchWords("amber orange partial(ly)? impaired poor missing recovering");
export const namesGoodHealth = matchWords("good up normal pass(ed|ing)? alive true");

/** Matches the reason of a condition that is False because it does not apply to the object. */
export const namesDisabledFeature = matchWords("disabled skipped not_(required|enabled|configured|applicable|needed)");

/** Matches condition types for which True is the goal, such as `DatabaseReady`. */
export const isPositiveType = matchWords(
  `ready available healthy synced synchronized reconciled succeeded success(ful)? completed? established accepted
  admitted programmed resolved(_refs)? valid(ated)? applied deployed installed initialized configured provisioned
  scheduled bound connected reachable compliant up_to_date launched registered promoted advertised discoverable`,
  "$",
);

/** Matches condition types that report an obstacle when True, such as `Evicted`. */
export const namesObstacle = matchWords("blocked evicted preempted expired exhausted insufficient unschedulable stuck");

const namesException = matchWords(`
  no (un|dis)\\w+ed de(activat|precat|tect|let)ed limited throttled drifted changed modified outdated required needed
  requested triggered reached locked terminated removed restarted interrupted overloaded orphaned corrupted revoked
  violated`);

const endsWithAchievement = matchWords("\\w+ed(_(out|up))? active running online built sent met", "$");

/** Guesses whether True is the goal of an unknown condition type: `QuotaReserved`, but not `ScalingLimited`. */
export function isLikelyPositiveType(type: string): boolean {
  const negatives = [namesFailure, namesObstacle, namesException, namesPause, namesUnready, namesProgress];
  return endsWithAchievement(type) && !negatives.some((matches) => matches(type));
}

/** Matches the reason of a condition that is False in normal operation. */
export const namesIdleState = matchWords(
  "as_expected idle standby waiting_for_(next|schedule|trigger|changes?|events?)",
);
