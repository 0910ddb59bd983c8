import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { AUTOSCALING } from "../cluster/server-features.ts";

/** Fields that Git may set and later drop. Their values differ from the server's defaults. */
export interface DroppableFields {
  readonly fields: JsonObject;
  /** One path among `fields`. Its manager in `managedFields` counts as the owner of all of them. */
  readonly ownedPath: string;
}

/** One kind of object in the fuzz test of field ownership transfers. */
export interface FuzzKind {
  readonly apiVersion: string;
  readonly kind: string;
  /** Another API version of the kind, which other managers write. */
  readonly otherVersion?: string;
  /** The fields that every object of the kind keeps. */
  readonly base: JsonObject;
  readonly droppable: readonly DroppableFields[];
  /** Fields that other clients add. Each has `zz` in a name or value, so checks can find it. */
  readonly additions: readonly JsonObject[];
  /** Fields that the manager listed in `ownership.allow` adds. They contain the word `tuned`. */
  readonly allowedAddition: JsonObject;
  /** The value written to the status subresource. */
  readonly status?: JsonObject;
}

const DROPPABLE_METADATA: readonly DroppableFields[] = [
  { fields: { metadata: { labels: { part: "one" } } }, ownedPath: "metadata.labels.part" },
  {
    fields: { metadata: { annotations: { "parts.example/a": "äöü" } } },
    ownedPath: "metadata.annotations.parts.example/a",
  },
];
const METADATA_ADDITIONS: readonly JsonObject[] = [
  { metadata: { labels: { zz: "1" } } },
  { metadata: { annotations: { "zz.example/note": "by hand" } } },
];
const ALLOWED_ADDITION: JsonObject = { metadata: { annotations: { tuned: "yes" } } };

function inContainer(fields: JsonObject): JsonObject {
  return { spec: { template: { spec: { containers: [{ name: "web", ...fields }] } } } };
}

function inPod(fields: JsonObject): JsonObject {
  return { spec: { template: { spec: fields } } };
}

const POD_SPEC_PATH = "spec.template.spec";
const WEB_CONTAINER_PATH = `${POD_SPEC_PATH}.containers[{"name":"web"}]`;

const DEPLOYMENT: FuzzKind = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  // Paused, so that it creates no pods.
  base: {
    spec: {
      paused: true,
      selector: { matchLabels: { app: "web" } },
      template: {
        metadata: { labels: { app: "web" } },
        spec: { containers: [{ name: "web", image: "web:1.0.0" }] },
      },
    },
  },
  droppable: [
    ...DROPPABLE_METADATA,
    { fields: { spec: { replicas: 2 } }, ownedPath: "spec.replicas" },
    { fields: { spec: { minReadySeconds: 5 } }, ownedPath: "spec.minReadySeconds" },
    {
      fields: inPod({ containers: [{ name: "side", image: "side:1" }] }),
      ownedPath: `${POD_SPEC_PATH}.containers[{"name":"side"}].image`,
    },
    {
      fields: inContainer({ env: [{ name: "A", value: "1" }] }),
      ownedPath: `${WEB_CONTAINER_PATH}.env[{"name":"A"}].value`,
    },
    {
      fields: inContainer({ env: [{ name: "B", value: "2" }] }),
      ownedPath: `${WEB_CONTAINER_PATH}.env[{"name":"B"}].value`,
    },
    { fields: inContainer({ args: ["--a", "--b"] }), ownedPath: `${WEB_CONTAINER_PATH}.args` },
    {
      fields: inContainer({ resources: { requests: { cpu: "100m" } } }),
      ownedPath: `${WEB_CONTAINER_PATH}.resources.requests.cpu`,
    },
    {
      fields: inContainer({ ports: [{ containerPort: 81, protocol: "TCP" }] }),
      ownedPath: `${WEB_CONTAINER_PATH}.ports[{"containerPort":81,"protocol":"TCP"}].containerPort`,
    },
    {
      fields: inContainer({ securityContext: { runAsUser: 7 } }),
      ownedPath: `${WEB_CONTAINER_PATH}.securityContext.runAsUser`,
    },
    {
      fields: inPod({ nodeSelector: { disk: "ssd" } }),
      ownedPath: `${POD_SPEC_PATH}.nodeSelector`,
    },
    {
      fields: inPod({ tolerations: [{ key: "a", operator: "Exists" }] }),
      ownedPath: `${POD_SPEC_PATH}.tolerations`,
    },
    {
      fields: { spec: { template: { metadata: { annotations: { mark: "1" } } } } },
      ownedPath: "spec.template.metadata.annotations.mark",
    },
  ],
  additions: [
    ...METADATA_ADDITIONS,
    inContainer({ env: [{ name: "ZZ", value: "zz" }] }),
    inPod({ containers: [{ name: "zz", image: "zz:1" }] }),
    inPod({ volumes: [{ name: "zz", emptyDir: {} }] }),
    inContainer({ resources: { limits: { "zz.example/gpu": "1" } } }),
    { spec: { template: { metadata: { annotations: { zz: "1" } } } } },
  ],
  allowedAddition: inContainer({ env: [{ name: "TUNED", value: "tuned" }] }),
  status: { observedGeneration: 1 },
};

const SERVICE: FuzzKind = {
  apiVersion: "v1",
  kind: "Service",
  base: { spec: { selector: { app: "web" }, ports: [{ name: "http", port: 80 }] } },
  droppable: [
    ...DROPPABLE_METADATA,
    {
      fields: { spec: { ports: [{ name: "admin", port: 81, protocol: "TCP" }] } },
      ownedPath: 'spec.ports[{"port":81,"protocol":"TCP"}].name',
    },
    {
      fields: { spec: { publishNotReadyAddresses: true } },
      ownedPath: "spec.publishNotReadyAddresses",
    },
    { fields: { spec: { externalIPs: ["192.0.2.1"] } }, ownedPath: "spec.externalIPs" },
    {
      fields: { spec: { internalTrafficPolicy: "Local" } },
      ownedPath: "spec.internalTrafficPolicy",
    },
  ],
  additions: [
    ...METADATA_ADDITIONS,
    { spec: { ports: [{ name: "zz", port: 99, protocol: "TCP" }] } },
  ],
  allowedAddition: ALLOWED_ADDITION,
};

const CONFIG_MAP: FuzzKind = {
  apiVersion: "v1",
  kind: "ConfigMap",
  base: { data: { keep: "1" } },
  droppable: [
    ...DROPPABLE_METADATA,
    { fields: { data: { a: "1" } }, ownedPath: "data.a" },
    { fields: { data: { "b.c": "x\ny" } }, ownedPath: "data.b.c" },
    { fields: { binaryData: { blob: "AAEC" } }, ownedPath: "binaryData.blob" },
  ],
  additions: [...METADATA_ADDITIONS, { data: { zz: "1" } }, { binaryData: { zz: "AAEC" } }],
  allowedAddition: { data: { tuned: "yes" } },
};

/**
 * A custom kind with maps, a keyed list, a set list and an atomic list. Both versions have the same
 * schema.
 */
const GADGET: FuzzKind = {
  apiVersion: "transfer.example.com/v2",
  otherVersion: "transfer.example.com/v1",
  kind: "Gadget",
  base: { spec: { size: 1 } },
  droppable: [
    ...DROPPABLE_METADATA,
    { fields: { spec: { settings: { a: "1" } } }, ownedPath: "spec.settings.a" },
    { fields: { spec: { settings: { "": "empty" } } }, ownedPath: "spec.settings." },
    {
      fields: { spec: { rules: [{ name: "r", level: 2 }] } },
      ownedPath: 'spec.rules[{"name":"r"}].level',
    },
    { fields: { spec: { tags: ["x"] } }, ownedPath: 'spec.tags["x"]' },
    { fields: { spec: { steps: ["one", "two"] } }, ownedPath: "spec.steps" },
    { fields: { spec: { nested: { deep: { value: "v" } } } }, ownedPath: "spec.nested.deep.value" },
  ],
  additions: [
    ...METADATA_ADDITIONS,
    { spec: { settings: { zz: "1" } } },
    { spec: { rules: [{ name: "zz", level: 1 }] } },
    { spec: { tags: ["zz"] } },
    { spec: { nested: { deep: { zz: "1" } } } },
  ],
  allowedAddition: { spec: { settings: { tuned: "yes" } } },
  status: { phase: "Going" },
};

/** A custom kind with no schema below `spec`. */
const SCHEMALESS: FuzzKind = {
  apiVersion: "transfer.example.com/v1",
  kind: "Loose",
  base: { spec: { size: 1 } },
  droppable: [
    ...DROPPABLE_METADATA,
    { fields: { spec: { free: { a: "1" } } }, ownedPath: "spec.free.a" },
    {
      fields: { spec: { free: { "schlüssel 🔑/~": { deep: 1 } } } },
      ownedPath: "spec.free.schlüssel 🔑/~.deep",
    },
    { fields: { spec: { list: [{ name: "first", value: 1 }] } }, ownedPath: "spec.list" },
    { fields: { spec: { "": { "": "empty" } } }, ownedPath: "spec.." },
  ],
  additions: [
    ...METADATA_ADDITIONS,
    { spec: { free: { zz: "1" } } },
    { spec: { zz: { a: [1, 2] } } },
  ],
  allowedAddition: { spec: { free: { tuned: "yes" } } },
  status: { phase: "Going" },
};

const AUTOSCALER: FuzzKind = {
  apiVersion: AUTOSCALING,
  otherVersion: "autoscaling/v1",
  kind: "HorizontalPodAutoscaler",
  base: {
    spec: {
      maxReplicas: 9,
      scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "none" },
    },
  },
  droppable: [
    ...DROPPABLE_METADATA,
    { fields: { spec: { minReplicas: 3 } }, ownedPath: "spec.minReplicas" },
  ],
  additions: METADATA_ADDITIONS,
  allowedAddition: ALLOWED_ADDITION,
};

/** Seeds cycle through the kinds in this order. */
export const FUZZ_KINDS: readonly [FuzzKind, ...FuzzKind[]] = [
  DEPLOYMENT,
  CONFIG_MAP,
  GADGET,
  SERVICE,
  DEPLOYMENT,
  SCHEMALESS,
  GADGET,
  AUTOSCALER,
];
