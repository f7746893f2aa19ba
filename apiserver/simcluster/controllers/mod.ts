/** The controllers of a simulated cluster. @module */
import type { SimController } from "./contract.ts";
import { deployments } from "./deployments.ts";
import { jobs } from "./jobs.ts";
import { apiServices, disruptionBudgets, ingresses, namespaces, serviceAccounts, services } from "./network.ts";
import { nodes } from "./nodes.ts";
import { pods } from "./pods.ts";
import { daemonSets, replicaSets, replicationControllers, statefulSets } from "./sets.ts";
import { tokenSecrets } from "./tokens.ts";
import { claims, storageClasses, volumes } from "./volumes.ts";

export const CONTROLLERS: readonly SimController[] = [
  namespaces,
  serviceAccounts,
  tokenSecrets,
  nodes,
  pods,
  services,
  ingresses,
  claims,
  volumes,
  storageClasses,
  deployments,
  statefulSets,
  daemonSets,
  replicaSets,
  replicationControllers,
  jobs,
  disruptionBudgets,
  apiServices,
];

export { RESOURCES, type SimContext, type SimController, type SimStore } from "./contract.ts";
