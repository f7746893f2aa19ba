import { type Command, Option } from "commander";
import { createLogger, logFileShortages, stopOnSignals } from "../../../shared/base/runtime/mod.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { startProcess } from "../../run/process.ts";
import { addAccessFlags } from "../../run/access_options.ts";
import { addEtcdFlags } from "../../run/etcd_options.ts";
import { addKeyFlags } from "../../run/key_options.ts";
import { completeRunOptions, type RunFlags } from "../../run/run_options.ts";
import type { Print } from "../common/shared.ts";
import { collect } from "../../common/flags.ts";
import { describeRoles } from "../../run/roles.ts";
import { DEFAULT_NOTIFICATION_HOSTS, IDENTITIES, TOKEN_IDENTITIES } from "../../../shared/role/mod.ts";
import { createDataDirectory, DEFAULT_DATA_DIR, locateDataDirectory, markInUse } from "../../common/data_directory.ts";

const HELP: CommandHelp = {
  group: "operate",
  summary: "Run roles in this process",
  examples: {
    "Run everything in one process": "convoy run --role=all",
    "Run only the API server": "convoy run --role=apiserver --data-dir /var/lib/convoy",
  },
};

export function addRun(program: Command, print: Print): void {
  const command = addCommand(program, "run", HELP)
    .description(
      "Run the selected roles. The process prints one JSON line when it is ready and shuts down within 10 seconds of SIGTERM, plus --shutdown-delay.",
    )
    .option(
      "--role <roles>",
      `comma-separated roles or groups to run (required, repeatable). ${describeRoles()}`,
      collect,
      [],
    )
    .option(
      "--kubeconfig <file>",
      "kubeconfig of Convoy's API server or, if this process runs the apiserver role, of the host cluster (default: the pod's ServiceAccount)",
    )
    .option("--data-dir <folder>", "directory for the database, certificates and source artifacts", DEFAULT_DATA_DIR)
    .option(
      "--metrics-listen <host:port>",
      'listen address for /metrics, /healthz, /readyz and artifact downloads, or "none" to disable them',
      "127.0.0.1:0",
    )
    .addOption(new Option(
      "--inspect-listen <host:port>",
      "address at which the inspect role serves live objects and logs to API servers in other processes (default: a free port on the host of --metrics-listen)",
    ).env("CONVOY_INSPECT_LISTEN"))
    .option(
      "--advertise-address <host>",
      "IP address or host name at which other processes reach this one for artifacts, live objects and logs (default: the listen host)",
    )
    .option("--system-namespace <name>", "namespace of the Leases and of Convoy's own Secrets (default: convoy-system)")
    .option(
      "--shutdown-delay <seconds>",
      "time in seconds to keep serving after SIGTERM, so that load balancers can remove this process first",
      "0",
    )
    .option("--leader-elect", "run each role only while this process holds its Lease; use with several replicas")
    .option("--sharded", "divide the Clusters between all replicas that have this flag; implies --leader-elect")
    .option("--simclusters <n>", "number of clusters that the simcluster role simulates", "3")
    .option(
      "--workers <n>",
      "maximum number of concurrent reconciles per loop (default: 64 for the release and cluster roles and 8 for " +
        "the others; this default grows by one for each reconcile that blocks for more than 2 seconds)",
    )
    .option(
      "--workers-per-cluster <n>",
      "maximum number of concurrent reconciles per loop and target cluster; " +
        "kept below --workers where possible, so that one cluster cannot occupy every worker " +
        "(default: 2; if --workers is not set, a cluster that responds quickly gets up to half of the workers)",
    )
    .option("--resync <seconds>", "interval in seconds at which unchanged objects are reconciled again", "600")
    .option(
      "--credential-plugins <file>",
      "YAML allowlist of the exec plugins and Docker credential helpers that Clusters and registries may run",
    )
    .option(
      "--allow-exec-plugins",
      "allow the kubeconfigs of Clusters to run any program on this machine; prefer --credential-plugins",
    )
    .option(
      "--namespace-limits <file>",
      "YAML list of quotas and allowed source hosts per namespace; pass it to every process (default: no limits)",
    )
    .option("--allow-file-repositories", "allow GitRepositories to read local repositories through file:// URLs")
    .option(
      "--notification-hosts <hosts>",
      'comma-separated hosts that Notifications and checks may call, each HOST, *.DOMAIN, HOST:PORT or http://HOST:PORT, or "none" ' +
        `(default: ${DEFAULT_NOTIFICATION_HOSTS.join(", ")})`,
    )
    .option(
      "--ui-url <url>",
      "address at which users open the web UI, for links in commit statuses, comments and messages",
    )
    .option("--log-format <format>", "log format: text or json", "text")
    .option("--log-level <level>", "log level: error, info or debug", "info")
    .optionsGroup("Serving and storage options (apiserver role):")
    .option("--listen <host:port>", "listen address of the API server; port 0 selects a free port", "127.0.0.1:7443")
    .option(
      "--aggregated",
      "serve Convoy's API through the host cluster's kube-apiserver, with its users, RBAC and Secrets",
    )
    .option(
      "--local-cluster <name>",
      "name under which to register the cluster that Convoy runs in; the Cluster is created in the system namespace if missing",
    )
    .option("--token-file <file>", 'CSV file of static bearer tokens, one per line: token,user,uid,"group1,group2"')
    .option("--kubeconfig-out <file>", "output path of the administrator's kubeconfig (default: DATA-DIR/kubeconfig)")
    .option(
      "--issue <identity=file>",
      `identity (${
        Object.keys(IDENTITIES).join("|")
      }) to issue a kubeconfig for, and the file to write; it authenticates ` +
        "with a client certificate (repeatable)",
      collect,
      [],
    )
    .option(
      "--issue-token <identity=file>",
      `identity (${TOKEN_IDENTITIES.join("|")}) to issue a kubeconfig for, and the file to write; it authenticates ` +
        "with a ServiceAccount token, which is refreshed in FILE.token (repeatable)",
      collect,
      [],
    )
    .option(
      "--storage <storage>",
      "storage backend: memory, sqlite:FILE or etcd:https://HOST:PORT,… (default: sqlite:DATA-DIR/convoy.db)",
    )
    .option(
      "--history <changes>",
      "number of changes retained so that watches can resume (default: 20000, for at most 10 minutes)",
    )
    .option(
      "--event-ttl <seconds>",
      "time in seconds for which an Event is retained after its last change (default: 3600)",
    )
    .option(
      "--encryption-provider-config <file>",
      "EncryptionConfiguration file with the resources to encrypt at rest and their keys",
    );
  addAccessFlags(addKeyFlags(addEtcdFlags(command)))
    .action(async (flags: RunFlags) => {
      // Validate the flags first, so that invalid flags leave no data directory behind.
      const options = completeRunOptions({ ...flags, dataDir: locateDataDirectory(flags.dataDir) });
      const dataDir = createDataDirectory(flags.dataDir);
      using _ = dataDir === flags.dataDir ? undefined : markInUse(dataDir);
      const logger = createLogger({ format: options.logFormat, level: options.logLevel });
      const stop = stopOnSignals({ logger, timeoutMs: options.shutdownDelayMs + 10_000 });
      logFileShortages(logger);
      try {
        const running = await startProcess(options, { logger, signal: stop.signal });
        print(JSON.stringify(running.ready));
        await running.done;
      } catch (error) {
        // A signal during startup, such as while waiting for etcd, is a normal shutdown.
        if (error !== stop.signal.reason) throw error;
      } finally {
        stop.dispose();
      }
    });
}
