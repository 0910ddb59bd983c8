/** What one part of a status indicates about health. */
export interface Signal {
  readonly meaning: Meaning;
  /** The field and its value, for messages. */
  readonly message: string;
}

export type Meaning = "ready" | "waiting" | "failed" | "unknown";

const FAILED_WORDS = wordSet(`
  aborted broken crashed denied error errored errors failed failure fatal faulted invalid irrecoverable misconfigured
  rejected stalled terminal unrecoverable`);

/** Words that mean unhealthy in any field. */
const UNHEALTHY_WORDS = wordSet(`
  backoff crashloopbackoff degraded failing inprogress notready pending unavailable unhealthy unreachable unready`);

/**
 * Words that mean unhealthy for the whole object, but may be normal for a part of it, such as one
 * node.
 */
const WAITING_WORDS = wordSet(`
  awaiting blocked canceled cancelled conflict conflicted critical deleted disconnected down drifted err evicted exceeded
  exhausted expired fail forbidden halted hibernated inactive incomplete insufficient lost mismatch missing needs
  non not offline orphaned out outdated partial partially paused progress queued red revoked rollback shutdown
  stale stopped stuck suspended terminated timeout unable unauthorized unknown unschedulable unsupported wait waiting
  yellow`);

/**
 * Words ending in -ing that describe a steady state. Any other -ing word at the start, as in
 * `Upgrading` or `ReplacingNodes`, means work in progress.
 */
const STEADY_WORDS = wordSet(`
  accepting alerting binding listening logging missing monitoring networking routing running serving tracing warning watching`);

/** Words that mean work in progress. */
const BUSY_WORDS = wordSet(`
  bootstrapping configuring creating deleting deploying initializing installing migrating processing progressing
  provisioning rebalancing reconciling recovering resizing restarting restoring scaling starting stopping terminating
  updating upgrading`);

/** Words that mean work in progress if they stand alone or are followed by `Started`. */
const OPERATION_WORDS = wordSet("maintenance migration restart restore scale update upgrade");

/** Words that mean ready for every kind. */
const FINISHED_WORDS = wordSet(`
  accomplished applied available complete completed done finished ok passed ready readyforuse readytouse
  succeed succeeded success successful`);

/** Words that mean unfinished for a task (a kind that runs to completion), and otherwise ready. */
const RUNNING_WORDS = wordSet("accepted active admitted running");

/** Words that mean ready, except for a kind that runs to completion. */
const READY_WORDS = wordSet(`
  alive attached balanced bound compliant configured connected deployed discoverable enabled enforced established formed functional good green
  healthy injected installed insync issued joined listening live loaded met normal online operational programmed propagated
  provided provisioned published reachable reconciled registered resolved satisfied serving stable synced synchronized
  updated upgraded uptodate valid verified`);

/** Words that mean ready only when they stand alone, and not in `ScaledUp` or `CircuitOpen`. */
const READY_ALONE_WORDS = wordSet("exists idle inuse open present up");

/**
 * Words that mean ready for a record (a kind without a workload, such as a user or bucket), but are
 * intermediate steps for other kinds.
 */
const READY_FOR_RECORD_WORDS = wordSet(
  "added allocated approved assigned created generated granted validated",
);

/** Filler words that are skipped, so that `Cluster in healthy state` ends in `healthy`. */
const IGNORED_WORDS = wordSet("normally state status");

/** Matches a negated error, as in `NotDegraded` and `CompletedWithoutErrors`. */
const NEGATED_ERROR =
  /(?:not?|without)[ _-]?(?:degraded|errors?|failed|failures?|paused|stalled)/gi;

/** Words for things that an operator prepares before it starts a workload. */
const PREREQUISITE_WORDS = wordSet(`
  certificate certificates credentials dependencies finalizer license pre preflight preliminary prerequisites rbac
  references refs requirements secret secrets spec validation`);

/**
 * Classifies a state, flag name, condition type or reason by its words. The least healthy word
 * wins, as in `NotReady` or `ReconcileFailed`.
 */
export function meaningOf(text: string, kind = ""): Meaning {
  const words = wordsOf(text.slice(0, VALUE_LENGTH_MAX).replace(NEGATED_ERROR, "")).filter(
    (word) => !IGNORED_WORDS.has(word),
  );
  if (words[0] === "no") return "unknown";
  if (words.some((word) => FAILED_WORDS.has(word))) return "failed";
  if (words.some(isWaitingWord)) return "waiting";
  if (isTaskKind(kind) && words.some((word) => RUNNING_WORDS.has(word))) return "waiting";
  if (meansReady(words, kind)) return "ready";
  return isBusy(words) ? "waiting" : "unknown";
}

function isWaitingWord(word: string): boolean {
  const isNegatedReadyWord = word.startsWith("un") && meansReady([word.slice(2)], "");
  return isNegatedReadyWord || WAITING_WORDS.has(word) || UNHEALTHY_WORDS.has(word);
}

function meansReady(words: readonly string[], kind: string): boolean {
  if (endsIn(words, FINISHED_WORDS)) return true;
  if (words.at(-1) === "successfully") return meansReady(words.slice(0, -1), kind);
  if (isTaskKind(kind)) return false;
  if (isRecordKind(kind) && endsIn(words, READY_FOR_RECORD_WORDS)) return true;
  const startsWithAble = words[0] === "able";
  return (
    endsIn(words, RUNNING_WORDS) ||
    endsIn(words, READY_WORDS) ||
    READY_ALONE_WORDS.has(words.join("")) ||
    startsWithAble
  );
}

/**
 * Whether the last one to three words, joined, are in the set. `UpToDate` matches, but
 * `ReadyToStart` and `RunningHooks` do not.
 */
function endsIn(words: readonly string[], set: ReadonlySet<string>): boolean {
  return [1, 2, 3].some((length) => set.has(words.slice(-length).join("")));
}

function isBusy(words: readonly string[]): boolean {
  const [first = ""] = words;
  const last = words.at(-1) ?? "";
  if (OPERATION_WORDS.has(first) && (words.length === 1 || last === "started")) return true;
  if (last === "needed" || last === "required") return true;
  return (first.endsWith("ing") && !STEADY_WORDS.has(first)) || BUSY_WORDS.has(last);
}

/**
 * Whether a state that sounds ready describes only a prerequisite (`CertificatesReady`), or only
 * one step of a kind that runs to completion (`UploadCompleted`). Words in the kind's name are
 * exempt: `SecretSynced` is final for an ExternalSecret.
 */
export function isIntermediateStep(text: string, kind: string): boolean {
  const lowerCaseKind = kind.toLowerCase();
  const wordsNotInKind = wordsOf(text).filter(
    (word) => !lowerCaseKind.includes(word.replace(/s$/, "")),
  );
  if (isTaskKind(kind)) {
    return wordsNotInKind.filter((word) => !TASK_FILLER_WORDS.has(word)).length > 1;
  }
  return !isRecordKind(kind) && wordsNotInKind.some((word) => PREREQUISITE_WORDS.has(word));
}

/** Words that name no step of a task, so `isIntermediateStep` ignores them. */
const TASK_FILLER_WORDS = wordSet("all is job jobs successfully to use");

/**
 * Whether the text names work in progress, such as `Progressing`, rather than a fault, such as
 * `Degraded`.
 */
export function isWorkInProgress(text: string): boolean {
  return meaningOf(text) === "waiting" && isBusy(wordsOf(text));
}

/** Whether the whole text, without separators, is one word for a fault or for work in progress. */
export function isUnhealthyWord(text: string): boolean {
  const word = text.length > VALUE_LENGTH_MAX ? "" : text.toLowerCase().replaceAll(/[ _-]/g, "");
  return FAILED_WORDS.has(word) || BUSY_WORDS.has(word) || UNHEALTHY_WORDS.has(word);
}

/** Last words of flags that report unfinished work. */
const UNFINISHED_WORDS = wordSet("degraded failed paused pending progress stalled suspended");

/**
 * Whether a flag of this name, such as `isUpgrading` or `restartPending`, reports unfinished work.
 */
export function isBusyFlag(name: string): boolean {
  const words = wordsOf(name).filter((word) => word !== "is" && word !== "has");
  const [first = ""] = words;
  if (meansReady(words, "")) return false;
  if (words.length === 1 && isUnhealthyWord(first)) return true;
  const needsOperation =
    /^needs|(?:Needed|Required)$/.test(name) && words.some((w) => OPERATION_WORDS.has(w));
  return (
    needsOperation ||
    BUSY_WORDS.has(first) ||
    first === "rolling" ||
    UNFINISHED_WORDS.has(words.at(-1) ?? "")
  );
}

/** Longer values are truncated before they are split into words. */
const VALUE_LENGTH_MAX = 200;

/** The words of `NotReady`, `not-ready` or `NOT_READY`, in lower case. */
export function wordsOf(text: string): readonly string[] {
  const words = text.slice(0, VALUE_LENGTH_MAX).match(/[A-Z]+(?![a-z])|[A-Z]?[a-z]+/g) ?? [];
  return words.map((word) => word.toLowerCase());
}

export function wordSet(text: string): ReadonlySet<string> {
  return new Set(text.trim().split(/\s+/));
}

const TASK_KIND =
  /(?<!Cron|Scheduled)(?:Backup|Benchmark|Build|Execution|Experiment|Job|JobSet|Migration|Operation|OpsRequest|Promotion|Restore|Run|Snapshot|Task|Test|Workflow)$/;

const RECORD_KIND =
  /(?:Account|ACL|Acl|Alert|Binding|Bucket|Credentials?|Dashboard|Data[Ss]ource|Entry|Folder|Grant|Group|Index|Key|Mapping|Permission|Policy|Queue|Record|Role|Route|Rule|Schema|Secret|Subscription|Team|Template|Token|Topic|User|Zone)$/;
/** Kinds for groups of machines. They match `RECORD_KIND`, but do start workloads. */
const MACHINE_GROUP_KIND = /(?:Instance|Node|Pod|Replication|Scaling|Server|Worker)Group$/;

/** Whether the kind runs to completion, so that `Running` or `Accepted` means unfinished. */
export function isTaskKind(kind: string): boolean {
  return TASK_KIND.test(kind);
}

/**
 * Whether the kind represents a setting or an entry in another system. It starts no workload, so
 * `Created` is final.
 */
export function isRecordKind(kind: string): boolean {
  return RECORD_KIND.test(kind) && !MACHINE_GROUP_KIND.test(kind);
}
