import type { Command } from "commander";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import type { CommandIo } from "../common/shared.ts";
import { addStorageCheck } from "./storage_check.ts";
import { addStorageMigrate } from "./storage_migrate.ts";

const HELP: CommandHelp = {
  group: "operate",
  summary: "Check or migrate a store",
  examples: {
    "Check a SQLite file": "convoy storage check --storage sqlite:convoy.db",
  },
};

export function addStorage(program: Command, io: CommandIo): void {
  const storage = addCommand(program, "storage", HELP)
    .description("Check or migrate a store while no API server is using it.");
  addStorageCheck(storage, io.print);
  addStorageMigrate(storage, io);
}
