import { pathText, quoted } from "../../../base/text.ts";
import { withStatusMessage } from "../../../expression/description.ts";
import { type JsonObject, listAt, objectAt, textAt } from "../../../object/json.ts";
import { idOf } from "../../../object/live-object.ts";
import { kindKey } from "../../../object/object-id.ts";
import type { RolloutReading } from "../../reading.ts";
import { conditionsOf, hasStatus, NO_STATUS } from "../../status.ts";
import { failed, OK, type Verdict, waiting } from "../../verdict.ts";
import { findGroups, readComponentCounts, readComponents } from "./components.ts";
import { isSummedUp, mayBeFirstRun, readConditions } from "./conditions.ts";
import { readCounts } from "./counts.ts";
import { findStateFields, readErrors, readStates } from "./fields.ts";
import { readFlags, readPartFlags } from "./flags.ts";
import { isTask } from "./kind-roles.ts";
import { isReceipt } from "./receipts.ts";
import { readStaleness } from "./staleness.ts";
import type { Sign } from "./vocabulary.ts";

const QUOTED_FIELDS_MAX = 6;

/** Judges a custom resource that has no rule. It is ready when some sign says so and none says otherwise. */
export function assessByConventions(reading: RolloutReading): Verdict {
  const { object } = reading;
  const signs = readSigns(reading);
  const failure = signs.find(({ meaning }) => meaning === "failed");
  if (failure !== undefined) return failed(withStatusMessage(failure.message, object));
  const delay = signs.find(({ meaning }) => meaning === "waiting");
  if (delay !== undefined) return waiting("NotReady", withStatusMessage(delay.message, object));
  const doubt = signs.find(({ meaning }) => meaning === "unknown");
  if (doubt !== undefined) return inDoubt(doubt.message, object);
  if (signs.length === 1 && mayBeFirstRun(objectAt(object, "status") ?? {})) {
    return inDoubt(
      "its status says only Running=True, which may mean that the operator is still working",
      object,
    );
  }
  if (signs.length > 0 || !expectsStatus(reading) || isReceipt(reading)) return OK;
  return hasStatus(object) ? inDoubt(outline(object), object) : NO_STATUS;
}

export function readSigns(reading: RolloutReading): readonly Sign[] {
  const { object } = reading;
  const { kind } = idOf(object);
  const status = objectAt(object, "status") ?? {};
  const groups = findGroups(status);
  const counts = [...readCounts(reading), ...readComponentCounts(groups, object)];
  const components = isSummedUp(status) ? [] : readComponents(groups, object);
  const signs = [
    ...readConditions(status, kind),
    ...readStates(status, kind),
    ...readFlags(status, kind),
    ...readErrors(status),
    // The pods of a task are ready long before it ends.
    ...counts.filter(({ meaning }) => meaning !== "ready" || !isTask(kind)),
    ...components.filter(({ meaning }) => meaning === "waiting"),
    ...readStaleness(reading),
  ];
  if (signs.length > 0 || isTask(kind)) return signs;
  // Where the object says nothing about itself, its parts speak for it if they all agree.
  const parts = [...components, ...readPartFlags(status, kind)];
  return parts.every(({ meaning }) => meaning === "ready") ? parts : [];
}

/** Generated CRDs often have a status subresource with no fields, and older ones a phase without the subresource. */
function expectsStatus({ facts: { hasStatusSubresource, statusSchema } }: RolloutReading): boolean {
  if (statusSchema === undefined) return hasStatusSubresource;
  const { fields, isOpen } = statusSchema;
  return hasStatusSubresource
    ? isOpen || fields.length > 0
    : fields.includes("phase") || fields.includes("state");
}

/** Names fields without their values, since some operators keep credentials in the status. */
function outline(object: JsonObject): string {
  const keys = Object.keys(objectAt(object, "status") ?? {}).filter((key) => key !== "conditions");
  const parts = [...conditionsOf(object), ...keys].slice(0, QUOTED_FIELDS_MAX);
  return `its status has no sign of readiness (${parts.join(", ")})`;
}

function inDoubt(seen: string, object: JsonObject): Verdict {
  const rule = `{ kind: ${kindKey(idOf(object))}, ready: '${suggestExpression(object).replaceAll("'", "''")}' }`;
  return waiting("NotReady", `${seen}; if that means ready, add to the stack's health: ${rule}`);
}

function suggestExpression(object: JsonObject): string {
  const status = objectAt(object, "status") ?? {};
  const states = findStateFields(status).filter(({ text }) => quoted(text) === `"${text}"`);
  const state = states.find(({ isMain }) => isMain) ?? states[0];
  if (state !== undefined) return `${state.path} == ${quoted(state.text)}`;
  const condition = listAt(status, "conditions").findLast(
    (each) => textAt(each, "status") === "True",
  );
  const type = textAt(condition, "type");
  if (type !== undefined) return `condition(${quoted(type)})`;
  return `exists(${pathText(["status", ...Object.keys(status).slice(0, 1)])})`;
}
