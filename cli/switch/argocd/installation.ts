/** What the plans of a switch know about one Argo CD. @module */
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import type { Application, ApplicationSet } from "./application.ts";
import type { Family } from "./family.ts";
import type { Surroundings } from "./surroundings.ts";

/** Argo CD's objects on one cluster. */
export interface Installation {
  client: KubeClient;
  applications: Application[];
  /** The Applications that have at least one Application among their objects. */
  parents: Application[];
  sets: ApplicationSet[];
  family: Family;
  /** Reads the settings of the Argo CD that the Application belongs to, once. */
  readSurroundings(application: Application): Promise<Surroundings>;
  /** Whether the Application deploys to this cluster. */
  isLocal(application: Application): boolean;
}
