/** The notifier role, which sends the transitions of Releases to chats, webhooks and Git hosts. @module */
export { notifierRole } from "./role.ts";
