/** The version of Convoy. @module */
import config from "../../../deno.json" with { type: "json" };

export const VERSION: string = config.version;
