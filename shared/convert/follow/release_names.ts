/** Names the objects of a following root. @module */
import { sha256 } from "../../hub/mod.ts";

/** Kubernetes' limit for a label value. It applies because a Release's name is also used as one. */
const MAX_LENGTH = 63;

/** Joins the parts and the root's name with dots. If a part has to be changed or cut, a digest keeps the name unique. */
export function joinName(parts: readonly string[], root: string): string {
  const clean = parts.map((part) => part.toLowerCase().replace(/[^-a-z0-9]+/g, "-").replace(/^-+|-+$/g, "") || "x");
  const name = [...clean, root].join(".");
  if (name.length <= MAX_LENGTH && clean.every((part, i) => part === parts[i])) return name;
  const digest = sha256(JSON.stringify([parts, root])).slice(0, 6);
  const end = `${digest}.${cut(root, 24)}`;
  return `${cut(clean.join("."), MAX_LENGTH - end.length - 1)}-${end}`;
}

function cut(text: string, length: number): string {
  return text.slice(0, length).replace(/[-.]+$/, "");
}
