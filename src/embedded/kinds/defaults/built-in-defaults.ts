import { isJsonList, isJsonObject, type Json, type JsonObject } from "../../../core/object/json.ts";
import { mapFields } from "../../base/fields.ts";
import { decodeObject } from "../../schema/decoding/object-decoder.ts";
import type { Schema } from "../../schema/schema.ts";
import { quantityNanos, quantityText } from "../model/quantity.ts";
import { defaultValues } from "./default-values.ts";
import {
  autoscalerBehaviorDefaults,
  autoscalerSpecDefaults,
  claimDefaults,
  customConversionDefaults,
  customDefinitionDefaults,
  daemonSetDefaults,
  jobDefaults,
  limitRangeItemDefaults,
  namespaceDefaults,
  networkPolicySpecDefaults,
  nodeSpecDefaults,
  nodeStatusDefaults,
  persistentVolumeDefaults,
  probeDefaults,
  replicationControllerDefaults,
  rollingUpdateDefaults,
  secretDefaults,
  serviceDefaults,
  servicePortDefaults,
  statefulUpdateDefaults,
  subjectDefaults,
  volumeDefaults,
} from "./object-defaults.ts";
import {
  containerDefaults,
  podDefaults,
  podSpecDefaults,
  podStatusDefaults,
} from "./pod-defaults.ts";

const MILLI_NANOS = 1_000_000n;

/** An object of a built-in kind as the server writes it down: brought into its form, and defaults filled in. Idempotent. */
export function fillBuiltIn(object: JsonObject, schema: Schema): JsonObject {
  return filledStruct(decodeObject(object, schema).object, schema);
}

/** Own fields first, then the rules of the type, then the fields' values: a rule may add an object that is filled afterwards. */
function filledStruct(object: JsonObject, schema: Schema): JsonObject {
  const type = schema.typeName.split(".").slice(-3).join(".");
  const fixed = defaultValues(type);
  const given = Object.entries(object).filter(([field, value]) => {
    const isNothing = value === "" && schema.properties.get(field)?.go?.zero === "shown";
    return value !== null && !(isNothing && Object.hasOwn(fixed, field));
  });
  const ruled = dependentDefaults(type)({ ...fixed, ...Object.fromEntries(given) });
  return Object.fromEntries([
    ...zeroesOf(schema, ruled),
    ...Object.entries(ruled).map(([field, value]): [string, Json] => {
      const fieldType = schema.properties.get(field);
      return [field, fieldType === undefined ? value : filledValue(value, fieldType)];
    }),
  ]);
}

/** Fields that Go writes down even when nobody set them. */
function zeroesOf(schema: Schema, object: JsonObject): [string, Json][] {
  return [...schema.properties].flatMap(([field, type]): [string, Json][] => {
    if (Object.hasOwn(object, field)) return [];
    if (type.go?.zero === "null") return [[field, null]];
    return type.go?.zero === "shown" ? [[field, zeroValue(type)]] : [];
  });
}

function zeroValue(type: Schema): Json {
  switch (type.type) {
    case "object":
      return filledValue({}, type);
    case "array":
    case "any":
      return null;
    case "string":
      return type.format.startsWith("date-time") ? null : "";
    case "boolean":
      return false;
    case "integer":
    case "number":
    case "int-or-string":
      return 0;
  }
}

function filledValue(value: Json, schema: Schema): Json {
  if (isJsonList(value)) {
    const { items } = schema;
    return items === undefined ? value : value.map((each) => filledValue(each, items));
  }
  if (!isJsonObject(value)) return value;
  if (schema.properties.size > 0) return filledStruct(value, schema);
  const { values } = schema;
  if (values === undefined) return value;
  if (values.format === "quantity") return amountsInMilli(value);
  return mapFields(value, (each) => filledValue(each, values));
}

/** Amounts of resources have no parts smaller than a thousandth. */
function amountsInMilli(amounts: JsonObject): JsonObject {
  return mapFields(amounts, (amount) => {
    const isTiny = typeof amount === "string" && /[nu]$/.test(amount);
    return isTiny ? quantityText(quantityNanos(amount), MILLI_NANOS) : amount;
  });
}

type Rule = (value: JsonObject) => JsonObject;

/** Defaults that depend on what stands beside them, by the short form of the type's name. */
const RULES: ReadonlyMap<string, Rule> = new Map<string, Rule>([
  ["apiextensions.v1.CustomResourceDefinition", customDefinitionDefaults],
  ["apiextensions.v1.CustomResourceConversion", customConversionDefaults],
  ["apps.v1.DaemonSet", daemonSetDefaults],
  ["apps.v1.DaemonSetUpdateStrategy", rollingUpdateDefaults],
  ["apps.v1.DeploymentStrategy", rollingUpdateDefaults],
  ["apps.v1.StatefulSetUpdateStrategy", statefulUpdateDefaults],
  ["autoscaling.v2.HorizontalPodAutoscalerBehavior", autoscalerBehaviorDefaults],
  ["autoscaling.v2.HorizontalPodAutoscalerSpec", autoscalerSpecDefaults],
  ["batch.v1.Job", jobDefaults],
  ["core.v1.Container", containerDefaults],
  ["core.v1.EphemeralContainer", containerDefaults],
  ["core.v1.LimitRangeItem", limitRangeItemDefaults],
  ["core.v1.Namespace", namespaceDefaults],
  ["core.v1.NodeSpec", nodeSpecDefaults],
  ["core.v1.NodeStatus", nodeStatusDefaults],
  ["core.v1.PersistentVolume", persistentVolumeDefaults],
  ["core.v1.Pod", podDefaults],
  ["core.v1.PodSpec", podSpecDefaults],
  ["core.v1.PersistentVolumeClaim", claimDefaults],
  ["core.v1.PodStatus", podStatusDefaults],
  ["core.v1.Probe", probeDefaults],
  ["core.v1.ReplicationController", replicationControllerDefaults],
  ["core.v1.Secret", secretDefaults],
  ["core.v1.Service", serviceDefaults],
  ["core.v1.ServicePort", servicePortDefaults],
  ["core.v1.Volume", volumeDefaults],
  ["networking.v1.NetworkPolicySpec", networkPolicySpecDefaults],
  ["rbac.v1.Subject", subjectDefaults],
]);

/** The rule of a built-in type; other types stay as they are. */
function dependentDefaults(type: string): Rule {
  return RULES.get(type) ?? unchanged;
}

function unchanged(value: JsonObject): JsonObject {
  return value;
}
