import {
  isJsonObject,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/object/json.ts";
import { duplicate, type Fault, forbidden, invalid, missing, required } from "../../base/fault.ts";
import { labelName, portName, relativePath } from "../../base/name-syntax.ts";
import {
  choiceFaults,
  itemFaults,
  optionalFaults,
  PROTOCOLS,
  portNumberFaults,
  requiredFaults,
} from "../syntax/field-checks.ts";
import { environmentFaults } from "./environment-checks.ts";
import { lifecycleFaults, probesFaults } from "./handler-checks.ts";
import { resizeFaults, resourceFaults } from "./resource-checks.ts";
import { containerSecurityFaults } from "./security-context-checks.ts";

const PULL_POLICIES = ["Always", "IfNotPresent", "Never"];

const MESSAGE_POLICIES = ["File", "FallbackToLogsOnError"];

/** Fields that an init container may have only if it is a sidecar. */
const OF_LONG_RUNNING = ["lifecycle", "livenessProbe", "readinessProbe", "startupProbe"];

const SIDECARS_ONLY = "may not be set for init containers without restartPolicy=Always";

/** Pod-level values that container validation needs. */
interface Shared {
  readonly volumes: ReadonlySet<string>;
  readonly graceSeconds: number;
}

/** Validates the containers and init containers of a pod spec. */
export function containersFaults(
  spec: JsonObject,
  at: string,
  volumes: ReadonlySet<string>,
): readonly Fault[] {
  const graceSeconds = numberAt(spec, "terminationGracePeriodSeconds") ?? 0;
  const shared: Shared = { volumes, graceSeconds };
  const names = new Set<string>();
  const containers = listAt(spec, "containers").filter(isJsonObject);
  if (containers.length === 0) return [required(`${at}.containers`)];
  return [
    ...itemFaults(spec, `${at}.containers`, (container, path) => [
      ...commonFaults(container, path, shared),
      ...takenFaults(container, path, names),
      ...lifecycleFaults(container, path, graceSeconds),
      ...probesFaults(container, path),
    ]),
    ...hostPortConflicts(containers, `${at}.containers`),
    ...itemFaults(spec, `${at}.initContainers`, (container, path) => [
      ...commonFaults(container, path, shared),
      ...takenFaults(container, path, names),
      ...(textAt(container, "restartPolicy") === "Always"
        ? [...lifecycleFaults(container, path, graceSeconds), ...probesFaults(container, path)]
        : endingFaults(container, path)),
    ]),
    ...(listAt(spec, "ephemeralContainers").length > 0
      ? [forbidden(`${at}.ephemeralContainers`, "cannot be set on create")]
      : []),
  ];
}

function commonFaults(container: JsonObject, at: string, shared: Shared): readonly Fault[] {
  return [
    ...requiredFaults(container, `${at}.name`, labelName),
    ...imageFaults(container, at),
    ...choiceFaults(container, `${at}.terminationMessagePolicy`, MESSAGE_POLICIES),
    ...containerPortFaults(container, at),
    ...environmentFaults(container, at),
    ...mountFaults(container, at, shared.volumes),
    ...choiceFaults(container, `${at}.imagePullPolicy`, PULL_POLICIES),
    ...resourceFaults(objectAt(container, "resources") ?? {}, `${at}.resources`),
    ...resizeFaults(container, at),
    ...containerSecurityFaults(container, `${at}.securityContext`),
  ];
}

function takenFaults(container: JsonObject, at: string, names: Set<string>): readonly Fault[] {
  const name = textAt(container, "name") ?? "";
  if (name !== "" && names.has(name)) return [duplicate(`${at}.name`, name)];
  names.add(name);
  return [];
}

function imageFaults(container: JsonObject, at: string): readonly Fault[] {
  const image = textAt(container, "image") ?? "";
  if (image === "") return [required(`${at}.image`)];
  if (image.trim() === image) return [];
  return [invalid(`${at}.image`, image, "must not have leading or trailing whitespace")];
}

function endingFaults(container: JsonObject, at: string): readonly Fault[] {
  return OF_LONG_RUNNING.filter((field) => objectAt(container, field) !== undefined).map((field) =>
    forbidden(`${at}.${field}`, SIDECARS_ONLY),
  );
}

function containerPortFaults(container: JsonObject, at: string): readonly Fault[] {
  const names = new Set<string>();
  return itemFaults(container, `${at}.ports`, (port, path) => {
    const name = textAt(port, "name") ?? "";
    const isTaken = name !== "" && portName(name).length === 0 && names.has(name);
    names.add(name);
    return [
      ...optionalFaults(port, `${path}.name`, portName),
      ...(isTaken ? [duplicate(`${path}.name`, name)] : []),
      ...(numberAt(port, "containerPort") === 0 || port["containerPort"] === undefined
        ? [required(`${path}.containerPort`)]
        : portNumberFaults(`${path}.containerPort`, port["containerPort"])),
      ...hostPortFaults(port, path),
      ...(port["protocol"] === ""
        ? [required(`${path}.protocol`)]
        : choiceFaults(port, `${path}.protocol`, PROTOCOLS)),
    ];
  });
}

/** Reports host ports that a pod uses twice. */
function hostPortConflicts(containers: readonly JsonObject[], at: string): readonly Fault[] {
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

function hostPortFaults(port: JsonObject, at: string): readonly Fault[] {
  const host = port["hostPort"];
  return host === undefined || host === 0 ? [] : portNumberFaults(`${at}.hostPort`, host);
}

const PROPAGATIONS = ["Bidirectional", "HostToContainer", "None"];

/**
 * Validates volume mounts and devices.
 *
 * @param volumes The names of the pod's volumes.
 */
function mountFaults(
  container: JsonObject,
  at: string,
  volumes: ReadonlySet<string>,
): readonly Fault[] {
  const paths = new Set<string>();
  return [
    ...itemFaults(container, `${at}.volumeMounts`, (mount, path) => {
      const place = textAt(mount, "mountPath") ?? "";
      const isTaken = place !== "" && paths.has(place);
      paths.add(place);
      return [
        ...volumeNameFaults(mount, path, volumes),
        ...(place === "" ? [required(`${path}.mountPath`)] : []),
        ...(isTaken ? [invalid(`${path}.mountPath`, place, "must be unique")] : []),
        ...subPathFaults(mount, path, `${at}.volumeMounts`),
        ...choiceFaults(mount, `${at}.volumeMounts.mountPropagation`, PROPAGATIONS),
      ];
    }),
    ...itemFaults(container, `${at}.volumeDevices`, (device, path) => [
      ...volumeNameFaults(device, path, volumes),
      ...requiredFaults(device, `${path}.devicePath`),
    ]),
  ];
}

function volumeNameFaults(
  mount: JsonObject,
  at: string,
  volumes: ReadonlySet<string>,
): readonly Fault[] {
  const name = textAt(mount, "name") ?? "";
  return [
    ...(name === "" ? [required(`${at}.name`)] : []),
    ...(volumes.has(name) ? [] : [missing(`${at}.name`, name)]),
  ];
}

function subPathFaults(mount: JsonObject, at: string, list: string): readonly Fault[] {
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
