/** A name server for containers that resolves every name to 127.0.0.1. @module */
import { Buffer } from "node:buffer";
import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";

/** A record with the question's name, type A, class IN, a TTL of 0 and four bytes of data. */
const LOOPBACK_RECORD = Buffer.from([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, 1]);

/** Listens on a random loopback address, because resolv.conf cannot specify a port. */
export async function startDnsServer(): Promise<{ address: string } & Disposable> {
  const address = `127.53.${randomInt(256)}.${randomInt(256)}`;
  const socket = createSocket("udp4", (query, peer) => {
    const records = query.readUInt16BE(query.length - 4) === 1 ? [LOOPBACK_RECORD] : [];
    const response = Buffer.concat([query, ...records]);
    response.writeUInt16BE(0x8180, 2); // The flags of a successful recursive response.
    response.writeUInt16BE(records.length, 6);
    socket.send(response, peer.port, peer.address);
  });
  await once(socket.bind(53, address), "listening");
  return { address, [Symbol.dispose]: () => void socket.close() };
}
