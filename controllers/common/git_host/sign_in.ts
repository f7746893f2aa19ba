/** Signs in to the API of a Git host with any Secret that can fetch from it over HTTP, or with a `token`. @module */
import type { Secret } from "../../../shared/api/mod.ts";
import { formatAuthorization, readApiLogin, readTls, SecretValues, SourceFailure } from "../remote/mod.ts";
import { GitHostClient, type GitHostOptions } from "./client.ts";
import type { GitHubApps } from "./github_app.ts";

interface SignInOptions extends Omit<GitHostOptions, "authorization" | "tls"> {
  secret: Secret | undefined;
  apps: GitHubApps;
  allowsAnonymous?: boolean;
}

/** @throws SourceFailure if the Secret gives no login, or the error of `use` */
export async function withGitHost<T>(
  { secret, apps, allowsAnonymous, ...options }: SignInOptions,
  use: (client: GitHostClient) => Promise<T>,
): Promise<T> {
  function signIn(resolved: Secret | undefined): Promise<T> {
    const values = new SecretValues(resolved);
    let login = readApiLogin(values, "git");
    if (!login && !allowsAnonymous) {
      throw new SourceFailure(
        "SecretMissing",
        `Secret ${values.name} needs the key "token", a "password" without an SSH key, or the keys of a GitHub App`,
      );
    }
    // Gitea accepts both passwords and tokens in basic authentication. For the others, the password must be a token.
    if (login?.password && options.type !== "Gitea") login = { bearerToken: login.password };
    const access = {
      authorization: formatAuthorization(login),
      tls: readTls(values),
      renewsToken: resolved !== secret,
    };
    return use(new GitHostClient({ ...options, ...access }));
  }
  if (new SecretValues(secret).get("token")) return await signIn(secret);
  return await apps.withLogin(secret, options.apiURL, options.signal, signIn);
}
