/** What the conversion of an Application or an ApplicationSet needs from the rest of the import. @module */
import type { ProjectContext } from "../../../shared/convert/argocd/context.ts";
import type { LocalFolders } from "./local_folders.ts";
import type { Importer } from "../importer.ts";

export interface ArgoContext extends ProjectContext {
  /** The unique name for the object's Release or ReleaseSet. */
  name: string;
  importer: Importer;
  folders: LocalFolders;
}
