import { pathText, quoted } from "../../../base/text.ts";
import {
  isJsonList,
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../object/json.ts";
import type { RolloutReading } from "../../reading.ts";
import { isSummedUp } from "./conditions.ts";
import { isBadWord, isBusyFlag, meaningOf, type Sign } from "./vocabulary.ts";

const MAIN_KEYS = ["phase", "stage", "state", "status", "health", "healthStatus"];
/** Such as `updateStatus` or `currentState`. */
const OTHER_KEY = /(?:Phase|State|Status|Health)$/;
/** What was, or what is wanted. */
const NOT_CURRENT = /^(?:last|prev|desired|target)/;
const FLAGS = ["ready", "isReady", "readyToUse", "available", "healthy", "synced", "applied"];
const GENERATIONS = [
  "lastGeneration",
  "lastObservedGeneration",
  "reconciledGeneration",
  "lastReconciledGeneration",
];
const ERRORS = ["error", "errorMessage", "failureReason", "failureMessage"];
const READY_COUNTS = ["readyReplicas", "availableReplicas", "numberReady", "readyInstances"];
const UPDATED_COUNTS = [
  "updatedReplicas",
  "updatedReadyReplicas",
  "upToDateReplicas",
  "updatedNumberScheduled",
];

/** A field that names a state in words, such as `status.phase` or `status.health.status`. */
interface StateField {
  readonly path: string;
  readonly text: string;
  /** It is about the whole object, so a word that we do not know is a reason to wait. */
  readonly isMain: boolean;
}

export function findStateFields(status: JsonObject): readonly StateField[] {
  return Object.keys(status)
    .filter((key) => !NOT_CURRENT.test(key))
    .filter((key) => MAIN_KEYS.includes(key) || OTHER_KEY.test(key))
    .flatMap((key) => [[key], ...MAIN_KEYS.map((inner) => [key, inner])])
    .map((steps) => ({
      path: pathText(["status", ...steps]),
      text: textAt(status, ...steps) ?? "",
      isMain: steps.every((step) => MAIN_KEYS.includes(step)),
    }))
    .filter(({ text }) => text !== "");
}

export function readStates(status: JsonObject, kind: string): readonly Sign[] {
  const fields = findStateFields(status);
  const hasMain = fields.some(({ isMain }) => isMain);
  const states = fields.flatMap(({ path, text, isMain }): Sign[] => {
    const meaning = meaningOf(text, kind);
    return meaning === "unknown" && hasMain && !isMain
      ? []
      : [{ meaning, message: `${path} is ${quoted(text)}` }];
  });
  const others = Object.entries(status).flatMap(([key, value]): Sign[] =>
    typeof value === "string" && isBadWord(value) && !NOT_CURRENT.test(key)
      ? [{ meaning: "waiting", message: `${pathText(["status", key])} is ${quoted(value)}` }]
      : [],
  );
  return [...states, ...others];
}

export function readFlags(status: JsonObject): readonly Sign[] {
  const flags = FLAGS.flatMap((key): Sign[] => {
    const value = valueAt(status, key);
    const text = typeof value === "boolean" || typeof value === "string" ? String(value) : "";
    if (!/^(?:true|false|\d+\/\d+)$/i.test(text)) return [];
    const meaning = /^(?:true|([1-9]\d*)\/\1)$/i.test(text) ? "ready" : "waiting";
    return [{ meaning, message: `status.${key} is ${text}` }];
  });
  const errors = ERRORS.flatMap((key): Sign[] => {
    const text = textAt(status, key) ?? textAt(status, key, "message") ?? "";
    return text === "" ? [] : [{ meaning: "waiting", message: `status.${key} is ${quoted(text)}` }];
  });
  const busy = Object.keys(status)
    .filter((key) => status[key] === true && !NOT_CURRENT.test(key) && isBusyFlag(key))
    .map((key): Sign => ({ meaning: "waiting", message: `${pathText(["status", key])} is true` }));
  const lists = ["errors", "problems"]
    .filter((key) => listAt(status, key).length > 0)
    .map((key): Sign => ({ meaning: "waiting", message: `status.${key} is not empty` }));
  return [...flags, ...errors, ...busy, ...(isSummedUp(status) ? [] : lists)];
}

/** An idle object is inactive too, so only `true` is a sign. For a job it means unfinished. */
export function readActiveFlag(status: JsonObject, kind: string): readonly Sign[] {
  return status["active"] === true
    ? [{ meaning: meaningOf("active", kind), message: "status.active is true" }]
    : [];
}

export function readCounts({ object, facts }: RolloutReading): readonly Sign[] {
  const status = objectAt(object, "status");
  const wanted = wantedCount(object);
  if (wanted === undefined) return [];
  const keys = [...READY_COUNTS, ...UPDATED_COUNTS].filter(
    (key) => valueAt(status, key) !== undefined,
  );
  // Go leaves out a count of zero.
  const isNoneReady =
    !keys.some((key) => READY_COUNTS.includes(key)) &&
    numberAt(status, "replicas") !== undefined &&
    facts.statusSchema?.fields.includes("readyReplicas") === true;
  return (isNoneReady ? ["readyReplicas"] : keys).flatMap((key): Sign[] => {
    const count = numberAt(status, key) ?? 0;
    const message = `status.${key} is ${count} of ${wanted}`;
    if (count < wanted) return [{ meaning: "waiting", message }];
    return READY_COUNTS.includes(key) ? [{ meaning: "ready", message }] : [];
  });
}

/** The counts of components one level down, as in `status.instances[]`. */
export function readNestedCounts(status: JsonObject): readonly Sign[] {
  return Object.entries(status)
    .filter(([key]) => !NOT_CURRENT.test(key))
    .flatMap(([key, value]) =>
      isJsonList(value)
        ? value.flatMap((item, index) => readComponent(item, [key, index]))
        : readComponent(value, [key]),
    );
}

function readComponent(part: Json, steps: readonly (string | number)[]): readonly Sign[] {
  const wanted = numberAt(part, "replicas") ?? 0;
  const keys = [...READY_COUNTS, ...UPDATED_COUNTS].filter(
    (key) => valueAt(part, key) !== undefined,
  );
  if (keys.length === 0) return [];
  if (typeof (valueAt(part, "replicas") ?? 0) !== "number") {
    return [unreadable([...steps, "replicas"])];
  }
  if (wanted === 0) return [];
  const hasReady = keys.some((key) => READY_COUNTS.includes(key));
  return (hasReady ? keys : ["readyReplicas"]).map((key) => {
    const count = numberAt(part, key) ?? 0;
    const message = `${pathText(["status", ...steps, key])} is ${count} of ${wanted}`;
    return { meaning: count < wanted ? "waiting" : "ready", message };
  });
}

/** Bad news from components such as `status.agent`. Lists are left out, since they often hold history. */
export function readUnfinishedComponents(status: JsonObject): readonly Sign[] {
  return Object.entries(status)
    .filter(([name]) => !NOT_CURRENT.test(name))
    .flatMap(([name, part]) => {
      const states = MAIN_KEYS.flatMap((key) => {
        const text = textAt(part, key) ?? "";
        return isBadWord(text) ? [`${pathText(["status", name, key])} is ${quoted(text)}`] : [];
      });
      const wanted = numberAt(part, "desired") ?? 0;
      const counts = ["ready", "upToDate"].flatMap((key) => {
        const count = numberAt(part, key) ?? wanted;
        return count < wanted
          ? [`${pathText(["status", name, key])} is ${count} of ${wanted}`]
          : [];
      });
      return [...states, ...counts].map((message): Sign => ({ meaning: "waiting", message }));
    });
}

function unreadable(steps: readonly (string | number)[]): Sign {
  return {
    meaning: "waiting",
    message: `${pathText(["status", ...steps])} has an unexpected type`,
  };
}

/** Other names for `observedGeneration`. Without a status subresource, writing them would outdate them. */
export function readGenerations({ object, facts }: RolloutReading): readonly Sign[] {
  const generation = numberAt(object, "metadata", "generation") ?? 0;
  return (facts.hasStatusSubresource ? GENERATIONS : []).flatMap((key): Sign[] => {
    const value = valueAt(object, "status", key) ?? generation;
    if (typeof value === "object") return [unreadable([key])];
    const seen = Number(value);
    return seen < generation
      ? [{ meaning: "waiting", message: `status.${key} is ${seen}, not ${generation}` }]
      : [];
  });
}

/** Surplus pods count too, since they are those of the previous revision. Zero counts only if the spec asks for it. */
function wantedCount(object: Json): number | undefined {
  const declared = numberAt(object, "spec", "replicas") ?? numberAt(object, "spec", "instances");
  const reported = ["replicas", "desiredReplicas", "desiredNumberScheduled"].map(
    (key) => numberAt(object, "status", key) ?? 0,
  );
  const wanted = Math.max(declared ?? 0, ...reported);
  return wanted > 0 ? wanted : declared;
}
