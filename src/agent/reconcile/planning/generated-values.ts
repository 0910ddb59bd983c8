import { isDeepStrictEqual } from "node:util";
import {
  findLiveField,
  findReplacements,
  type GeneratedField,
  type GeneratedObject,
  keepLiveValues,
} from "../../../core/manifests/inputs/generated/generated-fields.ts";
import type { Manifest } from "../../../core/manifests/manifest.ts";
import { memoizeScan } from "../../../core/model/base/memoize.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import { pathText } from "../../../core/model/base/text.ts";
import { isJsonEqual, type JsonObject } from "../../../core/model/object/json.ts";
import { type ObjectKey, objectKey } from "../../../core/model/object/object-id.ts";
import type { DesiredState, EarlierManifest, Snapshot } from "../../../core/plan/model/snapshot.ts";

/**
 * Copies live values into the fields that a chart generates, such as random passwords. This is done
 * per plan, not per render, so that a write has the values of the resourceVersion in its
 * precondition.
 */
export class GeneratedValues {
  /**
   * The last live version of each object that had all its generated fields, so that a deleted
   * Secret is recreated with the same password.
   */
  #lastComplete = new Map<ObjectKey, JsonObject>();
  /** Each manifest's copy with live values. It is reused because the planner caches by identity. */
  readonly #withLiveValues = new WeakMap<Manifest, Manifest>();
  readonly #findGenerating = memoizeScan((manifests: readonly Manifest[]) =>
    manifests.filter((each) => fieldsOf(each).length > 0),
  );

  /** Earlier manifests that have generated fields, keyed by `manifestAtKey`. */
  readonly #earlier = new Map<string, Manifest>();
  #active:
    | {
        readonly desired: DesiredState;
        readonly generating: readonly Manifest[];
        kept: DesiredState;
      }
    | undefined;

  noteEarlier(key: string, manifest: EarlierManifest): void {
    if (typeof manifest !== "string" && fieldsOf(manifest).length > 0) {
      this.#earlier.set(key, manifest);
    }
  }

  /**
   * Returns the snapshot with live values in its generated fields. Objects whose values differ from
   * the previous call are added to `changed`.
   */
  withLiveValues(snapshot: Snapshot, changed: Set<ObjectKey>): Snapshot {
    const { desired } = snapshot;
    if (this.#active?.desired !== desired) {
      this.#active = {
        desired,
        generating: this.#findGenerating(desired.manifests),
        kept: desired,
      };
    }
    const active = this.#active;
    for (const [key, each] of this.#earlier) {
      if (snapshot.earlier.get(key) !== each) this.#earlier.delete(key);
    }
    const objects = new Map(
      [...this.#earlier.values(), ...active.generating].map((each) => [
        each,
        this.#describe(each, snapshot),
      ]),
    );
    this.#remember(objects);
    if (objects.size === 0) return snapshot;
    const replacements = new Map([...objects.values()].flatMap(findReplacements));
    const refused = new Map(desired.graph.refused);
    let isSame = active.kept !== desired;
    for (const [manifest, object] of objects) {
      const { body, conflicts } = keepLiveValues(object, replacements);
      if (!isJsonEqual(this.#withLiveValues.get(manifest)?.body, body)) {
        this.#withLiveValues.set(manifest, { ...manifest, body });
        changed.add(objectKey(manifest.id));
        isSame = false;
      }
      if (conflicts.length > 0 && active.generating.includes(manifest)) {
        refused.set(
          objectKey(manifest.id),
          conflicts.map((field) => describeConflict(manifest, field)),
        );
      }
    }
    if (!isSame || !isDeepStrictEqual(refused, active.kept.graph.refused)) {
      const graph =
        refused.size === desired.graph.refused.size ? desired.graph : { ...desired.graph, refused };
      active.kept = {
        ...desired,
        graph,
        manifests: desired.manifests.map((each) => this.#withLiveValues.get(each) ?? each),
      };
    }
    const withLiveValues = this.#withLiveValues;
    function get(key: string): EarlierManifest | undefined {
      const each = snapshot.earlier.get(key);
      return typeof each === "object" ? (withLiveValues.get(each) ?? each) : each;
    }
    return {
      ...snapshot,
      desired: active.kept,
      earlier: { get, keys: () => snapshot.earlier.keys() },
    };
  }

  #describe(manifest: Manifest, { observations }: Snapshot): GeneratedObject {
    const key = objectKey(manifest.id);
    const observation = observations.get(key);
    const versions = [
      observation?.kind === "present" ? observation.object : undefined,
      this.#lastComplete.get(key),
    ];
    return {
      body: manifest.body,
      fields: fieldsOf(manifest),
      live: versions.filter((each) => each !== undefined),
    };
  }

  #remember(objects: ReadonlyMap<Manifest, GeneratedObject>): void {
    this.#lastComplete = new Map();
    for (const [{ id }, object] of objects) {
      const complete = object.live.find((live) =>
        object.fields.every(
          (field) => findLiveField({ ...object, live: [live] }, field) !== undefined,
        ),
      );
      const version = complete ?? object.live[0];
      if (version !== undefined) this.#lastComplete.set(objectKey(id), version);
    }
  }
}

function fieldsOf({ rendering }: Manifest): readonly GeneratedField[] {
  return rendering?.generated ?? [];
}

function describeConflict({ id, location: place }: Manifest, { path }: GeneratedField): Problem {
  return {
    where: place.file,
    what: `${objectKey(id)}: ${pathText(path)} mixes a generated value with text that changed, so its live value cannot be kept`,
    expected:
      "the value set explicitly in the chart's values, or the live field edited to the new form",
  };
}
