import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, required } from "../../base/field-error.ts";
import { enumErrors, itemErrors } from "../syntax/field-checks.ts";

const ID_MAX = 2_147_483_647;

const SYSCTL = /^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$/;

const SYSCTL_TEXT =
  "must have at most 253 characters and match regex ^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$";

const SECCOMP_TYPES = ["Localhost", "RuntimeDefault", "Unconfined"];

/** Validates a pod's security context, including process namespace sharing. */
export function podSecurityErrors(spec: JsonObject, at: string): readonly FieldError[] {
  const context = objectAt(spec, "securityContext") ?? {};
  return [
    ...idErrors(`${at}.fsGroup`, context["fsGroup"]),
    ...idErrors(`${at}.runAsUser`, context["runAsUser"]),
    ...idErrors(`${at}.runAsGroup`, context["runAsGroup"]),
    ...listAt(context, "supplementalGroups").flatMap((each, index) =>
      idErrors(`${at}.supplementalGroups[${index}]`, each),
    ),
    ...sharingErrors(spec, at),
    ...itemErrors(context, `${at}.sysctls`, (sysctl, path) => {
      const name = textAt(sysctl, "name") ?? "";
      if (name === "") return [required(`${path}.name`)];
      return SYSCTL.test(name) ? [] : [invalid(`${path}.name`, name, SYSCTL_TEXT)];
    }),
    ...enumErrors(context, `${at}.fsGroupChangePolicy`, ["Always", "OnRootMismatch"]),
    ...seccompErrors(context, `${at}.seccompProfile`),
  ];
}

/** Validates a container's security context. Privileged containers are allowed. */
export function containerSecurityErrors(container: JsonObject, at: string): readonly FieldError[] {
  const context = objectAt(container, "securityContext");
  if (context === undefined) return [];
  const isContrary =
    context["privileged"] === true && context["allowPrivilegeEscalation"] === false;
  return [
    ...idErrors(`${at}.runAsUser`, context["runAsUser"]),
    ...idErrors(`${at}.runAsGroup`, context["runAsGroup"]),
    ...enumErrors(context, `${at}.procMount`, ["Default", "Unmasked"]),
    ...seccompErrors(context, `${at}.seccompProfile`),
    ...(isContrary
      ? [
          invalid(
            at,
            context,
            "cannot set `allowPrivilegeEscalation` to false and `privileged` to true",
          ),
        ]
      : []),
  ];
}

function idErrors(field: string, value: JsonObject[string] | undefined): readonly FieldError[] {
  if (typeof value !== "number" || (value >= 0 && value <= ID_MAX)) return [];
  return [invalid(field, value, `must be between 0 and ${ID_MAX}, inclusive`)];
}

function sharingErrors(spec: JsonObject, at: string): readonly FieldError[] {
  if (spec["shareProcessNamespace"] !== true || spec["hostPID"] !== true) return [];
  const text = "ShareProcessNamespace and HostPID cannot both be enabled";
  return [invalid(`${at}.shareProcessNamespace`, true, text)];
}

function seccompErrors(context: JsonObject, at: string): readonly FieldError[] {
  const profile = objectAt(context, "seccompProfile");
  if (profile === undefined) return [];
  const type = textAt(profile, "type") ?? "";
  const isMissing = type === "Localhost" && (textAt(profile, "localhostProfile") ?? "") === "";
  return [
    ...enumErrors({ type }, `${at}.type`, SECCOMP_TYPES),
    ...(isMissing
      ? [required(`${at}.localhostProfile`, "must be set when seccomp type is Localhost")]
      : []),
  ];
}
