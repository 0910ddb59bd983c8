import {
  isJsonObject,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { quantityNanos } from "../model/quantity.ts";

/** Deprecated node labels and their warnings. */
const DEPRECATED_NODE_LABELS: ReadonlyMap<string, string> = new Map([
  ["beta.kubernetes.io/arch", 'deprecated since v1.14; use "kubernetes.io/arch" instead'],
  ["beta.kubernetes.io/os", 'deprecated since v1.14; use "kubernetes.io/os" instead'],
  [
    "failure-domain.beta.kubernetes.io/region",
    'deprecated since v1.17; use "topology.kubernetes.io/region" instead',
  ],
  [
    "failure-domain.beta.kubernetes.io/zone",
    'deprecated since v1.17; use "topology.kubernetes.io/zone" instead',
  ],
  [
    "beta.kubernetes.io/instance-type",
    'deprecated since v1.17; use "node.kubernetes.io/instance-type" instead',
  ],
]);

const NULL_SELECTOR_WARNING = "a null labelSelector results in matching no pod";
const REQUIRED_FIELD = "requiredDuringSchedulingIgnoredDuringExecution";
const PREFERRED_FIELD = "preferredDuringSchedulingIgnoredDuringExecution";

/**
 * The warnings for a pod spec.
 * @param fieldPath Such as `spec.template.spec`.
 */
export function podWarnings(spec: JsonObject, fieldPath: string): readonly string[] {
  return [
    ...nodeSelectorWarnings(spec, fieldPath),
    ...nodeAffinityWarnings(objectAt(spec, "affinity", "nodeAffinity"), fieldPath),
    ...spreadWarnings(spec, fieldPath),
    ...volumeWarnings(spec, fieldPath),
    ...hostAliasWarnings(spec, fieldPath),
    ...objectsAt(spec, "imagePullSecrets").flatMap((secret, index) =>
      (textAt(secret, "name") ?? "") === ""
        ? [`${fieldPath}.imagePullSecrets[${index}].name: invalid empty name ""`]
        : [],
    ),
    ...containerWarnings(spec, fieldPath),
    ...((numberAt(spec, "terminationGracePeriodSeconds") ?? 0) < 0
      ? [
          `${fieldPath}.terminationGracePeriodSeconds: must be >= 0; negative values are invalid and will be treated as 1`,
        ]
      : []),
    ...podAffinityWarnings(spec, fieldPath),
  ];
}

function objectsAt(value: JsonObject | undefined, field: string): readonly JsonObject[] {
  return listAt(value, field).filter(isJsonObject);
}

function nodeSelectorWarnings(spec: JsonObject, fieldPath: string): readonly string[] {
  return Object.keys(objectAt(spec, "nodeSelector") ?? {}).flatMap((key) => {
    const deprecation = DEPRECATED_NODE_LABELS.get(key);
    return deprecation === undefined ? [] : [`${fieldPath}.nodeSelector[${key}]: ${deprecation}`];
  });
}

function nodeAffinityWarnings(
  affinity: JsonObject | undefined,
  fieldPath: string,
): readonly string[] {
  const path = `${fieldPath}.affinity.nodeAffinity`;
  const required = objectsAt(objectAt(affinity, REQUIRED_FIELD), "nodeSelectorTerms").flatMap(
    (term, index) => termWarnings(term, `${path}.${REQUIRED_FIELD}.nodeSelectorTerms[${index}]`),
  );
  const preferred = objectsAt(affinity, PREFERRED_FIELD).flatMap((each, index) =>
    termWarnings(
      objectAt(each, "preference") ?? {},
      `${path}.${PREFERRED_FIELD}[${index}].preference`,
    ),
  );
  return [...required, ...preferred];
}

function termWarnings(term: JsonObject, fieldPath: string): readonly string[] {
  return objectsAt(term, "matchExpressions").flatMap((each, index) => {
    const key = textAt(each, "key") ?? "";
    const deprecation = DEPRECATED_NODE_LABELS.get(key);
    return deprecation === undefined
      ? []
      : [`${fieldPath}.matchExpressions[${index}].key: ${key} is ${deprecation}`];
  });
}

function spreadWarnings(spec: JsonObject, fieldPath: string): readonly string[] {
  return objectsAt(spec, "topologySpreadConstraints").flatMap((each, index) => {
    const path = `${fieldPath}.topologySpreadConstraints[${index}]`;
    const key = textAt(each, "topologyKey") ?? "";
    const deprecation = DEPRECATED_NODE_LABELS.get(key);
    return [
      ...(deprecation === undefined ? [] : [`${path}.topologyKey: ${key} is ${deprecation}`]),
      ...nullSelectorWarnings(each, path),
    ];
  });
}

function nullSelectorWarnings(term: JsonObject, fieldPath: string): readonly string[] {
  return objectAt(term, "labelSelector") === undefined
    ? [`${fieldPath}.labelSelector: ${NULL_SELECTOR_WARNING}`]
    : [];
}

function volumeWarnings(spec: JsonObject, fieldPath: string): readonly string[] {
  return objectsAt(spec, "volumes").flatMap((volume, index) =>
    objectAt(volume, "gitRepo") === undefined
      ? []
      : [
          `${fieldPath}.volumes[${index}].gitRepo: deprecated in v1.11, and disabled by default in v1.33+`,
        ],
  );
}

function hostAliasWarnings(spec: JsonObject, fieldPath: string): readonly string[] {
  const seenIps = new Set<string>();
  return objectsAt(spec, "hostAliases").flatMap((alias, index) => {
    const ip = textAt(alias, "ip") ?? "";
    const isDuplicate = seenIps.has(ip);
    seenIps.add(ip);
    return isDuplicate
      ? [`${fieldPath}.hostAliases[${index}].ip: duplicate ip ${JSON.stringify(ip)}`]
      : [];
  });
}

function podAffinityWarnings(spec: JsonObject, fieldPath: string): readonly string[] {
  return ["podAffinity", "podAntiAffinity"].flatMap((field) => {
    const affinity = objectAt(spec, "affinity", field);
    const path = `${fieldPath}.affinity.${field}`;
    return [
      ...objectsAt(affinity, REQUIRED_FIELD).flatMap((term, index) =>
        nullSelectorWarnings(term, `${path}.${REQUIRED_FIELD}[${index}]`),
      ),
      ...objectsAt(affinity, PREFERRED_FIELD).flatMap((each, index) =>
        nullSelectorWarnings(
          objectAt(each, "podAffinityTerm") ?? {},
          `${path}.${PREFERRED_FIELD}[${index}].podAffinityTerm`,
        ),
      ),
    ];
  });
}

/** `quantityNanos` returns billionths, so this many make one byte. */
const NANOS_PER_BYTE = 1_000_000_000n;
/** Resources that are counted in bytes. */
const BYTE_RESOURCES = ["memory", "ephemeral-storage"];

function containerWarnings(spec: JsonObject, fieldPath: string): readonly string[] {
  const fieldPathsByPort = new Map<string, readonly string[]>();
  return ["initContainers", "containers"].flatMap((listName) =>
    objectsAt(spec, listName).flatMap((container, index) => {
      const path = `${fieldPath}.${listName}[${index}]`;
      return [
        ...fractionalByteWarnings(container, `${path}.resources`),
        ...environmentWarnings(container, path),
        ...portWarnings(container, path, fieldPathsByPort),
      ];
    }),
  );
}

function fractionalByteWarnings(container: JsonObject, fieldPath: string): readonly string[] {
  return ["limits", "requests"].flatMap((listName) =>
    BYTE_RESOURCES.flatMap((name) => {
      const amount = textAt(container, "resources", listName, name);
      if (amount === undefined || quantityNanos(amount) % NANOS_PER_BYTE === 0n) return [];
      const quoted = JSON.stringify(amount);
      return [
        `${fieldPath}.${listName}[${name}]: fractional byte value ${quoted} is invalid, must be an integer`,
      ];
    }),
  );
}

function environmentWarnings(container: JsonObject, fieldPath: string): readonly string[] {
  const seenNames = new Set<string>();
  return listAt(container, "env").flatMap((variable, index) => {
    const name = textAt(variable, "name") ?? "";
    const isDuplicate = seenNames.has(name);
    seenNames.add(name);
    return isDuplicate
      ? [
          `${fieldPath}.env[${index}]: hides previous definition of ${JSON.stringify(name)}, which may be dropped when using apply`,
        ]
      : [];
  });
}

/** @param fieldPathsByPort Where the pod has defined each port so far. Updated in place. */
function portWarnings(
  container: JsonObject,
  fieldPath: string,
  fieldPathsByPort: Map<string, readonly string[]>,
): readonly string[] {
  return listAt(container, "ports").flatMap((port, index) => {
    const number = numberAt(objectAt(port), "containerPort") ?? 0;
    const key = `${number}/${textAt(port, "protocol") ?? "TCP"}`;
    const path = `${fieldPath}.ports[${index}]`;
    const earlierPaths = fieldPathsByPort.get(key) ?? [];
    fieldPathsByPort.set(key, [...earlierPaths, path]);
    return earlierPaths.map((earlier) => `${path}: duplicate port definition with ${earlier}`);
  });
}
