import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  type FieldError,
  forbidden,
  invalid,
  required,
  tooManyBytes,
} from "../../base/field-error.ts";
import { dnsLabelErrors, labelKeyErrors } from "../../base/name-syntax.ts";
import { enumErrors, itemErrors, requiredStringErrors } from "../syntax/field-checks.ts";

/** The highest user-defined priority. */
const PRIORITY_MAX = 1_000_000_000;

const SYSTEM_CLASSES = new Set(["system-node-critical", "system-cluster-critical"]);

const CONTROLLER_LENGTH_MAX = 250;

const DOMAIN_PATH = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\/.+$/;

const DOMAIN_PATH_MESSAGE = 'must be a domain-prefixed path (such as "acme.io/foo")';

/** @see https://kubernetes.io/docs/concepts/storage/storage-classes/ */
export function storageClassErrors(object: JsonObject): readonly FieldError[] {
  const provisioner = textAt(object, "provisioner") ?? "";
  const lowerCaseName = provisioner.toLowerCase();
  return [
    ...(provisioner === ""
      ? [required("provisioner")]
      : labelKeyErrors(lowerCaseName).map((each) => invalid("provisioner", lowerCaseName, each))),
    ...(Object.hasOwn(objectAt(object, "parameters") ?? {}, "")
      ? [invalid("parameters", "", "field can not be empty.")]
      : []),
    ...enumErrors(object, "reclaimPolicy", ["Delete", "Retain"]),
    ...enumErrors(object, "volumeBindingMode", ["Immediate", "WaitForFirstConsumer"]),
    ...itemErrors(object, "allowedTopologies", (term, path) =>
      itemErrors(term, `${path}.matchLabelExpressions`, (expression, fieldPath) =>
        listAt(expression, "values").length === 0 ? [required(`${fieldPath}.values`)] : [],
      ),
    ),
  ];
}

/** @see https://kubernetes.io/docs/concepts/scheduling-eviction/pod-priority-preemption/ */
export function priorityClassErrors(object: JsonObject): readonly FieldError[] {
  const name = textAt(object, "metadata", "name") ?? "";
  const value = numberAt(object, "value") ?? 0;
  const isSystem = name.startsWith("system-");
  const reservedMessage = `priority class names with 'system-' prefix are reserved for system use only. error: ${name} is not a known system priority class`;
  return [
    ...(isSystem && !SYSTEM_CLASSES.has(name) ? [forbidden("metadata.name", reservedMessage)] : []),
    ...(!isSystem && value > PRIORITY_MAX
      ? [forbidden("value", `maximum allowed value of a user defined priority is ${PRIORITY_MAX}`)]
      : []),
    ...enumErrors(object, "preemptionPolicy", ["PreemptLowerPriority", "Never"]),
  ];
}

/** @see https://kubernetes.io/docs/concepts/services-networking/ingress/#ingress-class */
export function ingressClassErrors(object: JsonObject): readonly FieldError[] {
  const controller = textAt(object, "spec", "controller") ?? "";
  const parameters = objectAt(object, "spec", "parameters");
  return [
    ...(controller.length > CONTROLLER_LENGTH_MAX
      ? [tooManyBytes("spec.controller", CONTROLLER_LENGTH_MAX)]
      : []),
    ...(controller === "" ? [required("spec.controller")] : []),
    ...(controller === "" || DOMAIN_PATH.test(controller)
      ? []
      : [invalid("spec.controller", controller, DOMAIN_PATH_MESSAGE)]),
    ...(parameters === undefined ? [] : parameterErrors(parameters, "spec.parameters")),
  ];
}

/** @see https://kubernetes.io/docs/concepts/containers/runtime-class/ */
export function runtimeClassErrors(object: JsonObject): readonly FieldError[] {
  const handler = textAt(object, "handler") ?? "";
  return dnsLabelErrors(handler).map((each) => invalid("handler", handler, each));
}

function parameterErrors(parameters: JsonObject, fieldPath: string): readonly FieldError[] {
  const scope = textAt(parameters, "scope");
  const namespace = textAt(parameters, "namespace") ?? "";
  return [
    ...["kind", "name"].flatMap((field) =>
      requiredStringErrors(parameters, `${fieldPath}.${field}`),
    ),
    ...enumErrors(parameters, `${fieldPath}.scope`, ["Cluster", "Namespace"]),
    ...(scope === "Namespace" && namespace === ""
      ? [required(`${fieldPath}.namespace`, "`parameters.scope` is set to 'Namespace'")]
      : []),
    ...(scope === "Cluster" && namespace !== ""
      ? [forbidden(`${fieldPath}.namespace`, "`parameters.scope` is set to 'Cluster'")]
      : []),
  ];
}
