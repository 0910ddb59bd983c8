import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, required } from "../../base/field-error.ts";
import { headerName } from "../../base/name-syntax.ts";
import {
  enumErrors,
  itemErrors,
  negativeErrors,
  type ObjectCheck,
  oneOfErrors,
  portErrors,
  portNumberErrors,
  requiredErrors,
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

const HOOK_HANDLERS: readonly (readonly [string, ObjectCheck])[] = [
  ["exec", execErrors],
  ["httpGet", httpGetErrors],
  ["tcpSocket", tcpSocketErrors],
];

/**
 * @see
 * https://kubernetes.io/docs/tasks/configure-pod-container/configure-liveness-readiness-startup-probes/
 */
export function probesErrors(container: JsonObject, at: string): readonly FieldError[] {
  return [
    ...probeErrors(container, `${at}.livenessProbe`, "livenessProbe"),
    ...graceErrors(container, `${at}.livenessProbe`, "livenessProbe"),
    ...successThresholdErrors(container, `${at}.livenessProbe`, "livenessProbe"),
    ...probeErrors(container, `${at}.readinessProbe`, "readinessProbe"),
    ...readinessErrors(container, `${at}.readinessProbe`),
    ...probeErrors(container, `${at}.startupProbe`, "startupProbe"),
    ...graceErrors(container, `${at}.startupProbe`, "startupProbe"),
    ...successThresholdErrors(container, `${at}.startupProbe`, "startupProbe"),
  ];
}

/**
 * Validates `postStart` and `preStop`.
 *
 * @param graceSeconds The pod's termination grace period.
 */
export function lifecycleErrors(
  container: JsonObject,
  at: string,
  graceSeconds: number,
): readonly FieldError[] {
  return ["postStart", "preStop"].flatMap((hook) => {
    const handler = objectAt(container, "lifecycle", hook);
    if (handler === undefined) return [];
    const path = `${at}.lifecycle.${hook}`;
    const sleep = objectAt(handler, "sleep");
    return [
      ...handlerErrors(handler, path, HOOK_HANDLERS),
      ...(sleep === undefined ? [] : sleepErrors(sleep, `${path}.sleep`, graceSeconds)),
    ];
  });
}

function probeErrors(container: JsonObject, at: string, field: string): readonly FieldError[] {
  const probe = objectAt(container, field);
  if (probe === undefined) return [];
  return [
    ...handlerErrors(probe, at, PROBE_HANDLERS),
    ...NUMERIC_FIELDS.flatMap((each) => negativeErrors(probe, `${at}.${each}`)),
  ];
}

function handlerErrors(
  owner: JsonObject,
  at: string,
  handlers: readonly (readonly [string, ObjectCheck])[],
): readonly FieldError[] {
  return oneOfErrors(owner, at, [...handlers, ["sleep", () => []]], "handler type");
}

function execErrors(handler: JsonObject, at: string): readonly FieldError[] {
  return listAt(handler, "command").length > 0 ? [] : [required(`${at}.command`)];
}

function httpGetErrors(handler: JsonObject, at: string): readonly FieldError[] {
  return [
    ...requiredErrors(handler, `${at}.path`),
    ...portErrors(`${at}.port`, handler["port"] ?? 0),
    ...enumErrors(handler, `${at}.scheme`, SCHEMES),
    ...itemErrors(handler, `${at}.httpHeaders`, (header) => {
      const name = textAt(header, "name") ?? "";
      return headerName(name).map((each) => invalid(`${at}.httpHeaders`, name, each));
    }),
  ];
}

function tcpSocketErrors(handler: JsonObject, at: string): readonly FieldError[] {
  return portErrors(`${at}.port`, handler["port"] ?? 0);
}

function grpcErrors(handler: JsonObject, at: string): readonly FieldError[] {
  return portNumberErrors(`${at}.port`, handler["port"] ?? 0);
}

function sleepErrors(sleep: JsonObject, at: string, graceSeconds: number): readonly FieldError[] {
  const seconds = numberAt(sleep, "seconds") ?? 0;
  if (seconds >= 0 && seconds <= graceSeconds) return [];
  const text = `must be non-negative and less than terminationGracePeriodSeconds (${graceSeconds})`;
  return [invalid(at, seconds, text)];
}

function graceErrors(container: JsonObject, at: string, field: string): readonly FieldError[] {
  const seconds = numberAt(container, field, "terminationGracePeriodSeconds");
  if (seconds === undefined || seconds > 0) return [];
  return [invalid(`${at}.terminationGracePeriodSeconds`, seconds, "must be greater than 0")];
}

function successThresholdErrors(
  container: JsonObject,
  at: string,
  field: string,
): readonly FieldError[] {
  const count = numberAt(container, field, "successThreshold");
  if (count === undefined || count === 1) return [];
  return [invalid(`${at}.successThreshold`, count, "must be 1")];
}

function readinessErrors(container: JsonObject, at: string): readonly FieldError[] {
  const seconds = numberAt(container, "readinessProbe", "terminationGracePeriodSeconds");
  if (seconds === undefined) return [];
  const text = "must not be set for readinessProbes";
  return [invalid(`${at}.terminationGracePeriodSeconds`, seconds, text)];
}
