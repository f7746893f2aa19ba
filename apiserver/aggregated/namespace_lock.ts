/**
 * A namespace that is deleted while Convoy is uninstalled leaves its objects in the store. They are locked if a new
 * namespace has the same name, so that its users cannot read them and its deletion does not uninstall their applications.
 * @module
 */
import { API_VERSION, GROUP } from "../../shared/api/mod.ts";
import { type Authorizer, type KindDefinition, parseRequest } from "../generic/mod.ts";
import { follow, NAMESPACE_BINDINGS, StorageConflict } from "../storage/mod.ts";
import type { HostContext } from "./context.ts";
import type { NamespaceLookup } from "./namespaces.ts";

/** Setting this Namespace annotation to the previous namespace's UID unlocks its objects. */
const ADOPT = `${GROUP}/adopt`;

interface Binding {
  metadata: { name: string };
  namespaceUid: string | undefined;
  /** The UID of kube-system. On a rebuilt host every namespace is new, and none is locked. */
  hostUid: string | undefined;
}

/** Returns the reason if the namespace is locked. Otherwise binds its stored objects to its current UID. */
export type LockCheck = (namespace: string) => Promise<string | undefined>;

export async function openNamespaceLock(
  ctx: HostContext,
  getNamespace: NamespaceLookup,
  getKinds: () => readonly KindDefinition[],
): Promise<LockCheck> {
  const { storage, logger } = ctx;
  const cache = new Map<string, string>();
  const logged = new Set<string>();
  const set = (key: string, value: string) => void cache.set(key, value);
  const stop = await follow({
    ...ctx,
    prefix: NAMESPACE_BINDINGS,
    follower: {
      set,
      remove: (key) => void cache.delete(key),
      reset(items) {
        cache.clear();
        for (const { key, value } of items) set(key, value);
      },
    },
  });
  ctx.signal.addEventListener("abort", stop);

  return async function checkLock(name: string): Promise<string | undefined> {
    // The users of Convoy's own namespace have its keys, and deleting it uninstalls nothing.
    const namespace = name && name !== ctx.systemNamespace && await getNamespace(name);
    if (!namespace) return undefined;
    const { uid, annotations } = namespace.metadata;
    const hostUid = (await getNamespace("kube-system"))?.metadata.uid;
    const key = NAMESPACE_BINDINGS + name;
    const text = JSON.stringify({ metadata: { name }, namespaceUid: uid, hostUid } satisfies Binding);
    if (cache.get(key) === text) return undefined;
    // Objects are checked first, because a concurrent request writes the binding before it creates one.
    const isUsed = await hasObjects(ctx, getKinds(), name);
    const stored = await storage.get(key);
    if (stored?.value === text) return undefined;
    const previous = stored && JSON.parse(stored.value) as Binding;
    if (isUsed && previous && previous.hostUid === hostUid && annotations?.[ADOPT] !== previous.namespaceUid) {
      const unlock = `kubectl annotate --overwrite namespace ${name} ${ADOPT}=${previous.namespaceUid}`;
      if (!logged.has(unlock)) {
        logger.error(
          "Locked the objects of a previous namespace with the same name. To allow access to them, run the command in the unlock field",
          undefined,
          {
            namespace: name,
            unlock,
          },
        );
      }
      logged.add(unlock);
      return `Convoy stores objects of a previous namespace named "${name}". ` +
        "An administrator can unlock them with the command in the log of Convoy's API server";
    }
    try {
      await (stored ? storage.update(key, text, stored.revision) : storage.create(key, text));
    } catch (error) {
      if (!(error instanceof StorageConflict)) throw error;
      return await checkLock(name);
    }
  };
}

async function hasObjects(
  { storage }: HostContext,
  kinds: readonly KindDefinition[],
  namespace: string,
): Promise<boolean> {
  const pages = await Promise.all(
    kinds.map(({ plural }) => storage.list(`/${GROUP}/${plural}/${namespace}/`, { limit: 1 })),
  );
  return pages.some(({ items }) => items.length > 0);
}

/** Denies requests in a locked namespace, except to users who may replace any object with a restore. */
export function denyLocked(authorizer: Authorizer, checkLock: LockCheck): Authorizer {
  const restore = parseRequest("POST", `/apis/${API_VERSION}/restores`)!;
  return {
    async authorize(user, attributes) {
      const decision = await authorizer.authorize(user, attributes);
      const reason = decision.allowed && await checkLock(attributes.namespace);
      return reason && !(await authorizer.authorize(user, restore)).allowed ? { allowed: false, reason } : decision;
    },
  };
}
