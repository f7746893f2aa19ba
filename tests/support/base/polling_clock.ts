import { FakeClock } from "./fake_clock.ts";

/** A timer up to this length is a sleep between two checks. A longer one is a time limit. */
const MAX_SLEEP_MS = 2_000;

/** A clock for a command that must time out. Only its sleeps pass time, so a slow request never uses up the limit. */
export class PollingClock extends FakeClock {
  override after(ms: number, callback: () => void): () => void {
    const cancel = super.after(ms, callback);
    if (ms <= MAX_SLEEP_MS) void this.advance(ms);
    return cancel;
  }
}
