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
  required,
  valueNotFound,
} from "../../base/field-error.ts";
import { dnsLabelErrors, portNameErrors, relativePathErrors } from "../../base/name-syntax.ts";
import {
  enumErrors,
  itemErrors,
  optionalStringErrors,
  PROTOCOLS,
  portNumberErrors,
  requiredStringErrors,
} from "../syntax/field-checks.ts";
import { environmentErrors } from "./environment-checks.ts";
import { lifecycleErrors, probesErrors } from "./handler-checks.ts";
import { resizeErrors, resourceErrors } from "./resource-checks.ts";
import { containerSecurityErrors } from "./security-context-checks.ts";

const PULL_POLICIES = ["Always", "IfNotPresent", "Never"];

const TERMINATION_MESSAGE_POLICIES = ["File", "FallbackToLogsOnError"];

/**
 * Fields that an init container may have only if it is a sidecar, which means that it has
 * `restartPolicy: Always`.
 */
const SIDECAR_ONLY_FIELDS = ["lifecycle", "livenessProbe", "readinessProbe", "startupProbe"];

const SIDECARS_ONLY_MESSAGE = "may not be set for init containers without restartPolicy=Always";

/** Pod-level values that container validation needs. */
interface PodContext {
  readonly volumeNames: ReadonlySet<string>;
  readonly graceSeconds: number;
}

/** Validates the containers and init containers of a pod spec. */
export function containersErrors(
  spec: JsonObject,
  fieldPath: string,
  volumeNames: ReadonlySet<string>,
): readonly FieldError[] {
  const graceSeconds = numberAt(spec, "terminationGracePeriodSeconds") ?? 0;
  const podContext: PodContext = { volumeNames, graceSeconds };
  const seenNames = new Set<string>();
  const containers = listAt(spec, "containers").filter(isJsonObject);
  if (containers.length === 0) return [required(`${fieldPath}.containers`)];
  return [
    ...itemErrors(spec, `${fieldPath}.containers`, (container, path) => [
      ...commonErrors(container, path, podContext),
      ...duplicateNameErrors(container, path, seenNames),
      ...lifecycleErrors(container, path, graceSeconds),
      ...probesErrors(container, path),
    ]),
    ...hostPortConflicts(containers, `${fieldPath}.containers`),
    ...itemErrors(spec, `${fieldPath}.initContainers`, (container, path) => [
      ...commonErrors(container, path, podContext),
      ...duplicateNameErrors(container, path, seenNames),
      ...(textAt(container, "restartPolicy") === "Always"
        ? [...lifecycleErrors(container, path, graceSeconds), ...probesErrors(container, path)]
        : sidecarOnlyFieldErrors(container, path)),
    ]),
    ...(listAt(spec, "ephemeralContainers").length > 0
      ? [forbidden(`${fieldPath}.ephemeralContainers`, "cannot be set on create")]
      : []),
  ];
}

function commonErrors(
  container: JsonObject,
  fieldPath: string,
  podContext: PodContext,
): readonly FieldError[] {
  return [
    ...requiredStringErrors(container, `${fieldPath}.name`, dnsLabelErrors),
    ...imageErrors(container, fieldPath),
    ...enumErrors(container, `${fieldPath}.terminationMessagePolicy`, TERMINATION_MESSAGE_POLICIES),
    ...containerPortErrors(container, fieldPath),
    ...environmentErrors(container, fieldPath),
    ...mountErrors(container, fieldPath, podContext.volumeNames),
    ...enumErrors(container, `${fieldPath}.imagePullPolicy`, PULL_POLICIES),
    ...resourceErrors(objectAt(container, "resources") ?? {}, `${fieldPath}.resources`),
    ...resizeErrors(container, fieldPath),
    ...containerSecurityErrors(container, `${fieldPath}.securityContext`),
  ];
}

/** Reports a container whose name is in `seenNames`, and otherwise adds the name to that set. */
function duplicateNameErrors(
  container: JsonObject,
  fieldPath: string,
  seenNames: Set<string>,
): readonly FieldError[] {
  const name = textAt(container, "name") ?? "";
  if (name !== "" && seenNames.has(name)) return [duplicate(`${fieldPath}.name`, name)];
  seenNames.add(name);
  return [];
}

function imageErrors(container: JsonObject, fieldPath: string): readonly FieldError[] {
  const image = textAt(container, "image") ?? "";
  if (image === "") return [required(`${fieldPath}.image`)];
  if (image.trim() === image) return [];
  return [invalid(`${fieldPath}.image`, image, "must not have leading or trailing whitespace")];
}

function sidecarOnlyFieldErrors(container: JsonObject, fieldPath: string): readonly FieldError[] {
  return SIDECAR_ONLY_FIELDS.filter((field) => objectAt(container, field) !== undefined).map(
    (field) => forbidden(`${fieldPath}.${field}`, SIDECARS_ONLY_MESSAGE),
  );
}

function containerPortErrors(container: JsonObject, fieldPath: string): readonly FieldError[] {
  const seenNames = new Set<string>();
  return itemErrors(container, `${fieldPath}.ports`, (port, path) => {
    const name = textAt(port, "name") ?? "";
    const isDuplicate = name !== "" && portNameErrors(name).length === 0 && seenNames.has(name);
    seenNames.add(name);
    return [
      ...optionalStringErrors(port, `${path}.name`, portNameErrors),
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
function hostPortConflicts(
  containers: readonly JsonObject[],
  fieldPath: string,
): readonly FieldError[] {
  const usedHostPorts = new Set<string>();
  return containers.flatMap((container, index) =>
    listAt(container, "ports").flatMap((port, portIndex) => {
      const number = numberAt(port, "hostPort") ?? 0;
      if (!isJsonObject(port) || number === 0) return [];
      const key = `${textAt(port, "protocol") ?? ""}/${textAt(port, "hostIP") ?? ""}/${number}`;
      if (usedHostPorts.has(key)) {
        return [duplicate(`${fieldPath}[${index}].ports[${portIndex}].hostPort`, key)];
      }
      usedHostPorts.add(key);
      return [];
    }),
  );
}

function hostPortErrors(port: JsonObject, fieldPath: string): readonly FieldError[] {
  const hostPort = port["hostPort"];
  return hostPort === undefined || hostPort === 0
    ? []
    : portNumberErrors(`${fieldPath}.hostPort`, hostPort);
}

const MOUNT_PROPAGATIONS = ["Bidirectional", "HostToContainer", "None"];

/**
 * Validates volume mounts and devices.
 *
 * @param volumeNames The names of the pod's volumes.
 */
function mountErrors(
  container: JsonObject,
  fieldPath: string,
  volumeNames: ReadonlySet<string>,
): readonly FieldError[] {
  const usedPaths = new Set<string>();
  return [
    ...itemErrors(container, `${fieldPath}.volumeMounts`, (mount, path) => [
      ...volumeNameErrors(mount, path, volumeNames),
      ...mountPathErrors(mount, path, usedPaths),
      // As on the real server, most errors below have a field path without the mount's index.
      ...subPathErrors(mount, path, `${fieldPath}.volumeMounts`),
      ...enumErrors(mount, `${fieldPath}.volumeMounts.mountPropagation`, MOUNT_PROPAGATIONS),
    ]),
    ...itemErrors(container, `${fieldPath}.volumeDevices`, (device, path) => [
      ...volumeNameErrors(device, path, volumeNames),
      ...requiredStringErrors(device, `${path}.devicePath`),
    ]),
  ];
}

/**
 * Validates that a mount has a path that no earlier mount of the container uses.
 * @param usedPaths The container's earlier mount paths. This mount's path is added to the set.
 */
function mountPathErrors(
  mount: JsonObject,
  fieldPath: string,
  usedPaths: Set<string>,
): readonly FieldError[] {
  const mountPath = textAt(mount, "mountPath") ?? "";
  const field = `${fieldPath}.mountPath`;
  if (mountPath === "") return [required(field)];
  if (usedPaths.has(mountPath)) return [invalid(field, mountPath, "must be unique")];
  usedPaths.add(mountPath);
  return [];
}

function volumeNameErrors(
  mount: JsonObject,
  fieldPath: string,
  volumeNames: ReadonlySet<string>,
): readonly FieldError[] {
  const name = textAt(mount, "name") ?? "";
  return [
    ...(name === "" ? [required(`${fieldPath}.name`)] : []),
    ...(volumeNames.has(name) ? [] : [valueNotFound(`${fieldPath}.name`, name)]),
  ];
}

function subPathErrors(
  mount: JsonObject,
  fieldPath: string,
  listPath: string,
): readonly FieldError[] {
  const path = textAt(mount, "subPath") ?? "";
  const expression = textAt(mount, "subPathExpr") ?? "";
  const detail = "subPathExpr and subPath are mutually exclusive";
  return [
    ...relativePathErrors(path).map((each) => invalid(`${listPath}.subPath`, path, each)),
    ...(path !== "" && expression !== ""
      ? [invalid(`${fieldPath}.subPathExpr`, expression, detail)]
      : []),
    ...(path === "" || expression === ""
      ? relativePathErrors(expression).map((each) =>
          invalid(`${listPath}.subPathExpr`, expression, each),
        )
      : []),
  ];
}
