import { compareText } from "../../../src/core/model/base/text.ts";
import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import { conditionOf, isConditionTrue } from "../base/conditions.ts";
import {
  AGE_COLUMN,
  type Column,
  column,
  countCell,
  countColumn,
  NAME_COLUMN,
  stringCell,
  wideColumn,
} from "./cells/column.ts";
import { ageSince } from "./cells/human-duration.ts";

const ROLE_PREFIX = "node-role.kubernetes.io/";
const ROLE_LABEL = "kubernetes.io/role";

/** The columns of cluster-level kinds, by `Kind` or `Kind.group`. */
export const CLUSTER_COLUMNS: ReadonlyMap<string, readonly Column[]> = new Map([
  ["Namespace", [NAME_COLUMN, column("Status", stringCell("status", "phase")), AGE_COLUMN]],
  ["Node", nodeColumns()],
  [
    "Lease.coordination.k8s.io",
    [NAME_COLUMN, column("Holder", stringCell("spec", "holderIdentity")), AGE_COLUMN],
  ],
  ["RuntimeClass.node.k8s.io", [NAME_COLUMN, column("Handler", stringCell("handler")), AGE_COLUMN]],
  ["PriorityClass.scheduling.k8s.io", priorityClassColumns()],
  ["MutatingWebhookConfiguration.admissionregistration.k8s.io", webhookColumns()],
  ["ValidatingWebhookConfiguration.admissionregistration.k8s.io", webhookColumns()],
  ["ValidatingAdmissionPolicy.admissionregistration.k8s.io", policyColumns()],
  ["ValidatingAdmissionPolicyBinding.admissionregistration.k8s.io", policyBindingColumns()],
  ["APIService.apiregistration.k8s.io", apiServiceColumns()],
]);

function nodeColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    column("Status", nodeStatus),
    column("Roles", nodeRoles),
    AGE_COLUMN,
    column("Version", stringCell("status", "nodeInfo", "kubeletVersion")),
    wideColumn("Internal-IP", addressCell("InternalIP")),
    wideColumn("External-IP", addressCell("ExternalIP")),
    wideColumn("OS-Image", nodeInfoCell("osImage")),
    wideColumn("Kernel-Version", nodeInfoCell("kernelVersion")),
    wideColumn("Container-Runtime", nodeInfoCell("containerRuntimeVersion")),
  ];
}

function priorityClassColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    countColumn("Value", countCell("value")),
    column("Global-Default", (object) => valueAt(object, "globalDefault") === true, {
      type: "boolean",
    }),
    AGE_COLUMN,
    column("PreemptionPolicy", stringCell("preemptionPolicy")),
  ];
}

function webhookColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    countColumn("Webhooks", (object) => listAt(object, "webhooks").length),
    AGE_COLUMN,
  ];
}

function policyColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    countColumn("Validations", (object) => listAt(object, "spec", "validations").length),
    column("ParamKind", (object) => {
      const kind = objectAt(object, "spec", "paramKind");
      if (kind === undefined) return "<unset>";
      return `${textAt(kind, "apiVersion") ?? ""}/${textAt(kind, "kind") ?? ""}`;
    }),
    AGE_COLUMN,
  ];
}

function policyBindingColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    column("PolicyName", stringCell("spec", "policyName")),
    column("ParamRef", (object) => {
      const reference = objectAt(object, "spec", "paramRef");
      if (reference === undefined) return "<unset>";
      const namespace = textAt(reference, "namespace") ?? "";
      const name = textAt(reference, "name") ?? "";
      return namespace === "" ? name : `${namespace}/${name}`;
    }),
    AGE_COLUMN,
  ];
}

function apiServiceColumns(): readonly Column[] {
  return [
    NAME_COLUMN,
    column("Service", (object) => {
      const service = objectAt(object, "spec", "service");
      if (service === undefined) return "Local";
      return `${textAt(service, "namespace") ?? ""}/${textAt(service, "name") ?? ""}`;
    }),
    column("Available", availableCell),
    AGE_COLUMN,
  ];
}

function nodeStatus(node: JsonObject): string {
  const ready = conditionOf(node, "Ready");
  const readiness = isConditionTrue(node, "Ready") ? "Ready" : "NotReady";
  const status = ready === undefined ? "Unknown" : readiness;
  return valueAt(node, "spec", "unschedulable") === true ? `${status},SchedulingDisabled` : status;
}

function nodeRoles(node: JsonObject): string {
  const labels = objectAt(node, "metadata", "labels") ?? {};
  const roles = Object.keys(labels).flatMap((key) => {
    const role = key === ROLE_LABEL ? (textAt(labels, key) ?? "") : roleOf(key);
    return role === "" ? [] : [role];
  });
  return roles.length === 0 ? "<none>" : [...new Set(roles)].toSorted(compareText).join(",");
}

function roleOf(key: string): string {
  return key.startsWith(ROLE_PREFIX) ? key.slice(ROLE_PREFIX.length) : "";
}

function addressCell(type: string): Column["cell"] {
  return (node) => {
    const address = listAt(node, "status", "addresses").find(
      (each) => textAt(each, "type") === type,
    );
    return textAt(address, "address") ?? "<none>";
  };
}

function nodeInfoCell(field: string): Column["cell"] {
  return (node) => {
    const text = textAt(node, "status", "nodeInfo", field) ?? "";
    return text === "" ? "<unknown>" : text;
  };
}

function availableCell(object: JsonObject): string {
  const condition = conditionOf(object, "Available");
  if (condition === undefined) return "Unknown";
  const status = textAt(condition, "status") ?? "";
  return status === "True" ? status : `${status} (${textAt(condition, "reason") ?? ""})`;
}

/** The columns of Events in both API groups, whose field names differ. */
export const EVENT_COLUMNS: readonly Column[] = [
  column("Last Seen", lastSeen),
  column("Type", (event) => textAt(event, "type") ?? ""),
  column("Reason", (event) => textAt(event, "reason") ?? ""),
  column("Object", objectCell),
  wideColumn("Subobject", (event) => textAt(involvedObjectOf(event), "fieldPath") ?? ""),
  wideColumn("Source", sourceCell),
  column("Message", (event) => (textAt(event, "message") ?? textAt(event, "note") ?? "").trim()),
  wideColumn("First Seen", firstSeen),
  wideColumn("Count", countOf),
  { ...NAME_COLUMN, priority: 1 },
];

function lastSeen(event: JsonObject, now: number): string {
  const series = objectAt(event, "series");
  if (series !== undefined) return ageSince(textAt(series, "lastObservedTime"), now);
  const last = textAt(event, "lastTimestamp") ?? textAt(event, "deprecatedLastTimestamp");
  return last === undefined ? firstSeen(event, now) : ageSince(last, now);
}

function firstSeen(event: JsonObject, now: number): string {
  const first = textAt(event, "firstTimestamp") ?? textAt(event, "deprecatedFirstTimestamp");
  return ageSince(first ?? textAt(event, "eventTime"), now);
}

/** How often the event occurred. An event without a count occurred once. */
function countOf(event: JsonObject): number {
  const series = objectAt(event, "series");
  if (series !== undefined) return numberAt(series, "count") ?? 0;
  const count = numberAt(event, "count") ?? numberAt(event, "deprecatedCount") ?? 0;
  return count === 0 ? 1 : count;
}

function involvedObjectOf(event: JsonObject): JsonObject | undefined {
  return objectAt(event, "involvedObject") ?? objectAt(event, "regarding");
}

function objectCell(event: JsonObject): string {
  const involvedObject = involvedObjectOf(event);
  const kind = (textAt(involvedObject, "kind") ?? "").toLowerCase();
  const name = textAt(involvedObject, "name") ?? "";
  return name === "" ? kind : `${kind}/${name}`;
}

function sourceCell(event: JsonObject): string {
  const source = objectAt(event, "source") ?? objectAt(event, "deprecatedSource");
  const component = firstNonEmpty(
    textAt(source, "component"),
    textAt(event, "reportingComponent"),
    textAt(event, "reportingController"),
  );
  const instance = firstNonEmpty(textAt(source, "host"), textAt(event, "reportingInstance"));
  return instance === "" ? component : `${component}, ${instance}`;
}

function firstNonEmpty(...parts: readonly (string | undefined)[]): string {
  return parts.find((text) => text !== undefined && text !== "") ?? "";
}
