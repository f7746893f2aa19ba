import assert from "node:assert/strict";
import { findCommitUrl } from "./commit_url.ts";

Deno.test("a commit's page follows from the HTTPS or SSH URL of each Git host", () => {
  const pages = {
    "https://github.com/Team/Shop.git": "https://github.com/Team/Shop/commit",
    "git@github.com:team/shop.git": "https://github.com/team/shop/commit",
    "ssh://git@ssh.github.com:443/team/shop": "https://github.com/team/shop/commit",
    "ssh://git@gitlab.example.com:2222/a/b/shop.git": "https://gitlab.example.com/a/b/shop/-/commit",
    "http://git.example.com:3000/gitea/team/shop/": "http://git.example.com:3000/gitea/team/shop/commit",
    "https://ann@bitbucket.org/team/shop.git": "https://bitbucket.org/team/shop/commits",
    "https://git.example.com/scm/team/shop.git": "https://git.example.com/projects/team/repos/shop/commits",
    "ssh://git@git.example.com:7999/~ann/shop.git": "https://git.example.com/users/ann/repos/shop/commits",
    "https://org@dev.azure.com/org/project/_git/shop": "https://dev.azure.com/org/project/_git/shop/commit",
    "git@ssh.dev.azure.com:v3/org/project/shop": "https://dev.azure.com/org/project/_git/shop/commit",
    "org@vs-ssh.visualstudio.com:v3/org/project/shop": "https://dev.azure.com/org/project/_git/shop/commit",
    "https://ann:password@git.example.com/shop?token=a#b": "https://git.example.com/shop/commit",
  };
  for (const [url, page] of Object.entries(pages)) assert.equal(findCommitUrl(url, "abc1234"), `${page}/abc1234`);
  assert.equal(
    findCommitUrl("git@example.com:team/shop", "abc1234", "GitLab"),
    "https://example.com/team/shop/-/commit/abc1234",
  );
});

Deno.test("a repository without a web address has no page for a commit", () => {
  const urls = [
    "file:///srv/shop",
    "/srv/shop",
    "git://example.com/shop",
    "javascript://example.com/%0Aalert(1)",
    "http://127.0.0.1:8080/shop.git",
    "http://gitea.git.svc:3000/team/shop",
    "https://example.com",
  ];
  for (const url of urls) assert.equal(findCommitUrl(url, "abc1234"), undefined, url);
});
