/** Holds the server's settings and the user's tokens. The tokens last until their last tab is closed. @module */
import type { UiSettings } from "../../settings.ts";
import { createStore } from "../store.ts";

export const settings: UiSettings = {};

/** A bearer token. The other fields belong to an ID token, and their times are by the browser's clock. */
export interface Tokens {
  token: string;
  subject?: string;
  expiresAt?: number;
  refreshToken?: string | undefined;
  refreshAt?: number;
  /** Set if a refresh has returned no ID token, so that another one is pointless. */
  isFinal?: boolean;
}

export interface Session extends Tokens {
  /** Identifies a sign-in across tabs and refreshes. */
  startedAt: number;
  /** The number of refreshes since then. */
  generation: number;
}

type Message = { type: "request" } | { type: "share"; session: Session } | {
  type: "end";
  /** Unset if the user has signed out, which ends every session. */
  startedAt?: number;
  notice?: string;
};

const SIGNED_OUT_AT = "signed out at";

/** A tab that was discarded or showed another site has missed the messages of the other tabs. */
function isSignedOut({ startedAt }: Session): boolean {
  return startedAt <= Number(localStorage.getItem(SIGNED_OUT_AT));
}

function restoreSession(): Partial<Session> {
  const stored: Session | null = JSON.parse(sessionStorage.getItem("session") ?? "null");
  if (stored && !isSignedOut(stored)) return stored;
  sessionStorage.removeItem("session");
  return {};
}

/** `notice` explains why the user has to sign in again. */
export const session = createStore<Partial<Session> & { notice?: string | undefined }>(restoreSession());

export function currentSession(): Session | undefined {
  return session.get().token ? session.get() as Session : undefined;
}

/** Shares the session between the tabs of this origin, so that no token is ever written to localStorage. */
const tabs = new BroadcastChannel("session");
const post = (message: Message): void => tabs.postMessage(message);
tabs.onmessage = ({ data }: MessageEvent<Message>) => {
  const own = currentSession();
  if (data.type === "request") shareSession();
  else if (data.type === "end" && (!data.startedAt || data.startedAt === own?.startedAt)) signOut(data.notice);
  else if (data.type === "share" && !isSignedOut(data.session)) {
    const { startedAt, generation } = data.session;
    if (!own || own.startedAt === startedAt && own.generation < generation) storeSession(data.session);
  }
};

// The back button can restore a page without loading it again.
addEventListener("pageshow", () => {
  const own = currentSession();
  if (own && isSignedOut(own)) signOut();
});

/** Requests the session of the other tabs. A link that is opened in a new tab needs this. */
export function joinOtherTabs(): void {
  post({ type: "request" });
}

export function shareSession(): void {
  const own = currentSession();
  if (own) post({ type: "share", session: own });
}

export function storeSession(next: Session): void {
  sessionStorage.setItem("session", JSON.stringify(next));
  session.set(next);
}

export function signIn(tokens: Tokens): void {
  const startedAt = Math.max(Date.now(), Number(localStorage.getItem(SIGNED_OUT_AT)) + 1);
  storeSession({ ...tokens, startedAt, generation: 0 });
}

/** Signs out this tab. */
export function signOut(notice?: string): void {
  sessionStorage.removeItem("session");
  session.set({ notice });
}

/** Signs out the tabs that share this tab's session. */
export function endSession(notice: string): void {
  const own = currentSession();
  if (own) post({ type: "end", startedAt: own.startedAt, notice });
  signOut(notice);
}

export function signOutAllTabs(): void {
  localStorage.setItem(SIGNED_OUT_AT, String(Math.max(Date.now(), session.get().startedAt ?? 0)));
  post({ type: "end" });
  signOut();
}
