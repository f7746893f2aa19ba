import assert from "node:assert/strict";
import { posix, win32 } from "node:path";
import { createPaths } from "./mod.ts";

Deno.test("a disk path becomes a path in a source and back, on Windows too", () => {
  for (
    const [native, given, source, disk] of [
      [posix, "/home/a\\b/../c\\d/", "home/c\\d", "/home/c\\d"],
      [posix, "/", "", "/"],
      [win32, "c:\\My Apps\\web\\", "C/My Apps/web", "C:/My Apps/web"],
      [win32, "D:\\", "D", "D:/"],
      [win32, "\\\\files\\team\\web", "UNC/files/team/web", "//files/team/web"],
    ] as const
  ) {
    const paths = createPaths(native);
    assert.deepEqual([paths.fromDiskPath(given), paths.toDiskPath(source), paths.resolve(given)], [source, disk, disk]);
  }
  assert.equal(createPaths(win32).relative("C:/repo", "c:\\repo\\apps\\web"), "apps/web");
});
