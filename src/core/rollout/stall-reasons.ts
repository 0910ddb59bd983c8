import { type Documentation, REASONS } from "./reasons.ts";
import { CHECK_FAILED, STACK_ORIGIN, type StallCause } from "./verdict.ts";

interface StallReason extends Documentation {
  /** The reason says what to repair, so the status gives `nextStep` instead of pointing to a log. */
  readonly isSelfEvident?: true;
}

const CRASH = {
  label: "crashes",
  nextStep: "Read the pod's log, and push a fix or roll back.",
};

const IMAGE_PULL: StallReason = {
  label: "cannot pull image",
  isSelfEvident: true,
  cause: "The node cannot get the image of a new pod.",
  nextStep: "Check the image's name and tag, its pull secret, and that nodes reach the registry.",
};

/** The common reasons for a stall. Most come from Kubernetes, which has more. */
export const STALL_REASONS: Readonly<Record<string, StallReason>> = {
  [CHECK_FAILED]: {
    label: "fails a metric check",
    cause: "The workload is stalled, because a metric check of `gates.analysis` failed.",
    nextStep:
      "Push a fix of the release or of the metric check. `lockstep check` runs each one once.",
  },
  CrashLoop: { ...CRASH, cause: "Its containers keep crashing after they were ready." },
  CrashLoopBackOff: { ...CRASH, cause: "A container of a new pod keeps exiting." },
  LostReadiness: {
    label: "became unready",
    cause: "A pod that was ready fails its readiness probe.",
    nextStep: CRASH.nextStep,
  },
  ImagePullBackOff: IMAGE_PULL,
  ErrImagePull: IMAGE_PULL,
  InvalidImageName: IMAGE_PULL,
  CreateContainerConfigError: {
    label: "cannot start",
    isSelfEvident: true,
    cause: "A new pod lacks a Secret, ConfigMap or key, or breaks its security context.",
    nextStep: "Create what the pod lacks, or fix its spec in Git.",
  },
  Unschedulable: {
    label: "is unschedulable",
    isSelfEvident: true,
    cause: "No node can take a new pod.",
    nextStep: "Change the pod's requests or constraints in Git, or add capacity.",
  },
  ProgressDeadlineExceeded: {
    label: "is not ready",
    cause: "It has made no progress for `gates.progressDeadline`.",
    nextStep: "Read its Events, and the log of its pod.",
  },
  Failed: {
    label: "has failed",
    cause: "It is a Job that has failed, or its controller reports a failure.",
    nextStep: "Fix the reported cause.",
  },
  TestFailed: {
    label: "failed its test",
    cause: "A Helm test failed after the release was applied.",
    nextStep: "Read the pod's log, and push a fix, retry or roll back.",
  },
  FailedCreate: {
    label: "cannot create pods",
    isSelfEvident: true,
    cause: "The API server rejects the new pods, for example over a quota or a policy.",
    nextStep: "Fix the pod template in Git, or change the quota or policy.",
  },
};

const DOCUMENTED: ReadonlyMap<string, Documentation> = new Map(
  Object.entries({ ...REASONS, ...STALL_REASONS }),
);

/** The label for the `reason` of a blocker or of a stall's cause. It follows a name: `api crashes`. */
export function reasonLabel(code: string): string {
  return (DOCUMENTED.get(code) ?? REASONS[isErrorCode(code) ? "Refused" : "Stalled"]).label;
}

/** The cause of a failed write has the error's code, such as `invalid`, as its reason. */
function isErrorCode(reason: string): boolean {
  return /^[a-z]/.test(reason);
}

/** Formats the cause of a stall: `pod web-1 crashes (CrashLoopBackOff): container web last exited …`. */
export function formatCause({
  pod,
  reason,
  message,
}: Pick<StallCause, "pod" | "reason" | "message">): string {
  const evidence = message === "" ? "" : `: ${message}`;
  if (pod === "") {
    return isErrorCode(reason) && message !== "" ? `${message} (${reason})` : reason + evidence;
  }
  const label = reasonLabel(reason);
  const saysReason = label.replaceAll(" ", "").endsWith(reason.toLowerCase());
  return `pod ${pod} ${label}${saysReason ? "" : ` (${reason})`}${evidence}`;
}

/** The label for what a blocker waits for. A stalled target's own cause says more than `Stalled`. */
export function blockerLabel(
  { origin, reason }: { readonly origin?: string; readonly reason: string },
  targetCause?: { readonly reason: string },
): string {
  // A stack has this reason in many states, such as while it is held or suspended.
  if (reason === "Stalled" && origin === STACK_ORIGIN && !targetCause) return "has not rolled out";
  return reasonLabel(reason === "Stalled" ? (targetCause?.reason ?? reason) : reason);
}
