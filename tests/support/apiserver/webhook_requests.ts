/** Builds each Git provider's webhook request for a push to `main` of git.example/team/shop. @module */
import { Buffer } from "node:buffer";
import { createHmac } from "node:crypto";

export interface WebhookRequest {
  headers: Record<string, string>;
  body: string;
}

const OLD = "5f1c3d2b9a8e7f60112233445566778899aabbcc";
const NEW = "00aa11bb22cc33dd44ee55ff66007788990011ff";
const WEB_URL = "https://git.example/team/shop";
const SSH = "git@git.example:team/shop.git";
const hmac = (secret: string, body: string) => createHmac("sha256", secret).update(body).digest("hex");
const commit = {
  id: NEW,
  message: "Two more\n",
  timestamp: "2026-03-01T10:00:00+01:00",
  url: `${WEB_URL}/commit/${NEW}`,
  author: { name: "Ann", email: "ann@git.example" },
  added: ["apps/web/new.yaml"],
  removed: [],
  modified: ["apps/web/deployment.yaml"],
};

/** Builds a GitHub request. `form` selects form encoding, which is the default in GitHub's webhook settings. */
export function github(
  secret: string,
  options: { event?: string; form?: boolean; payload?: object } = {},
): WebhookRequest {
  const payload = options.payload ?? {
    ref: "refs/heads/main",
    before: OLD,
    after: NEW,
    repository: {
      id: 186853002,
      name: "shop",
      full_name: "Team/shop",
      private: true,
      owner: { login: "Team", url: "https://api.git.example/users/Team", html_url: "https://git.example/Team" },
      html_url: "https://git.example/Team/shop",
      url: "https://git.example/Team/shop",
      keys_url: "https://api.git.example/repos/Team/shop/keys{/key_id}",
      git_url: "git://git.example/Team/shop.git",
      ssh_url: "git@git.example:Team/shop.git",
      clone_url: "https://git.example/Team/shop.git",
      homepage: null,
      default_branch: "main",
    },
    pusher: { name: "ann", email: "ann@git.example" },
    created: false,
    deleted: false,
    forced: false,
    base_ref: null,
    compare: `https://git.example/Team/shop/compare/${OLD.slice(0, 12)}...${NEW.slice(0, 12)}`,
    commits: [commit],
    head_commit: commit,
  };
  const json = JSON.stringify(payload);
  const body = options.form ? new URLSearchParams({ payload: json }).toString() : json;
  return {
    headers: {
      "user-agent": "GitHub-Hookshot/044aadd",
      "content-type": options.form ? "application/x-www-form-urlencoded" : "application/json",
      "x-github-delivery": "72d3162e-cc78-11e3-81ab-4c9367dc0958",
      "x-github-event": options.event ?? "push",
      "x-github-hook-id": "292430182",
      "x-hub-signature": `sha1=${createHmac("sha1", secret).update(body).digest("hex")}`,
      "x-hub-signature-256": `sha256=${hmac(secret, body)}`,
    },
    body,
  };
}

/** Builds a GitLab request that authenticates with a secret token. */
export function gitlab(secret: string): WebhookRequest {
  const project = {
    id: 15,
    name: "Shop",
    web_url: WEB_URL,
    git_ssh_url: SSH,
    git_http_url: `${WEB_URL}.git`,
    namespace: "Team",
    visibility_level: 0,
    path_with_namespace: "team/shop",
    default_branch: "main",
    homepage: WEB_URL,
    url: SSH,
    ssh_url: SSH,
    http_url: `${WEB_URL}.git`,
  };
  const body = {
    object_kind: "push",
    event_name: "push",
    before: OLD,
    after: NEW,
    ref: "refs/heads/main",
    ref_protected: true,
    checkout_sha: NEW,
    user_id: 4,
    user_name: "Ann",
    project_id: 15,
    project,
    commits: [commit],
    total_commits_count: 1,
    repository: { name: "Shop", url: SSH, homepage: WEB_URL, git_http_url: `${WEB_URL}.git`, git_ssh_url: SSH },
  };
  return {
    headers: {
      "user-agent": "GitLab/18.3.0",
      "content-type": "application/json",
      "x-gitlab-event": "Push Hook",
      "x-gitlab-instance": "https://git.example",
      "x-gitlab-token": secret,
    },
    body: JSON.stringify(body),
  };
}

/** Builds a GitLab request that is signed with a signing token. */
export function gitlabSigned(secret: string, sentAtMs: number): WebhookRequest {
  const { headers: { "x-gitlab-token": _, ...headers }, body } = gitlab(secret);
  const id = "f5e5f430-f57b-4e6e-9fac-d9128cd7232f";
  const timestamp = String(Math.floor(sentAtMs / 1000));
  const key = Buffer.from(secret.slice("whsec_".length), "base64");
  const signature = createHmac("sha256", key).update(`${id}.${timestamp}.${body}`).digest("base64");
  return {
    headers: {
      ...headers,
      "idempotency-key": id,
      "webhook-id": id,
      "webhook-timestamp": timestamp,
      "webhook-signature": `v1,${signature}`,
    },
    body,
  };
}

/** Builds a Gitea request. Gitea also sends the GitHub and Gogs headers. */
export function gitea(secret: string): WebhookRequest {
  const body = JSON.stringify(
    {
      ref: "refs/heads/main",
      before: OLD,
      after: NEW,
      compare_url: `${WEB_URL}/compare/${OLD}...${NEW}`,
      commits: [{ ...commit, verification: null }],
      total_commits: 1,
      repository: {
        id: 1,
        owner: { id: 1, login: "team" },
        name: "shop",
        full_name: "team/shop",
        mirror: false,
        html_url: WEB_URL,
        url: "https://git.example/api/v1/repos/team/shop",
        ssh_url: SSH,
        clone_url: `${WEB_URL}.git`,
        original_url: "",
        default_branch: "main",
      },
      pusher: { id: 1, login: "ann" },
      sender: { id: 1, login: "ann" },
    },
    null,
    2,
  );
  const signature = hmac(secret, body);
  return {
    headers: {
      "content-type": "application/json",
      "x-gitea-delivery": "f6266f16-1bf3-46a5-9ea4-602e06ead473",
      "x-gitea-event": "push",
      "x-gitea-signature": signature,
      "x-gogs-event": "push",
      "x-gogs-signature": signature,
      "x-hub-signature": `sha1=${createHmac("sha1", secret).update(body).digest("hex")}`,
      "x-hub-signature-256": `sha256=${signature}`,
      "x-github-event": "push",
    },
    body,
  };
}

export function bitbucketCloud(secret: string): WebhookRequest {
  const branchAt = (hash: string) => ({ type: "branch", name: "main", target: { type: "commit", hash } });
  const body = JSON.stringify({
    push: {
      changes: [{
        old: branchAt(OLD),
        new: branchAt(NEW),
        created: false,
        forced: false,
        closed: false,
        truncated: false,
      }],
    },
    repository: {
      type: "repository",
      full_name: "team/shop",
      links: {
        self: { href: "https://api.git.example/2.0/repositories/team/shop" },
        html: { href: WEB_URL },
        avatar: { href: "https://bytebucket.example/ravatar/1" },
      },
      name: "shop",
      scm: "git",
      is_private: true,
    },
    actor: { display_name: "Ann", type: "user" },
  });
  return {
    headers: {
      "user-agent": "Bitbucket-Webhooks/2.0",
      "content-type": "application/json",
      "x-event-key": "repo:push",
      "x-hook-uuid": "6c4f5e6d-0a7a-4c55-9d6b-d5b5d6c4b0a1",
      "x-hub-signature": `sha256=${hmac(secret, body)}`,
    },
    body,
  };
}

/** Builds a Bitbucket Data Center request. Older versions send no links. */
export function bitbucketDataCenter(secret: string, options: { links: boolean }): WebhookRequest {
  const clone = [
    { href: "ssh://git@git.example:7999/team/shop.git", name: "ssh" },
    { href: "https://git.example/scm/team/shop.git", name: "http" },
  ];
  const links = { clone, self: [{ href: "https://git.example/projects/TEAM/repos/shop/browse" }] };
  const body = JSON.stringify({
    eventKey: "repo:refs_changed",
    date: "2026-03-01T10:00:00+0100",
    actor: { name: "ann", id: 1, displayName: "Ann", active: true, slug: "ann", type: "NORMAL" },
    repository: {
      slug: "shop",
      id: 84,
      name: "shop",
      scmId: "git",
      state: "AVAILABLE",
      forkable: true,
      project: { key: "TEAM", id: 84, name: "Team", public: false, type: "NORMAL" },
      public: false,
      ...(options.links ? { links } : {}),
    },
    changes: [{
      ref: { id: "refs/heads/main", displayId: "main", type: "BRANCH" },
      refId: "refs/heads/main",
      fromHash: OLD,
      toHash: NEW,
      type: "UPDATE",
    }],
  });
  return {
    headers: {
      "content-type": "application/json; charset=utf-8",
      "x-event-key": "repo:refs_changed",
      "x-request-id": "d5b5d6c4",
      "x-hub-signature": `sha256=${hmac(secret, body)}`,
    },
    body,
  };
}
