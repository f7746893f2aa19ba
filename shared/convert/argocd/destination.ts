/** Reads the destination of an Argo CD Application, which `convoy switch` may have made invalid. @module */

/** A switch sets this as the `name` or `server` that the Application lacks. Argo CD accepts only one of the two. */
export const STOPPED_DESTINATION = "stopped-by-convoy-switch";

export interface Destination {
  server?: string | undefined;
  name?: string | undefined;
}

/** Returns the destination as the user wrote it. */
export function readArgoDestination({ server, name }: Destination = {}): Required<Destination> {
  return {
    server: server === STOPPED_DESTINATION ? undefined : server,
    name: name === STOPPED_DESTINATION ? undefined : name,
  };
}
