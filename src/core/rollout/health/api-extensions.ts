import { type Json, type JsonObject, listAt, objectAt, textAt } from "../../object/json.ts";
import type { RolloutReading } from "../reading.ts";
import { awaitCondition, conditionOf, conditionStatus, conditionText } from "../status.ts";
import { failed, firstShut, OK, type Verdict, waiting } from "../verdict.ts";

/**
 * A CustomResourceDefinition is ready when it is established. Names that others hold are a failure.
 *
 * @see https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/
 */
export function assessCrd({ object }: RolloutReading): Verdict {
  if (conditionStatus(object, "NamesAccepted") === "False") {
    return failed(conditionText(object, "NamesAccepted"));
  }
  const established = conditionStatus(object, "Established");
  if (established === "True") return OK;
  const isInstalling = textAt(conditionOf(object, "Established"), "reason") === "Installing";
  return established === "False" && !isInstalling
    ? failed(conditionText(object, "Established"))
    : waiting("NotReady", "it is not established yet");
}

/**
 * An APIService is ready when the API server reaches what serves it.
 *
 * @see https://kubernetes.io/docs/tasks/extend-kubernetes/configure-aggregation-layer/
 */
export function assessApiService(reading: RolloutReading): Verdict {
  return firstShut([awaitCondition(reading.object, "Available"), assessInjection(reading)]);
}

/**
 * Annotations by which somebody asks for a CA to be put in.
 *
 * @see https://cert-manager.io/docs/concepts/ca-injector/
 */
const ASKS_FOR_CA = [
  "cert-manager.io/inject-ca-from",
  "cert-manager.io/inject-ca-from-secret",
  "cert-manager.io/inject-apiserver-ca",
  "service.beta.openshift.io/inject-cabundle",
];

/**
 * A webhook configuration, or whatever else the API server calls others by, has no status. It works as soon as it is there,
 * but where an annotation asks for a CA only when that is put in: until then each call fails.
 */
export function assessInjection({ object }: RolloutReading): Verdict {
  const annotations = objectAt(object, "metadata", "annotations") ?? {};
  const asking = ASKS_FOR_CA.find((key) => Object.hasOwn(annotations, key));
  if (asking === undefined || callsOf(object).every(hasBundle)) return OK;
  return waiting("NotReady", `the CA bundle requested by annotation ${asking} is not injected yet`);
}

/** Where a bundle belongs: in each webhook's `clientConfig`, or in the spec of an APIService. */
function callsOf(body: JsonObject): readonly Json[] {
  const webhooks = listAt(body, "webhooks").map((each) => objectAt(each, "clientConfig") ?? {});
  const spec = objectAt(body, "spec");
  return spec === undefined ? webhooks : [...webhooks, spec];
}

function hasBundle(call: Json): boolean {
  return (textAt(call, "caBundle") ?? "") !== "";
}
