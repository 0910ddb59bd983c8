import {
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  textsAt,
} from "../../../src/core/model/object/json.ts";
import { withoutStatus } from "../base/fields.ts";
import { schemaOfCrd } from "../schema/crd-schema.ts";
import { decodeTyped } from "../schema/decoding/typed-decoder.ts";
import { fillDefaults } from "../schema/default-values.ts";
import type { Schema } from "../schema/schema.ts";
import { validateCustomResource } from "../schema/validation/object-checks.ts";
import { columnsOfCrd } from "../tables/crd-columns.ts";
import { SUBRESOURCE_VERBS } from "./api-resources.ts";
import { isEstablished } from "./extensions/crd-checks.ts";
import {
  createStrategy,
  type Resource,
  type ScalePaths,
  type Strategy,
  type Subresource,
} from "./model/resource.ts";
import { withTimeLimit } from "./model/time-limit.ts";
import { compareVersions } from "./version-order.ts";

/** The verbs of custom resources, in the order of the real server's discovery. */
const VERBS = ["delete", "deletecollection", "get", "list", "patch", "create", "update", "watch"];

/** One resource for each served version of a CRD, or none until it is established. */
export function customResources(crd: JsonObject): readonly Resource[] {
  if (!isEstablished(crd)) return [];
  const versions = listAt(crd, "spec", "versions").filter(isJsonObject);
  return versions
    .filter((version) => version["served"] === true)
    .map((version) => resourceOf(crd, version));
}

function resourceOf(crd: JsonObject, version: JsonObject): Resource {
  const names = objectAt(crd, "status", "acceptedNames") ?? objectAt(crd, "spec", "names") ?? {};
  const kind = textAt(names, "kind") ?? "";
  const groupVersion = {
    group: textAt(crd, "spec", "group") ?? "",
    version: textAt(version, "name") ?? "",
  };
  const subresources = subresourcesOf(version, { ...groupVersion, kind });
  const schema = schemaOfCrd(objectAt(version, "schema", "openAPIV3Schema") ?? {});
  const isNamespaced = textAt(crd, "spec", "scope") === "Namespaced";
  return {
    ...groupVersion,
    kind,
    listKind: textAt(names, "listKind") ?? `${kind}List`,
    plural: textAt(names, "plural") ?? "",
    singular: textAt(names, "singular") ?? kind.toLowerCase(),
    shortNames: textsAt(names, "shortNames"),
    categories: textsAt(names, "categories"),
    isNamespaced,
    verbs: VERBS,
    subresources,
    scale: scalePathsOf(objectAt(version, "subresources", "scale")),
    schema,
    isCustom: true,
    selectableFields: listAt(version, "selectableFields").flatMap(
      (each) => textAt(each, "jsonPath") ?? [],
    ),
    columns: columnsOfCrd(version),
    ...deprecationOf(crd, version),
    strategy: customStrategy({
      ...groupVersion,
      kind,
      schema,
      isNamespaced,
      hasStatus: subresources.some((each) => each.name === "status"),
    }),
  };
}

/**
 * The warning that each request to a deprecated CRD version gets. Unless the CRD has its own text, it
 * recommends the newest later version that is served and not deprecated.
 */
function deprecationOf(crd: JsonObject, version: JsonObject): { readonly deprecation?: string } {
  if (version["deprecated"] !== true) return {};
  const customWarning = textAt(version, "deprecationWarning");
  if (customWarning !== undefined) return { deprecation: customWarning };
  const name = textAt(version, "name") ?? "";
  const kind = textAt(crd, "spec", "names", "kind") ?? "";
  const group = textAt(crd, "spec", "group") ?? "";
  const [newest] = listAt(crd, "spec", "versions")
    .filter(isJsonObject)
    .filter((each) => each["served"] === true && each["deprecated"] !== true)
    .map((each) => textAt(each, "name") ?? "")
    // `compareVersions` sorts newer versions first.
    .filter((each) => compareVersions(each, name) < 0)
    .toSorted(compareVersions);
  const advice = newest === undefined ? "" : `; use ${group}/${newest} ${kind}`;
  return { deprecation: `${group}/${name} ${kind} is deprecated${advice}` };
}

function subresourcesOf(
  version: JsonObject,
  parentResource: { readonly group: string; readonly version: string; readonly kind: string },
): readonly Subresource[] {
  const declaredSubresources = objectAt(version, "subresources");
  const status: Subresource = { name: "status", ...parentResource, verbs: SUBRESOURCE_VERBS };
  const scale: Subresource = {
    name: "scale",
    kind: "Scale",
    group: "autoscaling",
    version: "v1",
    verbs: SUBRESOURCE_VERBS,
  };
  return [
    ...(objectAt(declaredSubresources, "status") === undefined ? [] : [status]),
    ...(objectAt(declaredSubresources, "scale") === undefined ? [] : [scale]),
  ];
}

function scalePathsOf(scale: JsonObject | undefined): ScalePaths | undefined {
  if (scale === undefined) return undefined;
  return {
    specReplicas: fieldNames(textAt(scale, "specReplicasPath")),
    statusReplicas: fieldNames(textAt(scale, "statusReplicasPath")),
    selector: fieldNames(textAt(scale, "labelSelectorPath")),
  };
}

/** Splits a path such as `.spec.replicas`. */
function fieldNames(path: string | undefined): readonly string[] {
  return (path ?? "").split(".").filter((each) => each !== "");
}

/** The parts of a CRD version that writes depend on. */
interface CustomKind {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly schema: Schema;
  readonly isNamespaced: boolean;
  readonly hasStatus: boolean;
}

/**
 * How custom resources are defaulted, prepared and validated, according to their CRD's schema.
 * @param timeMsMax The time limit for defaulting, and separately for validation. The time limit of
 * the whole request also applies.
 */
export function customStrategy(kind: CustomKind, timeMsMax?: number): Strategy {
  return createStrategy({
    setDefaults: (object) =>
      withTimeLimit(
        () => fillDefaults(withNormalizedMetadata(object, kind.schema), kind.schema),
        timeMsMax,
      ),
    prepareCreate: (object) => (kind.hasStatus ? withoutStatus(object) : object),
    validate: (object) =>
      withTimeLimit(() => validateCustomResource(object, kind.schema), timeMsMax),
    generation: "spec",
  });
}

/** Normalizes metadata through the `ObjectMeta` Go struct, which drops nulls and empty maps. */
function withNormalizedMetadata(object: JsonObject, schema: Schema): JsonObject {
  const metadataSchema = schema.properties.get("metadata");
  const metadata = objectAt(object, "metadata");
  if (metadataSchema === undefined || metadata === undefined) return object;
  return { ...object, metadata: decodeTyped(metadata, metadataSchema).object };
}
