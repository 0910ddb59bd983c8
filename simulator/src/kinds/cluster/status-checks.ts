import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid } from "../../base/field-error.ts";
import { negativeErrors } from "../syntax/field-checks.ts";

/** The counters in a workload's status. */
interface StatusCounts {
  readonly fields: readonly string[];
  /** The counters that cannot exceed `replicas`. */
  readonly parts: readonly string[];
  /** How the error message for `availableReplicas` names `readyReplicas`. */
  readonly ready: string;
}

const NUMERIC_FIELDS: ReadonlyMap<string, StatusCounts> = new Map<string, StatusCounts>([
  [
    "Deployment.apps",
    {
      fields: [
        "observedGeneration",
        "replicas",
        "updatedReplicas",
        "readyReplicas",
        "availableReplicas",
        "unavailableReplicas",
        "collisionCount",
      ],
      parts: ["updatedReplicas", "readyReplicas", "availableReplicas"],
      ready: "readyReplicas",
    },
  ],
  [
    "ReplicaSet.apps",
    {
      fields: [
        "replicas",
        "fullyLabeledReplicas",
        "readyReplicas",
        "availableReplicas",
        "observedGeneration",
      ],
      parts: ["fullyLabeledReplicas", "readyReplicas", "availableReplicas"],
      ready: "readyReplicas",
    },
  ],
  [
    "StatefulSet.apps",
    {
      fields: [
        "replicas",
        "readyReplicas",
        "currentReplicas",
        "updatedReplicas",
        "availableReplicas",
        "observedGeneration",
        "collisionCount",
      ],
      parts: ["readyReplicas", "currentReplicas", "updatedReplicas", "availableReplicas"],
      ready: "status.readyReplicas",
    },
  ],
]);

/** A pod has at most one address per IP family. */
function addressErrors(status: JsonObject): readonly FieldError[] {
  const addresses = listAt(status, "podIPs").map((each) => textAt(each, "ip") ?? "");
  const areIpv6 = addresses.map((each) => each.includes(":"));
  if (new Set(areIpv6).size === addresses.length) return [];
  const shown = addresses.map((each) => ({ IP: each }));
  return [invalid("status.podIPs", shown, "may specify no more than one IP for each IP family")];
}

/**
 * Validates a workload's status counters, or a pod's addresses.
 *
 * @param kind Such as `Deployment.apps`.
 */
export function statusErrors(kind: string, object: JsonObject): readonly FieldError[] {
  const counts = NUMERIC_FIELDS.get(kind);
  const status = objectAt(object, "status");
  if (kind === "Pod") return addressErrors(status ?? {});
  if (counts === undefined || status === undefined) return [];
  const ready = numberAt(status, "readyReplicas") ?? 0;
  const available = numberAt(status, "availableReplicas") ?? 0;
  return [
    ...counts.fields.flatMap((field) => negativeErrors(status, `status.${field}`)),
    ...counts.parts.flatMap((field) => overLimitErrors(status, field)),
    ...(available > ready
      ? [invalid("status.availableReplicas", available, `cannot be greater than ${counts.ready}`)]
      : []),
  ];
}

function overLimitErrors(status: JsonObject, field: string): readonly FieldError[] {
  const value = numberAt(status, field) ?? 0;
  return value > (numberAt(status, "replicas") ?? 0)
    ? [invalid(`status.${field}`, value, "cannot be greater than status.replicas")]
    : [];
}
