/** Runs the notifier alone against an API server, with a fake clock. Tests write the status of Releases. @module */
import { notifierRole } from "../../../controllers/notifier/mod.ts";
import {
  API_VERSION,
  type Notification,
  NOTIFICATIONS,
  type Release,
  RELEASES,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { HostAllowlist } from "../../../shared/base/net/mod.ts";
import { createMetrics, rfc3339, silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import {
  createInformerFactory,
  type InformerFactory,
  keyOf,
  type KubeObject,
  type Resource,
} from "../../../shared/kube/client/mod.ts";
import type { RoleContext } from "../../../shared/role/mod.ts";
import { FakeClock } from "../base/fake_clock.ts";
import { captureLogger, eventually } from "../base/mod.ts";
import { NS, startSystem, type System } from "../../harness/system.ts";
import { Receiver } from "./receiver.ts";

export const SIGNING_KEY = "whsec_" + btoa("a dummy key with thirty-two byte");
/** The time limits of a request and of a reconcile. Fake time passes too quickly for them. */
const TIMEOUTS = [15_000, 300_000];

/** Conditions by type, each as `STATUS` or `STATUS:REASON`. The default is True. */
export type Conditions = Partial<Record<"Applied" | "RolloutSucceeded" | "Healthy" | "InSync", string>>;

export class NotifierHarness {
  readonly clock = new FakeClock(Date.now());
  readonly receiver = new Receiver();
  readonly logger = captureLogger();
  readonly metrics = createMetrics({ process: false });
  readonly events: string[] = [];
  #isStale = false;
  #onStaleChange = (): void => {};
  #running: { informers: InformerFactory; stop(): Promise<void> } | undefined;

  private constructor(readonly system: System, private readonly hosts: string[]) {}

  /** @param hosts the allowed hosts, in addition to the receiver */
  static async start(...hosts: string[]): Promise<NotifierHarness> {
    const harness = new NotifierHarness(await startSystem({ clusters: [], flags: { role: ["apiserver"] } }), hosts);
    harness.startNotifier();
    return harness;
  }

  startNotifier(): void {
    const abort = new AbortController();
    const { signal } = abort;
    const { client } = this.system;
    const informers = createInformerFactory({ client, clock: systemClock, logger: silentLogger, signal });
    const done = notifierRole.run({
      client,
      informers,
      signal,
      logger: this.logger,
      metrics: this.metrics,
      options: { notificationHosts: new HostAllowlist([this.receiver.url, ...this.hosts]) },
      events: { event: (...[, , reason, message]: string[]) => this.events.push(`${reason}: ${message}`) },
      clock: {
        now: () => this.clock.now(),
        monotonic: () => this.clock.monotonic(),
        after: (ms: number, callback: () => void) => TIMEOUTS.includes(ms) ? () => {} : this.clock.after(ms, callback),
      },
      heartbeats: {
        describeStale: () => this.#isStale ? "stale" : undefined,
        onChange: (handler: () => void) => (this.#onStaleChange = handler, () => {}),
      },
    } as unknown as RoleContext);
    const stop = async (): Promise<void> => {
      abort.abort();
      await Promise.all([done, informers.done]);
    };
    this.#running = { informers, stop };
  }

  async stopNotifier(): Promise<void> {
    await this.#running?.stop();
    this.#running = undefined;
  }

  setStale(isStale: boolean): void {
    this.#isStale = isStale;
    this.#onStaleChange();
  }

  /** Writes an object and its status, and waits until the notifier's cache has them. */
  async put<T extends KubeObject>(resource: Resource, metadata: object, spec: object, status?: object): Promise<T> {
    const object = { apiVersion: API_VERSION, kind: resource.kind, metadata: { namespace: NS, ...metadata }, spec };
    let stored = await this.system.apply<T>(resource, object);
    if (status) stored = await this.system.client.update<T>(resource, { ...stored, status }, { subresource: "status" });
    const informer = this.#running?.informers.for(resource);
    const version = Number(stored.metadata.resourceVersion);
    if (informer) await eventually(() => Number(informer.get(keyOf(stored))?.metadata.resourceVersion) >= version);
    return stored;
  }

  /** Creates a Notification, by default a webhook that posts to `/NAME`, and waits for its first check. */
  async addNotification(name: string, spec: object = {}, secret: object = {}): Promise<Notification> {
    const stringData = { url: `${this.receiver.url}/${name}`, signingKey: SIGNING_KEY, token: "dummy", ...secret };
    await this.system.apply(SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { namespace: NS, name },
      stringData,
    });
    await this.put(NOTIFICATIONS, { name }, { type: "Webhook", secretRef: { name }, ...spec });
    return await eventually(async () => {
      const notification = await this.read(name);
      // A write for the previous spec may be waiting for its turn.
      if (notification.spec.commitStatus) await this.clock.advance(1_000);
      const { metadata, status } = notification;
      return status?.conditions?.[0]?.observedGeneration === metadata.generation ? notification : undefined;
    });
  }

  read(name: string): Promise<Notification> {
    return this.system.client.get<Notification>(NOTIFICATIONS, { namespace: NS, name });
  }

  setRelease(
    name: string,
    conditions: Conditions = {},
    options: { metadata?: object; spec?: object; status?: object; message?: string; at?: number } = {},
  ): Promise<Release> {
    const { metadata, spec, status, message = "details", at = Date.now() + 60_000 } = options;
    const all = { Applied: "True", RolloutSucceeded: "True", Healthy: "True", InSync: "True", ...conditions };
    const source = { git: { repository: "apps" } };
    return this.put(RELEASES, { name, ...metadata }, { cluster: { name: `c-${name}` }, source, ...spec }, {
      conditions: Object.entries(all).map(([type, text]) => {
        const [status, reason = type] = text.split(":");
        return { type, status, reason, message, observedGeneration: 1, lastTransitionTime: rfc3339(at) };
      }),
      ...status,
    });
  }

  /** Advances the clock until the condition holds. */
  until<T>(condition: () => T | Promise<T>): Promise<NonNullable<T>> {
    const step = async (): Promise<T | undefined> => await condition() || void await this.clock.advance(5_000);
    return eventually(step, { every: 2 }) as Promise<NonNullable<T>>;
  }

  /** Advances the clock far enough for anything that is due to be sent. */
  async settle(): Promise<void> {
    const end = this.clock.now() + 120_000;
    await this.until(() => this.clock.now() >= end);
  }

  /** Waits until a webhook has recorded `count` deliveries, and returns all as lists such as `["Failed 2", "Degraded 1 recovered"]`. */
  async summaries(name: string, count: number): Promise<string[][]> {
    await this.until(async () => this.receiver.at(name).length >= count && !(await this.read(name)).status?.pending);
    await this.settle();
    return this.receiver.at(name).map(({ body }) =>
      body.data.groups.map((g: Record<string, unknown>) => `${g.event} ${g.count}${g.recovered ? " recovered" : ""}`)
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stopNotifier();
    await this.receiver[Symbol.asyncDispose]();
    await this.system[Symbol.asyncDispose]();
  }
}
