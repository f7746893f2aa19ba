/** Makes glibc return freed memory to the operating system. @module */

/** Parameters of `mallopt`, from malloc.h. */
const M_TRIM_THRESHOLD = -1;
const M_MMAP_THRESHOLD = -3;
/** This is glibc's initial value of both thresholds. Setting them stops glibc from raising them, up to 64 and 32 MiB. */
const THRESHOLD_BYTES = 128 * 1024;
/** The heap is trimmed when the resident memory has changed by this much, so an idle process does no work. */
const TRIM_CHANGE_BYTES = 4 * 2 ** 20;
const CHECK_MS = 1_000;

const SYMBOLS = {
  mallopt: { parameters: ["i32", "i32"], result: "i32" },
  malloc_trim: { parameters: ["usize"], result: "i32" },
} as const;

/**
 * Tunes the allocator for the rest of the process's life. Thresholds that the environment sets are preserved. Does
 * nothing without glibc.
 */
export function tuneAllocator(): void {
  const glibc = openGlibc();
  if (!glibc) return;
  if (!isConfigured("trim_threshold")) glibc.mallopt(M_TRIM_THRESHOLD, THRESHOLD_BYTES);
  if (!isConfigured("mmap_threshold")) glibc.mallopt(M_MMAP_THRESHOLD, THRESHOLD_BYTES);
  // Only malloc_trim releases the free pages between live blocks, which compilers and ended workers leave behind.
  let trimmedRss = 0;
  Deno.unrefTimer(setInterval(() => {
    if (Math.abs(Deno.memoryUsage().rss - trimmedRss) < TRIM_CHANGE_BYTES) return;
    glibc.malloc_trim(0n);
    trimmedRss = Deno.memoryUsage().rss;
  }, CHECK_MS));
}

function openGlibc(): Deno.DynamicLibrary<typeof SYMBOLS>["symbols"] | undefined {
  // Without the permission, Deno would prompt for it.
  if (Deno.build.os !== "linux" || Deno.permissions.querySync({ name: "ffi" }).state !== "granted") return undefined;
  try {
    return Deno.dlopen("libc.so.6", SYMBOLS).symbols;
  } catch {
    return undefined;
  }
}

function isConfigured(name: string): boolean {
  return Deno.env.has(`MALLOC_${name.toUpperCase()}_`) || !!Deno.env.get("GLIBC_TUNABLES")?.includes(`malloc.${name}=`);
}
