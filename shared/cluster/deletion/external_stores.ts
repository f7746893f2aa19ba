/** Detects whether workloads use a database or an object store outside the cluster. @module */
import { NAMESPACES } from "../../api/mod.ts";
import { getField, getObject } from "../../base/json_fields/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { listSettings, type Setting } from "./client_settings.ts";
import { allowsDataLoss } from "./markers.ts";
import { type ClusterReader, SERVICES, unlessForbidden } from "./reader.ts";
import type { Client } from "./types.ts";

const ENGINES = "postgres|postgresql|pgsql|mysql|mariadb|mongo|mongodb|mssql|sqlserver|oracle|cockroachdb|clickhouse|" +
  "cassandra|couchdb|neo4j";

/**
 * `STORE_NAME`, `ADDRESS_NAME` and `CACHE_NAME` are matched against a setting's name after it is split into lowercase
 * words. For example, `DB_HOST` and `dbHost` both become `db host`.
 */
const STORE_NAME = new RegExp(
  `\\b(${ENGINES}|(postgres|mysql)db|db|databases?|datasource|rds|pg|jdbc|sql|sqlalchemy|s3|minio|connection ?strings?)` +
    "\\b|\\b(pg|db)host\\b",
);
const ADDRESS_NAME =
  /(host|hosts|hostname|server|addr|address|endpoint|url|uri|dsn|connection|conn)$|\bconnection ?string/;
/** Matches the settings of a cache. They are ignored, because losing the password of a cache loses no lasting data. */
const CACHE_NAME = /\b(redis|valkey|memcached?|cache)\b/;

const STORE_URL = new RegExp(
  `\\b(?:${ENGINES})(?:[+:]\\w+)?:(?:@|@?//(?:\\S*@)?)([\\w.-]+)(?![^\\s"']*@)`,
  "gi",
);
const STORE_PORT = /(?<![\w.-])([\w.-]+):(?:5432|6432|3306|1433|1521|27017|26257|9042)\b/g;
/** The addresses of managed databases and buckets, and the socket of Cloud SQL. */
const MANAGED_STORE =
  /\.(rds\.amazonaws\.com|database\.(azure\.com|windows\.net)|mongodb\.net)\b|\b(s3a?|gs|abfss?|wasbs?):\/\/\w|\/cloudsql\//;
/** The image or the Service of a program that forwards to a database. */
const PROXY = /pgbouncer|pgcat|proxysql|(sql|db|rds)-(auth-)?proxy|cloudsql/;

/**
 * Whether the workloads' configuration names a database or an object store outside the cluster. Also returns true if a
 * part of the configuration that cannot be read may name one.
 */
export async function usesExternalStore(namespace: string, client: Client, reader: ClusterReader): Promise<boolean> {
  if (client.containers.some((container) => PROXY.test(`${getField(container, "image")}`))) return true;
  if (client.readsVault) return true;
  const hosts = new Set<string>();
  for (const setting of await listSettings(namespace, client, reader)) {
    const words = listWords(setting);
    if (CACHE_NAME.test(words)) continue;
    const isAddress = STORE_NAME.test(words) && ADDRESS_NAME.test(words);
    const { value } = setting;
    if (value === undefined || value.startsWith("vault:")) {
      // If a database address cannot be read, assume that the database is outside the cluster, unless a manifest of the
      // Release has the annotation `convoy.kumodo.io/delete-data`. With that annotation, Convoy may have just deleted
      // an in-cluster database, along with the Secret that held its address.
      if (isAddress && !client.objects.some(allowsDataLoss)) return true;
      continue;
    }
    if (MANAGED_STORE.test(value) || /\bbucket( ?name)?$/.test(words) && /^[\s"']*[a-z\d][\w.-]{2}/.test(value)) {
      return true;
    }
    for (const [, host] of [...value.matchAll(STORE_URL), ...value.matchAll(STORE_PORT)]) hosts.add(host!);
    if (isAddress) hosts.add(parseHost(value));
  }
  for (const host of hosts) if (await isExternal(host.toLowerCase(), namespace, client, reader)) return true;
  return false;
}

function listWords({ name }: Setting): string {
  return name.replace(/([a-z\d])([A-Z])/g, "$1 $2").toLowerCase().replace(/[^a-z\d]+/g, " ").trim();
}

/** Returns the host in a host name, a URL or a connection string. Returns "" for anything else, such as a file path. */
function parseHost(value: string): string {
  const keyed = /\b(?:host|server|data source)=(?:tcp:)?([\w.-]+)/i.exec(value)?.[1];
  if (keyed || /^\W*(jdbc:)?(sqlite|file|h2|rediss?)\b/.test(value)) return keyed ?? "";
  return /^[\s"'[]*(?:[\w+:]+:\/\/)?(?:\S*@(?:tcp\()?)?([\w.-]+)(?![\w.(-])/.exec(value)?.[1] ?? "";
}

/**
 * Whether the host is outside the cluster, or is a Service that may forward to the outside.
 * @param isAlias whether the host is the target of an ExternalName Service
 */
async function isExternal(
  host: string,
  namespace: string,
  client: Client,
  reader: ClusterReader,
  isAlias = false,
): Promise<boolean> {
  if (/^(localhost|127\..*|0\.0\.0\.0|\d*)$/.test(host)) return false;
  const [name, other = namespace, ...domain] = host.replace(/\.$/, "").split(".");
  // List the namespaces and Services, instead of getting them by name. The host name may come from a Secret, so it must
  // not appear in the URL of a request.
  const namespaces = other === namespace ? undefined : await unlessForbidden(reader.list(NAMESPACES));
  const exists = other === namespace || namespaces?.some(({ metadata }) => metadata.name === other);
  // A host in the cluster has the form `db`, `db.shop` or `db.shop.svc…`. The position of `svc` varies, because a
  // StatefulSet's Pod has a name such as `db-0.db.shop.svc`.
  if (!domain.includes("svc") && (domain.length > 0 || !exists)) return true;
  if (PROXY.test(name!)) return true;
  const services: Unstructured[] = [
    ...other === namespace ? client.objects : [],
    ...exists && await unlessForbidden(reader.list(SERVICES, other)) || [],
  ];
  const service = services.find(({ kind, metadata }) => kind === SERVICES.kind && metadata.name === name);
  if (!service || isAlias) return false;
  const target = getField(service, "spec", "externalName");
  if (target) return await isExternal(`${target}`, namespace, client, reader, true);
  // A Service without a selector or an owner has hand-written endpoints, which may be outside the cluster.
  return Object.keys(getObject(service, "spec", "selector")).length === 0 && !service.metadata.ownerReferences?.length;
}
