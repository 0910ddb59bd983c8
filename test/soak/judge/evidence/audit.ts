import type { ReplicaProcess, RunEntry } from "../../recording.ts";
import type { KubeObject } from "./objects.ts";

/** @see https://kubernetes.io/docs/reference/config-api/apiserver-audit.v1/ */
export interface AuditEvent {
  readonly auditID: string;
  readonly verb: string;
  readonly requestURI: string;
  readonly requestReceivedTimestamp: string;
  readonly stageTimestamp: string;
  readonly user: {
    readonly username?: string;
    readonly extra?: Readonly<Record<string, readonly string[]>>;
  };
  readonly objectRef?: {
    readonly resource?: string;
    readonly namespace?: string;
    readonly name?: string;
  };
  readonly responseStatus?: { readonly code?: number };
  readonly requestObject?: { readonly dryRun?: readonly string[] };
  readonly responseObject?: Partial<KubeObject> & { readonly details?: { readonly uid?: string } };
}

export interface Span {
  readonly startMs: number;
  readonly endMs: number;
}

/** A request to change an object. If it took effect, it did so at some time within its span. */
export interface Write extends Span {
  readonly auditId: string;
  readonly verb: string;
  /** Empty for a cluster-scoped object, but a Namespace has its own name here. */
  readonly namespace: string;
  /** `<resource>/<name>`, such as `deployments/api`. */
  readonly key: string;
  /** Absent unless a replica sent it. */
  readonly agent: ReplicaProcess | undefined;
  /** `unknown`: the request timed out or the server failed, possibly after it stored the change. */
  readonly outcome: "stored" | "removed" | "not-found" | "rejected" | "unknown";
  /** With `stored`: the whole object. Absent if the response has only a part of it. */
  readonly object: KubeObject | undefined;
  readonly uid: string | undefined;
}

const WRITE_VERBS = new Set(["create", "update", "patch", "delete", "deletecollection"]);

/** Dry runs and reviews, such as a SelfSubjectAccessReview, store nothing and are not writes. */
function isWrite({ verb, requestURI, requestObject, objectRef }: AuditEvent): boolean {
  const isDryRun = requestURI.includes("dryRun=") || requestObject?.dryRun !== undefined;
  return WRITE_VERBS.has(verb) && !isDryRun && objectRef?.resource?.endsWith("reviews") === false;
}

export function parseWrite(event: AuditEvent, run: RunEntry): Write | undefined {
  if (!isWrite(event)) return undefined;
  const { resource, namespace = "", name = "" } = event.objectRef ?? {};
  const outcome = outcomeOf(event);
  const { kind = "", metadata, details, ...content } = event.responseObject ?? {};
  const isWhole = outcome === "stored" && `${kind.toLowerCase()}s` === resource;
  return {
    auditId: event.auditID,
    verb: event.verb,
    startMs: Date.parse(event.requestReceivedTimestamp),
    // Add 1 ms, because `Date.parse` drops the microseconds.
    endMs: Date.parse(event.stageTimestamp) + 1,
    namespace,
    key: `${resource}/${metadata?.name ?? name}`,
    agent: agentOf(event, run),
    outcome,
    object: isWhole && metadata !== undefined ? { kind, metadata, ...content } : undefined,
    uid: metadata?.uid ?? details?.uid,
  };
}

function outcomeOf({ verb, responseStatus, responseObject }: AuditEvent): Write["outcome"] {
  const code = responseStatus?.code ?? 500;
  if (code >= 500) return "unknown";
  if (code >= 300) return code === 404 && verb !== "create" ? "not-found" : "rejected";
  const metadata: Partial<KubeObject["metadata"]> = responseObject?.metadata ?? {};
  const { deletionTimestamp, deletionGracePeriodSeconds = 0, finalizers = [] } = metadata;
  if (deletionTimestamp === undefined) return verb === "delete" ? "removed" : "stored";
  return deletionGracePeriodSeconds === 0 && finalizers.length === 0 ? "removed" : "stored";
}

function agentOf(
  { auditID, user }: AuditEvent,
  { agentUser }: RunEntry,
): ReplicaProcess | undefined {
  if (user.username !== agentUser) return undefined;
  const pod = user.extra?.["authentication.kubernetes.io/pod-name"]?.[0] ?? "";
  // Each token is bound to a pod named `<replica>-<life>-<serial>`, where `life` counts the
  // replica's starts.
  const [, replica, life] = /^(.+)-(\d+)-\d+$/.exec(pod) ?? [];
  if (replica === undefined) throw new Error(`The request ${auditID} names no replica.`);
  return { replica, life: Number(life) };
}
