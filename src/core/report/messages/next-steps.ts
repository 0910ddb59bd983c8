import { parseObjectId } from "../../model/object/object-id.ts";
import { REASONS } from "../../rollout/reasons.ts";
import { STALL_REASONS } from "../../rollout/stall-reasons.ts";
import { STACK_ORIGIN } from "../../rollout/verdict.ts";
import type { BlockerStatus, ObjectStatus, StackStatus } from "../documents/status-document.ts";
import { isOpenDrift, isTipRejected, withoutReady } from "../documents/status-predicates.ts";

interface CodePart {
  readonly code: string;
  /** The words that lead up to a command. */
  readonly lead?: string;
  /** What a page with buttons says instead of `lead` and the command. */
  readonly words?: string;
}

export type NoteParts = readonly (string | CodePart)[];

/** What an API server accepts as a name. Nothing else goes into a command that people paste. */
const NAME = /^[a-z\d][a-z\d.-]*$/;

/** How to repair a stalled object. It ends in "roll back", for which the caller adds the command. */
export function adviseOnCause(object: ObjectStatus): NoteParts {
  const repair = findRepair(object.cause);
  return repair === undefined
    ? [...adviseOnFix(object), ", or roll back"]
    : [`${repair}. Or roll back`];
}

/** How to repair a stalled object without a rollback, and where to look first. */
export function adviseOnFix(object: ObjectStatus): NoteParts {
  const repair = findRepair(object.cause);
  if (repair !== undefined) return [repair];
  const evidence = pointToEvidence(object);
  return evidence === undefined ? ["push a fix"] : [...evidence, " and then push a fix"];
}

function pointToEvidence({ id, cause }: ObjectStatus): NoteParts | undefined {
  const { container = "", pod = "", reason } = cause ?? {};
  const { kind, name = "", namespace = "" } = parseObjectId(id) ?? {};
  if (!NAME.test(namespace)) return undefined;
  if (kind === "PersistentVolumeClaim" && NAME.test(name)) {
    const code = `kubectl describe pvc -n ${namespace} ${name}`;
    return ["read the claim's Events", { lead: " with ", code, words: "" }];
  }
  if (!NAME.test(pod) || !NAME.test(container)) return undefined;
  // A container that runs again has a new log.
  const previous = reason === "CrashLoop" || reason === "CrashLoopBackOff" ? " --previous" : "";
  const code = `kubectl logs -n ${namespace} ${pod} -c ${container}${previous}`;
  return ["read the pod's log", { lead: " with ", code, words: "" }];
}

/** The repair for the first stalled object whose reason says what is wrong. */
export function findFirstStep({ objects }: StackStatus): string | undefined {
  return withoutReady(objects).flatMap(({ cause }) => findRepair(cause) ?? [])[0];
}

function findRepair(cause: ObjectStatus["cause"]): string | undefined {
  const reason = cause && STALL_REASONS[cause.reason];
  if (reason?.isSelfEvident) return asClause(reason.nextStep);
  if (/StorageClass \S+ does not exist/.test(cause?.message ?? "")) {
    return "create the StorageClass, or correct storageClassName in Git and delete the pending claim";
  }
  return cause?.lastExit?.reason === "OOMKilled"
    ? "raise the container's memory limit (resources.limits.memory) in Git, or make it use less memory"
    : undefined;
}

function asClause(sentence: string): string {
  return sentence.charAt(0).toLowerCase() + sentence.slice(1, -1);
}

/** What to do about an invalid commit, a suspension, a held prune, observed drift, or a lasting wait whose message gives no advice. */
export function adviseOnHold(stack: StackStatus): NoteParts | undefined {
  if (isTipRejected(stack) && stack.tip !== "") {
    return ["correct the errors in Git, and push again"];
  }
  const { name, suspended } = stack;
  if (suspended && suspended.manual !== true && suspended.inheritedFrom === undefined) {
    return [
      "when the reason for the suspension is gone, resume the stack",
      { lead: " with ", code: `lockstep resume ${name}`, words: "" },
    ];
  }
  const unready = withoutReady(stack.objects);
  const hasOtherAdvice = stack.notEnforcing ?? stack.rollback ?? stack.approval;
  if (hasOtherAdvice || unready.some(({ phase }) => phase === "Stalled")) return undefined;
  const blocker = unready.flatMap(({ blockers }) => blockers).find(adviseOnBlocker);
  if (blocker !== undefined) return adviseOnBlocker(blocker);
  return stack.orphans.some(({ confirm }) => confirm !== undefined)
    ? ["if the prune is a mistake, revert the commit that caused it"]
    : adviseOnObservedDrift(stack);
}

function adviseOnObservedDrift({
  drift,
  otherAgent,
  suspendedInGit,
}: StackStatus): NoteParts | undefined {
  // These override the configured mode.
  if ((otherAgent ?? suspendedInGit) !== undefined) return undefined;
  return drift.some(
    (each) => each.action === "observed" && each.mode === "observe" && isOpenDrift(each),
  )
    ? [
        "to keep the edit, make it in Git. To undo it, change the object back, or set its mode to enforce",
      ]
    : undefined;
}

function adviseOnBlocker({ note, origin, reason, to }: BlockerStatus): NoteParts | undefined {
  if (note !== undefined) return undefined;
  if (reason === "TargetNotFound") return [asClause(REASONS.TargetNotFound.nextStep)];
  const name = origin === STACK_ORIGIN ? parseObjectId(to)?.name : undefined;
  if (name === undefined || !["Stalled", "RolledBack", "Refused", "Unreadable"].includes(reason)) {
    return undefined;
  }
  return [
    `this stack continues once stack ${name} has rolled out. See what that one needs`,
    { lead: " with ", code: `lockstep status ${name}`, words: "" },
  ];
}
