import { once } from "node:events";
import type { Command } from "commander";
import { startLoopbackUi } from "../../../apiserver/ui/mod.ts";
import { RELEASES } from "../../../shared/api/mod.ts";
import { silentLogger, stopOnSignals } from "../../../shared/base/runtime/mod.ts";
import { type ConnectOptions, withConnection } from "../../common/connect.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { UsageError } from "../../common/output.ts";
import { addConnectOptions, type CommandIo } from "../common/shared.ts";
import { ignoreForbidden } from "../../../shared/kube/client/mod.ts";

const HELP: CommandHelp = {
  group: "inspect",
  summary: "Serve the web UI on this machine",
  examples: {
    "Print a link to the web UI": "convoy ui",
    "Start in one namespace, on a fixed port": "convoy ui -n shop --port 8080",
  },
};

export function addUi(program: Command, { print, clock }: CommandIo): void {
  addConnectOptions(addCommand(program, "ui", HELP))
    .description("Serve the web UI on 127.0.0.1 with the permissions of your kubeconfig, and print a link to it.")
    .option("--port <n>", "port to listen on; 0 selects a free port", "0")
    .action(async (options: ConnectOptions & { port: string }) => {
      const port = Number(options.port);
      if (!/^\d+$/.test(options.port) || port > 65535) {
        throw new UsageError(`Cannot use "${options.port}": --port takes a number from 0 to 65535`);
      }
      await withConnection(options, clock, async ({ client, transport, namespace }) => {
        // Reports an unusable kubeconfig in the terminal, where a credential plugin can also prompt.
        await ignoreForbidden(client.list(RELEASES, { namespace, limit: 1 }));
        const ui = startLoopbackUi({ transport, port, namespace });
        const stop = stopOnSignals({ logger: silentLogger });
        const link = new URL(ui.url);
        if (options.namespace) link.searchParams.set("namespace", namespace);
        print(`Web UI: ${link}\nThe link acts with your permissions, so do not share it. Press Ctrl-C to stop.`);
        await once(stop.signal, "abort");
        await ui.close();
        stop.dispose();
      });
    });
}
