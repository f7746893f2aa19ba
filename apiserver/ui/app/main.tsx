/** Starts the UI in the browser. @module */
import { render } from "preact";
import { CALLBACK_PATH, describeOidcError, findReturnAddress, finishOidcSignIn, isSigningIn } from "./api/oidc.ts";
import { startRefreshing } from "./api/refresh.ts";
import { currentSession, joinOtherTabs, settings, shareSession, signIn, signOut } from "./api/session.ts";
import { navigate } from "./router.ts";
import { Shell } from "./shell/shell.tsx";
import { restoreTheme } from "./shell/theme.tsx";

/** Signs in with a link of the loopback server, and removes the token from the address bar. */
function takeTokenFromLink(): void {
  const token = new URLSearchParams(location.hash.slice(1)).get("token");
  if (!token) return;
  // Elsewhere, a link could sign the user in as another person.
  if (settings.loopback) signIn({ token });
  navigate(location.pathname + location.search, { replace: true });
}

restoreTheme();
Object.assign(settings, await (await fetch("/ui/settings.json")).json());
takeTokenFromLink();
addEventListener("hashchange", takeTokenFromLink);
if (location.pathname === CALLBACK_PATH) {
  const returnTo = findReturnAddress();
  // The Back button can return a signed-in user to the callback URL. Skip the OIDC code exchange in that case, unless a
  // new sign-in has started.
  if (isSigningIn() || !currentSession()) {
    await finishOidcSignIn().then(signIn, (error) => signOut(`Cannot sign in: ${describeOidcError(error)}`));
  }
  shareSession();
  navigate(returnTo, { replace: true });
} else if (location.pathname === "/") {
  navigate(`/ui/${location.search}`, { replace: true });
}
startRefreshing();
joinOtherTabs();
render(<Shell />, document.body);
