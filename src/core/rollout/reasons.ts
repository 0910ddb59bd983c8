/** Describes a closed gate from what it requires (`want`) and what was observed (`have`). */
type Message = (gate: {
  readonly want: string;
  readonly have: string;
  /** The gate accepts any known version. */
  readonly anyVersion?: true;
  /** The target's status has no version yet. `recreated` if it was recreated after its apply. */
  readonly unreportedVersion?: "pending" | "recreated";
}) => string;

/** How blockers with one reason code are classified and described. */
interface Reason {
  /**
   * What opens the gate:
   * - `progress`: the target's controller, with no action needed.
   * - `write`: a write of the target, unless the target is already rolling out. A cycle of such
   *   waits is a deadlock.
   * - `user`: a change by a user, so `sync` stops waiting.
   * - `unknown`: it depends on the cause, so `sync` keeps waiting.
   */
  readonly endsBy: "progress" | "write" | "user" | "unknown";
  /**
   * Whether a plan lists the blocker under "Would fail". `own-object`: only if the blocker's target is
   * the held object itself.
   */
  readonly failsPreview: "always" | "own-object" | "never";
  /** Whether the code is replaced by `Stalled` while the target is stalled. */
  readonly becomesStalled: boolean;
  /**
   * The target must be created or change its version. This is a deadlock if the target's stack
   * waits for the held object's stack (`dependsOn`).
   */
  readonly needsTargetChange?: true;
  /** The blocker's title under "Would fail", if it differs from the default. */
  readonly failureTitle?: string;
  /** The message holds only names and text from Git, so a pull request preview may show it for any object. */
  readonly isPublic?: true;
  /** The message is about the held object, and needs no "waits for" or "is held" before it. */
  readonly isWholeSentence?: true;
  readonly message: Message;
}

/** What `lockstep explain` prints for a code, and its row in docs/reference/reason-codes.md. */
export interface Documentation {
  /** At most three words that follow the target's name, for badges and edges. */
  readonly label: string;
  readonly cause: string;
  readonly nextStep: string;
}

const DROP_INFERRED =
  "To drop an order that is inferred from an address, give the caller `lockstep.dev/after: <callee>@none`.";

/** Every reason for a closed gate. The codes are public and stable. */
export const REASONS = {
  TargetNotFound: {
    label: "is missing",
    cause: "The dependency is neither in Git nor in the cluster.",
    nextStep: "Add the missing dependency to Git, or correct or remove the reference to it.",
    endsBy: "unknown",
    failsPreview: "always",
    becomesStalled: false,
    needsTargetChange: true,
    failureTitle: "Missing dependency",
    isPublic: true,
    message: summaryWithDetail("it is neither in the cluster nor in Git"),
  },
  TargetNotApplied: {
    label: "is not applied",
    cause: "The dependency's own change is not applied yet.",
    nextStep: "See what the dependency waits for, and check its mode.",
    endsBy: "write",
    failsPreview: "never",
    becomesStalled: true,
    message: summaryWithDetail("its own change is not applied yet"),
  },
  TargetTerminating: {
    label: "is terminating",
    cause: "The dependency is being deleted.",
    nextStep: "Wait, or check its finalizers.",
    endsBy: "unknown",
    failsPreview: "never",
    becomesStalled: false,
    message: summaryWithDetail("it is being deleted"),
  },
  NotObserved: {
    label: "is pending",
    cause: "The dependency, or its controller, has not seen its latest change.",
    nextStep: "Wait. If it lasts, check that the controller runs.",
    endsBy: "progress",
    failsPreview: "never",
    becomesStalled: true,
    // Without a detail, the target may be another team's stack, which has no controller.
    message: (gate) =>
      gate.have === ""
        ? "it has not picked up the change yet"
        : summaryWithDetail("its controller has not seen the change yet")(gate),
  },
  RollingOut: {
    label: "is rolling out",
    cause: "The dependency is rolling out.",
    nextStep: `Wait. ${DROP_INFERRED}`,
    endsBy: "progress",
    failsPreview: "never",
    becomesStalled: true,
    message: summaryWithDetail("it is rolling out"),
  },
  NotReady: {
    label: "is not ready",
    cause: "The dependency is not ready.",
    nextStep: "Run `kubectl describe` on it.",
    endsBy: "unknown",
    failsPreview: "never",
    becomesStalled: true,
    message: summaryWithDetail("it is not ready"),
  },
  NotStable: {
    label: "must stay up",
    cause:
      "The dependency is ready, but has not yet stayed up for `stableFor` with its metric checks passing.",
    nextStep: "Wait, or see the metric checks in the status.",
    endsBy: "progress",
    failsPreview: "never",
    becomesStalled: true,
    message: summaryWithDetail("it has not proved stable"),
  },
  Recovering: {
    label: "is recovering",
    cause: "A container has restarted twice or more, and has not stayed up for long enough since.",
    nextStep: "Wait. It takes twice as long as the container's last run, from 1 to 10 minutes.",
    endsBy: "progress",
    failsPreview: "never",
    becomesStalled: true,
    message: summaryWithDetail("it is recovering"),
  },
  RestartLimit: {
    label: "awaits its turn",
    cause: "As many workloads are restarting as `secrets.rollAtOnce` allows.",
    nextStep: "Wait, or raise `secrets.rollAtOnce`.",
    endsBy: "progress",
    failsPreview: "never",
    becomesStalled: false,
    isPublic: true,
    isWholeSentence: true,
    message: ({ want }) => `waits for other workloads to restart: ${want} (secrets.rollAtOnce)`,
  },
  NoReadyPods: {
    label: "lacks ready pods",
    cause: "A Service's new selector matches no ready pod, while its old one does.",
    nextStep: "Wait, or fix the workload.",
    endsBy: "unknown",
    failsPreview: "never",
    becomesStalled: false,
    isPublic: true,
    message: () => "the new selector matches no ready pod yet, so the old one stays",
  },
  SharedService: {
    label: "shares a Service",
    cause: "A rollback or its end would start a database behind the same Service as another.",
    nextStep: "Save the data of the one that runs and scale it to zero, or return to its commit.",
    endsBy: "user",
    failsPreview: "always",
    becomesStalled: false,
    failureTitle: "Two databases behind one Service",
    message: ({ have }) =>
      `it still runs with its data, and ${have}, which would split the writes. To go on, save its data and scale it to zero or delete it. To keep using it, return to a commit that has it`,
  },
  VersionUnknown: {
    label: "reports no version",
    cause: "The dependency's running version is unknown, or the held object's version is invalid.",
    nextStep: "Declare a version, or set `gates.unknownVersion: allow`.",
    endsBy: "unknown",
    failsPreview: "never",
    becomesStalled: true,
    message: withWantedVersion(describeUnknownVersion),
  },
  VersionBehind: {
    label: "must upgrade first",
    cause: "The dependency runs too low a version.",
    nextStep: "Wait, or check its rollout.",
    endsBy: "write",
    failsPreview: "never",
    becomesStalled: true,
    needsTargetChange: true,
    message: describeVersionBehind,
  },
  VersionAhead: {
    label: "must downgrade first",
    cause: "This downgrade would go below a dependent's version.",
    nextStep: "Downgrade the dependent too.",
    endsBy: "write",
    failsPreview: "never",
    becomesStalled: true,
    message: (gate) => `${describeRunningVersion(gate)} and must go down to ${gate.want} first`,
  },
  DependentFirst: {
    label: "rolls back first",
    cause:
      "A rollback, or a commit that returns to earlier images, waits until this dependent is back.",
    nextStep: `Wait. ${DROP_INFERRED}`,
    endsBy: "progress",
    failsPreview: "never",
    becomesStalled: false,
    isPublic: true,
    message: ({ have }) => `it must roll back first${have === "" ? "" : `: ${have}`}`,
  },
  VersionOutOfRange: {
    label: "runs wrong version",
    cause: "The dependency runs a version outside the range.",
    nextStep: "Change the dependency or the range.",
    endsBy: "write",
    failsPreview: "never",
    becomesStalled: true,
    needsTargetChange: true,
    message: (gate) => `${describeRunningVersion(gate)}, outside the required range ${gate.want}`,
  },
  VersionUnsatisfiable: {
    label: "needs another version",
    cause: "Git gives the dependency too low a version.",
    nextStep: "Commit a fix; waiting will not help.",
    endsBy: "user",
    failsPreview: "always",
    becomesStalled: false,
    failureTitle: "Unsatisfiable version",
    message: ({ have, want }) =>
      `Git declares ${have} for it, but ${want} is required. Change one of the versions in Git`,
  },
  StatusBehindPods: {
    label: "has stale status",
    cause: "The dependency's status shows an older version than its pods.",
    nextStep: "Check its operator, or set `trust: pods` on the association.",
    endsBy: "unknown",
    failsPreview: "never",
    becomesStalled: true,
    message: withWantedVersion(summaryWithDetail("its status is behind its pods")),
  },
  ExternalUnreachable: {
    label: "is unreachable",
    cause: "An external dependency did not report its version.",
    nextStep: "Check `external.allow` and the Secret.",
    endsBy: "unknown",
    failsPreview: "never",
    becomesStalled: false,
    message: summaryWithDetail("it cannot be reached"),
  },
  Stalled: {
    label: "is stalled",
    cause: "The dependency failed or missed its progress deadline.",
    nextStep: `Fix the reported cause. ${DROP_INFERRED}`,
    endsBy: "user",
    failsPreview: "never",
    becomesStalled: false,
    message: summaryWithDetail("it is stalled"),
  },
  RolledBack: {
    label: "is rolled back",
    cause: "A stack of `dependsOn`, or the dependency's, is rolled back.",
    nextStep: "Push a fix for that stack, which ends its rollback.",
    endsBy: "user",
    failsPreview: "never",
    becomesStalled: false,
    message: summaryWithDetail("it is rolled back"),
  },
  WaitingForWindow: {
    label: "awaits a window",
    cause: "A stack of `dependsOn`, or the dependency's, has a change that waits for a window.",
    nextStep: "Wait, or override the window.",
    // A window may open days later, so `sync` does not wait for it.
    endsBy: "user",
    failsPreview: "never",
    becomesStalled: false,
    isPublic: true,
    message: () => "its change waits for a deployment window",
  },
  Cycle: {
    label: "forms a cycle",
    cause: "Two stacks wait for each other. An object in a cycle is reported as `Refused`.",
    nextStep: "Remove one of the dependencies.",
    endsBy: "user",
    failsPreview: "never",
    becomesStalled: false,
    message: summaryWithDetail("the two are in a dependency cycle"),
  },
  Unreadable: {
    label: "cannot be read",
    cause: "The dependency cannot be read. With `Kind/*`, possible dependents cannot be listed.",
    nextStep: "Check the agent's permissions and the API server.",
    endsBy: "unknown",
    failsPreview: "own-object",
    becomesStalled: false,
    message: summaryWithDetail("it could not be read"),
  },
  MissingRight: {
    label: "lacks a right",
    cause: "An object of the commit needs a right that the stack lacks, so the whole commit waits.",
    nextStep: "Grant what `lockstep check` lists.",
    endsBy: "user",
    failsPreview: "never",
    becomesStalled: false,
    message: summaryWithDetail("it needs a missing right, so the whole commit is held"),
  },
  NotServed: {
    label: "needs a missing API",
    cause: "The cluster does not serve the kind.",
    nextStep: "Install its CRD, or correct its apiVersion.",
    endsBy: "user",
    failsPreview: "own-object",
    becomesStalled: false,
    isPublic: true,
    message: summaryWithDetail("the cluster does not serve its kind yet"),
  },
  Refused: {
    label: "was rejected",
    cause: "The dependency was rejected, is in a cycle, or has an invalid annotation.",
    nextStep: "Fix the dependency.",
    endsBy: "user",
    failsPreview: "never",
    becomesStalled: false,
    message: summaryWithDetail("it was rejected"),
  },
  OwnedByOther: {
    label: "has another owner",
    cause: "The held object belongs to another stack.",
    nextStep: "Remove it there. A top-level stack can set `lockstep.dev/take-over`.",
    endsBy: "user",
    failsPreview: "always",
    becomesStalled: false,
    isWholeSentence: true,
    message: ({ have, want }) => `belongs to ${have}. Managing it here requires ${want}`,
  },
  StaleState: {
    label: "is being checked",
    cause: "The stored state may be older than the live objects, as after a restore.",
    nextStep: "Let the stack reach its newest commit: repair Git, or end the rollback.",
    endsBy: "unknown",
    failsPreview: "never",
    becomesStalled: false,
    isPublic: true,
    isWholeSentence: true,
    message: ({ have }) => `is held because ${have}`,
  },
  StateRefused: {
    label: "cannot be recorded",
    cause: "The state ConfigMap of the stack or of an ancestor cannot be written.",
    nextStep: "Remove the cause that `lockstep status` names for that stack.",
    endsBy: "user",
    failsPreview: "never",
    becomesStalled: false,
    isPublic: true,
    isWholeSentence: true,
    message: ({ have }) => `is held because ${have}`,
  },
  ProbableMove: {
    label: "has its data",
    cause: "It would start empty, while its data stays under an earlier name or namespace.",
    nextStep: "Keep the data as the message says, or confirm the prune to start empty.",
    endsBy: "user",
    failsPreview: "never",
    becomesStalled: false,
    isWholeSentence: true,
    message: ({ have }) => `is held as a probable move: ${have}`,
  },
  DataLost: {
    label: "lost its data",
    cause: "It was deleted with its data, so it would start empty.",
    nextStep: "Restore it from a backup, or confirm with `--confirm-prune` to start empty.",
    endsBy: "user",
    failsPreview: "never",
    becomesStalled: false,
    isWholeSentence: true,
    message: ({ have }) => `is held because it would start empty: ${have}`,
  },
  RemovesKeys: {
    label: "would lose keys",
    cause: "Taking over the Secret would remove keys that Git does not have.",
    nextStep: "Add the keys to Git or to an ignore rule, or confirm with `--confirm-prune`.",
    endsBy: "user",
    failsPreview: "never",
    becomesStalled: false,
    isWholeSentence: true,
    message: ({ have }) =>
      `is held because taking it over would remove keys that Git lacks: ${have}`,
  },
  RemovesClaims: {
    label: "would lose claims",
    cause: "Scaling the StatefulSet down to Git's count would delete the claims of running pods.",
    nextStep: "Raise `replicas` in Git, or confirm with `--confirm-prune`.",
    endsBy: "user",
    failsPreview: "never",
    becomesStalled: false,
    isWholeSentence: true,
    message: ({ have }) => `is held because scaling it down would delete claims: ${have}`,
  },
  RemovesFields: {
    label: "would lose fields",
    cause:
      "The CRD in Git lacks fields that its custom resources may use, so their values would be dropped.",
    nextStep: "Keep the fields in the CRD, or confirm with `--confirm-prune`.",
    endsBy: "user",
    failsPreview: "never",
    becomesStalled: false,
    isWholeSentence: true,
    message: ({ have }) => `is held because its schema would drop stored values: ${have}`,
  },
  HeldAfterUpgrade: {
    label: "awaits a sync",
    cause: "The agent was upgraded, and its new rules would change, create or run the object.",
    nextStep:
      "Read `lockstep plan`. To apply the difference, run `lockstep sync`, or change the object in Git.",
    endsBy: "user",
    failsPreview: "never",
    becomesStalled: false,
    isPublic: true,
    isWholeSentence: true,
    message: ({ have }) => `is held because ${explainUpgradeHold(have)}`,
  },
} as const satisfies Record<string, Reason & Documentation>;

/** @param action What the agent would do: "change it". */
export function explainUpgradeHold(action: string): string {
  return `the upgraded agent would ${action}, which waits for lockstep sync or a change of the object in Git`;
}

/** The fallback for an unknown code, which a newer version of Lockstep may have stored. */
const UNKNOWN_REASON: Reason = {
  endsBy: "unknown",
  failsPreview: "never",
  becomesStalled: false,
  message: summaryWithDetail("it is not ready for this change"),
};

const REASONS_BY_CODE: ReadonlyMap<string, Reason> = new Map(Object.entries(REASONS));

export function reasonInfo(code: string): Reason {
  return REASONS_BY_CODE.get(code) ?? UNKNOWN_REASON;
}

/**
 * Builds a message from the summary and the observed state in `have`, such as
 * `2 of 3 pods updated`. A full sentence, such as `it is paused`, replaces the summary.
 */
function summaryWithDetail(summary: string): Message {
  return ({ have }) => {
    if (have === "" || have === summary) return summary;
    return startsWithSubject(have) ? have : `${summary}: ${have}`;
  };
}

function withWantedVersion(message: Message): Message {
  return (gate) =>
    gate.want === "" || gate.anyVersion
      ? message(gate)
      : `${message(gate)}. Version ${gate.want} is required`;
}

function describeVersionBehind(gate: Parameters<Message>[0]): string {
  return gate.want === "" || gate.anyVersion || !describeRunningVersion(gate).startsWith("it runs ")
    ? withWantedVersion(describeRunningVersion)(gate)
    : `${describeRunningVersion(gate)} and must reach ${gate.want} first`;
}

function describeRunningVersion({ have }: Parameters<Message>[0]): string {
  if (have === "") return "it runs another version";
  return startsWithSubject(have) ? have : `it runs ${have}`;
}

/**
 * Describes an unknown version. A status without a version is normal at first, because an operator
 * takes time to write it.
 */
function describeUnknownVersion(gate: Parameters<Message>[0]): string {
  if (gate.unreportedVersion === undefined) {
    return summaryWithDetail("its running version is not known")(gate);
  }
  const suffix = gate.unreportedVersion === "recreated" ? " (recreated since it was applied)" : "";
  return `it has not reported a version yet${suffix}`;
}

function startsWithSubject(text: string): boolean {
  return /^(?:its?|the) /.test(text);
}
