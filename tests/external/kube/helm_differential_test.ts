import { CHARTS_DIR } from "../../inputs/mod.ts";
import { compareWithHelm } from "./helm_differential/mod.ts";
import { ownControlPlane } from "./suite.ts";

ownControlPlane.test("charts behave as they do under Helm, from install or takeover to uninstall", (t) =>
  compareWithHelm(t, CHARTS_DIR));
