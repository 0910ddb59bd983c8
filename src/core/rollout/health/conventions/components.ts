import { quoted } from "../../../model/base/text.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  numberAt,
  type PathSegment,
} from "../../../model/object/json.ts";
import { readCountsOfComponent } from "./counts.ts";
import {
  flagOf,
  isMistypedState,
  keysAboutPresent,
  MAIN_STATE_KEYS,
  statusPath,
  unexpectedTypeSignal,
} from "./fields.ts";
import { isUnhealthyWord, type Meaning, meaningOf, type Signal } from "./vocabulary.ts";

/**
 * Status fields about past or auxiliary work, such as backups, whose failure does not make the
 * object unhealthy. `conditions` is listed because it is read separately.
 */
const AUXILIARY_FIELD =
  /conditions|constraints|history|attempts|backup|events|jobs|revisions|runs|snapshot|transitions|upgrades/i;
const HEALTH_FLAGS = ["ready", "healthy", "synced", "applied", "enforced"];
const EMPTY_VALUES: ReadonlySet<Json> = new Set([null, false, 0, ""]);

/**
 * A part of the status that may report its own health: a field such as `status.agent`, or an item
 * of a list or map such as `status.nodes`.
 */
interface Component {
  readonly body: Json;
  /** The keys and indexes of its path under `status`. */
  readonly steps: readonly PathSegment[];
}

/** The components, grouped by the status field that contains them. */
type ComponentGroups = readonly (readonly Component[])[];

export function readComponentCounts(
  groups: ComponentGroups,
  object: JsonObject,
): readonly Signal[] {
  return groups
    .flat()
    .flatMap(({ body, steps }) =>
      isJsonObject(body) ? readCountsOfComponent(body, steps, object) : [],
    );
}

/**
 * The health signals of the components. `waiting` means that a component is clearly unhealthy or
 * busy, and `unknown` is any other state that is not clearly ready.
 */
export function readComponents(groups: ComponentGroups, object: JsonObject): readonly Signal[] {
  const generation = numberAt(object, "metadata", "generation") ?? 0;
  return groups.flatMap((group) => {
    const signals = group.map((component) => readComponent(component, generation));
    // Go omits `ready: false` from JSON. So if some items report a state, an item that reports none
    // may not be ready.
    const onlySomeReportState =
      signals.some((componentSignals) => componentSignals.length > 0) &&
      signals.some((componentSignals) => componentSignals.length === 0);
    const unknownSignal: Signal = { meaning: "unknown", message: "a component reports no state" };
    return onlySomeReportState ? [...signals.flat(), unknownSignal] : signals.flat();
  });
}

/** The components under each field of the status. */
export function findComponentGroups(status: JsonObject): ComponentGroups {
  return keysAboutPresent(status)
    .filter((key) => !AUXILIARY_FIELD.test(key))
    .map((key) => {
      const value = status[key] ?? null;
      if (isJsonList(value)) return value.map((body, index) => ({ body, steps: [key, index] }));
      if (!isJsonObject(value)) return [];
      return isMapOfComponents(value)
        ? Object.entries(value).map(([name, body]) => ({ body, steps: [key, name] }))
        : [{ body: value, steps: [key] }];
    });
}

function isMapOfComponents(value: JsonObject): boolean {
  return Object.entries(value).every(
    ([key, member]) =>
      isJsonObject(member) && !MAIN_STATE_KEYS.includes(key) && !HEALTH_FLAGS.includes(key),
  );
}

function readComponent({ body, steps }: Component, generation: number): readonly Signal[] {
  if (!isJsonObject(body) || body["enabled"] === false) return [];
  return Object.entries(body).flatMap(([key, value]) => {
    if (MAIN_STATE_KEYS.includes(key) && isMistypedState(value)) {
      return [unexpectedTypeSignal(...steps, key)];
    }
    const meaning = meaningOfField(key, value, generation);
    if (meaning === undefined) return [];
    // Only a state's text is quoted in the message, because some operators keep credentials in the
    // status.
    const isState = MAIN_STATE_KEYS.includes(key) && typeof value === "string";
    const text = isState ? quoted(value) : (flagOf(value) ?? "set");
    return [{ meaning, message: `${statusPath(...steps, key)} is ${text}` }];
  });
}

/** What a component's field indicates, or `undefined` if it is not about health. */
function meaningOfField(key: string, value: Json, generation: number): Meaning | undefined {
  if (MAIN_STATE_KEYS.includes(key)) return meaningOfState(typeof value === "string" ? value : "");
  if (HEALTH_FLAGS.includes(key)) return meaningOfFlag(key, flagOf(value));
  // The generation may be that of another object, so a mismatch is only `unknown`.
  if (key === "observedGeneration") return value === generation ? undefined : "unknown";
  if (!isUnhealthyWord(key)) return undefined;
  // A list under a key such as `errors` or `unready` must be empty for the component to be healthy.
  if (isJsonList(value)) return value.length > 0 ? "waiting" : undefined;
  return EMPTY_VALUES.has(value) ? undefined : "unknown";
}

function meaningOfFlag(key: string, flag: boolean | undefined): Meaning {
  if (flag === true) return "ready";
  return flag === false && key === "ready" ? "waiting" : "unknown";
}

function meaningOfState(text: string): Meaning {
  if (isUnhealthyWord(text)) return "waiting";
  return meaningOf(text) === "ready" ? "ready" : "unknown";
}
