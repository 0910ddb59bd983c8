import type { Problem } from "../../core/base/problem.ts";
import { pathText } from "../../core/base/text.ts";
import {
  findLiveField,
  findReplacements,
  type GeneratedField,
  type GeneratedObject,
  keepLiveValues,
} from "../../core/inputs/generated/generated-fields.ts";
import type { Manifest } from "../../core/manifest/manifest.ts";
import { isJsonEqual, type JsonObject } from "../../core/object/json.ts";
import { type ObjectKey, objectKey } from "../../core/object/object-id.ts";
import type { Look } from "../../core/plan/model/look.ts";

/**
 * Puts live values into the fields that a chart generates. This happens for each plan rather than for each render, so a write
 * carries the values of the very version of the object that guards it.
 */
export class GeneratedValues {
  /** The last live version that had all its generated fields: a deleted Secret is recreated with its password. */
  #lastComplete = new Map<ObjectKey, JsonObject>();
  /** The planner caches by the identity of manifests. */
  readonly #kept = new WeakMap<Manifest, Manifest>();

  keepIn(look: Look): Look {
    const { desired } = look;
    const earlier = [...look.earlier.values()].filter((each) => typeof each !== "string");
    const generating = [...earlier, ...desired.manifests].filter(
      (each) => fieldsOf(each).length > 0,
    );
    const objects = new Map(
      generating.map((manifest) => [manifest, this.#describe(manifest, look)]),
    );
    this.#remember(objects);
    if (objects.size === 0) return look;
    const replacements = new Map([...objects.values()].flatMap(findReplacements));
    const refused = new Map(desired.graph.refused);
    for (const [manifest, object] of objects) {
      const { body, conflicts } = keepLiveValues(object, replacements);
      if (!isJsonEqual(this.#kept.get(manifest)?.body, body)) {
        this.#kept.set(manifest, { ...manifest, body });
      }
      if (conflicts.length > 0 && desired.manifests.includes(manifest)) {
        refused.set(
          objectKey(manifest.id),
          conflicts.map((field) => describeConflict(manifest, field)),
        );
      }
    }
    const graph =
      refused.size === desired.graph.refused.size ? desired.graph : { ...desired.graph, refused };
    return {
      ...look,
      desired: {
        ...desired,
        graph,
        manifests: desired.manifests.map((each) => this.#kept.get(each) ?? each),
      },
      earlier: new Map(
        [...look.earlier].map(([key, each]) => [
          key,
          typeof each === "string" ? each : (this.#kept.get(each) ?? each),
        ]),
      ),
    };
  }

  #describe(manifest: Manifest, { sightings }: Look): GeneratedObject {
    const key = objectKey(manifest.id);
    const sighting = sightings.get(key);
    const versions = [
      sighting?.kind === "present" ? sighting.object : undefined,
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

function describeConflict({ id, place }: Manifest, { path }: GeneratedField): Problem {
  return {
    where: place.file,
    what: `${objectKey(id)}: ${pathText(path)} mixes a generated value with text that changed, so its live value cannot be kept`,
    expected:
      "the value set explicitly in the chart's values, or the live field edited to the new form",
  };
}
