import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, notSupported, required } from "../../base/field-error.ts";
import { pathSegment, subdomainName } from "../../base/name-syntax.ts";
import { itemErrors, optionalErrors, requiredErrors } from "../syntax/field-checks.ts";
import { selectorErrors } from "../syntax/selector.ts";

const GROUP = "rbac.authorization.k8s.io";

const SUBJECTS = ["ServiceAccount", "User", "Group"];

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
  at: string,
  { isNamespaced }: { readonly isNamespaced: boolean },
): readonly FieldError[] {
  const hasVerbs = listAt(rule, "verbs").length > 0;
  const paths = listAt(rule, "nonResourceURLs");
  const groups = listAt(rule, "apiGroups");
  const resources = listAt(rule, "resources");
  const names = listAt(rule, "resourceNames");
  const verbs = hasVerbs ? [] : [required(`${at}.verbs`, "verbs must contain at least one value")];
  if (paths.length > 0) {
    const isMixed = groups.length + resources.length + names.length > 0;
    return [
      ...verbs,
      ...(isNamespaced
        ? [
            invalid(
              `${at}.nonResourceURLs`,
              paths,
              "namespaced rules cannot apply to non-resource URLs",
            ),
          ]
        : []),
      ...(isMixed
        ? [
            invalid(
              `${at}.nonResourceURLs`,
              paths,
              "rules cannot apply to both regular resources and non-resource URLs",
            ),
          ]
        : []),
    ];
  }
  return [
    ...verbs,
    ...(groups.length === 0
      ? [required(`${at}.apiGroups`, "resource rules must supply at least one api group")]
      : []),
    ...(resources.length === 0
      ? [required(`${at}.resources`, "resource rules must supply at least one resource")]
      : []),
  ];
}

function aggregationErrors(aggregation: JsonObject): readonly FieldError[] {
  const at = "aggregationRule.clusterRoleSelectors";
  if (listAt(aggregation, "clusterRoleSelectors").length === 0) {
    const text = "at least one clusterRoleSelector required if aggregationRule is non-nil";
    return [required(at, text)];
  }
  return itemErrors(aggregation, at, (selector, path) => {
    const errors = selectorErrors(selector, path);
    const text = "invalid label selector.";
    return errors.length === 0
      ? []
      : [...errors, { kind: "invalid" as const, field: path, detail: text }];
  });
}

function bindingErrors(object: JsonObject, kinds: readonly string[]): readonly FieldError[] {
  const reference = objectAt(object, "roleRef") ?? {};
  const group = textAt(reference, "apiGroup") ?? "";
  const kind = textAt(reference, "kind") ?? "";
  return [
    ...(group === GROUP ? [] : [notSupported("roleRef.apiGroup", group, [GROUP])]),
    ...(kinds.includes(kind) ? [] : [notSupported("roleRef.kind", kind, kinds)]),
    ...requiredErrors(reference, "roleRef.name", pathSegment),
    ...itemErrors(object, "subjects", (subject, path) =>
      subjectErrors(subject, path, { isNamespaced: kinds.includes("Role") }),
    ),
  ];
}

function subjectErrors(
  subject: JsonObject,
  at: string,
  { isNamespaced }: { readonly isNamespaced: boolean },
): readonly FieldError[] {
  const name = textAt(subject, "name") ?? "";
  const kind = textAt(subject, "kind") ?? "";
  return [
    ...(name === "" ? [required(`${at}.name`)] : []),
    ...(kind === "ServiceAccount"
      ? accountErrors(subject, at, isNamespaced)
      : userOrGroupErrors(subject, at, kind)),
  ];
}

function accountErrors(
  subject: JsonObject,
  at: string,
  isNamespaced: boolean,
): readonly FieldError[] {
  const group = textAt(subject, "apiGroup") ?? "";
  const hasNamespace = (textAt(subject, "namespace") ?? "") !== "";
  return [
    ...optionalErrors(subject, `${at}.name`, subdomainName),
    ...(group === "" ? [] : [notSupported(`${at}.apiGroup`, group, [""])]),
    ...(isNamespaced || hasNamespace ? [] : [required(`${at}.namespace`)]),
  ];
}

function userOrGroupErrors(subject: JsonObject, at: string, kind: string): readonly FieldError[] {
  if (!SUBJECTS.includes(kind)) return [notSupported(`${at}.kind`, kind, SUBJECTS)];
  const group = textAt(subject, "apiGroup") ?? "";
  return group === GROUP ? [] : [notSupported(`${at}.apiGroup`, group, [GROUP])];
}
