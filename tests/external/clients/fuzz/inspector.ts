/** Measures the live heap of another process through the V8 inspector. @module */

/** Timeout for one measurement. A process whose main thread is stuck never responds. */
const TIMEOUT_MS = 30_000;

/**
 * Collects garbage in a process started with `--inspect=127.0.0.1:PORT` and returns the size of its live objects and
 * buffers in MiB. It disconnects afterward, because an attached inspector keeps a process from exiting.
 * @throws Error if the process has exited or does not respond.
 */
export async function measureLiveHeap(port: number): Promise<number> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const [target] = await (await fetch(`http://127.0.0.1:${port}/json/list`, { signal })).json();
  const socket = new WebSocket(target.webSocketDebuggerUrl);
  const disconnected = Promise.withResolvers<never>();
  disconnected.promise.catch(() => {});
  const fail = () => disconnected.reject(new Error("Cannot measure the server's heap: the inspector does not respond"));
  socket.onerror = socket.onclose = signal.onabort = fail;
  const waiting = new Map<number, (result: Record<string, number>) => void>();
  socket.onmessage = ({ data }) => {
    const { id, result } = JSON.parse(data);
    waiting.get(id)?.(result);
  };
  const call = (method: string) =>
    Promise.race([
      disconnected.promise,
      new Promise<Record<string, number>>((resolve) => {
        const id = waiting.size + 1;
        waiting.set(id, resolve);
        socket.send(JSON.stringify({ id, method }));
      }),
    ]);
  try {
    await Promise.race([disconnected.promise, new Promise((resolve) => socket.onopen = resolve)]);
    await call("HeapProfiler.enable");
    // Objects that the first collection finalizes are freed only by a second one.
    for (let i = 0; i < 2; i++) await call("HeapProfiler.collectGarbage");
    const { usedSize, backingStorageSize } = await call("Runtime.getHeapUsage");
    return (usedSize! + backingStorageSize!) / 2 ** 20;
  } finally {
    socket.close();
  }
}
