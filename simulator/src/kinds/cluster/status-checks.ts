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
interface CounterRules {
  /** The counters that cannot be negative. */
  readonly fields: readonly string[];
  /** The counters that cannot exceed `replicas`. */
  readonly boundedByReplicas: readonly string[];
  /** How the error message for `availableReplicas` names `readyReplicas`. */
  readonly readyFieldName: string;
}

const COUNTER_RULES: ReadonlyMap<string, CounterRules> = new Map<string, CounterRules>([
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
      boundedByReplicas: ["updatedReplicas", "readyReplicas", "availableReplicas"],
      readyFieldName: "readyReplicas",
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
      boundedByReplicas: ["fullyLabeledReplicas", "readyReplicas", "availableReplicas"],
      readyFieldName: "readyReplicas",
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
      boundedByReplicas: [
        "readyReplicas",
        "currentReplicas",
        "updatedReplicas",
        "availableReplicas",
      ],
      readyFieldName: "status.readyReplicas",
    },
  ],
]);

/** A pod has at most one address per IP family. */
function podIpErrors(status: JsonObject): readonly FieldError[] {
  const addresses = listAt(status, "podIPs").map((each) => textAt(each, "ip") ?? "");
  const isIpv6ByAddress = addresses.map((each) => each.includes(":"));
  if (new Set(isIpv6ByAddress).size === addresses.length) return [];
  // The Go structs that the real server prints in its error.
  const goAddresses = addresses.map((each) => ({ IP: each }));
  return [
    invalid("status.podIPs", goAddresses, "may specify no more than one IP for each IP family"),
  ];
}

/**
 * Validates a workload's status counters, or a pod's addresses.
 *
 * @param kind Such as `Deployment.apps`.
 */
export function statusErrors(kind: string, object: JsonObject): readonly FieldError[] {
  const counterRules = COUNTER_RULES.get(kind);
  const status = objectAt(object, "status");
  if (kind === "Pod") return podIpErrors(status ?? {});
  if (counterRules === undefined || status === undefined) return [];
  const ready = numberAt(status, "readyReplicas") ?? 0;
  const available = numberAt(status, "availableReplicas") ?? 0;
  return [
    ...counterRules.fields.flatMap((field) => negativeErrors(status, `status.${field}`)),
    ...counterRules.boundedByReplicas.flatMap((field) => exceedsReplicasErrors(status, field)),
    ...(available > ready
      ? [
          invalid(
            "status.availableReplicas",
            available,
            `cannot be greater than ${counterRules.readyFieldName}`,
          ),
        ]
      : []),
  ];
}

function exceedsReplicasErrors(status: JsonObject, field: string): readonly FieldError[] {
  const value = numberAt(status, field) ?? 0;
  return value > (numberAt(status, "replicas") ?? 0)
    ? [invalid(`status.${field}`, value, "cannot be greater than status.replicas")]
    : [];
}
