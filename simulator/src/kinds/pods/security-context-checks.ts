import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, required } from "../../base/field-error.ts";
import { enumErrors, itemErrors } from "../syntax/field-checks.ts";

const USER_OR_GROUP_ID_MAX = 2_147_483_647;

const SYSCTL = /^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$/;

const SYSCTL_MESSAGE =
  "must have at most 253 characters and match regex ^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$";

const SECCOMP_TYPES = ["Localhost", "RuntimeDefault", "Unconfined"];

/** Validates a pod's security context, including process namespace sharing. */
export function podSecurityErrors(spec: JsonObject, fieldPath: string): readonly FieldError[] {
  const securityContext = objectAt(spec, "securityContext") ?? {};
  return [
    ...userOrGroupIdErrors(`${fieldPath}.fsGroup`, securityContext["fsGroup"]),
    ...userOrGroupIdErrors(`${fieldPath}.runAsUser`, securityContext["runAsUser"]),
    ...userOrGroupIdErrors(`${fieldPath}.runAsGroup`, securityContext["runAsGroup"]),
    ...listAt(securityContext, "supplementalGroups").flatMap((each, index) =>
      userOrGroupIdErrors(`${fieldPath}.supplementalGroups[${index}]`, each),
    ),
    ...processNamespaceErrors(spec, fieldPath),
    ...itemErrors(securityContext, `${fieldPath}.sysctls`, (sysctl, path) => {
      const name = textAt(sysctl, "name") ?? "";
      if (name === "") return [required(`${path}.name`)];
      return SYSCTL.test(name) ? [] : [invalid(`${path}.name`, name, SYSCTL_MESSAGE)];
    }),
    ...enumErrors(securityContext, `${fieldPath}.fsGroupChangePolicy`, [
      "Always",
      "OnRootMismatch",
    ]),
    ...seccompErrors(securityContext, `${fieldPath}.seccompProfile`),
  ];
}

/** Validates a container's security context. Privileged containers are allowed. */
export function containerSecurityErrors(
  container: JsonObject,
  fieldPath: string,
): readonly FieldError[] {
  const securityContext = objectAt(container, "securityContext");
  if (securityContext === undefined) return [];
  const isPrivilegedWithoutEscalation =
    securityContext["privileged"] === true && securityContext["allowPrivilegeEscalation"] === false;
  return [
    ...userOrGroupIdErrors(`${fieldPath}.runAsUser`, securityContext["runAsUser"]),
    ...userOrGroupIdErrors(`${fieldPath}.runAsGroup`, securityContext["runAsGroup"]),
    ...enumErrors(securityContext, `${fieldPath}.procMount`, ["Default", "Unmasked"]),
    ...seccompErrors(securityContext, `${fieldPath}.seccompProfile`),
    ...(isPrivilegedWithoutEscalation
      ? [
          invalid(
            fieldPath,
            securityContext,
            "cannot set `allowPrivilegeEscalation` to false and `privileged` to true",
          ),
        ]
      : []),
  ];
}

function userOrGroupIdErrors(
  field: string,
  value: JsonObject[string] | undefined,
): readonly FieldError[] {
  if (typeof value !== "number" || (value >= 0 && value <= USER_OR_GROUP_ID_MAX)) return [];
  return [invalid(field, value, `must be between 0 and ${USER_OR_GROUP_ID_MAX}, inclusive`)];
}

function processNamespaceErrors(spec: JsonObject, fieldPath: string): readonly FieldError[] {
  if (spec["shareProcessNamespace"] !== true || spec["hostPID"] !== true) return [];
  const detail = "ShareProcessNamespace and HostPID cannot both be enabled";
  return [invalid(`${fieldPath}.shareProcessNamespace`, true, detail)];
}

function seccompErrors(securityContext: JsonObject, fieldPath: string): readonly FieldError[] {
  const profile = objectAt(securityContext, "seccompProfile");
  if (profile === undefined) return [];
  const type = textAt(profile, "type") ?? "";
  const lacksLocalhostProfile =
    type === "Localhost" && (textAt(profile, "localhostProfile") ?? "") === "";
  return [
    ...enumErrors({ type }, `${fieldPath}.type`, SECCOMP_TYPES),
    ...(lacksLocalhostProfile
      ? [required(`${fieldPath}.localhostProfile`, "must be set when seccomp type is Localhost")]
      : []),
  ];
}
