/** Runs the etcd cluster of a fault injection run. @module */
import { create } from "@bufbuild/protobuf";
import { EtcdConnection } from "../../../apiserver/storage/etcd/connection.ts";
import { StatusRequestSchema } from "../../../apiserver/storage/etcd/gen/etcd.ts";
import { STATUS } from "../../../apiserver/storage/etcd/methods.ts";
import { EtcdStorage } from "../../../apiserver/storage/etcd/mod.ts";
import { type Etcd, startEtcdCluster } from "../../support/storage/etcd.ts";
import { type ProxyMode, TcpProxy } from "../../support/base/tcp_proxy.ts";
import type { EtcdControl } from "./nemesis.ts";

/** A real etcd cluster that syncs to disk. API servers reach each member through a fault-injecting proxy. */
export class EtcdUnderTest implements EtcdControl {
  private constructor(readonly members: Etcd[], readonly proxies: TcpProxy[]) {}

  static async start(members: number): Promise<EtcdUnderTest> {
    // Override the test default, because this cluster must persist every write that it acknowledges.
    const etcd = await startEtcdCluster(members, { args: ["--unsafe-no-fsync=false"] });
    try {
      return new EtcdUnderTest(etcd, await Promise.all(etcd.map((e) => TcpProxy.start(Number(new URL(e.url).port)))));
    } catch (error) {
      await Promise.all(etcd.map((e) => e.stop()));
      throw error;
    }
  }

  /** The value of the API server's `--storage` flag. */
  get storage(): string {
    return `etcd:${this.proxies.map((p) => `http://127.0.0.1:${p.port}`).join(",")}`;
  }

  /** Controls the proxies of all members together. */
  readonly proxy = {
    drop: () => this.proxies.forEach((p) => p.drop()),
    setMode: (mode: ProxyMode) => this.proxies.forEach((p) => p.mode = mode),
  };

  async compact(): Promise<void> {
    const store = new EtcdStorage(this.members.map((m) => m.url), { compactEveryMs: 0 });
    try {
      await store.compact(await store.currentRevision());
    } finally {
      await store.close();
    }
  }

  /** Returns the member that reports itself as the leader, or the first member if none does. */
  async leader(): Promise<Etcd> {
    for (const member of this.members) {
      const connection = new EtcdConnection([member.url]);
      try {
        const { value } = await connection.call(STATUS, create(StatusRequestSchema), 1_000);
        if (value.leader === value.header?.memberId) return member;
      } catch {
        // This member is unreachable. Try the next one.
      } finally {
        connection.close();
      }
    }
    return this.members[0]!;
  }

  async kill(): Promise<void> {
    await Promise.all(this.members.map((m) => m.kill()));
  }

  async start(): Promise<void> {
    await Promise.all(this.members.map((m) => m.start()));
  }

  signal(signal: Deno.Signal): void {
    for (const member of this.members) member.signal(signal);
  }

  async stop(): Promise<void> {
    await Promise.all(this.proxies.map((p) => p.close()));
    await Promise.all(this.members.map((m) => m.stop()));
  }
}
