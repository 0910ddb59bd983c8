import { stat } from "node:fs/promises";
import { isStoreSecretName } from "../../../src/core/model/base/stack-object-name.ts";
import { textAt } from "../../../src/core/model/object/json.ts";
import { type AuditEntry, readAuditFile } from "./read-audit-file.ts";
import { realCluster } from "./real-cluster.ts";

export type { AuditEntry };

/** An entry must match every field that is set. */
export interface AuditFilter {
  readonly user?: string;
  readonly namespace?: string;
  readonly resource?: string;
  /** Selects writes, excluding dry runs. */
  readonly isWrite?: boolean;
  /** Also selects the requests that only store revisions, which are left out by default. */
  readonly includesRevisions?: boolean;
}

const WRITE_VERBS: ReadonlySet<string> = new Set([
  "create",
  "update",
  "patch",
  "delete",
  "deletecollection",
]);

/** The current position in the audit log, for `auditSince`. */
export async function auditMark(): Promise<number> {
  return (await stat(realCluster().auditLog)).size;
}

/**
 * The requests since the mark, in the order of their responses. A watch counts when it starts. The
 * server logs a request before it ends the response, so every response that a test has received is
 * included.
 */
export async function auditSince(
  mark: number,
  filter: AuditFilter = {},
): Promise<readonly AuditEntry[]> {
  const entries = await readAuditFile(
    realCluster().auditLog,
    mark,
    filter.user ?? filter.namespace,
  );
  return entries.filter((entry) => matchesFilter(entry, filter));
}

/** Formats an entry as one line, such as `patch deployments/web dry-run 200`. */
export function summarizeEntry(entry: AuditEntry): string {
  const resource = [entry.resource, entry.subresource].filter((part) => part !== "").join(".");
  const object = entry.name === "" ? resource : `${resource}/${entry.name}`;
  return `${entry.verb} ${object}${entry.isDryRun ? " dry-run" : ""} ${entry.code}`;
}

/**
 * Whether the entry is the delete with which kwok, the node simulator, removes a stopped pod. Under
 * load, kwok may send it more than once.
 */
export function isFinalPodDelete(entry: AuditEntry): boolean {
  return (
    entry.verb === "delete" &&
    entry.resource === "pods" &&
    entry.code === 200 &&
    entry.userAgent.startsWith("kwok")
  );
}

/** Only the store reviews its own access to Secrets, and creates the digest keys by an apply. */
function isForRevisions({ verb, resource, name, body }: AuditEntry): boolean {
  if (resource === "selfsubjectaccessreviews") {
    return (textAt(body, "spec", "resourceAttributes", "resource") ?? "secrets") === "secrets";
  }
  const isKeysApply = verb === "patch" && name === "lockstep-digest-keys";
  const secretName = name || (textAt(body, "metadata", "name") ?? "");
  return resource === "secrets" && (isKeysApply || isStoreSecretName(secretName));
}

function matchesFilter(entry: AuditEntry, filter: AuditFilter): boolean {
  return (
    (filter.includesRevisions === true || !isForRevisions(entry)) &&
    (filter.user ?? entry.user) === entry.user &&
    (filter.namespace ?? entry.namespace) === entry.namespace &&
    (filter.resource ?? entry.resource) === entry.resource &&
    (filter.isWrite !== true ||
      (WRITE_VERBS.has(entry.verb) &&
        !entry.isDryRun &&
        entry.resource !== "selfsubjectrulesreviews"))
  );
}
