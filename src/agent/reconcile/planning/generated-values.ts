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
  #lastCompleteVersions = new Map<ObjectKey, JsonObject>();
  /** Each manifest's copy with live values. It is reused because the planner caches by identity. */
  readonly #copiesWithLiveValues = new WeakMap<Manifest, Manifest>();
  readonly #findWithGeneratedFields = memoizeScan((manifests: readonly Manifest[]) =>
    manifests.filter((each) => fieldsOf(each).length > 0),
  );

  /** Earlier manifests that have generated fields, keyed by `manifestAtKey`. */
  readonly #earlierManifests = new Map<string, Manifest>();
  #active:
    | {
        readonly desired: DesiredState;
        readonly manifestsWithGeneratedFields: readonly Manifest[];
        desiredWithLiveValues: DesiredState;
      }
    | undefined;

  addEarlierManifest(key: string, manifest: EarlierManifest): void {
    if (typeof manifest !== "string" && fieldsOf(manifest).length > 0) {
      this.#earlierManifests.set(key, manifest);
    }
  }

  /**
   * Returns the snapshot with live values in its generated fields. Objects whose values differ from
   * the previous call are added to `changedKeys`.
   */
  withLiveValues(snapshot: Snapshot, changedKeys: Set<ObjectKey>): Snapshot {
    const { desired } = snapshot;
    if (this.#active?.desired !== desired) {
      this.#active = {
        desired,
        manifestsWithGeneratedFields: this.#findWithGeneratedFields(desired.manifests),
        desiredWithLiveValues: desired,
      };
    }
    const active = this.#active;
    for (const [key, each] of this.#earlierManifests) {
      if (snapshot.earlierManifests.get(key) !== each) this.#earlierManifests.delete(key);
    }
    const objects = new Map(
      [...this.#earlierManifests.values(), ...active.manifestsWithGeneratedFields].map((each) => [
        each,
        this.#toGeneratedObject(each, snapshot),
      ]),
    );
    this.#rememberCompleteVersions(objects);
    if (objects.size === 0) return snapshot;
    const replacements = new Map([...objects.values()].flatMap(findReplacements));
    const refused = new Map(desired.graph.refused);
    let isSame = active.desiredWithLiveValues !== desired;
    for (const [manifest, object] of objects) {
      const { body, conflicts } = keepLiveValues(object, replacements);
      if (!isJsonEqual(this.#copiesWithLiveValues.get(manifest)?.body, body)) {
        this.#copiesWithLiveValues.set(manifest, { ...manifest, body });
        changedKeys.add(objectKey(manifest.id));
        isSame = false;
      }
      if (conflicts.length > 0 && active.manifestsWithGeneratedFields.includes(manifest)) {
        refused.set(
          objectKey(manifest.id),
          conflicts.map((field) => describeConflict(manifest, field)),
        );
      }
    }
    if (!isSame || !isDeepStrictEqual(refused, active.desiredWithLiveValues.graph.refused)) {
      const graph =
        refused.size === desired.graph.refused.size ? desired.graph : { ...desired.graph, refused };
      active.desiredWithLiveValues = {
        ...desired,
        graph,
        manifests: desired.manifests.map((each) => this.#copiesWithLiveValues.get(each) ?? each),
      };
    }
    const withLiveValues = this.#copiesWithLiveValues;
    function get(key: string): EarlierManifest | undefined {
      const each = snapshot.earlierManifests.get(key);
      return typeof each === "object" ? (withLiveValues.get(each) ?? each) : each;
    }
    return {
      ...snapshot,
      desired: active.desiredWithLiveValues,
      earlierManifests: { get, keys: () => snapshot.earlierManifests.keys() },
    };
  }

  #toGeneratedObject(manifest: Manifest, { observations }: Snapshot): GeneratedObject {
    const key = objectKey(manifest.id);
    const observation = observations.get(key);
    const versions = [
      observation?.kind === "present" ? observation.object : undefined,
      this.#lastCompleteVersions.get(key),
    ];
    return {
      body: manifest.body,
      fields: fieldsOf(manifest),
      live: versions.filter((each) => each !== undefined),
    };
  }

  #rememberCompleteVersions(objects: ReadonlyMap<Manifest, GeneratedObject>): void {
    this.#lastCompleteVersions = new Map();
    for (const [{ id }, object] of objects) {
      const completeVersion = object.live.find((live) =>
        object.fields.every(
          (field) => findLiveField({ ...object, live: [live] }, field) !== undefined,
        ),
      );
      const version = completeVersion ?? object.live[0];
      if (version !== undefined) this.#lastCompleteVersions.set(objectKey(id), version);
    }
  }
}

function fieldsOf({ rendering }: Manifest): readonly GeneratedField[] {
  return rendering?.generated ?? [];
}

function describeConflict({ id, location }: Manifest, { path }: GeneratedField): Problem {
  return {
    where: location.file,
    what: `${objectKey(id)}: ${pathText(path)} mixes a generated value with text that changed, so its live value cannot be kept`,
    expected:
      "the value set explicitly in the chart's values, or the live field edited to the new form",
  };
}
