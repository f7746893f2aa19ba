/** Caches RBAC objects by subject, so that a request needs one lookup for the user and one per group. @module */
import { type JsonObject, parseJson } from "../../../shared/base/json/mod.ts";
import { goQuote, type UserInfo } from "../../generic/mod.ts";
import type { Follower } from "../../storage/mod.ts";
import { type Grant, RuleIndex } from "./rule_index.ts";
import {
  type BindingObject,
  parseBinding,
  parseRole,
  type PolicyRule,
  RBAC_GROUP,
  type RoleObject,
  type RoleRef,
  type Subject,
} from "./model.ts";

export const RBAC_PREFIX = `/${RBAC_GROUP}/`;

interface Entry {
  binding: BindingObject;
  subject: Subject;
}

export class RbacCache implements Follower {
  /** Roles and ClusterRoles by storage key. */
  #roles = new Map<string, RoleObject>();
  #bindings = new Map<string, BindingObject>();
  /** Bindings by namespace and subject. ClusterRoleBindings use the empty namespace. */
  #bySubject = new Map<string, Map<string, Entry>>();
  /** Maps a role's storage key to the keys of the bindings that reference it, even if the role does not exist. */
  #byRole = new Map<string, Set<string>>();
  /** Rule indexes by namespace and subject, built on first use and invalidated when a role or binding changes. */
  #indexes = new Map<string, RuleIndex>();
  #listeners: (() => void)[] = [];

  onClusterRoleChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  reset(items: Iterable<{ key: string; value: string }>): void {
    this.#roles.clear();
    this.#bindings.clear();
    this.#bySubject.clear();
    this.#byRole.clear();
    this.#indexes.clear();
    for (const { key, value } of items) this.#put(key, value);
    this.#notify();
  }

  set(key: string, value: string): void {
    this.#put(key, value);
    if (isClusterRole(key)) this.#notify();
  }

  remove(key: string): void {
    if (this.#roles.delete(key)) this.#roleChanged(key);
    this.#unbind(key);
    if (isClusterRole(key)) this.#notify();
  }

  /** Returns all ClusterRoles, sorted by name. */
  clusterRoles(): RoleObject[] {
    return [...this.#roles].filter(([key]) => isClusterRole(key)).map(([, role]) => role)
      .sort((a, b) => a.name < b.name ? -1 : a.name > b.name ? 1 : 0);
  }

  /** Returns the rules of a role, or undefined if the role does not exist. */
  getRules(ref: RoleRef, namespace: string): readonly PolicyRule[] | undefined {
    const key = roleKey(ref, namespace);
    return key === undefined ? undefined : this.#roles.get(key)?.rules;
  }

  /** Yields the rule indexes for a user and their groups: first cluster-wide, then in `namespace` if it is set. */
  *listIndexes(user: UserInfo, namespace: string): Generator<RuleIndex> {
    for (const scope of namespace === "" ? [""] : ["", namespace]) {
      for (const subject of listSubjects(user)) {
        const subjectKey = `${scope}\0${subject}`;
        const entries = this.#bySubject.get(subjectKey);
        if (!entries) continue;
        const index = this.#indexes.getOrInsertComputed(
          subjectKey,
          () => new RuleIndex([...entries.values()].map((entry) => this.#grant(entry))),
        );
        yield index;
      }
    }
  }

  /** Yields a user's grants: first cluster-wide, then in `namespace` if it is set. */
  *listGrants(user: UserInfo, namespace: string): Generator<Grant> {
    const subjects = listSubjects(user);
    for (const scope of namespace === "" ? [""] : ["", namespace]) {
      // A binding that matches the user through several subjects is yielded only once.
      const seen = new Set<BindingObject>();
      for (const subject of subjects) {
        for (const entry of this.#bySubject.get(`${scope}\0${subject}`)?.values() ?? []) {
          if (seen.has(entry.binding)) continue;
          seen.add(entry.binding);
          yield this.#grant(entry);
        }
      }
    }
  }

  #grant({ binding, subject }: Entry): Grant {
    const { roleRef } = binding;
    const rules = this.getRules(roleRef, binding.namespace);
    if (rules) return { rules, source: () => describeBinding(binding, subject) };
    const kind = roleRef.kind.toLowerCase();
    const error = roleKey(roleRef, binding.namespace) !== undefined
      ? `${kind}.${RBAC_GROUP} ${goQuote(roleRef.name)} not found`
      : `unsupported role reference kind: ${goQuote(roleRef.kind)}`;
    return { rules: [], source: () => describeBinding(binding, subject), error };
  }

  #put(key: string, value: string): void {
    const object = parseJson(value) as JsonObject;
    const resource = key.slice(RBAC_PREFIX.length).split("/", 1)[0];
    if (resource === "roles" || resource === "clusterroles") {
      this.#roles.set(key, parseRole(object));
      this.#roleChanged(key);
    } else if (resource === "rolebindings" || resource === "clusterrolebindings") {
      this.#unbind(key);
      const binding = parseBinding(object);
      this.#bindings.set(key, binding);
      const role = roleKey(binding.roleRef, binding.namespace);
      if (role !== undefined) this.#byRole.set(role, (this.#byRole.get(role) ?? new Set<string>()).add(key));
      for (const subject of binding.subjects) {
        const subjectKey = indexKey(binding, subject);
        if (subjectKey === undefined) continue;
        const entries = this.#bySubject.getOrInsertComputed(subjectKey, () => new Map());
        if (!entries.has(key)) entries.set(key, { binding, subject });
        this.#indexes.delete(subjectKey);
      }
    }
  }

  #unbind(key: string): void {
    const binding = this.#bindings.get(key);
    if (!binding) return;
    this.#bindings.delete(key);
    const role = roleKey(binding.roleRef, binding.namespace);
    const bindings = role === undefined ? undefined : this.#byRole.get(role);
    if (bindings?.delete(key) && bindings.size === 0) this.#byRole.delete(role!);
    for (const subject of binding.subjects) {
      const subjectKey = indexKey(binding, subject);
      const entries = subjectKey === undefined ? undefined : this.#bySubject.get(subjectKey);
      if (!entries) continue;
      entries.delete(key);
      this.#indexes.delete(subjectKey!);
      if (entries.size === 0) this.#bySubject.delete(subjectKey!);
    }
  }

  /** Invalidates the rule index of every subject that is bound to the role. */
  #roleChanged(key: string): void {
    for (const bound of this.#byRole.get(key) ?? []) {
      const binding = this.#bindings.get(bound);
      for (const subject of binding?.subjects ?? []) {
        const subjectKey = indexKey(binding!, subject);
        if (subjectKey !== undefined) this.#indexes.delete(subjectKey);
      }
    }
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}

function isClusterRole(key: string): boolean {
  return key.startsWith(`${RBAC_PREFIX}clusterroles/`);
}

/** Returns the storage key of the referenced role, or undefined if the kind is not Role or ClusterRole. */
function roleKey(ref: RoleRef, namespace: string): string | undefined {
  if (ref.kind === "ClusterRole") return `${RBAC_PREFIX}clusterroles/${ref.name}`;
  return ref.kind === "Role" ? `${RBAC_PREFIX}roles/${namespace}/${ref.name}` : undefined;
}

function listSubjects(user: UserInfo): string[] {
  return [`U${user.name}`, ...user.groups.map((group) => `G${group}`)];
}

/** Returns the cache key for a binding's subject, or undefined if the subject cannot match any user. */
function indexKey(binding: BindingObject, subject: Subject): string | undefined {
  switch (subject.kind) {
    case "User":
      return `${binding.namespace}\0U${subject.name}`;
    case "Group":
      return `${binding.namespace}\0G${subject.name}`;
    case "ServiceAccount": {
      const namespace = subject.namespace || binding.namespace;
      return namespace ? `${binding.namespace}\0Usystem:serviceaccount:${namespace}:${subject.name}` : undefined;
    }
    default:
      return undefined;
  }
}

function describeBinding(binding: BindingObject, subject: Subject): string {
  const { namespace, name, roleRef } = binding;
  const kind = namespace ? "RoleBinding" : "ClusterRoleBinding";
  const subjectName = subject.kind === "ServiceAccount"
    ? `${subject.name}/${subject.namespace || namespace}`
    : subject.name;
  const bindingName = goQuote(namespace ? `${name}/${namespace}` : name);
  const role = `${roleRef.kind} ${goQuote(roleRef.name)}`;
  return `${kind} ${bindingName} of ${role} to ${subject.kind} ${goQuote(subjectName)}`;
}
