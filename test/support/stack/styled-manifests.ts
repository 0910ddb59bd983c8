import { type JsonObject, type PathSegment, valueAt } from "../../../src/core/model/object/json.ts";
import type { Random } from "../../property/simulation/random.ts";
import type { ObjectAddress } from "../cluster/kube-client.ts";

/** A live edit of one value. `null` removes the key. */
export interface FieldEdit {
  readonly target: ObjectAddress;
  readonly steps: readonly PathSegment[];
  readonly value: string | number | null;
}

/** Strings that are easy to serialize wrongly as YAML, and a few plain ones. */
const STRING_VALUES: readonly [string, ...string[]] = [
  "web",
  "yes",
  "0644",
  "1e3",
  "~",
  "null",
  "12:30",
  "",
  " lead",
  "trail ",
  "a: b",
  "a #b",
  "it's",
  'say "x"',
  "ü€😀",
  "\u2028",
  "tab\there",
  "two\nlines",
  "two\nlines\n",
  "\nfirst empty",
  "  deeper\nless",
  "end\n\n",
  "cr\r\nlf",
  "- x",
  "{x",
  "[y",
  "&z",
  "*q",
  "!t",
  "-- x",
];

const CONFIG_MAPS_PER_STYLE = 14;
const KEYS_PER_CONFIG_MAP = 6;

/**
 * Manifests in mixed YAML styles: comments, anchors, flow style, block scalars, quotes, several
 * documents and CRLF.
 */
export function styledFiles(): Readonly<Record<string, string>> {
  return {
    "maps/blocks.yaml": range(CONFIG_MAPS_PER_STYLE).map(blockStyleConfigMap).join("--- # next\n"),
    "maps/brackets.yaml": range(CONFIG_MAPS_PER_STYLE)
      .map(flowStyleConfigMap)
      .join("---\n")
      .replaceAll("\n", "\r\n"),
    "maps/anchors.yaml": range(CONFIG_MAPS_PER_STYLE).map(configMapWithAnchors).join("...\n---\n"),
    "web/deployments.yaml": `# Who serves.\n${range(4).map(styledDeployment).join("\n---\n\n")}`,
    "web/services.yaml": range(4).map(styledService).join("---\n"),
    "elastic/kibana.yaml": styledKibana(),
  };
}

function range(count: number): readonly number[] {
  return Array.from({ length: count }, (_, index) => index);
}

function blockStyleConfigMap(index: number): string {
  return `apiVersion: v1
kind: ConfigMap # its kind
metadata:
  name: block-${index}
data:
  # The first of all.
  k0: plain
  k1: "double" # why
  k2: 'it''s'
  k3: |
    one
    two
  k4: >-
    folded
    text

  k5: "3"
`;
}

function flowStyleConfigMap(index: number): string {
  return `# brackets
apiVersion: v1
kind: ConfigMap
metadata: { name: bracket-${index}, labels: {app: web} }
data: {k0: plain, k1: "double", k2: 'single', # half
  k3: "a, b", k4: "", k5: "true"}
`;
}

function configMapWithAnchors(index: number): string {
  return `apiVersion: v1
kind: ConfigMap
metadata:
    name: anchor-${index}
    annotations: { first: &first-${index} "one", second: *first-${index} }
data:
    base: &text-${index} shared # read below
    k0: *text-${index}
    k1: *text-${index} # also
    k2: *first-${index}
    k3: own
    k4: "own"
    k5: own
`;
}

function styledDeployment(index: number): string {
  return `apiVersion: apps/v1
kind: Deployment
metadata:
  name: deployment-${index}
  annotations: { k0: "a", k1: b } # notes
spec:
  replicas: 1 # until it is busy
  selector: { matchLabels: { app: deployment-${index} } }
  template:
    metadata: { labels: { app: deployment-${index} } }
    spec:
      containers:
      - name: web
        image: web:1.0.0
        env:
        # what it is told
        - name: K0
          value: "0"
        - { name: K1, value: one }
        - name: K2
          value: >-
            long
`;
}

function styledService(index: number): string {
  return `apiVersion: v1
kind: Service
metadata:
  name: service-${index}
  annotations:
    k0: a # the first
    k1: "b"
spec:
  selector: {app: 'deployment-${index}'}
  ports:
  - {name: http, port: 80}
  -   name: metrics
      port: 9100   # Prometheus
`;
}

function styledKibana(): string {
  return `apiVersion: kibana.k8s.elastic.co/v1
kind: Kibana
metadata:
  name: main
  annotations: {k0: a}
spec:
  version: 8.19.2
  count: 1
  config:
    k0: plain # the first
    k1: "double"
    deep: {k2: a, k3: [x, z]}
`;
}

/** Every field that can be edited, as its object and its path. Some of them do not exist yet. */
function editableFields(
  namespace: string,
): readonly (readonly [ObjectAddress, readonly PathSegment[]])[] {
  function targetOf(apiVersion: string, kind: string, name: string): ObjectAddress {
    return { apiVersion, kind, name, namespace };
  }
  const configMapKeys = ["block", "bracket", "anchor"].flatMap((style) =>
    range(CONFIG_MAPS_PER_STYLE).flatMap((index) =>
      range(KEYS_PER_CONFIG_MAP + 1).map(
        (key) => [targetOf("v1", "ConfigMap", `${style}-${index}`), ["data", `k${key}`]] as const,
      ),
    ),
  );
  const annotations = range(4).flatMap((index) =>
    [
      targetOf("apps/v1", "Deployment", `deployment-${index}`),
      targetOf("v1", "Service", `service-${index}`),
    ].flatMap((target) =>
      range(3).map((key) => [target, ["metadata", "annotations", `k${key}`]] as const),
    ),
  );
  const env = range(4).flatMap((index) =>
    range(3).map(
      (key) =>
        [
          targetOf("apps/v1", "Deployment", `deployment-${index}`),
          ["spec", "template", "spec", "containers", 0, "env", key, "value"],
        ] as const,
    ),
  );
  const ports = range(4).flatMap((index) =>
    range(2).map(
      (port) =>
        [targetOf("v1", "Service", `service-${index}`), ["spec", "ports", port, "port"]] as const,
    ),
  );
  const kibana = targetOf("kibana.k8s.elastic.co/v1", "Kibana", "main");
  const config = [["k0"], ["k1"], ["deep", "k2"], ["new"]].map(
    (steps) => [kibana, ["spec", "config", ...steps]] as const,
  );
  return [...configMapKeys, ...annotations, ...env, ...ports, ...config];
}

/**
 * Generates `count` edits of different fields. Only ConfigMap keys are ever removed. With
 * `isConfigMapsOnly`, the edits change only ConfigMaps and remove nothing.
 */
export function generateEdits(
  random: Random,
  count: number,
  {
    namespace,
    isConfigMapsOnly = false,
  }: { readonly namespace: string; readonly isConfigMapsOnly?: boolean },
): readonly FieldEdit[] {
  const remainingFields = editableFields(namespace).filter(
    ([{ kind }]) => !isConfigMapsOnly || kind === "ConfigMap",
  );
  const edits: FieldEdit[] = [];
  while (edits.length < count && remainingFields.length > 0) {
    const [field] = remainingFields.splice(random.int(remainingFields.length), 1);
    if (field === undefined) break;
    const [target, steps] = field;
    const randomValue = generateValue(random, target, steps);
    // `isConfigMapsOnly` avoids removals: a removed field has no manager, so it cannot be
    // attributed to a person.
    edits.push({ target, steps, value: isConfigMapsOnly ? (randomValue ?? "web") : randomValue });
  }
  return edits;
}

function generateValue(
  random: Random,
  { kind }: ObjectAddress,
  steps: readonly PathSegment[],
): FieldEdit["value"] {
  if (steps.at(-1) === "port") return 1_000 + random.int(60_000);
  if (kind === "ConfigMap" && random.chance(0.1)) return null;
  const text = random.pick(STRING_VALUES);
  // The server drops an environment variable's empty value.
  return steps.at(-1) === "value" && text === ""
    ? "x"
    : `${text}${random.chance(0.5) ? random.int(1_000) : ""}`;
}

/** The JSON patch that makes these edits to the live object. */
export function patchOf(live: JsonObject, edits: readonly FieldEdit[]): JsonObject[] {
  return edits.flatMap(({ steps, value }) => {
    const path = steps.map((step) => `/${step}`).join("");
    const exists = valueAt(live, ...steps) !== undefined;
    if (value === null) return exists ? [{ op: "remove", path }] : [];
    return [{ op: exists ? "replace" : "add", path, value }];
  });
}
