/** No form of a Secret input is readable with the role `view`. @module */
import { Buffer } from "node:buffer";
import type { StorageEvent } from "../../../../apiserver/storage/mod.ts";
import { API_VERSION } from "../../../../shared/api/mod.ts";
import { PASSWORD_CORE } from "../model/expected.ts";
import type { World } from "../world.ts";

/** The password in any case, in hexadecimal, and in base64 at each of its three alignments. */
const FORMS = new RegExp(
  [
    PASSWORD_CORE,
    Buffer.from(PASSWORD_CORE).toString("hex"),
    ...[0, 1, 2].map((skipped) => btoa(PASSWORD_CORE.slice(skipped, skipped + 9))),
  ].map((form) => RegExp.escape(form)).join("|"),
  "i",
);

export function checkText(world: World, place: string, text: string): void {
  const match = FORMS.exec(text);
  if (!match) return;
  const excerpt = text.slice(Math.max(0, match.index - 160), match.index + 40);
  world.report({ rule: `secret/${place}`, message: `${place} shows a Secret input: ${excerpt}` });
}

/** Checks one stored version of an object, because a viewer's watch receives them all. */
export async function checkStored(world: World, { key, value }: StorageEvent): Promise<void> {
  if (!FORMS.test(value)) return;
  const [, group, plural, namespace] = key.split("/");
  const version = JSON.parse(value).apiVersion;
  const path = `${group === "core" ? "/api" : "/apis"}/${version}/namespaces/${namespace}/${plural}?limit=1`;
  if ((await read(world, path)).status === 200) checkText(world, plural!, value);
}

/** Checks the subresources, which the API server computes on request. */
export async function checkSubresources(world: World): Promise<void> {
  for (const { app, name } of world.releases.filter(({ app }) => app.has("secret"))) {
    for (const subresource of ["render", "diff?from=previous&to=latest", "diff?to=live", "source"]) {
      const { text } = await read(
        world,
        `/apis/${API_VERSION}/namespaces/${app.namespace}/releases/${name}/${subresource}`,
      );
      checkText(world, `releases/${subresource}`, text);
    }
  }
}

async function read(world: World, path: string): Promise<{ status: number; text: string }> {
  const response = await world.convoy.viewer.request({ method: "GET", path, headers: {} });
  return { status: response.status, text: await response.text() };
}
