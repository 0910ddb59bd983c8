import { withStatusMessage } from "../../../catalogue/expression/description.ts";
import { pathText, quoted } from "../../../model/base/text.ts";
import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../model/object/json.ts";
import { idOf } from "../../../model/object/live-object.ts";
import { kindKey } from "../../../model/object/object-id.ts";
import type { RolloutStatus } from "../../rollout-status.ts";
import { hasStatus, NO_STATUS, summarizeConditions } from "../../status-fields.ts";
import { failed, OK, type Verdict, waiting } from "../../verdict.ts";
import { findComponentGroups, readComponentCounts, readComponents } from "./components.ts";
import { hasReadyCondition, mayBeRunningPlaybook, readConditions } from "./conditions.ts";
import { readCounts } from "./counts.ts";
import {
  findStateFields,
  readComponentFlags,
  readErrors,
  readFlags,
  readStates,
  statusPath,
  unexpectedTypeSignal,
} from "./fields.ts";
import { isStoppedOnRequest, statusAtScale } from "./rest.ts";
import { isRecordKind, isTaskKind, meaningOf, type Signal } from "./vocabulary.ts";

const LISTED_FIELDS_MAX = 6;

/**
 * Assesses a custom resource that has no `ready` or `cel` rule. Each recognized part of its status,
 * such as a condition, phase or count, is a signal. The resource is ready if it has signals and all
 * of them mean `ready`. Without signals, it is ready only if it needs no status or looks
 * reconciled.
 */
export function assessByConventions(rollout: RolloutStatus): Verdict {
  const { object } = rollout;
  const signals = readSignals(rollout);
  const failure = signals.find(({ meaning }) => meaning === "failed");
  if (failure !== undefined) return failed(withStatusMessage(failure.message, object));
  const waitingSignal = signals.find(({ meaning }) => meaning === "waiting");
  if (waitingSignal !== undefined) {
    return waiting("NotReady", withStatusMessage(waitingSignal.message, object));
  }
  const unknownSignal = signals.find(({ meaning }) => meaning === "unknown");
  if (unknownSignal !== undefined) return inconclusive(unknownSignal.message, object);
  if (signals.length === 1 && mayBeRunningPlaybook(objectAt(object, "status") ?? {})) {
    return inconclusive(
      "its status says only Running=True, which may mean that the operator is still working",
      object,
    );
  }
  if (signals.length > 0 || !expectsStatus(rollout) || isReconciledWithoutSignals(rollout)) {
    return OK;
  }
  return hasStatus(object) ? inconclusive(describeStatusFields(object), object) : NO_STATUS;
}

export function readSignals(rollout: RolloutStatus): readonly Signal[] {
  const { object } = rollout;
  const { kind } = idOf(object);
  const status = statusAtScale(object);
  if (!isTaskKind(kind) && isStoppedOnRequest(object)) return readStoppedSignals(rollout, status);
  const componentGroups = findComponentGroups(status);
  const countSignals = [...readCounts(rollout), ...readComponentCounts(componentGroups, object)];
  const componentSignals = hasReadyCondition(status) ? [] : readComponents(componentGroups, object);
  const signals = [
    ...readConditions(status, kind),
    ...readStates(status, kind),
    ...readFlags(status, kind),
    ...readErrors(status),
    // A kind that runs to completion, such as a backup, has ready pods long before it finishes. So
    // its ready counts are ignored.
    ...countSignals.filter(({ meaning }) => meaning !== "ready" || !isTaskKind(kind)),
    ...componentSignals.filter(({ meaning }) => meaning === "waiting"),
    // Generations and versions show whether the rest of the status describes an earlier spec.
    ...readGenerationLag(rollout),
    ...readVersionLag(rollout),
  ];
  if (signals.length > 0 || isTaskKind(kind)) return signals;
  // If the object has no signal of its own, it is ready when all its components are.
  const fallbackSignals = [...componentSignals, ...readComponentFlags(status, kind)];
  return fallbackSignals.every(({ meaning }) => meaning === "ready") ? fallbackSignals : [];
}

/** A stopped object has no ready parts, so only errors and an outdated status count against it. */
function readStoppedSignals(rollout: RolloutStatus, status: JsonObject): readonly Signal[] {
  const { kind } = idOf(rollout.object);
  const signals = [...readConditions(status, kind), ...readStates(status, kind)];
  return [
    { meaning: "ready", message: "it is stopped, as its spec asks" },
    ...signals.filter(({ meaning }) => meaning === "failed"),
    ...readErrors(status),
    ...readGenerationLag(rollout),
  ];
}

/**
 * Whether the kind is expected to report a status. Generated CRDs often have a status subresource
 * with no fields, and older CRDs have a phase without the subresource.
 */
function expectsStatus({ facts: { hasStatusSubresource, statusSchema } }: RolloutStatus): boolean {
  if (statusSchema === undefined) return hasStatusSubresource;
  const { fields, isOpen } = statusSchema;
  return hasStatusSubresource
    ? isOpen || fields.length > 0
    : fields.includes("phase") || fields.includes("state");
}

/**
 * Lists the status's conditions and field names. Values are omitted, because some operators keep
 * credentials there.
 */
function describeStatusFields(object: JsonObject): string {
  const keys = Object.keys(objectAt(object, "status") ?? {}).filter((key) => key !== "conditions");
  const parts = [...summarizeConditions(object), ...keys].slice(0, LISTED_FIELDS_MAX);
  return `its status has no sign of readiness (${parts.join(", ")})`;
}

/** A waiting verdict for an unrecognized status. Its message suggests a health rule. */
function inconclusive(statusDescription: string, object: JsonObject): Verdict {
  const rule = `{ kind: ${kindKey(idOf(object))}, ready: '${suggestExpression(object).replaceAll("'", "''")}' }`;
  return waiting(
    "NotReady",
    `${statusDescription}; if that means ready, add to the stack's health: ${rule}`,
  );
}

function suggestExpression(object: JsonObject): string {
  const status = objectAt(object, "status") ?? {};
  // Use only states that `quoted` leaves unchanged, because the expression must match the text.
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

/**
 * Other names for `observedGeneration`. Any other `…Generation` field may be about another object.
 */
const OBSERVED_GENERATION_ALIAS =
  /^(?:last|(?:last|controller|operator|scheduler)Observed|(?:last)?(?:applied|processed|reconciled|successful|synced))Generation$/i;
const NESTED_GENERATION_KEYS = ["observed", "reconciled"];

const TARGET_VERSION_KEYS = ["targetVersion", "desiredVersion"];
const CURRENT_VERSION_KEYS = ["currentVersion", "observedVersion", "version"];

/**
 * Signals for generation fields that lag behind the spec. They are skipped without a status
 * subresource, because each status write then bumps the generation.
 */
function readGenerationLag({ object, facts }: RolloutStatus): readonly Signal[] {
  if (!facts.hasStatusSubresource) return [];
  const generation = numberAt(object, "metadata", "generation") ?? 0;
  const status = objectAt(object, "status") ?? {};
  const paths = Object.keys(status).flatMap((key) => {
    if (/^generations?$/.test(key)) return NESTED_GENERATION_KEYS.map((inner) => [key, inner]);
    return OBSERVED_GENERATION_ALIAS.test(key) ? [[key]] : [];
  });
  return paths.flatMap((steps): Signal[] => {
    const value = valueAt(status, ...steps) ?? generation;
    if (typeof value === "object") return [unexpectedTypeSignal(...steps)];
    const observedGeneration = Number(value);
    return observedGeneration < generation
      ? [
          {
            meaning: "waiting",
            message: `${statusPath(...steps)} is ${observedGeneration}, not ${generation}`,
          },
        ]
      : [];
  });
}

function readVersionLag({ object }: RolloutStatus): readonly Signal[] {
  const targetKey = TARGET_VERSION_KEYS.find((key) => versionAt(object, key) !== "");
  const currentKey = CURRENT_VERSION_KEYS.find((key) => versionAt(object, key) !== "");
  if (targetKey === undefined || currentKey === undefined) return [];
  // A target version of 8.0 is met by 8.0.32 and by 8.0-alpine.
  return `${versionAt(object, currentKey)}.`.startsWith(`${versionAt(object, targetKey)}.`)
    ? []
    : [{ meaning: "waiting", message: `status.${currentKey} is not yet status.${targetKey}` }];
}

function versionAt(object: JsonObject, key: string): string {
  return (textAt(object, "status", key) ?? "").replace(/^v/, "").replaceAll(/[-+]/g, ".");
}

/** Fields for an id that an external system assigns when it accepts the object. */
const IDENTIFIER = /(?:^id|^uid|^arn|Id|ID|Arn|ARN)$/;
const DESCRIPTIVE_FIELD =
  /(?:^name|^url|Name|URL|Url|[Hh]ash|[Cc]hecksum|^last(?:Sync|Resync|Update|Applied)\w*)$/;

/**
 * Whether a status without signals, such as one with only an id, shows that the operator has
 * finished.
 */
function isReconciledWithoutSignals({ object, facts: { statusSchema } }: RolloutStatus): boolean {
  const status = objectAt(object, "status") ?? {};
  if (reportsOnlyVersion(status)) return true;
  if (isTaskKind(idOf(object).kind) ? hasFinishedAllParts(status) : hasRunOnSchedule(status)) {
    return true;
  }
  const keys = Object.keys(status);
  const isFilledIn = Object.values(status).every(
    (value) =>
      (typeof value === "string" && value !== "") || (typeof value === "number" && value > 0),
  );
  // Conditions may still appear unless the schema has only identity fields. If the schema is open
  // or unknown, trust the status only for kinds that start no workload.
  const isStatusFinal =
    statusSchema === undefined || statusSchema.isOpen
      ? isRecordKind(idOf(object).kind)
      : statusSchema.fields.every(isIdentityField);
  return isStatusFinal && isFilledIn && keys.every(isIdentityField) && keys.some(provesReconcile);
}

const LAST_RUN_KEY = /^last(?:Execution|Run|Schedule|Scheduled)Time$/;

/** Like a CronJob, an object that has run on its schedule has nothing to wait for. */
function hasRunOnSchedule(status: JsonObject): boolean {
  return Object.keys(status).some((key) => LAST_RUN_KEY.test(key) && textAt(status, key));
}

/** Whether a task has ended, and lists its parts only as finished: none as failed or in progress. */
function hasFinishedAllParts(status: JsonObject): boolean {
  const hasEnded = ["finishTime", "completionTime"].some((key) => textAt(status, key));
  const lists = Object.keys(status).filter((key) => listAt(status, key).length > 0);
  return hasEnded && lists.length > 0 && lists.every((key) => meaningOf(key) === "ready");
}

/**
 * Whether the status has only a running version. That counts as ready, and version gates compare
 * it.
 */
function reportsOnlyVersion(status: JsonObject): boolean {
  const { version, observedGeneration: _, ...otherFields } = status;
  return typeof version === "string" && version !== "" && Object.keys(otherFields).length === 0;
}

/**
 * Whether a field shows that the operator has reconciled the object. `assessHealth` checks
 * separately whether `observedGeneration` is current.
 */
function provesReconcile(key: string): boolean {
  return key === "observedGeneration" || IDENTIFIER.test(key);
}

/**
 * Whether a status field only identifies or describes the object, and says nothing about its
 * health.
 */
function isIdentityField(key: string): boolean {
  return (
    provesReconcile(key) ||
    (DESCRIPTIVE_FIELD.test(key) && !/Error|Fail|Status|State|Result/.test(key))
  );
}
