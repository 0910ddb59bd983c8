/** What one part of a status says. */
export interface Sign {
  readonly meaning: Meaning;
  /** The part, quoted for the user. */
  readonly message: string;
}

export type Meaning = "ready" | "waiting" | "failed" | "unknown";

const FAILED = wordSet(`
  aborted broken crashed denied error errored errors failed failure fatal faulted invalid irrecoverable rejected
  stalled terminal unrecoverable`);

const WAITING = wordSet(`
  blocked canceled cancelled conflict conflicted degraded disconnected down expired failing inactive incomplete
  inprogress missing not notready offline out outdated partial partially paused pending progress queued red rollback
  stopped suspended unavailable unhealthy unknown unreachable unready waiting`);

/** Any other leading word in -ing, such as `Upgrading` or `ReplacingNodes`, is work in progress. */
const STEADY = wordSet("listening monitoring running serving warning watching");

const BUSY = wordSet(
  "creating initializing progressing reconciling restarting scaling updating upgrading",
);

const READY = wordSet(`
  accepted accomplished active admitted applied attached available bound complete completed connected deployed done enabled
  established finished green healthy installed ok online operational programmed provisioned ready reconciled resolved running
  stable succeeded success successful synced synchronized uptodate valid`);

/** Kinds that run to completion, for which `Running` or `Accepted` means unfinished. */
const TASK_KIND =
  /(?<!Cron|Scheduled)(?:Backup|Build|Experiment|Job|Migration|Restore|Run|Snapshot|Task|Test|Workflow)$/;
const UNFINISHED = wordSet("accepted active admitted running");

/** Kinds that stand for a record in another system. They have nothing to start, so `Created` is their final state. */
const RECORD_KIND = /(?:Binding|Bucket|Grant|Policy|Role|Rule|Template|Topic|User)$/;

/** Reads a phase or a condition type by its words. The worst one decides: `NotReady`, `ReconcileFailed`. */
export function meaningOf(text: string, kind: string): Meaning {
  const words = wordsOf(text);
  if (words[0] === "no") return "unknown";
  if (words.some((word) => FAILED.has(word))) return "failed";
  if (words.some((word) => WAITING.has(word))) return "waiting";
  if (TASK_KIND.test(kind) && words.some((word) => UNFINISHED.has(word))) return "waiting";
  if (RECORD_KIND.test(kind) && words.join("") === "created") return "ready";
  // In `ReadyToStart` and `RunningHooks` the good word is not the subject.
  if (READY.has(words.at(-1) ?? "") || READY.has(words.join(""))) return "ready";
  return isBusy(words) ? "waiting" : "unknown";
}

function isBusy(words: readonly string[]): boolean {
  const [first = ""] = words;
  return (first.endsWith("ing") && !STEADY.has(first)) || BUSY.has(words.at(-1) ?? "");
}

/** Whether the text is one word that is bad news in whichever field it stands. */
export function isBadWord(text: string): boolean {
  const word = text.toLowerCase();
  return FAILED.has(word) || BUSY.has(word) || ["degraded", "unhealthy"].includes(word);
}

/** Whether a flag of this name, such as `isUpgrading` or `restartPending`, reports unfinished work. */
export function isBusyFlag(name: string): boolean {
  const words = wordsOf(name).filter((word) => word !== "is");
  const last = words.at(-1) ?? "";
  if (READY.has(last)) return false;
  return BUSY.has(words[0] ?? "") || words[0] === "rolling" || UNSETTLED.has(last);
}

const UNSETTLED = wordSet("degraded failed paused pending progress suspended");

const TEXT_MAX = 200;

function wordsOf(text: string): readonly string[] {
  const words = text.slice(0, TEXT_MAX).match(/[A-Z]+(?![a-z])|[A-Z]?[a-z]+/g) ?? [];
  return words.map((word) => word.toLowerCase());
}

function wordSet(text: string): ReadonlySet<string> {
  return new Set(text.trim().split(/\s+/));
}
