import { describeCondition } from "../../../expression/description.ts";
import { isJsonList, type Json, type JsonObject, listAt, textAt } from "../../../object/json.ts";
import { type Meaning, meaningOf, type Sign } from "./vocabulary.ts";

/** `Ready` may be about the previous spec, so these must be true beside it. */
const REQUIRED =
  /^(?:Ready|Available|Healthy|Synced|Reconciled|UpToDate|Valid|Accepted|Programmed|ResolvedRefs)$/i;
/** The same for one component. */
const REQUIRED_PART = /(?:Healthy|Updated|UpToDate)$/;
/** False for an idle or finished object too. */
const OPTIONAL = /(?:Active|Enabled|Running)$/;
const ENDINGS = ["Complete", "Completed", "Succeeded", "Successful"];

/** Most other error reasons also occur while an object waits for another one. */
const FINAL_REASON = /^Failed$|Invalid|Terminal|Fatal|DeadlineExceeded/;

/** The signs in `status.conditions`. Unless `Ready` sums them up, also those one level down, as in `status.parents[]`. */
export function readConditions(status: JsonObject, kind: string): readonly Sign[] {
  const own = readList(status, kind);
  if (isSummedUp(status)) return own;
  const nested = Object.values(status)
    .flatMap((value) => (isJsonList(value) ? value : [value]))
    .flatMap((part) => readList(part, kind));
  return [...own, ...nested];
}

/** Whether the condition `Ready` is true. */
export function isSummedUp(holder: Json): boolean {
  return textAt(latestConditions(holder).get("Ready"), "status") === "True";
}

/** Operators built on Ansible write this while their playbook runs, and change the reason when it has succeeded. */
export function mayBeFirstRun(status: JsonObject): boolean {
  const running = latestConditions(status).get("Running");
  return textAt(running, "status") === "True" && textAt(running, "reason") === "Running";
}

/** Some operators append to the list instead of updating it. */
function latestConditions(holder: Json): ReadonlyMap<string, Json> {
  return new Map(listAt(holder, "conditions").map((each) => [textAt(each, "type") ?? "", each]));
}

function readList(holder: Json, kind: string): readonly Sign[] {
  const isReady = isSummedUp(holder);
  const conditions = latestConditions(holder);
  const hasEnded = ENDINGS.some((type) => textAt(conditions.get(type), "status") === "True");
  return [...conditions].flatMap(([type, condition]) => {
    // Some operators leave Running true after the end of a run.
    if (type === "Running" && hasEnded && textAt(condition, "reason") !== "Running") return [];
    const meaning =
      textAt(condition, "status") === "True"
        ? meaningIfTrue(condition, kind, isReady)
        : meaningUnlessTrue(condition, kind, isReady);
    return meaning === "unknown" ? [] : [{ meaning, message: describeCondition(type, condition) }];
  });
}

function meaningIfTrue(condition: Json, kind: string, isReady: boolean): Meaning {
  const type = textAt(condition, "type") ?? "";
  const meaning = meaningOf(type, kind);
  const reason = meaningOf(textAt(condition, "reason") ?? "", kind);
  // As on a Deployment, Progressing may stay true after the rollout, with a reason that says so.
  if (type === "Progressing" && reason === "ready") return "unknown";
  if (meaning === "unknown" && !isReady && reason === "waiting") return "waiting";
  const isContradicted =
    meaning === "failed"
      ? isReady || reason === "waiting"
      : meaning === "ready" && reason === "failed";
  return isContradicted ? "waiting" : meaning;
}

function meaningUnlessTrue(condition: Json, kind: string, isReady: boolean): Meaning {
  const type = textAt(condition, "type") ?? "";
  const isFalse = textAt(condition, "status") === "False";
  const isNeeded =
    REQUIRED.test(type) ||
    (isFalse && REQUIRED_PART.test(type)) ||
    (!isReady && isStepToReady(type, kind));
  if (!isNeeded && type !== "Progressing") return "unknown";
  const reason = textAt(condition, "reason") ?? "";
  if (isFalse && isFinal(type, reason)) return "failed";
  return isNeeded || /Paused|Suspended/.test(reason) ? "waiting" : "unknown";
}

function isStepToReady(type: string, kind: string): boolean {
  return type === "Initialized" || (!OPTIONAL.test(type) && meaningOf(type, kind) === "ready");
}

/** `Succeeded` is the result of a run, which is not tried again. */
function isFinal(type: string, reason: string): boolean {
  return (
    FINAL_REASON.test(reason) || (type === "Succeeded" && /Failed|Timeout|Cancel/.test(reason))
  );
}
