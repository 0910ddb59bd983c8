import { pathText, quoted } from "../../../base/text.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  type Step,
  textAt,
  valueAt,
} from "../../../object/json.ts";
import { isSummedUp, isVouchedFor } from "./conditions.ts";
import { isTask } from "./kind-roles.ts";
import { isBadWord, isOnlyAStep, type Meaning, meaningOf, type Sign } from "./vocabulary.ts";

export const MAIN_KEYS = ["phase", "stage", "state", "status", "health", "healthStatus"];
/** Such as `updateStatus` or `currentState`. */
const OTHER_KEY = /(?:Phase|State|Status|Health|_state|_status|^condition|^outcome|^result)$/;
/** What was, or what is wanted. The last operation on the object itself is its present state. */
const NOT_CURRENT = /^(?:last(?!Operation|Reconcil|Sync|Error)|prev|desired|target)/;

const ERRORS = ["error", "errorMessage", "failureReason", "failureMessage"];
/** Such as `validationErrors` or `lastSyncError`. They may be left over from an earlier attempt. */
const OTHER_ERRORS = /(?:^errors|^problems|Errors?|ErrorMessage)$/;
const NO_ERROR = /^(?:|0|false|none)$/i;
const COMPLAINT = /^(?:error|failed|unable to|cannot|could not)\b/i;

/** A field that names a state in words, such as `status.phase` or `status.health.status`. */
interface StateField {
  readonly path: string;
  readonly text: string;
  /** It is about the whole object, so a word that we do not know is a reason to wait. */
  readonly isMain: boolean;
}

export function currentKeys(holder: JsonObject): readonly string[] {
  return Object.keys(holder).filter((key) => !NOT_CURRENT.test(key));
}

export function statusPath(...steps: readonly Step[]): string {
  return pathText(["status", ...steps]);
}

function statePaths(status: JsonObject): readonly (readonly string[])[] {
  return currentKeys(status)
    .filter((key) => MAIN_KEYS.includes(key) || OTHER_KEY.test(key))
    .flatMap((key) => [[key], ...MAIN_KEYS.map((inner) => [key, inner])]);
}

/** Whether a state that should be text may hide bad news. A list of objects describes components, and an object may hold details. */
export function isMistypedState(value: Json | undefined): boolean {
  if (isJsonList(value)) return !value.every(isJsonObject);
  return (
    isJsonObject(value) &&
    currentKeys(value).some(
      (key) => !MAIN_KEYS.includes(key) && isBadWord(textAt(value, key) ?? ""),
    )
  );
}

export function findStateFields(
  status: JsonObject,
  paths = statePaths(status),
): readonly StateField[] {
  return paths
    .map((steps) => ({
      path: statusPath(...steps),
      text: textAt(status, ...steps) ?? "",
      isMain: steps.every((step) => MAIN_KEYS.includes(step)),
    }))
    .filter(({ text }) => text !== "");
}

export function readStates(status: JsonObject, kind: string): readonly Sign[] {
  const paths = statePaths(status);
  const fields = findStateFields(status, paths);
  const hasSummary = fields.some(({ isMain }) => isMain) || isVouchedFor(status);
  const states = fields.flatMap(({ path, text, isMain }): Sign[] => {
    const meaning = meaningOfState(text, kind);
    // Such as `specStatus: Valid`.
    if (meaning === "ready" && !isTask(kind) && isOnlyAStep(path, kind)) return [];
    const isOutranked = isMain ? isSummedUp(status) : hasSummary;
    return meaning === "unknown" && isOutranked
      ? []
      : [{ meaning, message: `${path} is ${quoted(text)}` }];
  });
  const others = currentKeys(status).filter((key) => isBadWord(textAt(status, key) ?? ""));
  const mistyped = paths.filter((steps) => isMistypedState(valueAt(status, ...steps)));
  return [
    ...states,
    ...others.map((key) => quoteAsDelay(status, key)),
    ...mistyped.map((steps) => unreadable(...steps)),
  ];
}

function meaningOfState(text: string, kind: string): Meaning {
  const meaning = meaningOf(text, kind);
  if (meaning !== "ready") return meaning;
  // As in `Running (2/3)`.
  const [, actual, wanted] = /\((\d+)\/(\d+)\)$/.exec(text) ?? [];
  if (actual !== wanted) return "waiting";
  return isOnlyAStep(text, kind) ? "unknown" : "ready";
}

/** Errors in free text. They hold the gate, but do not say whether the operator will try again. */
export function readErrors(status: JsonObject): readonly Sign[] {
  const isReady = isSummedUp(status);
  return currentKeys(status).flatMap((key): Sign[] => {
    const text = textIn(status, key);
    if (ERRORS.includes(key)) return text === "" ? [] : [quoteAsDelay(status, key)];
    if (isReady) return [];
    const isError = OTHER_ERRORS.test(key);
    if (isError && listAt(status, key).length > 0) {
      return [{ meaning: "waiting", message: `${statusPath(key)} is not empty` }];
    }
    const isComplaint = (key === "message" || key === "reason") && COMPLAINT.test(text);
    return isComplaint || (isError && !NO_ERROR.test(text)) ? [quoteAsDelay(status, key)] : [];
  });
}

function textIn(status: JsonObject, key: string): string {
  return textAt(status, key) ?? textAt(status, key, "message") ?? "";
}

function quoteAsDelay(status: JsonObject, key: string): Sign {
  return { meaning: "waiting", message: `${statusPath(key)} is ${quoted(textIn(status, key))}` };
}

export function unreadable(...steps: readonly Step[]): Sign {
  return { meaning: "waiting", message: `${statusPath(...steps)} has an unexpected type` };
}
