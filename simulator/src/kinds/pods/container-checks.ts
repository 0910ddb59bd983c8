import {
  isJsonObject,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  duplicate,
  type FieldError,
  forbidden,
  invalid,
  missing,
  required,
} from "../../base/field-error.ts";
import { labelName, portName, relativePath } from "../../base/name-syntax.ts";
import {
  enumErrors,
  itemErrors,
  optionalErrors,
  PROTOCOLS,
  portNumberErrors,
  requiredErrors,
} from "../syntax/field-checks.ts";
import { environmentErrors } from "./environment-checks.ts";
import { lifecycleErrors, probesErrors } from "./handler-checks.ts";
import { resizeErrors, resourceErrors } from "./resource-checks.ts";
import { containerSecurityErrors } from "./security-context-checks.ts";

const PULL_POLICIES = ["Always", "IfNotPresent", "Never"];

const MESSAGE_POLICIES = ["File", "FallbackToLogsOnError"];

/** Fields that an init container may have only if it is a sidecar. */
const LONG_RUNNING_FIELDS = ["lifecycle", "livenessProbe", "readinessProbe", "startupProbe"];

const SIDECARS_ONLY = "may not be set for init containers without restartPolicy=Always";

/** Pod-level values that container validation needs. */
interface Shared {
  readonly volumes: ReadonlySet<string>;
  readonly graceSeconds: number;
}

/** Validates the containers and init containers of a pod spec. */
export function containersErrors(
  spec: JsonObject,
  at: string,
  volumes: ReadonlySet<string>,
): readonly FieldError[] {
  const graceSeconds = numberAt(spec, "terminationGracePeriodSeconds") ?? 0;
  const shared: Shared = { volumes, graceSeconds };
  const names = new Set<string>();
  const containers = listAt(spec, "containers").filter(isJsonObject);
  if (containers.length === 0) return [required(`${at}.containers`)];
  return [
    ...itemErrors(spec, `${at}.containers`, (container, path) => [
      ...commonErrors(container, path, shared),
      ...duplicateErrors(container, path, names),
      ...lifecycleErrors(container, path, graceSeconds),
      ...probesErrors(container, path),
    ]),
    ...hostPortConflicts(containers, `${at}.containers`),
    ...itemErrors(spec, `${at}.initContainers`, (container, path) => [
      ...commonErrors(container, path, shared),
      ...duplicateErrors(container, path, names),
      ...(textAt(container, "restartPolicy") === "Always"
        ? [...lifecycleErrors(container, path, graceSeconds), ...probesErrors(container, path)]
        : runToCompletionErrors(container, path)),
    ]),
    ...(listAt(spec, "ephemeralContainers").length > 0
      ? [forbidden(`${at}.ephemeralContainers`, "cannot be set on create")]
      : []),
  ];
}

function commonErrors(container: JsonObject, at: string, shared: Shared): readonly FieldError[] {
  return [
    ...requiredErrors(container, `${at}.name`, labelName),
    ...imageErrors(container, at),
    ...enumErrors(container, `${at}.terminationMessagePolicy`, MESSAGE_POLICIES),
    ...containerPortErrors(container, at),
    ...environmentErrors(container, at),
    ...mountErrors(container, at, shared.volumes),
    ...enumErrors(container, `${at}.imagePullPolicy`, PULL_POLICIES),
    ...resourceErrors(objectAt(container, "resources") ?? {}, `${at}.resources`),
    ...resizeErrors(container, at),
    ...containerSecurityErrors(container, `${at}.securityContext`),
  ];
}

function duplicateErrors(
  container: JsonObject,
  at: string,
  names: Set<string>,
): readonly FieldError[] {
  const name = textAt(container, "name") ?? "";
  if (name !== "" && names.has(name)) return [duplicate(`${at}.name`, name)];
  names.add(name);
  return [];
}

function imageErrors(container: JsonObject, at: string): readonly FieldError[] {
  const image = textAt(container, "image") ?? "";
  if (image === "") return [required(`${at}.image`)];
  if (image.trim() === image) return [];
  return [invalid(`${at}.image`, image, "must not have leading or trailing whitespace")];
}

function runToCompletionErrors(container: JsonObject, at: string): readonly FieldError[] {
  return LONG_RUNNING_FIELDS.filter((field) => objectAt(container, field) !== undefined).map(
    (field) => forbidden(`${at}.${field}`, SIDECARS_ONLY),
  );
}

function containerPortErrors(container: JsonObject, at: string): readonly FieldError[] {
  const names = new Set<string>();
  return itemErrors(container, `${at}.ports`, (port, path) => {
    const name = textAt(port, "name") ?? "";
    const isDuplicate = name !== "" && portName(name).length === 0 && names.has(name);
    names.add(name);
    return [
      ...optionalErrors(port, `${path}.name`, portName),
      ...(isDuplicate ? [duplicate(`${path}.name`, name)] : []),
      ...(numberAt(port, "containerPort") === 0 || port["containerPort"] === undefined
        ? [required(`${path}.containerPort`)]
        : portNumberErrors(`${path}.containerPort`, port["containerPort"])),
      ...hostPortErrors(port, path),
      ...(port["protocol"] === ""
        ? [required(`${path}.protocol`)]
        : enumErrors(port, `${path}.protocol`, PROTOCOLS)),
    ];
  });
}

/** Reports host ports that a pod uses twice. */
function hostPortConflicts(containers: readonly JsonObject[], at: string): readonly FieldError[] {
  const taken = new Set<string>();
  return containers.flatMap((container, index) =>
    listAt(container, "ports").flatMap((port, place) => {
      const number = numberAt(port, "hostPort") ?? 0;
      if (!isJsonObject(port) || number === 0) return [];
      const key = `${textAt(port, "protocol") ?? ""}/${textAt(port, "hostIP") ?? ""}/${number}`;
      if (taken.has(key)) return [duplicate(`${at}[${index}].ports[${place}].hostPort`, key)];
      taken.add(key);
      return [];
    }),
  );
}

function hostPortErrors(port: JsonObject, at: string): readonly FieldError[] {
  const host = port["hostPort"];
  return host === undefined || host === 0 ? [] : portNumberErrors(`${at}.hostPort`, host);
}

const PROPAGATIONS = ["Bidirectional", "HostToContainer", "None"];

/**
 * Validates volume mounts and devices.
 *
 * @param volumes The names of the pod's volumes.
 */
function mountErrors(
  container: JsonObject,
  at: string,
  volumes: ReadonlySet<string>,
): readonly FieldError[] {
  const paths = new Set<string>();
  return [
    ...itemErrors(container, `${at}.volumeMounts`, (mount, path) => {
      const place = textAt(mount, "mountPath") ?? "";
      const isDuplicate = place !== "" && paths.has(place);
      paths.add(place);
      return [
        ...volumeNameErrors(mount, path, volumes),
        ...(place === "" ? [required(`${path}.mountPath`)] : []),
        ...(isDuplicate ? [invalid(`${path}.mountPath`, place, "must be unique")] : []),
        ...subPathErrors(mount, path, `${at}.volumeMounts`),
        ...enumErrors(mount, `${at}.volumeMounts.mountPropagation`, PROPAGATIONS),
      ];
    }),
    ...itemErrors(container, `${at}.volumeDevices`, (device, path) => [
      ...volumeNameErrors(device, path, volumes),
      ...requiredErrors(device, `${path}.devicePath`),
    ]),
  ];
}

function volumeNameErrors(
  mount: JsonObject,
  at: string,
  volumes: ReadonlySet<string>,
): readonly FieldError[] {
  const name = textAt(mount, "name") ?? "";
  return [
    ...(name === "" ? [required(`${at}.name`)] : []),
    ...(volumes.has(name) ? [] : [missing(`${at}.name`, name)]),
  ];
}

function subPathErrors(mount: JsonObject, at: string, list: string): readonly FieldError[] {
  const path = textAt(mount, "subPath") ?? "";
  const expression = textAt(mount, "subPathExpr") ?? "";
  const text = "subPathExpr and subPath are mutually exclusive";
  return [
    ...relativePath(path).map((each) => invalid(`${list}.subPath`, path, each)),
    ...(path !== "" && expression !== "" ? [invalid(`${at}.subPathExpr`, expression, text)] : []),
    ...(path === "" || expression === ""
      ? relativePath(expression).map((each) => invalid(`${list}.subPathExpr`, expression, each))
      : []),
  ];
}
