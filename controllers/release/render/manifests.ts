export { createManifestFinder, loadLastManifests, loadStoredObjects } from "../../common/mod.ts";
