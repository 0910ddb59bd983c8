import {
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import { isConditionTrue } from "../base/conditions.ts";
import {
  AGE_COLUMN,
  type Column,
  column,
  countCell,
  countColumn,
  formatScalar,
  NAME_COLUMN,
  stringCell,
  wideColumn,
} from "./cells/column.ts";
import { ageSince, humanDuration } from "./cells/human-duration.ts";
import { formatLabels, formatSelector } from "./cells/label-format.ts";

const POD_SPEC_PATH = ["spec", "template", "spec"];

const SELECTOR_COLUMN = wideColumn("Selector", (object) =>
  formatSelector(valueAt(object, "spec", "selector")),
);

const REPLICA_COLUMNS: readonly Column[] = [
  NAME_COLUMN,
  countColumn("Desired", countCell("spec", "replicas")),
  countColumn("Current", countCell("status", "replicas")),
  countColumn("Ready", countCell("status", "readyReplicas")),
  AGE_COLUMN,
  ...containerColumns(...POD_SPEC_PATH),
];

/** The columns of workload kinds, by `Kind` or `Kind.group`. */
export const WORKLOAD_COLUMNS: ReadonlyMap<string, readonly Column[]> = new Map([
  ["Deployment.apps", deploymentColumns()],
  ["ReplicaSet.apps", [...REPLICA_COLUMNS, SELECTOR_COLUMN]],
  [
    "ReplicationController",
    [
      ...REPLICA_COLUMNS,
      wideColumn("Selector", (object) => formatLabels(valueAt(object, "spec", "selector"))),
    ],
  ],
  [
    "StatefulSet.apps",
    [NAME_COLUMN, column("Ready", readyCell), AGE_COLUMN, ...containerColumns(...POD_SPEC_PATH)],
  ],
  ["DaemonSet.apps", daemonSetColumns()],
  ["ControllerRevision.apps", controllerRevisionColumns()],
  ["Job.batch", jobColumns()],
  ["CronJob.batch", cronJobColumns()],
  ["PodTemplate", podTemplateColumns()],
  ["HorizontalPodAutoscaler.autoscaling", autoscalerColumns()],
  ["PodDisruptionBudget.policy", disruptionBudgetColumns()],
]);

function deploymentColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    column("Ready", readyCell),
    column("Up-to-date", countCell("status", "updatedReplicas")),
    column("Available", countCell("status", "availableReplicas")),
    AGE_COLUMN,
    ...containerColumns(...POD_SPEC_PATH),
    SELECTOR_COLUMN,
  ];
}

function daemonSetColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    countColumn("Desired", countCell("status", "desiredNumberScheduled")),
    countColumn("Current", countCell("status", "currentNumberScheduled")),
    countColumn("Ready", countCell("status", "numberReady")),
    countColumn("Up-to-date", countCell("status", "updatedNumberScheduled")),
    countColumn("Available", countCell("status", "numberAvailable")),
    column("Node Selector", (object) =>
      formatLabels(objectAt(object, ...POD_SPEC_PATH, "nodeSelector")),
    ),
    AGE_COLUMN,
    ...containerColumns(...POD_SPEC_PATH),
    SELECTOR_COLUMN,
  ];
}

function controllerRevisionColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    column("Controller", controllerCell),
    column("Revision", countCell("revision")),
    AGE_COLUMN,
  ];
}

function jobColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    column("Status", jobStatus),
    column("Completions", completionsCell),
    column("Duration", durationCell),
    AGE_COLUMN,
    ...containerColumns(...POD_SPEC_PATH),
    SELECTOR_COLUMN,
  ];
}

function cronJobColumns(): readonly Column[] {
  const jobSpec = ["spec", "jobTemplate", "spec"];
  return [
    NAME_COLUMN,
    column("Schedule", stringCell("spec", "schedule")),
    column("Timezone", (object) => textAt(object, "spec", "timeZone") ?? "<none>"),
    column("Suspend", suspendCell, { type: "boolean" }),
    countColumn("Active", (object) => listAt(object, "status", "active").length),
    column("Last Schedule", lastScheduleCell),
    AGE_COLUMN,
    ...containerColumns(...jobSpec, "template", "spec"),
    wideColumn("Selector", (object) => formatSelector(valueAt(object, ...jobSpec, "selector"))),
  ];
}

function podTemplateColumns(): readonly Column[] {
  const podSpec = ["template", "spec"];
  return [
    NAME_COLUMN,
    column("Containers", containersCell(podSpec, "name")),
    column("Images", containersCell(podSpec, "image")),
    column("Pod Labels", (object) =>
      formatLabels(valueAt(object, "template", "metadata", "labels")),
    ),
  ];
}

function autoscalerColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    column("Reference", (object) => {
      const target = objectAt(object, "spec", "scaleTargetRef");
      return `${textAt(target, "kind") ?? ""}/${textAt(target, "name") ?? ""}`;
    }),
    column("Targets", formatMetrics),
    column("MinPods", (object) => formatScalar(valueAt(object, "spec", "minReplicas"), "<unset>")),
    column("MaxPods", countCell("spec", "maxReplicas")),
    column("Replicas", countCell("status", "currentReplicas")),
    AGE_COLUMN,
  ];
}

function disruptionBudgetColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    column("Min Available", (object) =>
      formatScalar(valueAt(object, "spec", "minAvailable"), "N/A"),
    ),
    column("Max Unavailable", (object) =>
      formatScalar(valueAt(object, "spec", "maxUnavailable"), "N/A"),
    ),
    countColumn("Allowed Disruptions", countCell("status", "disruptionsAllowed")),
    AGE_COLUMN,
  ];
}

function readyCell(object: JsonObject): string {
  const ready = numberAt(object, "status", "readyReplicas") ?? 0;
  return `${String(ready)}/${String(numberAt(object, "spec", "replicas") ?? 0)}`;
}

function controllerCell(object: JsonObject): string {
  const owner = listAt(object, "metadata", "ownerReferences").find(
    (reference) => valueAt(reference, "controller") === true,
  );
  if (owner === undefined) return "<none>";
  const apiVersion = textAt(owner, "apiVersion") ?? "";
  const group = apiVersion.includes("/") ? `.${apiVersion.split("/")[0] ?? ""}` : "";
  return `${(textAt(owner, "kind") ?? "").toLowerCase()}${group}/${textAt(owner, "name") ?? ""}`;
}

function jobStatus(job: JsonObject): string {
  if (isConditionTrue(job, "Complete")) return "Complete";
  if (isConditionTrue(job, "Failed")) return "Failed";
  if (valueAt(job, "metadata", "deletionTimestamp") !== undefined) return "Terminating";
  const otherConditionTypes = ["Suspended", "FailureTarget", "SuccessCriteriaMet"];
  return otherConditionTypes.find((type) => isConditionTrue(job, type)) ?? "Running";
}

function completionsCell(job: JsonObject): string {
  const succeeded = String(numberAt(job, "status", "succeeded") ?? 0);
  const desired = numberAt(job, "spec", "completions");
  if (desired !== undefined) return `${succeeded}/${String(desired)}`;
  const parallelism = numberAt(job, "spec", "parallelism") ?? 0;
  return parallelism > 1 ? `${succeeded}/1 of ${String(parallelism)}` : `${succeeded}/1`;
}

function durationCell(job: JsonObject, now: number): string {
  const startTime = textAt(job, "status", "startTime");
  if (startTime === undefined) return "";
  const completionTime = textAt(job, "status", "completionTime");
  return humanDuration(
    (completionTime === undefined ? now : Date.parse(completionTime)) - Date.parse(startTime),
  );
}

/** As on the real server, the cell is a string although the column's type is boolean. */
function suspendCell(object: JsonObject): string {
  return valueAt(object, "spec", "suspend") === true ? "True" : "False";
}

function lastScheduleCell(object: JsonObject, now: number): string {
  const last = textAt(object, "status", "lastScheduleTime");
  return last === undefined ? "<none>" : ageSince(last, now);
}

/** The `Containers` and `Images` columns, for the pod spec at a path. */
function containerColumns(...path: readonly string[]): readonly Column[] {
  return [
    wideColumn("Containers", containersCell(path, "name")),
    wideColumn("Images", containersCell(path, "image")),
  ];
}

/** A field of all containers, joined by commas. */
function containersCell(path: readonly string[], field: "name" | "image"): Column["cell"] {
  return (object) =>
    listAt(object, ...path, "containers")
      .map((container) => textAt(container, field) ?? "")
      .join(",");
}

const METRICS_SHOWN_MAX = 2;

/** For each autoscaler metric type, the field of the metric that holds its settings. */
const METRIC_FIELDS: ReadonlyMap<string, string> = new Map([
  ["External", "external"],
  ["Pods", "pods"],
  ["Object", "object"],
  ["Resource", "resource"],
  ["ContainerResource", "containerResource"],
]);

/** An autoscaler's current and target metrics, such as `cpu: <unknown>/80%`. */
function formatMetrics(autoscaler: JsonObject): string {
  const metrics = listAt(autoscaler, "spec", "metrics");
  if (metrics.length === 0) return "<none>";
  const currentMetrics = listAt(autoscaler, "status", "currentMetrics");
  const parts = metrics.map((metric, index) => formatMetric(metric, currentMetrics[index]));
  const shown = parts.slice(0, METRICS_SHOWN_MAX).join(", ");
  const hiddenCount = parts.length - METRICS_SHOWN_MAX;
  return hiddenCount > 0 ? `${shown} + ${String(hiddenCount)} more...` : shown;
}

function formatMetric(metric: Json, currentMetric: Json | undefined): string {
  const type = textAt(metric, "type") ?? "";
  const field = METRIC_FIELDS.get(type);
  if (field === undefined) return "<unknown type>";
  const target = objectAt(metric, field, "target");
  const current = objectAt(currentMetric, field, "current");
  const average = valueAt(target, "averageValue");
  const isResource = type === "Resource" || type === "ContainerResource";
  const name = isResource ? `${textAt(metric, field, "name") ?? ""}: ` : "";
  if (average !== undefined) {
    const averageSuffix = type === "External" || type === "Object" ? " (avg)" : "";
    return `${name}${formatCurrentValue(current, "averageValue")}/${formatScalar(average, "")}${averageSuffix}`;
  }
  if (isResource) {
    return `${name}${formatUtilization(current, "<unknown>")}/${formatUtilization(target, "<auto>")}`;
  }
  return `${formatCurrentValue(current, "value")}/${formatScalar(valueAt(target, "value"), "")}`;
}

function formatCurrentValue(current: JsonObject | undefined, field: string): string {
  return formatScalar(valueAt(current, field), "<unknown>");
}

function formatUtilization(value: JsonObject | undefined, fallback: string): string {
  const utilization = numberAt(value, "averageUtilization");
  return utilization === undefined ? fallback : `${String(utilization)}%`;
}
