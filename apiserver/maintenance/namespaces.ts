/** Creates the initial namespaces and maintains the `default` ServiceAccount in every namespace. @module */
import { SYSTEM_NAMESPACE } from "../../shared/api/mod.ts";
import { isObject, parseJson } from "../../shared/base/json/mod.ts";
import type { Clock, Logger } from "../../shared/base/runtime/mod.ts";
import type { ApiHandler } from "../generic/mod.ts";
import { follow, type Storage } from "../storage/mod.ts";
import { sendLoopback } from "../serving/mod.ts";

/** Returns the namespaces that always exist: `default` for users and the system namespace for Convoy's own objects. */
export function initialNamespaces(systemNamespace: string = SYSTEM_NAMESPACE): string[] {
  return ["default", systemNamespace];
}

const NAMESPACES = "/core/namespaces/";
const ACCOUNTS = "/core/serviceaccounts/";
const ACCOUNT = "default";
const RETRY_MS = 1_000;

/** Creates any missing initial namespace and its default ServiceAccount. @throws Error if a request is rejected */
export async function createNamespaces(api: ApiHandler, systemNamespace?: string): Promise<void> {
  for (const name of initialNamespaces(systemNamespace)) {
    for (const send of [() => create(api, "/api/v1/namespaces", name), () => createAccount(api, name)]) {
      const { status, body } = await send();
      if (status !== 201 && status !== 409) {
        throw new Error(`Cannot create the namespace "${name}": the API responded with ${status} ${String(body)}`);
      }
    }
  }
}

function create(api: ApiHandler, path: string, name: string) {
  return sendLoopback(api, "POST", path, { metadata: { name } });
}

function createAccount(api: ApiHandler, namespace: string) {
  return create(api, `/api/v1/namespaces/${namespace}/serviceaccounts`, ACCOUNT);
}

/**
 * Creates the `default` ServiceAccount in every namespace and recreates it after deletion, as Kubernetes does.
 * @returns a function that stops the controller and waits for pending writes
 * @throws if the initial read from storage fails
 */
export async function maintainDefaultAccounts(
  options: { storage: Storage; api: ApiHandler; clock: Clock; logger: Logger },
): Promise<() => Promise<void>> {
  const controller = new DefaultAccountController(options.api, options.clock, options.logger);
  const stoppers = [
    await follow({ ...options, prefix: ACCOUNTS, follower: controller.accounts }),
    await follow({ ...options, prefix: NAMESPACES, follower: controller.namespaces }),
  ];
  return async () => {
    for (const stop of stoppers) stop();
    await controller.stop();
  };
}

class DefaultAccountController {
  /** Namespaces that are not terminating. */
  #active = new Set<string>();
  #withAccount = new Set<string>();
  readonly #pending = new Set<string>();
  #running: Promise<void> | undefined;
  #stopped = false;
  #cancel = () => {};

  constructor(private readonly api: ApiHandler, private readonly clock: Clock, private readonly logger: Logger) {}

  readonly namespaces = {
    reset: (items: Iterable<{ key: string; value: string }>) => {
      this.#active = new Set();
      for (const { key, value } of items) this.namespaces.set(key, value);
    },
    set: (key: string, value: string) => {
      const name = key.slice(NAMESPACES.length);
      if (isTerminating(value)) this.#active.delete(name);
      else this.#active.add(name);
      this.#enqueueIfMissing(name);
    },
    remove: (key: string) => void this.#active.delete(key.slice(NAMESPACES.length)),
  };

  readonly accounts = {
    reset: (items: Iterable<{ key: string }>) => {
      this.#withAccount = new Set();
      for (const { key } of items) this.accounts.set(key);
      for (const name of this.#active) this.#enqueueIfMissing(name);
    },
    set: (key: string) => {
      const namespace = parseAccountNamespace(key);
      if (namespace !== undefined) this.#withAccount.add(namespace);
    },
    remove: (key: string) => {
      const namespace = parseAccountNamespace(key);
      if (namespace === undefined) return;
      this.#withAccount.delete(namespace);
      this.#enqueueIfMissing(namespace);
    },
  };

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#cancel();
    await this.#running;
  }

  #enqueueIfMissing(namespace: string): void {
    if (!this.#active.has(namespace) || this.#withAccount.has(namespace)) return;
    this.#pending.add(namespace);
    this.#run();
  }

  #run(): void {
    if (this.#running || this.#stopped) return;
    this.#cancel();
    this.#running = this.#createPending().catch((error) => {
      this.logger.error("Failed to create a default ServiceAccount; retrying", error);
      this.#cancel = this.clock.after(RETRY_MS, () => this.#run());
    }).finally(() => this.#running = undefined);
  }

  async #createPending(): Promise<void> {
    for (const namespace of this.#pending) {
      if (this.#stopped) return;
      const { status, body } = await createAccount(this.api, namespace);
      // 403 and 404 mean that the namespace is now terminating or deleted.
      if (![201, 403, 404, 409].includes(status)) throw new Error(`The API responded with ${status} ${String(body)}`);
      this.#pending.delete(namespace);
    }
  }
}

/** Returns the namespace in the storage key of a `default` ServiceAccount, or undefined for other ServiceAccounts. */
function parseAccountNamespace(key: string): string | undefined {
  const [namespace, name] = key.slice(ACCOUNTS.length).split("/");
  return name === ACCOUNT ? namespace : undefined;
}

function isTerminating(value: string): boolean {
  // Skip parsing in the common case that the namespace is not terminating.
  if (!value.includes('"deletionTimestamp"')) return false;
  const object = parseJson(value);
  return isObject(object) && isObject(object.metadata) && object.metadata.deletionTimestamp !== undefined;
}
