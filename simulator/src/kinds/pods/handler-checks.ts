import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, required } from "../../base/field-error.ts";
import { httpHeaderNameErrors } from "../../base/name-syntax.ts";
import {
  enumErrors,
  itemErrors,
  negativeErrors,
  type ObjectCheck,
  oneOfErrors,
  portErrors,
  portNumberErrors,
  requiredStringErrors,
} from "../syntax/field-checks.ts";

const NUMERIC_FIELDS = [
  "initialDelaySeconds",
  "timeoutSeconds",
  "periodSeconds",
  "successThreshold",
  "failureThreshold",
];

const SCHEMES = ["HTTP", "HTTPS"];

const PROBE_HANDLERS: readonly (readonly [string, ObjectCheck])[] = [
  ["exec", execErrors],
  ["httpGet", httpGetErrors],
  ["tcpSocket", tcpSocketErrors],
  ["grpc", grpcErrors],
];

const LIFECYCLE_HANDLERS: readonly (readonly [string, ObjectCheck])[] = [
  ["exec", execErrors],
  ["httpGet", httpGetErrors],
  ["tcpSocket", tcpSocketErrors],
];

/**
 * @see
 * https://kubernetes.io/docs/tasks/configure-pod-container/configure-liveness-readiness-startup-probes/
 */
export function probesErrors(container: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...probeErrors(container, `${fieldPath}.livenessProbe`, "livenessProbe"),
    ...gracePeriodErrors(container, `${fieldPath}.livenessProbe`, "livenessProbe"),
    ...successThresholdErrors(container, `${fieldPath}.livenessProbe`, "livenessProbe"),
    ...probeErrors(container, `${fieldPath}.readinessProbe`, "readinessProbe"),
    ...readinessGracePeriodErrors(container, `${fieldPath}.readinessProbe`),
    ...probeErrors(container, `${fieldPath}.startupProbe`, "startupProbe"),
    ...gracePeriodErrors(container, `${fieldPath}.startupProbe`, "startupProbe"),
    ...successThresholdErrors(container, `${fieldPath}.startupProbe`, "startupProbe"),
  ];
}

/**
 * Validates `postStart` and `preStop`.
 *
 * @param graceSeconds The pod's termination grace period.
 */
export function lifecycleErrors(
  container: JsonObject,
  fieldPath: string,
  graceSeconds: number,
): readonly FieldError[] {
  return ["postStart", "preStop"].flatMap((hook) => {
    const handler = objectAt(container, "lifecycle", hook);
    if (handler === undefined) return [];
    const path = `${fieldPath}.lifecycle.${hook}`;
    const sleep = objectAt(handler, "sleep");
    return [
      ...handlerErrors(handler, path, LIFECYCLE_HANDLERS),
      ...(sleep === undefined ? [] : sleepErrors(sleep, `${path}.sleep`, graceSeconds)),
    ];
  });
}

function probeErrors(
  container: JsonObject,
  fieldPath: string,
  field: string,
): readonly FieldError[] {
  const probe = objectAt(container, field);
  if (probe === undefined) return [];
  return [
    ...handlerErrors(probe, fieldPath, PROBE_HANDLERS),
    ...NUMERIC_FIELDS.flatMap((each) => negativeErrors(probe, `${fieldPath}.${each}`)),
  ];
}

function handlerErrors(
  parent: JsonObject,
  fieldPath: string,
  handlers: readonly (readonly [string, ObjectCheck])[],
): readonly FieldError[] {
  // `sleep` counts as a handler type, but has an empty check here because `lifecycleErrors` validates
  // its value.
  return oneOfErrors(parent, fieldPath, [...handlers, ["sleep", () => []]], "handler type");
}

function execErrors(handler: JsonObject, fieldPath: string): readonly FieldError[] {
  return listAt(handler, "command").length > 0 ? [] : [required(`${fieldPath}.command`)];
}

function httpGetErrors(handler: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...requiredStringErrors(handler, `${fieldPath}.path`),
    ...portErrors(`${fieldPath}.port`, handler["port"] ?? 0),
    ...enumErrors(handler, `${fieldPath}.scheme`, SCHEMES),
    ...itemErrors(handler, `${fieldPath}.httpHeaders`, (header) => {
      const name = textAt(header, "name") ?? "";
      return httpHeaderNameErrors(name).map((each) =>
        invalid(`${fieldPath}.httpHeaders`, name, each),
      );
    }),
  ];
}

function tcpSocketErrors(handler: JsonObject, fieldPath: string): readonly FieldError[] {
  return portErrors(`${fieldPath}.port`, handler["port"] ?? 0);
}

function grpcErrors(handler: JsonObject, fieldPath: string): readonly FieldError[] {
  return portNumberErrors(`${fieldPath}.port`, handler["port"] ?? 0);
}

function sleepErrors(
  sleep: JsonObject,
  fieldPath: string,
  graceSeconds: number,
): readonly FieldError[] {
  const seconds = numberAt(sleep, "seconds") ?? 0;
  if (seconds >= 0 && seconds <= graceSeconds) return [];
  const detail = `must be non-negative and less than terminationGracePeriodSeconds (${graceSeconds})`;
  return [invalid(fieldPath, seconds, detail)];
}

function gracePeriodErrors(
  container: JsonObject,
  fieldPath: string,
  field: string,
): readonly FieldError[] {
  const seconds = numberAt(container, field, "terminationGracePeriodSeconds");
  if (seconds === undefined || seconds > 0) return [];
  return [invalid(`${fieldPath}.terminationGracePeriodSeconds`, seconds, "must be greater than 0")];
}

function successThresholdErrors(
  container: JsonObject,
  fieldPath: string,
  field: string,
): readonly FieldError[] {
  const count = numberAt(container, field, "successThreshold");
  if (count === undefined || count === 1) return [];
  return [invalid(`${fieldPath}.successThreshold`, count, "must be 1")];
}

function readinessGracePeriodErrors(
  container: JsonObject,
  fieldPath: string,
): readonly FieldError[] {
  const seconds = numberAt(container, "readinessProbe", "terminationGracePeriodSeconds");
  if (seconds === undefined) return [];
  const detail = "must not be set for readinessProbes";
  return [invalid(`${fieldPath}.terminationGracePeriodSeconds`, seconds, detail)];
}
