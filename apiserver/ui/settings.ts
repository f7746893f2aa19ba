/** The settings that a server passes to the browser at /ui/settings.json. They are public. @module */

export interface UiSettings {
  /** Set by the loopback server, which speaks HTTP/1.1 and therefore serves watches over WebSocket. */
  loopback?: boolean;
  /** The namespace to show to a user who cannot list Releases in all namespaces. */
  namespace?: string;
  /** Enables sign-in with OpenID Connect. */
  oidc?: { issuer: string; clientId: string; scopes: string[]; hasExactScopes?: boolean };
}
