import {
  isJsonEqual,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, notSupported, required } from "../../base/field-error.ts";
import { selectorMismatchErrors, templateErrors } from "../pods/pod-spec-checks.ts";
import {
  enumErrors,
  immutableField,
  itemErrors,
  negativeErrors,
  objectErrors,
} from "../syntax/field-checks.ts";
import { selectorErrors } from "../syntax/selector.ts";
import { scheduleError } from "./schedule-checks.ts";

const NUMERIC_FIELDS = [
  "parallelism",
  "completions",
  "activeDeadlineSeconds",
  "backoffLimit",
  "ttlSecondsAfterFinished",
  "backoffLimitPerIndex",
  "maxFailedIndexes",
];

/** The maximum parallelism of an Indexed Job. */
const PARALLELISM_MAX = 100_000;

/**
 * The maximum length of a CronJob's name: 63 characters, minus 11 for the timestamp suffix of its
 * Jobs' names.
 */
const CRON_JOB_NAME_LENGTH_MAX = 52;

const UID_LABEL = "batch.kubernetes.io/controller-uid";

/** @see https://kubernetes.io/docs/concepts/workloads/controllers/job/ */
export function jobErrors(object: JsonObject): readonly FieldError[] {
  return [...generatedSelectorErrors(object), ...jobSpecAndSelectorErrors(object)];
}

/** Validates a Job's spec and its selector, whether generated or manual. */
export function jobSpecAndSelectorErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const selector = objectAt(spec, "selector");
  return [
    ...jobSpecErrors(spec, "spec"),
    ...(selector === undefined
      ? [required("spec.selector")]
      : selectorErrors(selector, "spec.selector")),
    ...selectorMismatchErrors(selector, objectAt(spec, "template") ?? {}, "spec.template"),
  ];
}

/** @see https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/ */
export function cronJobErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const name = textAt(object, "metadata", "name") ?? "";
  return [
    ...scheduleErrors(spec),
    ...negativeErrors(spec, "spec.startingDeadlineSeconds"),
    ...enumErrors(spec, "spec.concurrencyPolicy", ["Allow", "Forbid", "Replace"]),
    ...jobTemplateErrors(objectAt(spec, "jobTemplate", "spec") ?? {}, "spec.jobTemplate.spec"),
    ...negativeErrors(spec, "spec.successfulJobsHistoryLimit"),
    ...negativeErrors(spec, "spec.failedJobsHistoryLimit"),
    ...(name.length > CRON_JOB_NAME_LENGTH_MAX
      ? [
          invalid(
            "metadata.name",
            name,
            `must be no more than ${CRON_JOB_NAME_LENGTH_MAX} characters`,
          ),
        ]
      : []),
  ];
}

function timeZoneErrors(zone: JsonObject[string] | undefined): readonly FieldError[] {
  if (typeof zone !== "string") return [];
  const field = "spec.timeZone";
  if (zone === "") return [invalid(field, zone, "timeZone must be nil or non-empty string")];
  if (zone.toLowerCase() === "local") {
    const detail =
      "timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones";
    return [invalid(field, zone, detail)];
  }
  return isTimeZone(zone) ? [] : [invalid(field, zone, `unknown time zone ${zone}`)];
}

function scheduleErrors(spec: JsonObject): readonly FieldError[] {
  const schedule = textAt(spec, "schedule") ?? "";
  if (schedule === "") return [required("spec.schedule"), ...timeZoneErrors(spec["timeZone"])];
  if (schedule.includes("TZ")) {
    const detail = "cannot use TZ or CRON_TZ in schedule, use timeZone field instead";
    return [invalid("spec.schedule", schedule, detail), ...timeZoneErrors(spec["timeZone"])];
  }
  const error = scheduleError(schedule);
  return [
    ...(error === undefined ? [] : [invalid("spec.schedule", schedule, error)]),
    ...timeZoneErrors(spec["timeZone"]),
  ];
}

function isTimeZone(zone: string): boolean {
  try {
    // Temporal also accepts an offset such as +01:00, which Go does not.
    return /^[a-z]/i.test(new Temporal.ZonedDateTime(0n, zone).timeZoneId);
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}

function jobTemplateErrors(spec: JsonObject, fieldPath: string): readonly FieldError[] {
  const selector = objectAt(spec, "selector");
  return [
    ...jobSpecErrors(spec, fieldPath),
    ...(selector === undefined
      ? []
      : [invalid(`${fieldPath}.selector`, selector, "`selector` will be auto-generated")]),
    ...(spec["manualSelector"] === true
      ? [notSupported(`${fieldPath}.manualSelector`, true, ["nil", "false"])]
      : []),
  ];
}

/** Without `manualSelector`, the selector and labels must be those that the server generates. */
function generatedSelectorErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const selector = objectAt(spec, "selector");
  if (spec["manualSelector"] === true || selector === undefined) return [];
  const uid = textAt(object, "metadata", "uid") ?? "";
  const name = textAt(object, "metadata", "name") ?? "";
  const labels = objectAt(spec, "template", "metadata", "labels") ?? {};
  const expectedLabels: readonly (readonly [string, string])[] = [
    ["controller-uid", uid],
    ["job-name", name],
    [UID_LABEL, uid],
    ["batch.kubernetes.io/job-name", name],
  ];
  return [
    ...expectedLabels
      .filter(([key, value]) => labels[key] !== value)
      .map(([key, value]) =>
        invalid(`spec.template.metadata.labels[${key}]`, labels, `must be '${value}'`),
      ),
    ...(isJsonEqual(selector, { matchLabels: { [UID_LABEL]: uid } })
      ? []
      : [invalid("spec.selector", selector, "`selector` not auto-generated")]),
  ];
}

/**
 * Validates a Job's spec, except for its selector.
 * @param fieldPath Such as `spec.jobTemplate.spec`.
 */
function jobSpecErrors(spec: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...NUMERIC_FIELDS.flatMap((field) => negativeErrors(spec, `${fieldPath}.${field}`)),
    ...completionModeErrors(spec, fieldPath),
    ...podFailureErrors(spec, fieldPath),
    ...enumErrors(
      spec,
      `${fieldPath}.podReplacementPolicy`,
      spec["podFailurePolicy"] === undefined ? ["Failed", "TerminatingOrFailed"] : ["Failed"],
    ),
    ...templateErrors(objectAt(spec, "template") ?? {}, `${fieldPath}.template`),
    ...restartPolicyErrors(spec, `${fieldPath}.template.spec.restartPolicy`),
  ];
}

function completionModeErrors(spec: JsonObject, fieldPath: string): readonly FieldError[] {
  const mode = textAt(spec, "completionMode");
  const isIndexed = mode === "Indexed";
  const backoffLimitPerIndex = numberAt(spec, "backoffLimitPerIndex");
  const maxFailedIndexes = numberAt(spec, "maxFailedIndexes");
  const parallelism = numberAt(spec, "parallelism") ?? 0;
  return [
    ...enumErrors(spec, `${fieldPath}.completionMode`, ["NonIndexed", "Indexed"]),
    ...(isIndexed && numberAt(spec, "completions") === undefined
      ? [required(`${fieldPath}.completions`, "when completion mode is Indexed")]
      : []),
    ...(isIndexed && parallelism > PARALLELISM_MAX
      ? [
          invalid(
            `${fieldPath}.parallelism`,
            parallelism,
            `must be less than or equal to ${PARALLELISM_MAX} when completion mode is Indexed`,
          ),
        ]
      : []),
    ...(!isIndexed && backoffLimitPerIndex !== undefined
      ? [
          invalid(
            `${fieldPath}.backoffLimitPerIndex`,
            backoffLimitPerIndex,
            "requires indexed completion mode",
          ),
        ]
      : []),
    ...(maxFailedIndexes !== undefined && backoffLimitPerIndex === undefined
      ? [required(`${fieldPath}.backoffLimitPerIndex`, "when maxFailedIndexes is specified")]
      : []),
  ];
}

function restartPolicyErrors(spec: JsonObject, field: string): readonly FieldError[] {
  const policy = textAt(spec, "template", "spec", "restartPolicy") ?? "";
  if (policy === "Always") return [required(field, 'valid values: "OnFailure", "Never"')];
  if (policy !== "OnFailure" && policy !== "Never") {
    return [notSupported(field, policy, ["OnFailure", "Never"])];
  }
  const hasRules = listAt(spec, "podFailurePolicy", "rules").length > 0;
  return policy === "OnFailure" && hasRules
    ? [invalid(field, policy, 'only "Never" is supported when podFailurePolicy is specified')]
    : [];
}

const POD_FAILURE_ACTIONS = ["Count", "FailIndex", "FailJob", "Ignore"];

const MISSING_REQUIREMENT_MESSAGE = "specifying one of OnExitCodes and OnPodConditions is required";

/** @see https://kubernetes.io/docs/concepts/workloads/controllers/job/#pod-failure-policy */
function podFailureErrors(spec: JsonObject, fieldPath: string): readonly FieldError[] {
  const policy = objectAt(spec, "podFailurePolicy");
  if (policy === undefined) return [];
  return itemErrors(policy, `${fieldPath}.podFailurePolicy.rules`, (rule, path) => {
    const action = textAt(rule, "action") ?? "";
    const codes = objectAt(rule, "onExitCodes");
    const hasRequirement = codes !== undefined || listAt(rule, "onPodConditions").length > 0;
    return [
      ...(POD_FAILURE_ACTIONS.includes(action)
        ? []
        : [notSupported(`${path}.action`, action, POD_FAILURE_ACTIONS)]),
      ...objectErrors(rule, `${path}.onExitCodes`, exitCodeErrors),
      ...(hasRequirement ? [] : [invalid(path, null, MISSING_REQUIREMENT_MESSAGE)]),
    ];
  });
}

function exitCodeErrors(codes: JsonObject, fieldPath: string): readonly FieldError[] {
  if (textAt(codes, "operator") !== "In") return [];
  return listAt(codes, "values").flatMap((value, index) =>
    value === 0
      ? [invalid(`${fieldPath}.values[${index}]`, 0, "must not be 0 for the In operator")]
      : [],
  );
}

const IMMUTABLE_FIELDS = [
  "completions",
  "selector",
  "template",
  "completionMode",
  "podFailurePolicy",
  "backoffLimitPerIndex",
  "managedBy",
  "successPolicy",
];

/** The pod template fields that may change while a Job is suspended and has never started. */
const SCHEDULING_FIELDS = ["nodeSelector", "affinity", "tolerations", "schedulingGates"];

/** @see https://kubernetes.io/docs/concepts/workloads/controllers/job/#mutable-scheduling-directives */
export function jobUpdateErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  return IMMUTABLE_FIELDS.flatMap((field) =>
    field === "template"
      ? templateUpdateErrors(next, live)
      : immutableFieldErrors(next, live, field),
  );
}

/**
 * Rejects a change to an immutable field. An Indexed Job may change `completions` together with
 * `parallelism`.
 */
function immutableFieldErrors(
  next: JsonObject,
  live: JsonObject,
  field: string,
): readonly FieldError[] {
  const spec = objectAt(next, "spec") ?? {};
  const isElasticIndexedJob =
    field === "completions" &&
    textAt(spec, "completionMode") === "Indexed" &&
    isJsonEqual(spec["completions"], spec["parallelism"]);
  return isElasticIndexedJob ? [] : immutableField(`spec.${field}`)(next, live);
}

function templateUpdateErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  const template = objectAt(next, "spec", "template") ?? {};
  const liveTemplate = objectAt(live, "spec", "template") ?? {};
  const isSuspendedBeforeStart =
    objectAt(live, "spec")?.["suspend"] === true &&
    textAt(live, "status", "startTime") === undefined;
  const isUnchanged = isSuspendedBeforeStart
    ? isJsonEqual(withoutSchedulingFields(template), withoutSchedulingFields(liveTemplate))
    : isJsonEqual(template, liveTemplate);
  return isUnchanged ? [] : [invalid("spec.template", template, "field is immutable")];
}

/** Drops what a Job may change before it starts: the scheduling fields and the metadata. */
function withoutSchedulingFields(template: JsonObject): JsonObject {
  const spec = Object.entries(objectAt(template, "spec") ?? {});
  const { metadata: _, ...otherFields } = template;
  return {
    ...otherFields,
    spec: Object.fromEntries(spec.filter(([field]) => !SCHEDULING_FIELDS.includes(field))),
  };
}
