import type { Json, JsonObject } from "../../../object/json.ts";
import { isSummedUp } from "./conditions.ts";
import { currentKeys, statusPath } from "./fields.ts";
import {
  isBusyFlag,
  isOnlyAStep,
  type Meaning,
  meaningOf,
  type Sign,
  wordsOf,
} from "./vocabulary.ts";

/** They must be true even beside the condition `Ready`. */
const REQUIRED = /^(?:ready|isReady|readyToUse|available|healthy|synced|applied|valid)$/;
/** False for an idle object too. */
const OPTIONAL = /^(?:is)?(?:active|running)$/i;
/** They repeat a setting, or may be true of an object that has failed or not started. */
const SILENT = /(?:^configured|enabled|finished|idle|open|updated|upgraded)$/i;

/** Flags about the whole object, such as `ready` or `isValid`, and those that report unfinished work. */
export function readFlags(status: JsonObject, kind: string): readonly Sign[] {
  const isReady = isSummedUp(status);
  return currentKeys(status).flatMap((key) => {
    const flag = flagOf(status[key]);
    if (flag === undefined) return [];
    const meaning = flag ? meaningIfTrue(key, kind) : meaningIfFalse(key, kind, isReady);
    return meaning === "unknown" ? [] : [{ meaning, message: `${statusPath(key)} is ${flag}` }];
  });
}

/** Flags about a part, such as `serverReady`. A false one may belong to a feature that is not in use. */
export function readPartFlags(status: JsonObject, kind: string): readonly Sign[] {
  return currentKeys(status).flatMap((key): Sign[] => {
    const flag = flagOf(status[key]);
    if (flag === undefined || SILENT.test(key) || meaningOf(key, kind) !== "ready") return [];
    if (flag && isOnlyAStep(key, kind)) return [];
    return [{ meaning: flag ? "ready" : "unknown", message: `${statusPath(key)} is ${flag}` }];
  });
}

/** Some operators write flags as text, like the status of a condition. */
export function flagOf(value: Json | undefined): boolean | undefined {
  if (typeof value === "boolean") return value;
  const text = typeof value === "string" ? value.toLowerCase() : "";
  return text === "true" || text === "false" ? text === "true" : undefined;
}

function meaningIfTrue(key: string, kind: string): Meaning {
  if (isBusyFlag(key)) return "waiting";
  if (OPTIONAL.test(key)) return meaningOf(key, kind);
  return key === "readyToUse" || isGoodFlag(key, kind) ? "ready" : "unknown";
}

function meaningIfFalse(key: string, kind: string, isReady: boolean): Meaning {
  const isStep =
    /^(?:configured|initialized)$/.test(key) || (isGoodFlag(key, kind) && !OPTIONAL.test(key));
  return REQUIRED.test(key) || (isStep && !isReady) ? "waiting" : "unknown";
}

function isGoodFlag(key: string, kind: string): boolean {
  const isOneWord = wordsOf(key).filter((word) => word !== "is").length === 1;
  return isOneWord && !SILENT.test(key) && meaningOf(key, kind) === "ready";
}
