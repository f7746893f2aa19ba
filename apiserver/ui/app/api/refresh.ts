/** Refreshes the ID token before it expires, once for all tabs. @module */
import { describeOidcError, isTemporary, refreshTokens, revokeRefreshToken } from "./oidc.ts";
import {
  currentSession,
  endSession,
  joinOtherTabs,
  type Session,
  session,
  shareSession,
  signOutAllTabs,
  storeSession,
} from "./session.ts";

/** One long timer would not count the time for which the computer sleeps. */
const CHECK_MS = 1_000;
const RETRY_MS = 5_000;
const OTHER_TAB_TIMEOUT_MS = 2_000;

let running: Promise<void> | undefined;
let retryAt = 0;
/** The Web Lock by which other tabs see this tab's generation. */
let announced = { granted: Promise.resolve(), release: (): void => {} };

export function startRefreshing(): void {
  announceGeneration();
  session.subscribe(announceGeneration);
  setInterval(() => Date.now() >= (session.get().refreshAt ?? Infinity) && refreshSession(), CHECK_MS);
}

export function canRefresh(): boolean {
  return session.get().refreshToken !== undefined && !session.get().isFinal;
}

/** Never rejects. Afterwards the session has new tokens, has ended, or is unchanged after a temporary failure. */
export function refreshSession(): Promise<void> {
  const own = currentSession();
  if (!running && own && canRefresh() && performance.now() >= retryAt) {
    running = navigator.locks.request("refresh", () => refreshOnce(own))
      .catch(() => void (retryAt = performance.now() + RETRY_MS))
      .finally(() => running = undefined);
  }
  return running ?? Promise.resolve();
}

/** Signs out all tabs, and revokes the refresh token. */
export function signOutAndRevoke(): void {
  revokeRefreshToken(session.get().refreshToken);
  signOutAllTabs();
}

/** An issuer that rotates refresh tokens ends the session if one of them is used twice. */
async function refreshOnce(old: Session): Promise<void> {
  const isUnchanged = (): boolean => currentSession() === old;
  const hasNewer = await hasNewerGeneration(old);
  if (!isUnchanged()) return;
  if (hasNewer) return await awaitOtherTab();
  try {
    const tokens = await refreshTokens(old);
    // The user has signed out in the meantime.
    if (!isUnchanged()) return revokeRefreshToken(tokens.refreshToken);
    storeSession({ ...old, ...tokens, generation: old.generation + 1 });
    shareSession();
    await announced.granted;
  } catch (error) {
    if (isTemporary(error)) throw error;
    if (isUnchanged()) endSession(`Your session has ended: ${describeOidcError(error)}`);
  }
}

function lockPrefix({ startedAt }: Session): string {
  return `session ${startedAt} generation `;
}

/** The next tab can get the "refresh" lock before the message with the new tokens, but locks are always in order. */
function announceGeneration(): void {
  const own = currentSession();
  const previous = announced;
  const granted = Promise.withResolvers<void>();
  const released = Promise.withResolvers<void>();
  announced = { granted: granted.promise, release: released.resolve };
  granted.promise.then(previous.release);
  if (!own?.subject) return granted.resolve();
  navigator.locks.request(lockPrefix(own) + own.generation, { mode: "shared" }, () => {
    granted.resolve();
    return released.promise;
  });
}

async function hasNewerGeneration(own: Session): Promise<boolean> {
  const prefix = lockPrefix(own);
  const { held = [] } = await navigator.locks.query();
  return held.some(({ name = "" }) => name.startsWith(prefix) && Number(name.slice(prefix.length)) > own.generation);
}

async function awaitOtherTab(): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const unsubscribe = session.subscribe(resolve);
  setTimeout(reject, OTHER_TAB_TIMEOUT_MS, new Error("The tab with the new tokens does not respond"));
  joinOtherTabs();
  await promise.finally(unsubscribe);
}
