import assert from "node:assert/strict";
import { gitRepositorySpec } from "../../../shared/api/mod.ts";
import { parseAddress } from "./address.ts";
import { SourceFailure } from "../common/mod.ts";
import { classifyGitError } from "./failure.ts";
import { pathFilter } from "./fetch_source.ts";
import { formatRevision, parseRevision, pickRef, refPatterns, type RefSpec, tagsInRange } from "./remote_refs.ts";
import { resolveSubmoduleAddress } from "./submodules.ts";

const failed = (reason: string, message = /./) => (e: unknown) =>
  e instanceof SourceFailure && e.reason === reason && message.test(e.message);

Deno.test("parseAddress() accepts https, http, ssh and user@host:path, and file only when allowed", () => {
  const parse = (url: string, allowFile = false) => parseAddress(url, { allowFile });
  assert.deepEqual(parse("https://h:8443/a/b.git"), {
    url: "https://h:8443/a/b.git",
    protocol: "https",
    host: "h:8443",
  });
  assert.equal(parse("http://h/a").protocol, "http");
  assert.equal(parse("ssh://git@h:22/a").host, "h:22");
  assert.deepEqual(parse("git@h.example:org/a.git"), {
    url: "git@h.example:org/a.git",
    protocol: "ssh",
    host: "h.example",
  });
  assert.equal(parse("file:///srv/a", true).protocol, "file");
  assert.throws(() => parse("file:///srv/a"), failed("InvalidURL", /not allowed/));
});

Deno.test("admission and parseAddress() accept the URL forms of git", () => {
  const forms = [
    ["https://org@dev.azure.com/org/My%20Shop/_git/a", "https://dev.azure.com/org/My%20Shop/_git/a", "dev.azure.com"],
    ["https://ann%40mail.example@h:8443/a", "https://h:8443/a", "h:8443"],
    ["git+ssh://git@h/a", "ssh://git@h/a", "h"],
    ["ssh+git://h:22/a", "ssh://h:22/a", "h:22"],
    ["ssh://git@h:/a", "ssh://git@h/a", "h"],
    ["ssh://ann@mail.example@h:2022/a", "ssh://ann@mail.example@h:2022/a", "h:2022"],
    ["ssh://ann+ci%40mail.example@h/a", "ssh://ann+ci@mail.example@h/a", "h"],
    ["ssh://git@[::1]:22/~ann/a", "ssh://git@[::1]:22/~ann/a", "[::1]:22"],
    ["git_1.example:team/a.git", "git_1.example:team/a.git", "git_1.example"],
    ["h.example:/srv/a.git", "h.example:/srv/a.git", "h.example"],
    ["ann@mail.example@h:a", "ann@mail.example@h:a", "h"],
    ["git@h:My Shop/a@b", "git@h:My Shop/a@b", "h"],
  ] as const;
  for (const [text, url, host] of forms) {
    assert.ok(gitRepositorySpec.safeParse({ url: text }).success, text);
    const address = parseAddress(text, { allowFile: false });
    assert.deepEqual([address.url, address.host], [url, host]);
  }
});

Deno.test("parseAddress() rejects options, remote helpers and embedded credentials", () => {
  const bad = [
    "--upload-pack=touch /tmp/x",
    "-oProxyCommand=x:y",
    "git@-oProxyCommand=x:y",
    "ssh://-oProxyCommand=x/y",
    "ext::sh -c touch",
    "ext::x",
    "fd::17",
    "git://h/x",
    "ftp://h/x",
    "/srv/repo",
    "https://h/a\n",
    "https:///x",
    "https://h\\@evil/x",
    "ssh://h\\x/y",
    "a::b@h:x",
    "git@h::x",
    "nothing",
    "https:/h/x",
    "ssh://%2Da@h/x",
    "ssh://a%20b@h/x",
    "ssh://a%2Fb@h/x",
    "https://a%0Ab@h/x",
    "ann:hunter2@h:x",
  ];
  for (const url of bad) assert.throws(() => parseAddress(url, { allowFile: true }), failed("InvalidURL"), url);
  for (const url of ["https://user:hunter2@h/x", "https://ghp_hunter2@h/x", "ssh://git:hunter2@h/x"]) {
    assert.throws(() => parseAddress(url, { allowFile: true }), failed("InvalidURL", /secretRef/));
    assert.throws(() => parseAddress(url, { allowFile: true }), (e: Error) => !e.message.includes("hunter2"));
  }
});

Deno.test("refPatterns() requests a single ref and rejects invalid ref names", () => {
  assert.deepEqual(refPatterns({}), ["HEAD"]);
  assert.deepEqual(refPatterns({ branch: "a/b" }), ["refs/heads/a/b"]);
  assert.deepEqual(refPatterns({ tag: "v1" }), ["refs/tags/v1", "refs/tags/v1^{}"]);
  assert.deepEqual(refPatterns({ name: "refs/pull/42/head" }), ["refs/pull/42/head", "refs/pull/42/head^{}"]);
  assert.throws(() => refPatterns({ name: "main" }), failed("InvalidReference", /full ref such as refs\/pull/));
  assert.equal(refPatterns({ commit: "a".repeat(40) }), undefined);
  for (const branch of ["-x", "a..b", "a b", "a*", "a:b", "/a", "a/", "a.lock", "a@{1}", "", "a\nb", ".a", "a~1"]) {
    assert.throws(() => refPatterns({ branch }), failed("InvalidReference", /spec\.ref\.branch/), branch);
  }
});

const c = (n: number) => String(n).repeat(40);
const REMOTE = [
  `ref: refs/heads/main\tHEAD`,
  `${c(9)}\tHEAD`,
  `${c(9)}\trefs/heads/main`,
  `${c(1)}\trefs/tags/1.2`,
  `${c(7)}\trefs/tags/1.2.5`,
  `${c(2)}\trefs/tags/1.2.5^{}`,
  `${c(3)}\trefs/tags/2.0.0-rc.1`,
  `${c(4)}\trefs/tags/3.0.0+b1`,
  `${c(5)}\trefs/tags/3.0.0+b2`,
  `${c(8)}\trefs/tags/nightly`,
].join("\n");
const pick = (ref: RefSpec) => pickRef(ref, REMOTE);

Deno.test("an exact tag match takes precedence over interpreting the name as a range", () => {
  assert.deepEqual(pick({ tag: "1.2" }).map((r) => r.commit), [c(1)]);
  assert.deepEqual(pick({ semver: "1.2" }).map((r) => r.commit), [c(1)]);
});

Deno.test("a range resolves to the commit of the highest matching version", () => {
  assert.deepEqual(pick({ semver: "1.2.x" }), [{ name: "1.2.5", ref: "refs/tags/1.2.5", commit: c(2) }]);
  assert.deepEqual(pick({ tag: "1.2.5" }).map((r) => r.commit), [c(2)]);
});

Deno.test("pre-releases match only if the range includes one", () => {
  assert.throws(() => pick({ semver: ">=1.3.0 <3.0.0" }), failed("RefNotFound", /pre-releases match only/));
  assert.deepEqual(pick({ semver: ">=1.3.0-0 <3.0.0" }).map((r) => r.commit), [c(3)]);
});

Deno.test("versions that differ only in build metadata are all candidates", () => {
  assert.deepEqual(pick({ semver: "3.x" }).map((r) => r.name), ["3.0.0+b1", "3.0.0+b2"]);
});

Deno.test("tagsInRange() reads v-prefixes, short versions, commas and alternatives", () => {
  const tags = ["v1.0.0", "v1.5", "v2", "2.1.0", "1.5.0-beta", "x"].map((name) => ({ name, commit: name }));
  const best = (range: string) => tagsInRange(tags, range)?.map((t) => t.name);
  assert.deepEqual(best("^1.0.0"), ["v1.5"]);
  assert.deepEqual(best(">=1.0.0, <2.1"), ["v2"]);
  assert.deepEqual(best("0.x || ~2.1"), ["2.1.0"]);
  assert.deepEqual(best("*"), ["2.1.0"]);
  assert.deepEqual(best("x"), ["x"]);
  assert.deepEqual(best("9.x"), []);
  assert.equal(best("not a range"), undefined);
});

Deno.test("pickRef() follows HEAD and reports missing refs", () => {
  assert.deepEqual(pick({}), [{ name: "main", ref: "refs/heads/main", commit: c(9) }]);
  assert.deepEqual(pickRef({}, `${c(9)}\tHEAD`), [{ name: "HEAD", ref: "HEAD", commit: c(9) }]);
  assert.throws(() => pickRef({}, ""), failed("RefNotFound", /push a first commit/));
  assert.throws(() => pick({ branch: "prod" }), failed("RefNotFound", /"prod"; push it or correct spec\.ref\.branch/));
  assert.throws(() => pick({ tag: "v9" }), failed("RefNotFound", /spec\.ref\.tag/));
  assert.throws(() => pick({ semver: "not a range" }), failed("InvalidReference"));
});

Deno.test("parseRevision() reverses formatRevision()", () => {
  for (
    const revision of [{ name: "a@b", commit: c(1) }, { name: "", commit: c(2) }, {
      name: "main",
      commit: "f".repeat(64),
    }]
  ) {
    assert.deepEqual(parseRevision(formatRevision(revision)), revision);
  }
  assert.equal(formatRevision({ name: "main", commit: c(1) }), `main@sha1:${c(1)}`);
});

Deno.test("pathFilter() reads patterns as .gitignore does", () => {
  const includes = (path: string, include: string[], exclude: string[] = []) => pathFilter(include, exclude)(path);
  assert.ok(includes("a/b", []));
  assert.ok(includes("deep/x.yaml", ["*.yaml"]));
  assert.ok(!includes("x.yml", ["*.yaml"]));
  assert.ok(
    includes("apps/web/x", ["apps"]) && includes("apps/web/x", ["/apps/"]) && includes("apps/web/x", ["apps/*/x"]),
  );
  assert.ok(!includes("deep/apps/x", ["/apps"]) && includes("deep/apps/x", ["apps"]) && !includes("apps", ["apps/"]));
  assert.ok(
    includes("a/b/c/d", ["a/**/d"]) && includes("a/d", ["a/**/d"]) && includes("x/y", ["**"]) &&
      includes("q/z", ["**/z"]),
  );
  assert.ok(
    includes("a1", ["a[0-9]"]) && !includes("ab", ["a[!a-z]"]) && includes("a?", ["a\\?"]) &&
      !includes("a.b", ["a?b/"]),
  );
  assert.ok(!includes("a/secret.yaml", ["a"], ["secret*"]) && includes("a/x.yaml", ["a"], ["secret*"]));
  assert.ok(!includes("a+b(c", [], ["a+b(c"]));
  assert.throws(() => pathFilter(["!a"]), failed("InvalidPattern", /spec\.include/));
  assert.throws(() => pathFilter([], [""]), failed("InvalidPattern", /spec\.exclude/));
});

Deno.test("pathFilter().below() identifies directories that may contain included paths", () => {
  const below = (folder: string, include: string[], exclude: string[] = []) =>
    pathFilter(include, exclude).mayMatchUnder(folder);
  assert.ok(below("a/b", []) && below("a/b", ["*.yaml"]) && below("a/b", ["a/b/c/*.yaml"]) && below("a", ["/a/b"]));
  assert.ok(below("a/b/c", ["a/b"]) && below("x/y", ["x/**/z"]) && below("any", ["**/z/y"]) && below("a/x", ["a/*"]));
  assert.ok(!below("lib", ["apps/*"]) && !below("a/c", ["a/b/*.yaml"]) && !below("ab", ["/a"]));
  assert.ok(!below("lib/x", [], ["lib"]) && !below("lib", [], ["lib/"]) && !below("lib", [], ["lib/*"]));
  assert.ok(below("lib", [], ["lib/x"]) && below("lib", [], ["*.md"]));
});

Deno.test("resolveSubmoduleAddress() resolves ./ and ../ against the parent URL without changing the host", () => {
  const resolve = (url: string, parent: string) =>
    resolveSubmoduleAddress(url, parseAddress(parent, { allowFile: true })).url;
  assert.equal(resolve("../b.git", "https://h:8443/team/a.git"), "https://h:8443/team/b.git");
  assert.equal(resolve("./b", "https://h/team/a/"), "https://h/team/a/b");
  assert.equal(resolve("../../x/b", "git@h:team/a.git"), "git@h:x/b");
  assert.equal(resolve("../b", "git@h:/srv/a"), "git@h:/srv/b");
  assert.equal(resolve("../b.git", "ssh://git@h:22/srv/a.git"), "ssh://git@h:22/srv/b.git");
  assert.equal(resolve("https://other/x", "https://h/a"), "https://other/x");
  for (const url of ["../../../b", "file:///etc", "ext::sh", "-x", "/etc"]) {
    assert.throws(() => resolve(url, "https://h/a/b"), failed("InvalidURL"), url);
  }
});

Deno.test("pathFilter() is fast for patterns that make backtracking slow", () => {
  const filter = pathFilter([`${"**/a*".repeat(30)}b`, `${"*a".repeat(200)}`]);
  assert.equal(filter(`${"a".repeat(3000)}c`), false);
});

Deno.test("classifyGitError() maps git errors to a reason and a suggested fix", () => {
  const cases: [string, string, RegExp][] = [
    ["fatal: Authentication failed for 'http://h/x/'", "AuthFailed", /spec\.secretRef/],
    ["fatal: could not read Username for 'https://h': terminal prompts disabled", "AuthFailed", /Secret/],
    ["fatal: unable to access 'https://h/': The requested URL returned error: 403", "AuthFailed", /h:1/],
    ["git@h: Permission denied (publickey).\nfatal: Could not read from remote repository.", "AuthFailed", /Secret/],
    ["Host key verification failed.\nfatal: Could not read from remote repository.", "HostKeyUnknown", /known_hosts/],
    ["fatal: unable to access 'https://h/': Could not resolve host: h", "HostUnreachable", /DNS/],
    [
      "fatal: unable to access 'http://h/': Failed to connect to h port 1: Connection refused",
      "HostUnreachable",
      /h:1/,
    ],
    [
      "fatal: unable to access 'https://h/': SSL certificate problem: self-signed certificate",
      "CertificateInvalid",
      /ca\.crt/,
    ],
    [
      "fatal: unable to access 'https://h/': OpenSSL SSL_read: error:0A00045C:SSL routines::tlsv13 alert certificate required, errno 0",
      "AuthFailed",
      /tls\.crt and tls\.key/,
    ],
    ["fatal: repository 'http://h/x/' not found", "NotFound", /spec\.url/],
    ["fatal: couldn't find remote ref refs/heads/x", "RefNotFound", /spec\.ref/],
    ["fatal: unable to access 'https://h/x/': The requested URL returned error: 301", "FetchFailed", /spec\.url/],
    ["fatal: unable to access 'https://h/certificate/': Could not resolve host: h", "HostUnreachable", /h:1/],
    // Output of git 2.47 for responses that were truncated at different offsets.
    [
      "error: RPC failed; curl 18 transfer closed with outstanding read data remaining\nfatal: protocol error: bad pack header",
      "HostUnreachable",
      /connection to h:1 was interrupted/,
    ],
    [
      "error: RPC failed; curl 18 transfer closed with outstanding read data remaining\nerror: 5 bytes of body are still expected\nfetch-pack: unexpected disconnect while reading sideband packet\nfatal: early EOF\nfatal: unpack-objects failed",
      "HostUnreachable",
      /connection to h:1 was interrupted/,
    ],
    ["error: inflate returned -5\nfatal: unpack-objects failed", "FetchFailed", /corrupt data/],
    ["fatal: something\u0007 new", "FetchFailed", /fatal: something {2}?new|fatal: something/],
  ];
  for (const [stderr, reason, message] of cases) {
    assert.ok(failed(reason, message)(classifyGitError(stderr, "h:1")), stderr);
  }
});
