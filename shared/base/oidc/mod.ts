/** Reads the documents of an OpenID Connect issuer and the parts of its tokens. @module */
export { fetchDiscovery, fetchFromIssuer, IssuerError } from "./issuer.ts";
export { decodeTokenPart, readTimeClaim } from "./token.ts";
