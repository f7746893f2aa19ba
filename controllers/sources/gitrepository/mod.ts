/** The `gitrepository` role, which fetches Git repositories. @module */
export { createGitRepositoryRole, gitRepositoryRole } from "./role.ts";
