import { pathText, quoted } from "../../../model/base/text.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  type PathSegment,
  textAt,
  valueAt,
} from "../../../model/object/json.ts";
import { hasReadyCondition, hasSummaryCondition } from "./conditions.ts";
import {
  isBusyFlag,
  isIntermediateStep,
  isTaskKind,
  isUnhealthyWord,
  type Meaning,
  meaningOf,
  type Signal,
  wordsOf,
} from "./vocabulary.ts";

/** The status keys that usually hold the state of the whole object. */
export const MAIN_STATE_KEYS = ["phase", "stage", "state", "status", "health", "healthStatus"];
/** Further keys that hold a state, such as `updateStatus` or `currentState`. */
const OTHER_STATE_KEY =
  /(?:Phase|State|Status|Health|Result|_state|_status|^compliant|^condition|^outcome|^result)$/;
/**
 * Fields about past or desired state. The last operation, reconciliation, sync or error still
 * counts as current.
 */
const PAST_OR_DESIRED_KEY = /^(?:last(?!Operation|Reconcil|Sync|Error)|prev|desired|target)/;

const ERROR_KEYS = ["error", "errorMessage", "failureReason", "failureMessage"];
/**
 * Further error fields, such as `validationErrors` or `lastSyncError`. They may remain from an
 * earlier attempt.
 */
const OTHER_ERROR_KEY = /(?:^errors|^problems|Errors?|ErrorMessage)$/;
const NO_ERROR = /^(?:|0|false|none)$/i;
const ERROR_MESSAGE = /^(?:error|failed|unable to|cannot|could not)\b/i;

/** A field that names a state in words, such as `status.phase` or `status.health.status`. */
interface StateField {
  readonly path: string;
  readonly text: string;
  /** Its path has only `MAIN_STATE_KEYS`, so it is taken to describe the whole object. */
  readonly isMain: boolean;
}

/** The keys of a status or of a part of it, without those about past or desired state. */
export function keysAboutPresent(parent: JsonObject): readonly string[] {
  return Object.keys(parent).filter((key) => !PAST_OR_DESIRED_KEY.test(key));
}

export function statusPath(...steps: readonly PathSegment[]): string {
  return pathText(["status", ...steps]);
}

function statePaths(status: JsonObject): readonly (readonly string[])[] {
  return keysAboutPresent(status)
    .filter((key) => MAIN_STATE_KEYS.includes(key) || OTHER_STATE_KEY.test(key))
    .flatMap((key) => [[key], ...MAIN_STATE_KEYS.map((inner) => [key, inner])]);
}

/**
 * Whether a state field has a shape that may hide a failure: a list with an item that is not an
 * object, or an object with an unhealthy word under a key outside `MAIN_STATE_KEYS`.
 */
export function isMistypedState(value: Json | undefined): boolean {
  if (isJsonList(value)) return !value.every(isJsonObject);
  return (
    isJsonObject(value) &&
    keysAboutPresent(value).some(
      (key) => !MAIN_STATE_KEYS.includes(key) && isUnhealthyWord(textAt(value, key) ?? ""),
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
      isMain: steps.every((step) => MAIN_STATE_KEYS.includes(step)),
    }))
    .filter(({ text }) => text !== "");
}

export function readStates(status: JsonObject, kind: string): readonly Signal[] {
  const paths = statePaths(status);
  const fields = findStateFields(status, paths);
  const hasOverallState = fields.some(({ isMain }) => isMain) || hasSummaryCondition(status);
  const stateSignals = fields.flatMap(({ path, text, isMain }): Signal[] => {
    const meaning = meaningOfState(text, kind);
    // A state such as `specStatus: Valid` does not prove readiness.
    if (meaning === "ready" && !isTaskKind(kind) && isIntermediateStep(path, kind)) return [];
    const hasBetterEvidence = isMain ? hasReadyCondition(status) : hasOverallState;
    return meaning === "unknown" && hasBetterEvidence
      ? []
      : [{ meaning, message: `${path} is ${quoted(text)}` }];
  });
  const unhealthyKeys = keysAboutPresent(status).filter((key) =>
    isUnhealthyWord(textAt(status, key) ?? ""),
  );
  const mistypedPaths = paths.filter((steps) => isMistypedState(valueAt(status, ...steps)));
  return [
    ...stateSignals,
    ...unhealthyKeys.map((key) => waitingSignal(status, key)),
    ...mistypedPaths.map((steps) => unexpectedTypeSignal(...steps)),
  ];
}

function meaningOfState(text: string, kind: string): Meaning {
  const meaning = meaningOf(text, kind);
  if (meaning !== "ready") return meaning;
  // A state may end in a count, as in `Running (2/3)`.
  const [, actual, expected] = /\((\d+)\/(\d+)\)$/.exec(text) ?? [];
  if (actual !== expected) return "waiting";
  return isIntermediateStep(text, kind) ? "unknown" : "ready";
}

/**
 * Reads free-text errors. They keep the object from being ready but do not count as failures,
 * because the operator may retry.
 */
export function readErrors(status: JsonObject): readonly Signal[] {
  const isReadyConditionTrue = hasReadyCondition(status);
  return keysAboutPresent(status).flatMap((key): Signal[] => {
    const text = messageAt(status, key);
    if (ERROR_KEYS.includes(key)) return text === "" ? [] : [waitingSignal(status, key)];
    if (isReadyConditionTrue) return [];
    const isErrorKey = OTHER_ERROR_KEY.test(key);
    if (isErrorKey && listAt(status, key).length > 0) {
      return [{ meaning: "waiting", message: `${statusPath(key)} is not empty` }];
    }
    const isErrorMessage = (key === "message" || key === "reason") && ERROR_MESSAGE.test(text);
    return isErrorMessage || (isErrorKey && !NO_ERROR.test(text))
      ? [waitingSignal(status, key)]
      : [];
  });
}

function messageAt(status: JsonObject, key: string): string {
  return textAt(status, key) ?? textAt(status, key, "message") ?? "";
}

function waitingSignal(status: JsonObject, key: string): Signal {
  return { meaning: "waiting", message: `${statusPath(key)} is ${quoted(messageAt(status, key))}` };
}

export function unexpectedTypeSignal(...steps: readonly PathSegment[]): Signal {
  return { meaning: "waiting", message: `${statusPath(...steps)} has an unexpected type` };
}

/** Flags that must be true even if the condition `Ready` is. */
const REQUIRED_FLAG =
  /^(?:ready|isReady|readyToUse|available|healthy|synced|applied|valid|pass|passed)$/;
/** Flags that may be false on a healthy object, for example while it is idle. */
const OPTIONAL_FLAG = /^(?:is)?(?:active|running)$/i;
/**
 * Flags that do not prove readiness: they repeat a setting, or may be true of an object that has
 * failed or not started.
 */
const NEUTRAL_FLAG = /(?:^configured|enabled|finished|idle|open|updated|upgraded)$/i;

/** Reads flags about the whole object, such as `ready`, and flags that report unfinished work. */
export function readFlags(status: JsonObject, kind: string): readonly Signal[] {
  const isReadyConditionTrue = hasReadyCondition(status);
  return keysAboutPresent(status).flatMap((key) => {
    const flag = flagOf(status[key]);
    if (flag === undefined) return [];
    const meaning = flag
      ? meaningIfTrue(key, kind)
      : meaningIfFalse(key, kind, isReadyConditionTrue);
    return meaning === "unknown" ? [] : [{ meaning, message: `${statusPath(key)} is ${flag}` }];
  });
}

/**
 * Reads flags about a part, such as `serverReady`. A false flag is only `unknown`, because the part
 * may not be in use.
 */
export function readComponentFlags(status: JsonObject, kind: string): readonly Signal[] {
  return keysAboutPresent(status).flatMap((key): Signal[] => {
    const flag = flagOf(status[key]);
    if (flag === undefined || NEUTRAL_FLAG.test(key) || meaningOf(key, kind) !== "ready") return [];
    if (flag && isIntermediateStep(key, kind)) return [];
    return [{ meaning: flag ? "ready" : "unknown", message: `${statusPath(key)} is ${flag}` }];
  });
}

/** Reads a boolean. Some operators write it as a string, like the status of a condition. */
export function flagOf(value: Json | undefined): boolean | undefined {
  if (typeof value === "boolean") return value;
  const text = typeof value === "string" ? value.toLowerCase() : "";
  return text === "true" || text === "false" ? text === "true" : undefined;
}

function meaningIfTrue(key: string, kind: string): Meaning {
  if (isBusyFlag(key)) return "waiting";
  if (OPTIONAL_FLAG.test(key)) return meaningOf(key, kind);
  return key === "readyToUse" || isOneReadyWord(key, kind) ? "ready" : "unknown";
}

function meaningIfFalse(key: string, kind: string, isReadyConditionTrue: boolean): Meaning {
  const isNeededForReadiness =
    /^(?:configured|initialized)$/.test(key) ||
    (isOneReadyWord(key, kind) && !OPTIONAL_FLAG.test(key));
  return REQUIRED_FLAG.test(key) || (isNeededForReadiness && !isReadyConditionTrue)
    ? "waiting"
    : "unknown";
}

function isOneReadyWord(key: string, kind: string): boolean {
  const isOneWord = wordsOf(key).filter((word) => word !== "is").length === 1;
  return isOneWord && !NEUTRAL_FLAG.test(key) && meaningOf(key, kind) === "ready";
}
