/** Compiles the render engines once per test process instead of once per pool. The test tasks preload this module. @module */
import { crc32 } from "node:zlib";

const { compile } = WebAssembly;
const modules = new Map<string, Promise<WebAssembly.Module>>();

WebAssembly.compile = (bytes) => {
  if (!(bytes instanceof Uint8Array)) return compile(bytes);
  const key = `${bytes.length} ${crc32(bytes)}`;
  if (!modules.has(key)) modules.set(key, compile(bytes));
  return modules.get(key)!;
};
