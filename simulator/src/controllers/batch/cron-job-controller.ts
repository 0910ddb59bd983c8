import {
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import {
  idOf,
  isTerminating,
  resourceVersionOf,
  uidOf,
} from "../../../../src/core/model/object/live-object.ts";
import { isConditionTrue } from "../../base/conditions.ts";
import { omitUndefined } from "../../base/fields.ts";
import { formatTimestamp, parseTimestamp } from "../../base/timestamps.ts";
import { CRON_JOBS } from "../../kinds/model/collections.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import { controlledObjects, newControllerRef, selfOrController } from "../runtime/ownership.ts";
import { create, normalEvent, remove, type Write, writeStatus } from "../runtime/writes.ts";
import { isJobFinished } from "./job-state.ts";

const MINUTE_MS = 60_000;
/** How far back to search for a missed schedule. */
const LOOK_BACK_MINUTES = 1_440;

/**
 * Creates Jobs on a schedule, and deletes the oldest finished ones.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/
 */
export function cronJobController(): Controller {
  return {
    name: "cronjob-controller",
    userAgent: "kube-controller-manager",
    affectedObjects: (change) =>
      selfOrController(change, { collection: CRON_JOBS, kind: "CronJob" }),
    reconcile: (location, view) => {
      const cronJob = view.get(location);
      if (cronJob === undefined || isTerminating(cronJob)) return NO_WRITES;
      const timeZone = textAt(cronJob, "spec", "timeZone") ?? "UTC";
      const schedule = parseCronSchedule(textAt(cronJob, "spec", "schedule") ?? "", timeZone);
      return schedule === undefined ? NO_WRITES : reconcile(cronJob, schedule, view);
    },
  };
}

function reconcile(
  cronJob: JsonObject,
  schedule: CronSchedule,
  view: ClusterView,
): ReconcileResult {
  const jobs = controlledObjects(cronJob, "Job", view).toSorted((a, b) =>
    createdAt(a) < createdAt(b) ? -1 : 1,
  );
  const active = jobs.filter((each) => !isJobFinished(each));
  const scheduledMs = mostRecentScheduleTime(cronJob, schedule, view.now);
  const startWrites =
    scheduledMs === undefined ? [] : startJob(cronJob, { scheduledMs, active }, view);
  const createsJob = startWrites.some((each) => each.kind === "create");
  return {
    writes: [
      ...startWrites,
      ...writeStatus(cronJob, statusOf(cronJob, jobs, createsJob ? scheduledMs : undefined)),
      ...removeOldJobs(cronJob, jobs),
    ],
    requeueAfterMs: MINUTE_MS - (view.now % MINUTE_MS),
  };
}

/**
 * The latest scheduled minute that has passed without a Job being started, in epoch milliseconds.
 */
function mostRecentScheduleTime(
  cronJob: JsonObject,
  schedule: CronSchedule,
  now: number,
): number | undefined {
  if (valueAt(cronJob, "spec", "suspend") === true) return undefined;
  const lastScheduleMs =
    parseTimestamp(textAt(cronJob, "status", "lastScheduleTime")) ??
    parseTimestamp(createdAt(cronJob)) ??
    now;
  const deadlineSeconds = numberAt(cronJob, "spec", "startingDeadlineSeconds");
  const earliestMs =
    deadlineSeconds === undefined
      ? lastScheduleMs
      : Math.max(lastScheduleMs, now - deadlineSeconds * 1000);
  const currentMinuteMs = Math.floor(now / MINUTE_MS) * MINUTE_MS;
  for (let minutesAgo = 0; minutesAgo < LOOK_BACK_MINUTES; minutesAgo += 1) {
    const minute = currentMinuteMs - minutesAgo * MINUTE_MS;
    if (minute <= earliestMs) return undefined;
    if (schedule.matches(minute)) return minute;
  }
  return undefined;
}

function startJob(
  cronJob: JsonObject,
  { scheduledMs, active }: { readonly scheduledMs: number; readonly active: readonly JsonObject[] },
  view: ClusterView,
): readonly Write[] {
  const policy = textAt(cronJob, "spec", "concurrencyPolicy");
  if (policy === "Forbid" && active.length > 0) {
    return [
      normalEvent(
        cronJob,
        "JobAlreadyActive",
        "Not starting job because prior execution is running and concurrency policy is Forbid",
      ),
    ];
  }
  const job = newJob(cronJob, scheduledMs);
  const { namespace, name } = idOf(job);
  if (view.get({ group: "batch", plural: "jobs", namespace, name }) !== undefined) return [];
  const jobsToReplace = policy === "Replace" ? active : [];
  return [
    ...jobsToReplace.flatMap((each) => deleteJob(cronJob, each)),
    create(job),
    normalEvent(cronJob, "SuccessfulCreate", `Created job ${name}`),
  ];
}

function newJob(cronJob: JsonObject, scheduledMs: number): JsonObject {
  const { namespace, name } = idOf(cronJob);
  const template = objectAt(cronJob, "spec", "jobTemplate") ?? {};
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: omitUndefined({
      name: `${name}-${Math.floor(scheduledMs / MINUTE_MS)}`,
      namespace,
      labels: objectAt(template, "metadata", "labels"),
      annotations: {
        ...objectAt(template, "metadata", "annotations"),
        "batch.kubernetes.io/cronjob-scheduled-timestamp": formatTimestamp(scheduledMs),
      },
      ownerReferences: [newControllerRef(cronJob)],
    }),
    spec: objectAt(template, "spec") ?? {},
  };
}

/** `scheduledMs` is the scheduled time of the Job that this reconcile creates, if any. */
function statusOf(
  cronJob: JsonObject,
  jobs: readonly JsonObject[],
  scheduledMs: number | undefined,
): JsonObject {
  const active = jobs.filter((each) => !isJobFinished(each)).map(referenceTo);
  const successTimes = jobs
    .map((each) => textAt(each, "status", "completionTime") ?? "")
    .concat(textAt(cronJob, "status", "lastSuccessfulTime") ?? "")
    .toSorted();
  const latestSuccessTime = successTimes.at(-1) ?? "";
  return omitUndefined({
    active: active.length === 0 ? undefined : active,
    lastScheduleTime:
      scheduledMs === undefined
        ? textAt(cronJob, "status", "lastScheduleTime")
        : formatTimestamp(scheduledMs),
    lastSuccessfulTime: latestSuccessTime === "" ? undefined : latestSuccessTime,
  });
}

function referenceTo(job: JsonObject): JsonObject {
  const { namespace, name } = idOf(job);
  const resourceVersion = resourceVersionOf(job);
  return { apiVersion: "batch/v1", kind: "Job", namespace, name, uid: uidOf(job), resourceVersion };
}

function removeOldJobs(cronJob: JsonObject, jobs: readonly JsonObject[]): readonly Write[] {
  const succeededJobs = jobs.filter((each) => isConditionTrue(each, "Complete"));
  const failedJobs = jobs.filter((each) => isConditionTrue(each, "Failed"));
  const successesMax = numberAt(cronJob, "spec", "successfulJobsHistoryLimit") ?? 3;
  const failuresMax = numberAt(cronJob, "spec", "failedJobsHistoryLimit") ?? 1;
  const excessJobs = [
    ...succeededJobs.slice(0, Math.max(0, succeededJobs.length - successesMax)),
    ...failedJobs.slice(0, Math.max(0, failedJobs.length - failuresMax)),
  ];
  return excessJobs
    .filter((each) => !isTerminating(each))
    .flatMap((each) => deleteJob(cronJob, each));
}

function deleteJob(cronJob: JsonObject, job: JsonObject): readonly Write[] {
  return [
    remove(job, { propagationPolicy: "Background" }),
    normalEvent(cronJob, "SuccessfulDelete", `Deleted job ${idOf(job).name}`),
  ];
}

function createdAt(object: JsonObject): string {
  return textAt(object, "metadata", "creationTimestamp") ?? "";
}

interface CronSchedule {
  matches(ms: number): boolean;
}

/** Lowest and highest value of minute, hour, day of the month, month, day of the week. */
const FIELD_RANGES: readonly (readonly [number, number])[] = [
  [0, 59],
  [0, 23],
  [1, 31],
  [1, 12],
  [0, 7],
];

const MONTH_AND_DAY_NAMES: ReadonlyMap<string, number> = new Map(
  [
    ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"].map(
      (name, index): [string, number] => [name, index + 1],
    ),
    ["sun", "mon", "tue", "wed", "thu", "fri", "sat"].map((name, index): [string, number] => [
      name,
      index,
    ]),
  ].flat(),
);

const MACROS: ReadonlyMap<string, string> = new Map([
  ["@yearly", "0 0 1 1 *"],
  ["@annually", "0 0 1 1 *"],
  ["@monthly", "0 0 1 * *"],
  ["@weekly", "0 0 * * 0"],
  ["@daily", "0 0 * * *"],
  ["@midnight", "0 0 * * *"],
  ["@hourly", "0 * * * *"],
]);

/**
 * Parses a five-field schedule, or a macro such as `@hourly`, in `timeZone`.
 * @returns `undefined` if the schedule is invalid.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/#schedule-syntax
 */
export function parseCronSchedule(expression: string, timeZone: string): CronSchedule | undefined {
  const fields = (MACROS.get(expression.trim()) ?? expression).trim().split(/\s+/);
  if (fields.length !== FIELD_RANGES.length) return undefined;
  const allowedValues = fields.map((field, index) =>
    parseField(field, FIELD_RANGES[index] ?? [0, 0]),
  );
  const [minutes, hours, days, months, weekdays] = allowedValues;
  if (!minutes || !hours || !days || !months || !weekdays) return undefined;
  const isDayWildcard = fields[2]?.startsWith("*") === true;
  const isWeekdayWildcard = fields[4]?.startsWith("*") === true;
  return {
    matches: (ms) => {
      const instant = Temporal.Instant.fromEpochMilliseconds(ms);
      const { minute, hour, day, month, dayOfWeek } = instant.toZonedDateTimeISO(timeZone);
      const matchesDayOfMonth = days.has(day);
      // Sunday is both 0 and 7.
      const matchesWeekday = weekdays.has(dayOfWeek) || weekdays.has(dayOfWeek % 7);
      // As in cron, if both day fields are restricted, it is enough that one of them matches.
      const matchesDay =
        isDayWildcard || isWeekdayWildcard
          ? matchesDayOfMonth && matchesWeekday
          : matchesDayOfMonth || matchesWeekday;
      return minutes.has(minute) && hours.has(hour) && months.has(month) && matchesDay;
    },
  };
}

function parseField(expression: string, range: readonly [number, number]): Set<number> | undefined {
  const values = new Set<number>();
  for (const part of expression.split(",")) {
    const numbers = parsePart(part, range);
    if (numbers === undefined) return undefined;
    for (const each of numbers) values.add(each);
  }
  return values;
}

function parsePart(
  expression: string,
  range: readonly [number, number],
): readonly number[] | undefined {
  const [span = "", stepText] = expression.split("/");
  const step = stepText === undefined ? 1 : parseValue(stepText);
  const bounds = parseSpan(span, range, stepText !== undefined);
  if (bounds === undefined || step === undefined || step < 1) return undefined;
  const [first, last] = bounds;
  return Array.from({ length: Math.floor((last - first) / step) + 1 }, (_, i) => first + i * step);
}

/**
 * The first and last value of `*`, `5` or `1-5` in a cron field. A single value with a step, as in
 * `5/20`, runs to the field's highest value.
 */
function parseSpan(
  span: string,
  [lowest, highest]: readonly [number, number],
  isStepped: boolean,
): readonly [number, number] | undefined {
  if (span === "*" || span === "?") return [lowest, highest];
  const [first, last = isStepped ? highest : first] = span.split("-").map(parseValue);
  if (first === undefined || last === undefined) return undefined;
  return first < lowest || last > highest || first > last ? undefined : [first, last];
}

function parseValue(expression: string): number | undefined {
  const namedValue = MONTH_AND_DAY_NAMES.get(expression.toLowerCase());
  if (namedValue !== undefined) return namedValue;
  return /^\d+$/.test(expression) ? Number(expression) : undefined;
}
