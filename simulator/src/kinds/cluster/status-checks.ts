import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/object/json.ts";
import { type Fault, invalid } from "../../base/fault.ts";
import { negativeFaults } from "../syntax/field-checks.ts";

/** The counters in a workload's status. */
interface Figures {
  readonly fields: readonly string[];
  /** The counters that cannot exceed `replicas`. */
  readonly parts: readonly string[];
  /** How the error message for `availableReplicas` names `readyReplicas`. */
  readonly ready: string;
}

const FIGURES: ReadonlyMap<string, Figures> = new Map<string, Figures>([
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
function addressFaults(status: JsonObject): readonly Fault[] {
  const addresses = listAt(status, "podIPs").map((each) => textAt(each, "ip") ?? "");
  const isSixes = addresses.map((each) => each.includes(":"));
  if (new Set(isSixes).size === addresses.length) return [];
  const shown = addresses.map((each) => ({ IP: each }));
  return [invalid("status.podIPs", shown, "may specify no more than one IP for each IP family")];
}

/**
 * Validates a workload's status counters, or a pod's addresses.
 *
 * @param kind Such as `Deployment.apps`.
 */
export function statusFaults(kind: string, object: JsonObject): readonly Fault[] {
  const figures = FIGURES.get(kind);
  const status = objectAt(object, "status");
  if (kind === "Pod") return addressFaults(status ?? {});
  if (figures === undefined || status === undefined) return [];
  const ready = numberAt(status, "readyReplicas") ?? 0;
  const available = numberAt(status, "availableReplicas") ?? 0;
  return [
    ...figures.fields.flatMap((field) => negativeFaults(status, `status.${field}`)),
    ...figures.parts.flatMap((field) => overAllFaults(status, field)),
    ...(available > ready
      ? [invalid("status.availableReplicas", available, `cannot be greater than ${figures.ready}`)]
      : []),
  ];
}

function overAllFaults(status: JsonObject, field: string): readonly Fault[] {
  const value = numberAt(status, field) ?? 0;
  return value > (numberAt(status, "replicas") ?? 0)
    ? [invalid(`status.${field}`, value, "cannot be greater than status.replicas")]
    : [];
}
