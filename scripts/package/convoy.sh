#!/bin/sh
# The commands of the npm package. Deno replaces this process, so signals and exit codes need no forwarding.
# The package depends on Deno's platform packages, because `deno` has an install script, which npm warns about.
root=$(realpath "$0" 2>/dev/null)
root=${root%/*/*/*}
deno=$(printf %s "$root"/node_modules/@deno/*/deno)
# A global installation has exactly one runtime there. Node.js finds it in any layout, but doubles the startup time.
if [ -z "$root" ] || [ ! -x "$deno" ]; then
  paths=$(node -e '
    const root = path.resolve(fs.realpathSync(process.argv[1]), "../../..");
    const runtime = `@deno/${process.platform}-${process.arch}${process.platform === "linux" ? "-glibc" : ""}`;
    try {
      console.log(`${root}\n${require.resolve(`${runtime}/deno`, { paths: [root] })}`);
    } catch {
      console.error(`error: Cannot start Convoy: the package ${runtime} is not installed.`,
        "Reinstall Convoy without --omit=optional, on macOS or on Linux with glibc.");
      process.exit(1);
    }
  ' "$0") || exit
  newline='
'
  root=${paths%"$newline"*} deno=${paths#*"$newline"}
fi

# A render or a local plan ends before most of the engine's optimized code would be ready. Deno cannot change this flag once it runs.
if [ "$1" = render ] || [ "$1" = plan ]; then
  export DENO_V8_FLAGS="${DENO_V8_FLAGS:---wasm-tiering-budget=2000000000}"
fi

# An installation from Git runs the sources. A script that built the bundle would break `npm install -g` of a Git URL.
if [ -f "$root/mod.ts" ]; then
  set -- --config "$root/deno.json" "$root/mod.ts" "$@"
else
  set -- --no-config "$root/dist/lib/mod.js" "$@"
fi
export CONVOY_LAUNCHER="$0" DENO_NO_UPDATE_CHECK=1
exec "$deno" run -A --quiet --v8-flags=--heap-growing-percent=25,--max-semi-space-size=4,--no-sparkplug,--no-allocation-site-pretenuring "$@"
