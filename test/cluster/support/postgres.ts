import { stringify } from "yaml";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import {
  POSTGRES_USER_ID,
  type PostgresVersion,
  postgresImage,
} from "../images/postgres-images.ts";
import { VERSION_LABEL } from "./releases.ts";

export const PORT = 5432;

const SCHEMA = "create table orders (item text); create table migrations (at timestamp)";
/** It keeps existing data. The lock file of a killed container may name a process of the new one. */
const PREPARE = `if [ ! -e $PGDATA ]; then
    initdb --auth=trust --no-sync --no-locale
    echo 'host all all all trust' >>$PGDATA/pg_hba.conf
    echo '${SCHEMA}' | postgres --single postgres
  fi
  rm -f $PGDATA/postmaster.pid`;
const SERVE = "postgres -h '*' -k '' -c fsync=off -c shared_buffers=8MB";

const DATA_MOUNTS = [{ name: "data", mountPath: "/data" }];
/** The pod's part of a `postgres` container whose data lasts as long as the pod. */
export const POD_DATA = { volumes: [{ name: "data", emptyDir: {} }] };

export function urlOf(address: string, database = "postgres"): string {
  return `postgresql://postgres@${address}/${database}?connect_timeout=10`;
}

/** A command that prints only values. Each statement is a transaction of its own. */
export function psql(url: string, ...statements: readonly string[]): string {
  return `psql '${url}' -qAt -v ON_ERROR_STOP=1 ${statements.map((each) => `-c "${each}"`).join(" ")}`;
}

/** A script that repeats a step while a database answers, and then exits with 1. */
function whileUp(url: string, step = ":"): string {
  return `while ${psql(url, "select")}; do ${step}; sleep 2; done; exit 1`;
}

function container(name: string, script: string, version: PostgresVersion = "15") {
  const resources = { requests: { cpu: "10m" } };
  return { name, image: postgresImage(version), command: ["sh", "-ec", script], resources };
}

/** A server with the tables `orders` and `migrations`. It crashes while the database `needs` is down. */
export function postgres(version: PostgresVersion, needs?: string): JsonObject {
  const serve =
    needs === undefined
      ? `exec ${SERVE}`
      : `${psql(needs, "select")}\n${SERVE} &\n${whileUp(needs)}`;
  return {
    ...container("postgres", `${PREPARE}\n${serve}`, version),
    env: [{ name: "PGDATA", value: "/data/postgres" }],
    volumeMounts: DATA_MOUNTS,
    readinessProbe: { tcpSocket: { port: PORT }, periodSeconds: 2, timeoutSeconds: 10 },
  };
}

function workload(name: string, labels: JsonObject, pod: JsonObject): JsonObject {
  return {
    selector: { matchLabels: { app: name } },
    template: {
      metadata: { labels: { app: name, ...labels } },
      spec: { terminationGracePeriodSeconds: 2, ...pod },
    },
  };
}

/** The Deployment `db`. */
export function databaseDeployment(needs?: string): string {
  const spec = workload("db", {}, { containers: [postgres("15", needs)], ...POD_DATA });
  return stringify({ apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "db" }, spec });
}

/** A StatefulSet of one pod with the label `role: db`. Its claim is deleted with it. */
export function databaseSet(name: string, version: PostgresVersion, storageClassName: string) {
  // A hostPath volume belongs to root, whatever the pod's `fsGroup`.
  const chown = {
    ...container("chown", `chown ${POSTGRES_USER_ID} /data`),
    securityContext: { runAsUser: 0 },
    volumeMounts: DATA_MOUNTS,
  };
  const pod = { initContainers: [chown], containers: [postgres(version)] };
  const claim = {
    storageClassName,
    accessModes: ["ReadWriteOnce"],
    resources: { requests: { storage: "1Gi" } },
  };
  const spec = {
    ...workload(name, { role: "db", [VERSION_LABEL]: version }, pod),
    serviceName: "db",
    volumeClaimTemplates: [{ metadata: { name: "data" }, spec: claim }],
    persistentVolumeClaimRetentionPolicy: { whenDeleted: "Delete" },
  };
  const set = { apiVersion: "apps/v1", kind: "StatefulSet", metadata: { name }, spec };
  return stringify(set, { aliasDuplicateObjects: false });
}

/** The Service `db`, which selects every `databaseSet`. */
export const DATABASE_SERVICE = stringify({
  apiVersion: "v1",
  kind: "Service",
  metadata: { name: "db" },
  spec: { selector: { role: "db" }, ports: [{ port: PORT }] },
});

export interface Api {
  readonly version: string;
  /** It exits while this database is down. */
  readonly needs?: string;
  /** Its sidecar, which is the same in every version, exits while this database is down. */
  readonly sidecarNeeds?: string;
  /** With `needs`: it keeps writing its version to this column of `orders`, and ignores errors. */
  readonly writes?: { readonly url: string; readonly column: string };
  /** Instead of `needs`: what it does some time after each start. */
  readonly fault?: keyof typeof FAULTS;
  /** The object that it waits for. */
  readonly after?: string;
}

const FAULTS = {
  exit: "sleep 20; exit 1",
  unready: "sleep 25; rm /state/ready; sleep 3600",
};

/** The Deployment `api`. */
export function api({ version, needs, sidecarNeeds, writes, fault, after }: Api): string {
  const insert =
    writes && psql(writes.url, `insert into orders (${writes.column}) values ('${version}')`);
  const script =
    needs === undefined
      ? `: >/state/ready; ${fault === undefined ? "sleep 3600" : FAULTS[fault]}`
      : `rm -f /state/ready; ${whileUp(needs, `: >/state/ready; ${insert ?? ":"} || :`)}`;
  const main = {
    ...container("api", script),
    env: [{ name: "VERSION", value: version }],
    volumeMounts: [{ name: "state", mountPath: "/state" }],
    readinessProbe: {
      exec: { command: ["sh", "-c", "[ -e /state/ready ]"] },
      periodSeconds: 3,
      timeoutSeconds: 10,
    },
  };
  const sidecars = sidecarNeeds === undefined ? [] : [container("sidecar", whileUp(sidecarNeeds))];
  const pod = { containers: [main, ...sidecars], volumes: [{ name: "state", emptyDir: {} }] };
  return stringify({
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: "api", annotations: after && { "lockstep.dev/after": after } },
    spec: workload("api", { [VERSION_LABEL]: version }, pod),
  });
}

/** The Job `migrate`, which renames `item` to `product`. A second run fails, but also adds a row to `migrations`. */
export function migration(url: string): string {
  const script = psql(
    url,
    "insert into migrations values (now())",
    "alter table orders rename item to product",
  );
  return job("migrate", script);
}

export function job(name: string, script: string): string {
  const pod = { restartPolicy: "Never", containers: [container(name, script)] };
  return stringify({
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name },
    spec: { backoffLimit: 0, template: { spec: pod } },
  });
}
