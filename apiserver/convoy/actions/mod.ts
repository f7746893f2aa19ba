/** The action handlers of Release and ReleaseSet, keyed by subresource name. @module */
import type { ActionHandler } from "../../generic/mod.ts";
import { approve } from "./approve.ts";
import { lifecycle } from "./lifecycle.ts";
import { mutations } from "./mutations.ts";
import { allowFreezeOverride } from "./override_freeze.ts";
import { pin } from "./pin.ts";
import { setPin } from "./set_pin.ts";
import { setSync } from "./set_sync.ts";
import { sync } from "./sync.ts";

export const releaseActions: Readonly<Record<string, ActionHandler>> = {
  sync: allowFreezeOverride(sync, "revision"),
  pin: allowFreezeOverride(pin),
  mutations: allowFreezeOverride(mutations),
  lifecycle: allowFreezeOverride(lifecycle),
};
export const releaseSetActions: Readonly<Record<string, ActionHandler>> = { approve, pin: setPin, sync: setSync };
