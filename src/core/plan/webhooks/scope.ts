import { type Json, type JsonObject, listAt, objectAt, textAt } from "../../model/object/json.ts";
import { isSelected } from "../../model/object/label-index.ts";
import type { ObjectId } from "../../model/object/object-id.ts";

/** A request to the API server, as far as it decides whether a webhook is called. */
export interface AdmissionRequest {
  readonly id: Pick<ObjectId, "group" | "kind" | "namespace">;
  readonly operation: "CREATE" | "UPDATE";
  /**
   * The labels of the new object and, for an update, of the old one. A selector has to match only
   * one set.
   */
  readonly labels: readonly JsonObject[];
  readonly namespaceLabels: JsonObject;
}

/** Rules, a selector or match conditions. A webhook is called only if all its filters match. */
interface Filter {
  /** Whether `next` certainly matches nothing that `before` does not. */
  isWithin(next: Json, before: Json): boolean;
  mayExempt(webhook: Json, request: AdmissionRequest): boolean;
}

/** @see https://github.com/kubernetes/apiserver/tree/v0.36.1/pkg/admission/plugin/webhook/predicates */
const FILTERS: readonly Filter[] = [
  {
    isWithin: (next, before) =>
      listAt(next, "rules").every((rule) => isRuleWithin(rule, listAt(before, "rules"))),
    mayExempt: (webhook, request) => !isRuleWithin(ruleOf(request), listAt(webhook, "rules")),
  },
  {
    isWithin: (next, before) => isSelectorWithin("objectSelector", next, before),
    mayExempt: (webhook, { labels }) =>
      !labels.some((each) => isSelected(each, objectAt(webhook, "objectSelector") ?? {})),
  },
  {
    isWithin: (next, before) => isSelectorWithin("namespaceSelector", next, before),
    mayExempt: (webhook, { id, namespaceLabels }) =>
      id.namespace !== "" &&
      !isSelected(namespaceLabels, objectAt(webhook, "namespaceSelector") ?? {}),
  },
  {
    isWithin: (next, before) => isSubset(expressionsOf(before), expressionsOf(next)),
    // The expressions are CEL, which only the API server evaluates.
    mayExempt: (webhook) => expressionsOf(webhook).length > 0,
  },
];

/**
 * Whether the webhook's `failurePolicy` is `Fail`, the default of
 * `admissionregistration.k8s.io/v1`.
 */
export function failsClosed(webhook: Json): boolean {
  return (textAt(webhook, "failurePolicy") ?? "Fail") === "Fail";
}

/**
 * Whether the outage of a webhook rejects no more requests after a change than before it.
 *
 * @param blocked Requests that the outage rejects now. A filter may change in any way if it may then exempt
 * one of them.
 */
export function rejectsNoMore(
  next: Json,
  before: Json,
  blocked: readonly AdmissionRequest[],
): boolean {
  if (!failsClosed(next)) return true;
  return (
    failsClosed(before) &&
    (isExact(next) || !isExact(before)) &&
    FILTERS.every(
      (filter) =>
        filter.isWithin(next, before) || blocked.some((each) => filter.mayExempt(next, each)),
    )
  );
}

/** Whether the outage of a webhook certainly rejects a request. */
export function rejects(webhook: Json, request: AdmissionRequest): boolean {
  return failsClosed(webhook) && !FILTERS.some((filter) => filter.mayExempt(webhook, request));
}

function isExact(webhook: Json): boolean {
  return textAt(webhook, "matchPolicy") === "Exact";
}

function expressionsOf(webhook: Json): readonly Json[] {
  return listAt(webhook, "matchConditions").map((each) => textAt(each, "expression") ?? "");
}

/**
 * A webhook rule that matches the request at any version. Appending `s` gives the right plural for
 * workloads and for what their pods use.
 */
function ruleOf({ id, operation }: AdmissionRequest): JsonObject {
  return {
    operations: [operation],
    apiGroups: [id.group],
    resources: [`${id.kind.toLowerCase()}s`],
    scope: id.namespace === "" ? "Cluster" : "Namespaced",
  };
}

function isRuleWithin(rule: Json, rules: readonly Json[]): boolean {
  const covering = rules.filter(
    (other) =>
      ["*", textAt(rule, "scope")].includes(textAt(other, "scope") ?? "*") &&
      ["operations", "apiGroups", "apiVersions"].every(
        (field) =>
          listAt(other, field).includes("*") || isSubset(listAt(rule, field), listAt(other, field)),
      ),
  );
  const patterns = new Set(covering.flatMap((each) => resourcesOf(each)));
  return resourcesOf(rule).every((resource) => {
    const [name, subresource] = resource.split("/");
    return [resource, `${name}/*`, `*/${subresource}`, "*/*"].some((each) => patterns.has(each));
  });
}

/** A rule's resources, each as `resource/subresource`. */
function resourcesOf(rule: Json): readonly string[] {
  return listAt(rule, "resources")
    .filter((each) => typeof each === "string")
    .map((each) => (each.includes("/") ? each : `${each}/`));
}

function isSelectorWithin(field: string, next: Json, before: Json): boolean {
  const stricter = requirementsOf(objectAt(next, field));
  return requirementsOf(objectAt(before, field)).every((required) =>
    stricter.some((each) => implies(each, required)),
  );
}

function requirementsOf(selector: JsonObject | undefined): readonly Json[] {
  const labels = Object.entries(objectAt(selector, "matchLabels") ?? {});
  return [
    ...labels.map(([key, value]) => ({ key, operator: "In", values: [value] })),
    ...listAt(selector, "matchExpressions"),
  ];
}

function implies(a: Json, b: Json): boolean {
  if (textAt(a, "key") !== textAt(b, "key")) return false;
  const [valuesA, valuesB] = [listAt(a, "values"), listAt(b, "values")];
  switch (`${textAt(a, "operator")} ${textAt(b, "operator")}`) {
    case "In In":
      return isSubset(valuesA, valuesB);
    case "In NotIn":
      return !valuesA.some((each) => valuesB.includes(each));
    case "NotIn NotIn":
      return isSubset(valuesB, valuesA);
    case "In Exists":
    case "Exists Exists":
    case "DoesNotExist NotIn":
    case "DoesNotExist DoesNotExist":
      return true;
    default:
      return false;
  }
}

function isSubset(items: readonly Json[], all: readonly Json[]): boolean {
  return items.every((each) => all.includes(each));
}
