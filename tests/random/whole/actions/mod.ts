/** Every action, by its first word in a script. @module */
import type { Action } from "./action.ts";
import { BACKUP } from "./backup.ts";
import { CAPABILITIES } from "./capabilities.ts";
import { CHANGES } from "./changes.ts";
import { CLUSTER_ACTIONS } from "./clusters.ts";
import { PLANS } from "./plans.ts";
import { PULL_REQUESTS } from "./pull_requests.ts";
import { PROGRESS } from "./progress.ts";
import { SETS } from "./sets.ts";
import { FAULTS } from "./faults.ts";
import { FLEET } from "./fleet.ts";
import { MEMBERS } from "./members.ts";
import { MUTATIONS } from "./mutations.ts";
import { NODES } from "./nodes.ts";
import { REVIEWS } from "./reviews.ts";
import { FOLLOW } from "./follow.ts";
import { RELAY } from "./relay.ts";
import { REQUESTS } from "./requests.ts";
import { SETUP } from "./setup.ts";
import { RESOURCE_QUOTAS } from "./resource_quotas.ts";
import { SHAPE_ACTIONS } from "./shapes.ts";
import { SHARING } from "./sharing.ts";
import { SWITCH } from "./switch.ts";
import { VOLUMES } from "./volumes.ts";

export const ACTIONS: Readonly<Record<string, Action>> = {
  ...BACKUP,
  ...CLUSTER_ACTIONS,
  ...FLEET,
  ...RELAY,
  ...SHAPE_ACTIONS,
  ...FOLLOW,
  ...SETS,
  ...MEMBERS,
  ...PROGRESS,
  ...CHANGES,
  ...CAPABILITIES,
  ...REQUESTS,
  ...VOLUMES,
  ...MUTATIONS,
  ...REVIEWS,
  ...PLANS,
  ...RESOURCE_QUOTAS,
  ...PULL_REQUESTS,
  ...SWITCH,
  ...SETUP,
  ...SHARING,
  ...NODES,
  ...FAULTS,
};
