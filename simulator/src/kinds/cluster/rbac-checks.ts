import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, notSupported, required } from "../../base/field-error.ts";
import { dnsSubdomainErrors, pathSegmentErrors } from "../../base/name-syntax.ts";
import { itemErrors, optionalStringErrors, requiredStringErrors } from "../syntax/field-checks.ts";
import { selectorErrors } from "../syntax/selector.ts";

const RBAC_GROUP = "rbac.authorization.k8s.io";

const SUBJECT_KINDS = ["ServiceAccount", "User", "Group"];

/** @see https://kubernetes.io/docs/reference/access-authn-authz/rbac/ */
export function roleErrors(object: JsonObject): readonly FieldError[] {
  return itemErrors(object, "rules", (rule, path) =>
    ruleErrors(rule, path, { isNamespaced: true }),
  );
}

export function clusterRoleErrors(object: JsonObject): readonly FieldError[] {
  const aggregation = objectAt(object, "aggregationRule");
  return [
    ...itemErrors(object, "rules", (rule, path) => ruleErrors(rule, path, { isNamespaced: false })),
    ...(aggregation === undefined ? [] : aggregationErrors(aggregation)),
  ];
}

export function roleBindingErrors(object: JsonObject): readonly FieldError[] {
  return bindingErrors(object, ["Role", "ClusterRole"]);
}

export function clusterRoleBindingErrors(object: JsonObject): readonly FieldError[] {
  return bindingErrors(object, ["ClusterRole"]);
}

function ruleErrors(
  rule: JsonObject,
  fieldPath: string,
  { isNamespaced }: { readonly isNamespaced: boolean },
): readonly FieldError[] {
  const hasVerbs = listAt(rule, "verbs").length > 0;
  const nonResourceUrls = listAt(rule, "nonResourceURLs");
  const groups = listAt(rule, "apiGroups");
  const resources = listAt(rule, "resources");
  const names = listAt(rule, "resourceNames");
  const verbErrors = hasVerbs
    ? []
    : [required(`${fieldPath}.verbs`, "verbs must contain at least one value")];
  if (nonResourceUrls.length > 0) {
    const alsoHasResources = groups.length + resources.length + names.length > 0;
    return [
      ...verbErrors,
      ...(isNamespaced
        ? [
            invalid(
              `${fieldPath}.nonResourceURLs`,
              nonResourceUrls,
              "namespaced rules cannot apply to non-resource URLs",
            ),
          ]
        : []),
      ...(alsoHasResources
        ? [
            invalid(
              `${fieldPath}.nonResourceURLs`,
              nonResourceUrls,
              "rules cannot apply to both regular resources and non-resource URLs",
            ),
          ]
        : []),
    ];
  }
  return [
    ...verbErrors,
    ...(groups.length === 0
      ? [required(`${fieldPath}.apiGroups`, "resource rules must supply at least one api group")]
      : []),
    ...(resources.length === 0
      ? [required(`${fieldPath}.resources`, "resource rules must supply at least one resource")]
      : []),
  ];
}

function aggregationErrors(aggregation: JsonObject): readonly FieldError[] {
  const fieldPath = "aggregationRule.clusterRoleSelectors";
  if (listAt(aggregation, "clusterRoleSelectors").length === 0) {
    const detail = "at least one clusterRoleSelector required if aggregationRule is non-nil";
    return [required(fieldPath, detail)];
  }
  return itemErrors(aggregation, fieldPath, (selector, path) => {
    const errors = selectorErrors(selector, path);
    const detail = "invalid label selector.";
    return errors.length === 0
      ? []
      : [...errors, { kind: "invalid" as const, field: path, detail }];
  });
}

function bindingErrors(object: JsonObject, roleKinds: readonly string[]): readonly FieldError[] {
  const reference = objectAt(object, "roleRef") ?? {};
  const group = textAt(reference, "apiGroup") ?? "";
  const kind = textAt(reference, "kind") ?? "";
  return [
    ...(group === RBAC_GROUP ? [] : [notSupported("roleRef.apiGroup", group, [RBAC_GROUP])]),
    ...(roleKinds.includes(kind) ? [] : [notSupported("roleRef.kind", kind, roleKinds)]),
    ...requiredStringErrors(reference, "roleRef.name", pathSegmentErrors),
    ...itemErrors(object, "subjects", (subject, path) =>
      subjectErrors(subject, path, { isNamespaced: roleKinds.includes("Role") }),
    ),
  ];
}

function subjectErrors(
  subject: JsonObject,
  fieldPath: string,
  { isNamespaced }: { readonly isNamespaced: boolean },
): readonly FieldError[] {
  const name = textAt(subject, "name") ?? "";
  const kind = textAt(subject, "kind") ?? "";
  return [
    ...(name === "" ? [required(`${fieldPath}.name`)] : []),
    ...(kind === "ServiceAccount"
      ? accountErrors(subject, fieldPath, isNamespaced)
      : userOrGroupErrors(subject, fieldPath, kind)),
  ];
}

function accountErrors(
  subject: JsonObject,
  fieldPath: string,
  isNamespaced: boolean,
): readonly FieldError[] {
  const group = textAt(subject, "apiGroup") ?? "";
  const hasNamespace = (textAt(subject, "namespace") ?? "") !== "";
  return [
    ...optionalStringErrors(subject, `${fieldPath}.name`, dnsSubdomainErrors),
    ...(group === "" ? [] : [notSupported(`${fieldPath}.apiGroup`, group, [""])]),
    ...(isNamespaced || hasNamespace ? [] : [required(`${fieldPath}.namespace`)]),
  ];
}

function userOrGroupErrors(
  subject: JsonObject,
  fieldPath: string,
  kind: string,
): readonly FieldError[] {
  if (!SUBJECT_KINDS.includes(kind)) {
    return [notSupported(`${fieldPath}.kind`, kind, SUBJECT_KINDS)];
  }
  const group = textAt(subject, "apiGroup") ?? "";
  return group === RBAC_GROUP ? [] : [notSupported(`${fieldPath}.apiGroup`, group, [RBAC_GROUP])];
}
