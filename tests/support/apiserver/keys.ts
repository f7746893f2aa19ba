/** Helpers for tests of certificate renewal and key rotation. @module */
import { type Clock, systemClock } from "../../../shared/base/runtime/mod.ts";
import { createKubeClient, kubeconfigTransport } from "../../../shared/kube/client/mod.ts";

export const DAY = 86_400_000;

/**
 * A clock that stands still until a test changes `time`, and whose timers run 20 times faster than real ones. It starts
 * in the past because TLS checks certificates against the real time.
 */
export function pastClock(daysAgo: number): Clock & { time: number } {
  return {
    time: Date.now() - daysAgo * DAY,
    now() {
      return this.time;
    },
    monotonic() {
      return this.time;
    },
    after: (ms, callback) => systemClock.after(ms / 20, callback),
  };
}

/** Sends an authenticated request on a new connection, optionally to another URL or TLS server name. */
export async function connectWith(kubeconfig: string, url?: string, serverName = ""): Promise<true> {
  const text = url
    ? kubeconfig.replace(/^( +)server: .*/m, `$1server: ${url}\n$1tls-server-name: "${serverName}"`)
    : kubeconfig;
  const client = createKubeClient(kubeconfigTransport(text, { label: "test" }));
  await client.raw({ method: "GET", path: "/apis" }).finally(() => client.close());
  return true;
}
