import { parseObjectId } from "../../model/object/object-id.ts";
import { START_ERRORS } from "../../rollout/pods/containers.ts";
import { hasCode, type StallCode } from "../../rollout/stall-codes.ts";
import { STALL_REASONS } from "../../rollout/stall-reasons.ts";
import type { ObjectStatus } from "../../state/status/status-document.ts";
import type { NoteParts } from "../messages/incidents.ts";
import { withCommand } from "./advice.ts";

/** What an API server accepts as a name. Nothing else goes into a command that people paste. */
const NAME = /^[a-z\d][a-z\d.-]*$/;

/** How to repair a stalled object without a rollback, and where to look first. */
export function adviseOnFix(object: ObjectStatus): NoteParts {
  const repair = findRepair(object);
  if (repair !== undefined) return [repair];
  const evidence = pointToEvidence(object);
  const fix = evidence === undefined ? ["push a fix"] : [...evidence, " and then push a fix"];
  const probe = findSuspectProbe(object);
  return probe === undefined
    ? fix
    : [`check the ${probe} probe's port, path and timing in Git. If they are right, `, ...fix];
}

/** A clean shutdown, SIGKILL and SIGTERM. A container that crashes by itself fails its probes too. */
const KILL_CODES: ReadonlySet<number | undefined> = new Set([0, 137, 143]);

/** A probe that gets its container killed, or that a running container has never passed. */
function findSuspectProbe({ cause, warning }: ObjectStatus): string | undefined {
  if (warning?.reason !== "Unhealthy") return undefined;
  const probe = /^(Liveness|Readiness|Startup) probe failed/.exec(warning.message)?.[1];
  const isSuspect =
    probe === "Readiness"
      ? cause?.reason !== "LostReadiness" && hasCode(cause, "RunsUnready")
      : KILL_CODES.has(cause?.lastExit?.code);
  return isSuspect ? probe?.toLowerCase() : undefined;
}

/** Such a container has no log. */
export function isNotStarted(cause: ObjectStatus["cause"]): boolean {
  return START_ERRORS.has(cause?.reason ?? "") || hasCode(cause, "NotStarted");
}

function pointToEvidence({ id, cause }: ObjectStatus): NoteParts | undefined {
  const { container = "", pod = "", reason } = cause ?? {};
  const { kind, name = "", namespace = "" } = parseObjectId(id) ?? {};
  if (!NAME.test(namespace)) return undefined;
  if (kind === "PersistentVolumeClaim" && NAME.test(name)) {
    const code = `kubectl describe pvc -n ${namespace} ${name}`;
    return ["read the claim's Events", withCommand(code)];
  }
  if (!NAME.test(pod) || !NAME.test(container)) return undefined;
  if (isNotStarted(cause)) {
    const code = `kubectl describe pod -n ${namespace} ${pod}`;
    return ["read the pod's Events", withCommand(code)];
  }
  // A container that runs again has a new log.
  const previous = reason === "CrashLoop" || reason === "CrashLoopBackOff" ? " --previous" : "";
  const code = `kubectl logs -n ${namespace} ${pod} -c ${container}${previous}`;
  return ["read the pod's log", withCommand(code)];
}

/** The repair for a stalled object whose reason says what is wrong. */
export function findRepair({ cause, warning }: ObjectStatus): string | undefined {
  const [, repair] = CODE_REPAIRS.find(([code]) => hasCode(cause, code)) ?? [];
  if (repair !== undefined) return repair;
  const reason = cause && STALL_REASONS[cause.reason];
  if (reason?.isSelfEvident) return asClause(reason.nextStep);
  if (warning?.reason === "FailedMount" && isNotStarted(cause)) {
    return "create or repair what the pod's volume refers to, or correct the volume in Git";
  }
  if (warning?.reason === "FailedPostStartHook") {
    return "correct the container's lifecycle.postStart hook in Git";
  }
  return EXIT_REPAIRS.get(cause?.lastExit?.reason);
}

/** Causes that share their reason with others, so that only a code tells them apart. */
const CODE_REPAIRS: readonly (readonly [code: StallCode, repair: string])[] = [
  [
    "MissingStorageClass",
    "create the StorageClass, or correct storageClassName in Git and delete the pending claim",
  ],
  ["MissingServiceAccount", "add the ServiceAccount to Git, or correct serviceAccountName"],
  ["QuotaExceeded", "raise the ResourceQuota, or ask for fewer replicas or resources in Git"],
  ["RunsAsRoot", "set runAsUser in Git, or use an image with a numeric, non-root user"],
  ["UnreplacedPod", "delete that pod"],
  ["Paused", "to continue the rollout, remove spec.paused in Git"],
  ["NoMatchingNode", "compare the pod's nodeSelector and affinity in Git with the nodes' labels"],
];

const EXIT_REPAIRS: ReadonlyMap<string | undefined, string> = new Map([
  [
    "OOMKilled",
    "raise the container's memory limit (resources.limits.memory) in Git, or make it use less memory",
  ],
  ["StartError", "correct the container's command, image or mounts in Git, so that it can start"],
]);

export function asClause(sentence: string): string {
  return sentence.charAt(0).toLowerCase() + sentence.slice(1, -1);
}
