/** The page for users without a valid token. @module */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { describeOidcError, startOidcSignIn } from "../api/oidc.ts";
import { settings, signIn, signOut } from "../api/session.ts";
import { Icon, PageHeader } from "../components/mod.ts";
import { Brand } from "./brand.tsx";

export function SignInPage({ notice }: { notice: string | undefined }): JSX.Element {
  const [token, setToken] = useState("");
  const { oidc, loopback } = settings;
  function submit(event: Event): void {
    event.preventDefault();
    if (/^[!-~]+$/.test(token.trim())) signIn({ token: token.trim() });
    else signOut("A token is one line of ASCII characters without spaces.");
  }
  return (
    <main class="sign-in">
      <div class="card">
        <Brand />
        <PageHeader title="Sign in" subtitle="You will see and do only what your permissions allow." />
        {notice && (
          <p class="banner tone-bad" role="alert">
            <Icon name="warn" />
            {notice}
          </p>
        )}
        {oidc && (
          <button
            type="button"
            class="primary"
            onClick={() => startOidcSignIn().catch((e) => signOut(`Cannot sign in: ${describeOidcError(e)}`))}
          >
            Sign in with {new URL(oidc.issuer).hostname}
          </button>
        )}
        {loopback
          ? (
            <p>
              Open the link that <code>convoy ui</code> or the demo printed. It changes at every start.
            </p>
          )
          : (
            <form onSubmit={submit}>
              <label for="token">Token</label>
              <input
                id="token"
                type="password"
                autocomplete="off"
                required
                onInput={(e) => setToken(e.currentTarget.value)}
              />
              <button type="submit" class={oidc ? "" : "primary"}>Sign in with token</button>
              <p class="muted">
                To use your kubeconfig instead, run <code>convoy ui</code>.
              </p>
            </form>
          )}
      </div>
    </main>
  );
}
