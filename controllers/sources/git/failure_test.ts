import assert from "node:assert/strict";
import { classifyGitError } from "./failure.ts";

Deno.test("an unreachable proxy is recognized in the message of each curl version", () => {
  function describe(peer: string): string {
    const stderr = `fatal: unable to access 'https://git.test/r/': Failed to connect to ${peer} after 0 ms: refused`;
    return classifyGitError(stderr, "git.test", undefined, new URL("http://proxy.test:3128")).message;
  }
  for (
    const peer of ["proxy.test port 3128", "git.test port 443 via proxy.test", "git.test:443 over proxy proxy.test"]
  ) {
    assert.match(describe(peer), /the proxy proxy.test:3128 cannot be reached/, peer);
  }
  for (const peer of ["git.test port 443", "git.test:443"]) assert.match(describe(peer), /host in spec\.url/, peer);
});
