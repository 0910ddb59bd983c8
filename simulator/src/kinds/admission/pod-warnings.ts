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
const OLD_LABELS: ReadonlyMap<string, string> = new Map([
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

const NO_SELECTOR = "a null labelSelector results in matching no pod";
const REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution";
const PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution";

/**
 * The warnings for a pod spec.
 * @param fieldPath Such as `spec.template.spec`.
 */
export function podWarnings(spec: JsonObject, at: string): readonly string[] {
  return [
    ...labelWarnings(spec, at),
    ...nodeAffinityWarnings(objectAt(spec, "affinity", "nodeAffinity"), at),
    ...spreadWarnings(spec, at),
    ...volumeWarnings(spec, at),
    ...hostWarnings(spec, at),
    ...itemsOf(spec, "imagePullSecrets").flatMap((secret, index) =>
      (textAt(secret, "name") ?? "") === ""
        ? [`${at}.imagePullSecrets[${index}].name: invalid empty name ""`]
        : [],
    ),
    ...containerWarnings(spec, at),
    ...((numberAt(spec, "terminationGracePeriodSeconds") ?? 0) < 0
      ? [
          `${at}.terminationGracePeriodSeconds: must be >= 0; negative values are invalid and will be treated as 1`,
        ]
      : []),
    ...podAffinityWarnings(spec, at),
  ];
}

function itemsOf(value: JsonObject | undefined, field: string): readonly JsonObject[] {
  return listAt(value, field).filter(isJsonObject);
}

function labelWarnings(spec: JsonObject, at: string): readonly string[] {
  return Object.keys(objectAt(spec, "nodeSelector") ?? {}).flatMap((key) => {
    const old = OLD_LABELS.get(key);
    return old === undefined ? [] : [`${at}.nodeSelector[${key}]: ${old}`];
  });
}

function nodeAffinityWarnings(affinity: JsonObject | undefined, at: string): readonly string[] {
  const path = `${at}.affinity.nodeAffinity`;
  const required = itemsOf(objectAt(affinity, REQUIRED), "nodeSelectorTerms").flatMap(
    (term, index) => termWarnings(term, `${path}.${REQUIRED}.nodeSelectorTerms[${index}]`),
  );
  const preferred = itemsOf(affinity, PREFERRED).flatMap((each, index) =>
    termWarnings(objectAt(each, "preference") ?? {}, `${path}.${PREFERRED}[${index}].preference`),
  );
  return [...required, ...preferred];
}

function termWarnings(term: JsonObject, at: string): readonly string[] {
  return itemsOf(term, "matchExpressions").flatMap((each, index) => {
    const key = textAt(each, "key") ?? "";
    const old = OLD_LABELS.get(key);
    return old === undefined ? [] : [`${at}.matchExpressions[${index}].key: ${key} is ${old}`];
  });
}

function spreadWarnings(spec: JsonObject, at: string): readonly string[] {
  return itemsOf(spec, "topologySpreadConstraints").flatMap((each, index) => {
    const path = `${at}.topologySpreadConstraints[${index}]`;
    const key = textAt(each, "topologyKey") ?? "";
    const old = OLD_LABELS.get(key);
    return [
      ...(old === undefined ? [] : [`${path}.topologyKey: ${key} is ${old}`]),
      ...selectorWarnings(each, path),
    ];
  });
}

function selectorWarnings(term: JsonObject, at: string): readonly string[] {
  return objectAt(term, "labelSelector") === undefined
    ? [`${at}.labelSelector: ${NO_SELECTOR}`]
    : [];
}

function volumeWarnings(spec: JsonObject, at: string): readonly string[] {
  return itemsOf(spec, "volumes").flatMap((volume, index) =>
    objectAt(volume, "gitRepo") === undefined
      ? []
      : [`${at}.volumes[${index}].gitRepo: deprecated in v1.11, and disabled by default in v1.33+`],
  );
}

function hostWarnings(spec: JsonObject, at: string): readonly string[] {
  const seen = new Set<string>();
  return itemsOf(spec, "hostAliases").flatMap((alias, index) => {
    const ip = textAt(alias, "ip") ?? "";
    const isKnown = seen.has(ip);
    seen.add(ip);
    return isKnown ? [`${at}.hostAliases[${index}].ip: duplicate ip ${JSON.stringify(ip)}`] : [];
  });
}

function podAffinityWarnings(spec: JsonObject, at: string): readonly string[] {
  return ["podAffinity", "podAntiAffinity"].flatMap((field) => {
    const affinity = objectAt(spec, "affinity", field);
    const path = `${at}.affinity.${field}`;
    return [
      ...itemsOf(affinity, REQUIRED).flatMap((term, index) =>
        selectorWarnings(term, `${path}.${REQUIRED}[${index}]`),
      ),
      ...itemsOf(affinity, PREFERRED).flatMap((each, index) =>
        selectorWarnings(
          objectAt(each, "podAffinityTerm") ?? {},
          `${path}.${PREFERRED}[${index}].podAffinityTerm`,
        ),
      ),
    ];
  });
}

const UNIT = 1_000_000_000n;
/** Resources that are counted in bytes. */
const IN_BYTES = ["memory", "ephemeral-storage"];

function containerWarnings(spec: JsonObject, at: string): readonly string[] {
  const ports = new Map<string, readonly string[]>();
  return ["initContainers", "containers"].flatMap((list) =>
    itemsOf(spec, list).flatMap((container, index) => {
      const path = `${at}.${list}[${index}]`;
      return [
        ...byteWarnings(container, `${path}.resources`),
        ...environmentWarnings(container, path),
        ...portWarnings(container, path, ports),
      ];
    }),
  );
}

function byteWarnings(container: JsonObject, at: string): readonly string[] {
  return ["limits", "requests"].flatMap((list) =>
    IN_BYTES.flatMap((name) => {
      const amount = textAt(container, "resources", list, name);
      if (amount === undefined || quantityNanos(amount) % UNIT === 0n) return [];
      const quoted = JSON.stringify(amount);
      return [
        `${at}.${list}[${name}]: fractional byte value ${quoted} is invalid, must be an integer`,
      ];
    }),
  );
}

function environmentWarnings(container: JsonObject, at: string): readonly string[] {
  const seen = new Set<string>();
  return listAt(container, "env").flatMap((variable, index) => {
    const name = textAt(variable, "name") ?? "";
    const isKnown = seen.has(name);
    seen.add(name);
    return isKnown
      ? [
          `${at}.env[${index}]: hides previous definition of ${JSON.stringify(name)}, which may be dropped when using apply`,
        ]
      : [];
  });
}

/** @param ports The field paths at which each port has been seen so far. Updated in place. */
function portWarnings(
  container: JsonObject,
  at: string,
  ports: Map<string, readonly string[]>,
): readonly string[] {
  return listAt(container, "ports").flatMap((port, index) => {
    const number = numberAt(objectAt(port), "containerPort") ?? 0;
    const key = `${number}/${textAt(port, "protocol") ?? "TCP"}`;
    const path = `${at}.ports[${index}]`;
    const others = ports.get(key) ?? [];
    ports.set(key, [...others, path]);
    return others.map((other) => `${path}: duplicate port definition with ${other}`);
  });
}
