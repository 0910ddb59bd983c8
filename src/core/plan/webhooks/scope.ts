import { type Json, type JsonObject, listAt, objectAt, textAt } from "../../model/object/json.ts";
import { matchesLabelSelector } from "../../model/object/label-index.ts";
import type { ObjectId } from "../../model/object/object-id.ts";

/** The parts of a request to the API server that decide whether a webhook is called. */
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
  /**
   * Whether, after a change of the webhook, the filter certainly matches no additional requests.
   */
  isWithin(after: Json, before: Json): boolean;
  /** Whether the filter may keep the webhook from being called for the request. */
  mayExempt(webhook: Json, request: AdmissionRequest): boolean;
}

/** @see https://github.com/kubernetes/apiserver/tree/v0.36.1/pkg/admission/plugin/webhook/predicates */
const FILTERS: readonly Filter[] = [
  {
    isWithin: (after, before) =>
      listAt(after, "rules").every((rule) => isRuleWithin(rule, listAt(before, "rules"))),
    mayExempt: (webhook, request) => !isRuleWithin(ruleOf(request), listAt(webhook, "rules")),
  },
  {
    isWithin: (after, before) => isSelectorWithin("objectSelector", after, before),
    mayExempt: (webhook, { labels }) =>
      !labels.some((each) => matchesLabelSelector(each, objectAt(webhook, "objectSelector") ?? {})),
  },
  {
    isWithin: (after, before) => isSelectorWithin("namespaceSelector", after, before),
    mayExempt: (webhook, { id, namespaceLabels }) =>
      id.namespace !== "" &&
      !matchesLabelSelector(namespaceLabels, objectAt(webhook, "namespaceSelector") ?? {}),
  },
  {
    isWithin: (after, before) => isSubset(expressionsOf(before), expressionsOf(after)),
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
 * Whether a changed webhook, while its backend is down, rejects no request that it did not before.
 *
 * @param rejectedRequests Requests that are rejected now. As an exception, a filter may change in
 * any way if the new filter might exempt one of them.
 */
export function rejectsNoMore(
  after: Json,
  before: Json,
  rejectedRequests: readonly AdmissionRequest[],
): boolean {
  if (!failsClosed(after)) return true;
  return (
    failsClosed(before) &&
    (hasExactMatchPolicy(after) || !hasExactMatchPolicy(before)) &&
    FILTERS.every(
      (filter) =>
        filter.isWithin(after, before) ||
        rejectedRequests.some((each) => filter.mayExempt(after, each)),
    )
  );
}

/** Whether a request is certainly rejected while the webhook's backend is down. */
export function rejects(webhook: Json, request: AdmissionRequest): boolean {
  return failsClosed(webhook) && !FILTERS.some((filter) => filter.mayExempt(webhook, request));
}

function hasExactMatchPolicy(webhook: Json): boolean {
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
  const coveringRules = rules.filter(
    (candidate) =>
      ["*", textAt(rule, "scope")].includes(textAt(candidate, "scope") ?? "*") &&
      ["operations", "apiGroups", "apiVersions"].every(
        (field) =>
          listAt(candidate, field).includes("*") ||
          isSubset(listAt(rule, field), listAt(candidate, field)),
      ),
  );
  const patterns = new Set(coveringRules.flatMap((each) => resourcesOf(each)));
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

function isSelectorWithin(field: string, after: Json, before: Json): boolean {
  const newRequirements = requirementsOf(objectAt(after, field));
  return requirementsOf(objectAt(before, field)).every((required) =>
    newRequirements.some((each) => implies(each, required)),
  );
}

function requirementsOf(selector: JsonObject | undefined): readonly Json[] {
  const labels = Object.entries(objectAt(selector, "matchLabels") ?? {});
  return [
    ...labels.map(([key, value]) => ({ key, operator: "In", values: [value] })),
    ...listAt(selector, "matchExpressions"),
  ];
}

/** Whether all labels that satisfy the selector requirement `a` also satisfy `b`. */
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
