import type { Json, JsonObject } from "../../../src/core/model/object/json.ts";
import { configMapManifest, deployment, service } from "../manifests/kube-manifests.ts";

/** One random write by a foreign manager. */
export type RandomWrite =
  /** A merge patch or a PUT. `null` removes a field. */
  | { readonly kind: "merge" | "put"; readonly by: string; readonly patch: JsonObject }
  /** Replaces this manager's whole apply configuration. */
  | { readonly kind: "apply"; readonly by: string; readonly fields: JsonObject }
  /** Applies the live values, which changes only ownership. */
  | { readonly kind: "co-own"; readonly by: string; readonly pointers: readonly string[] }
  | { readonly kind: "scale"; readonly by: string; readonly replicas: number }
  /** Clears `managedFields`. */
  | { readonly kind: "reset"; readonly by: string };

export interface RandomHistory {
  readonly seed: number;
  readonly manifest: JsonObject;
  readonly writes: readonly RandomWrite[];
}

/** Field managers that write with the operations `Update` and `Apply`, respectively. */
const UPDATERS = ["kubectl-edit", "kubectl-patch", "kubectl-client-side-apply", "k9s", "lockstep"];
const APPLIERS = ["kubectl", "helm-controller", "argocd-controller", "k9s"];

/**
 * Generates a manifest and random writes to it. One history in ten has so many managers that the
 * server merges their oldest `managedFields` entries.
 */
export function generateHistory(seed: number): RandomHistory {
  const rng = createRng(seed);
  const { manifest, fields } = rng.pick(OBJECT_GENERATORS)(`h-${seed}`);
  const hasManyManagers = rng.below(10) === 0;
  const count = hasManyManagers ? 14 + rng.below(6) : 1 + rng.below(9);
  const writes = Array.from({ length: count }, (_, index) => {
    const updater = hasManyManagers ? `person-${index}` : rng.pick(UPDATERS);
    return generateWrite({ rng, fields, isDeployment: manifest["kind"] === "Deployment" }, updater);
  });
  return { seed, manifest, writes };
}

interface Rng {
  below(limit: number): number;
  pick<Item>(items: readonly Item[]): Item;
}

interface GeneratorContext {
  readonly rng: Rng;
  /** The fields that writes can change. */
  readonly fields: readonly WritableField[];
  readonly isDeployment: boolean;
}

interface WritableField {
  /** Builds the merge patch or partial apply configuration that sets the field. */
  readonly set: (value: string) => JsonObject;
  readonly pointer: string;
  readonly values: readonly string[];
  /** The merge patch that removes the field. Undefined if the field is never removed. */
  readonly removal?: JsonObject;
}

function generateWrite(
  { rng, fields, isDeployment }: GeneratorContext,
  updater: string,
): RandomWrite {
  const percentile = rng.below(100);
  if (percentile < 2) return { kind: "reset", by: updater };
  if (isDeployment && percentile < 10) {
    return { kind: "scale", by: updater, replicas: rng.below(4) };
  }
  if (percentile < 25) return { kind: "apply", by: rng.pick(APPLIERS), fields: generateFields() };
  if (percentile < 40) {
    const pointers = [rng.pick(fields).pointer, rng.pick(fields).pointer];
    return { kind: "co-own", by: rng.pick(APPLIERS), pointers };
  }
  const field = rng.pick(fields);
  if (percentile < 58 && field.removal !== undefined) {
    const extraFields = rng.below(2) === 0 ? {} : generateFields();
    return { kind: "merge", by: updater, patch: mergeAll([extraFields, field.removal]) };
  }
  return { kind: percentile < 80 ? "merge" : "put", by: updater, patch: generateFields() };

  function generateFields(): JsonObject {
    const chosenFields = Array.from({ length: 1 + rng.below(3) }, () => rng.pick(fields));
    return mergeAll(chosenFields.map(({ set, values }) => set(rng.pick(values))));
  }
}

/** Merges objects deeply. For lists and scalars, the last value wins. */
export function mergeAll(parts: readonly JsonObject[]): JsonObject {
  return parts.reduce<JsonObject>((merged, part) => {
    const mergedEntries = Object.entries(part).map(([key, value]): [string, Json] => {
      const before = merged[key];
      return [key, isMap(before) && isMap(value) ? mergeAll([before, value]) : value];
    });
    return { ...merged, ...Object.fromEntries(mergedEntries) };
  }, {});
}

function isMap(value: Json | undefined): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

const METADATA_FIELDS: readonly WritableField[] = [
  ...["team", "owner"].map((key) => mapField(["metadata", "labels"], key)),
  ...["note", "why"].map((key) => mapField(["metadata", "annotations"], key)),
];

function mapField(
  parentPath: readonly string[],
  key: string,
  values = ["1", "2", "3"],
): WritableField {
  function patchWith(value: Json): JsonObject {
    return parentPath.reduceRight<JsonObject>((inner, step) => ({ [step]: inner }), {
      [key]: value,
    });
  }
  return {
    set: patchWith,
    removal: patchWith(null),
    pointer: `/${[...parentPath, key].join("/")}`,
    values,
  };
}

function podSpecPatch(pod: (value: string) => JsonObject): (value: string) => JsonObject {
  return (value) => ({ spec: { template: { spec: pod(value) } } });
}

/** Builds a complete container, because a merge patch replaces the whole list. */
function container(extraFields: JsonObject): JsonObject {
  return { name: "web", image: "web:1.0.0", ...extraFields };
}

const POD_SPEC_POINTER = "/spec/template/spec";

const OBJECT_GENERATORS: readonly ((name: string) => {
  readonly manifest: JsonObject;
  readonly fields: readonly WritableField[];
})[] = [
  (name) => ({
    manifest: configMapManifest(
      name,
      { a: "1", b: "1" },
      { labels: { team: "1" }, annotations: { note: "1" } },
    ),
    fields: [...METADATA_FIELDS, ...["a", "b", "c", "d"].map((key) => mapField(["data"], key))],
  }),
  (name) => ({
    manifest: deployment(name, {
      metadata: { labels: { team: "1" } },
      spec: { replicas: 0, minReadySeconds: 1 },
      pod: { containers: [container({ env: [{ name: "A", value: "1" }] })] },
    }),
    fields: [
      ...METADATA_FIELDS,
      {
        set: podSpecPatch((value) => ({ containers: [container({ image: `web:${value}` })] })),
        pointer: `${POD_SPEC_POINTER}/containers/[name=web]/image`,
        values: ["1.0.0", "2.0.0", "3.0.0"],
      },
      ...["A", "B"].map((env) => ({
        set: podSpecPatch((value) => ({
          containers: [container({ env: [{ name: env, value }] })],
        })),
        pointer: `${POD_SPEC_POINTER}/containers/[name=web]/env/[name=${env}]`,
        values: ["1", "2"],
        removal: podSpecPatch(() => ({ containers: [container({})] }))(""),
      })),
      {
        set: podSpecPatch((value) => ({ volumes: [{ name: `v${value}`, emptyDir: {} }] })),
        pointer: `${POD_SPEC_POINTER}/volumes/[name=v1]`,
        values: ["1", "2"],
        removal: podSpecPatch(() => ({ volumes: null }))(""),
      },
      {
        set: podSpecPatch((value) => ({ nodeSelector: { zone: value } })),
        pointer: `${POD_SPEC_POINTER}/nodeSelector`,
        values: ["a", "b"],
        removal: podSpecPatch(() => ({ nodeSelector: null }))(""),
      },
    ],
  }),
  (name) => ({
    manifest: service(name, { ports: [{ name: "http", port: 80 }] }, { labels: { team: "1" } }),
    fields: [
      ...METADATA_FIELDS,
      mapField(["spec", "selector"], "app", [name, "x"]),
      mapField(["spec", "selector"], "tier"),
      mapField(["spec"], "sessionAffinity", ["None", "ClientIP"]),
      {
        set: (value) => ({
          spec: {
            ports: [
              { name: "http", port: 80 },
              { name: "more", port: Number(value) },
            ],
          },
        }),
        pointer: "/spec/ports/[port=81,protocol=TCP]",
        values: ["81", "82"],
        removal: { spec: { ports: [{ name: "http", port: 80 }] } },
      },
    ],
  }),
];

/** A seeded random number generator (mulberry32). */
function createRng(seed: number): Rng {
  let state = Math.imul(seed + 1, 0x9e3779b9);
  function next(): number {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4_294_967_296;
  }
  function below(limit: number): number {
    return Math.floor(next() * limit);
  }
  return {
    below,
    pick(items) {
      const item = items[below(items.length)];
      if (item === undefined) throw new Error("nothing to choose from");
      return item;
    },
  };
}
