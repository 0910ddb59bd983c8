import { utf8Size } from "../../core/base/encoding.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  parseJson,
  textAt,
  valueAt,
} from "../../core/object/json.ts";
import { apiVersionOf } from "../../core/object/object-id.ts";
import {
  differenceSets,
  type FieldSet,
  isEmptySet,
  unionSets,
} from "../../core/ownership/fields/field-set.ts";
import { badRequest, internalError } from "../base/status-error.ts";
import { goJsonText } from "../schema/scalars/go-text.ts";
import { zeroOf } from "../schema/zero-value.ts";
import {
  type Conflict,
  conflictError,
  type Managers,
  NOBODY,
  UNKNOWN_MANAGER,
} from "./entries/field-manager.ts";
import { managersOf, readManagers, withManagers } from "./entries/managed-fields.ts";
import { recordApply, recordUpdate } from "./recording.ts";
import { trackScaleApply, trackScaleUpdate } from "./scale-tracking.ts";
import type { TrackedResource, Writer } from "./tracked-resource.ts";
import { compareValues } from "./values/comparison.ts";
import { ownedSet } from "./values/field-sets.ts";
import { findTypeFaults } from "./values/type-faults.ts";

interface Apply extends Writer {
  /** `undefined` for a create. */
  readonly live: JsonObject | undefined;
  /** As it was sent, without defaults. */
  readonly config: JsonObject;
  readonly force: boolean;
}

/**
 * The live object with a configuration applied to it, and `metadata.managedFields` as the server stores them. Defaults
 * are not filled in; a list or a map of which nothing is left is null. Through the subresource `scale`, `live` is the object that
 * is scaled and `config` holds nothing but its number of replicas.
 *
 * @throws {StatusError} 409 with one cause for each field that another manager owns, unless forced; 400 when the configuration
 * carries managedFields or another version; 500 when it does not fit the schema, as the server answers.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/
 */
export function trackApply(apply: Apply): JsonObject {
  checkConfig(apply);
  const { config } = apply;
  if (apply.subresource === "scale" && apply.live !== undefined) {
    return trackScaleApply({ ...apply, live: apply.live });
  }
  const live = apply.live === undefined ? {} : withManagers(apply.live, []);
  const applied = recordApply(ownersBefore(apply, live), { ...apply, live });
  const conflicts = apply.force ? [] : seriousConflicts(apply, applied.conflicts);
  if (conflicts.length > 0) throw conflictError(conflicts);
  const object = withManagers(applied.object, [...applied.managers.values()]);
  return apply.manager === KUBECTL_APPLIER ? keepLastApplied(object, config) : object;
}

function checkConfig({ live, config, resource }: Apply): void {
  const version = textAt(config, "apiVersion") ?? "";
  const expected = apiVersionOf(resource);
  if (version !== expected) {
    throw badRequest(
      `Incorrect version specified in apply patch. Specified patch version: ${version}, expected: ${expected}`,
    );
  }
  if ((valueAt(config, "metadata", "managedFields") ?? null) !== null) {
    throw badRequest("metadata.managedFields must be nil");
  }
  checkTypes("patch", { object: config, resource }, { isLive: false });
  if (live !== undefined) checkTypes("live", { object: live, resource }, { isLive: true });
}

function checkTypes(
  which: "patch" | "live",
  { object, resource }: { readonly object: JsonObject; readonly resource: Apply["resource"] },
  options: { readonly isLive: boolean },
): void {
  const faults = findTypeFaults(object, resource.schema, options);
  if (faults.length === 0) return;
  const namespace = textAt(object, "metadata", "namespace") ?? "";
  const name = textAt(object, "metadata", "name") ?? "";
  const kind = `${resource.group}/${resource.version}, Kind=${resource.kind}`;
  const what = faults.length === 1 ? faults.join("") : ["errors:", ...faults].join("\n  ");
  // The server takes it for its own failure and gives no reason.
  throw internalError(
    `failed to create typed ${which} object (${namespace}/${name}; ${kind}): ${what}`,
  );
}

/** Who owns the live object. What is live of an object without owners belongs to a manager that stands for all before. */
function ownersBefore({ live, resource, subresource, now }: Apply, body: JsonObject): Managers {
  const managers = managersOf(live);
  if (managers.size > 0 || live === undefined) return managers;
  return recordUpdate(managers, {
    live: zeroObject(resource),
    next: body,
    manager: UNKNOWN_MANAGER,
    resource,
    subresource,
    now,
  });
}

/** `kubectl` may take what its own client-side applies left behind. */
function seriousConflicts(
  { live, manager, resource }: Apply,
  conflicts: readonly Conflict[],
): readonly Conflict[] {
  if (manager !== KUBECTL_APPLIER || live === undefined) return conflicts;
  const allowed = lastAppliedSet(live, resource);
  if (allowed === undefined) return conflicts;
  return conflicts
    .map((conflict) => ({ ...conflict, fields: differenceSets(conflict.fields, allowed) }))
    .filter(({ fields }) => !isEmptySet(fields));
}

interface Update extends Writer {
  /** `undefined` for a create. */
  readonly live: JsonObject | undefined;
  /** With its defaults. */
  readonly next: JsonObject;
}

/**
 * `next` with `metadata.managedFields` as the server stores them after a create, an update or a patch other than apply.
 * An object whose ownership was reset stays without until the first apply. Through the subresource `scale`, `live` and `next` are
 * the object that is scaled.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management
 */
export function trackUpdate(update: Update): JsonObject {
  const { live, resource, subresource } = update;
  if (subresource === "scale" && live !== undefined) return trackScaleUpdate({ ...update, live });
  const next = withManagers(update.next, []);
  const managers = chooseManagers(update);
  if (managers.size === 0 && live !== undefined) return next;
  const before = live === undefined ? zeroObject(resource) : withManagers(live, []);
  const owners = recordUpdate(managers, { ...update, live: before, next });
  return withManagers(next, [...owners.values()]);
}

/** The list of the body counts, unless it is missing or not understood, or came through a subresource. */
function chooseManagers({ live, next, subresource, resource }: Update): Managers {
  const given = valueAt(next, "metadata", "managedFields");
  if (subresource === "") {
    if (isReset(given, resource)) return NOBODY;
    const managers = readManagers(given);
    if (managers !== undefined && managers.size > 0) return managers;
  }
  return managersOf(live);
}

/**
 * An empty list resets a built-in kind only: of a custom object it is not told from none.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#clearing-managedfields
 */
function isReset(given: Json | undefined, { isCustom }: TrackedResource): boolean {
  if (!isJsonList(given)) return false;
  const [first, ...others] = given;
  if (first === undefined) return !isCustom;
  return others.length === 0 && isJsonObject(first) && Object.keys(first).length === 0;
}

/**
 * What a new object is compared with. A built-in kind is a Go struct, whose inner structs are there before anybody fills
 * them; of a custom one there is nothing.
 */
function zeroObject({ isCustom, schema }: TrackedResource): JsonObject {
  const zero = isCustom ? {} : zeroOf(schema);
  return isJsonObject(zero) ? zero : {};
}

/** Where `kubectl apply` without `--server-side` keeps what it applied last. */
const ANNOTATION = "kubectl.kubernetes.io/last-applied-configuration";
const ANNOTATIONS_MAX_BYTES = 256 * 1024;

/** What only `kubectl apply --server-side` names itself. For it the server keeps the annotation up to date. */
const KUBECTL_APPLIER = "kubectl";

/**
 * What a client-side apply owns of the live object: what it applied last, as far as that is still so. An apply as `kubectl`
 * may take it without force. `undefined` when there is no such annotation, or none that can be read.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#upgrading-from-client-side-apply-to-server-side-apply
 */
function lastAppliedSet(live: JsonObject, resource: TrackedResource): FieldSet | undefined {
  const last = objectAt(parseJson(annotationOf(live)));
  if (last === undefined || textAt(last, "apiVersion") !== apiVersionOf(resource)) return undefined;
  const { schema } = resource;
  if (findTypeFaults(last, schema, { isLive: false }).length > 0) return undefined;
  const { added, modified, removed } = compareValues(last, live, schema);
  const differing = unionSets(unionSets(added, modified), removed);
  return differenceSets(ownedSet(last, schema), differing);
}

/** The object with the annotation as if the configuration had been applied by the client, when it has one. */
function keepLastApplied(object: JsonObject, config: JsonObject): JsonObject {
  if (annotationOf(object) === "") return object;
  const text = `${goJsonText(withoutAnnotation(config))}\n`;
  const metadata = objectAt(object, "metadata") ?? {};
  const { [ANNOTATION]: _, ...others } = objectAt(metadata, "annotations") ?? {};
  const annotations = { ...others, [ANNOTATION]: text };
  const isTooLong = sizeOf(annotations) > ANNOTATIONS_MAX_BYTES;
  return { ...object, metadata: { ...metadata, annotations: isTooLong ? others : annotations } };
}

function annotationOf(object: JsonObject): string {
  return textAt(object, "metadata", "annotations", ANNOTATION) ?? "";
}

function withoutAnnotation(config: JsonObject): JsonObject {
  const metadata = objectAt(config, "metadata");
  const annotations = objectAt(metadata, "annotations");
  if (annotations === undefined) return config;
  const { [ANNOTATION]: _, ...others } = annotations;
  return { ...config, metadata: { ...metadata, annotations: others } };
}

function sizeOf(annotations: JsonObject): number {
  return Object.entries(annotations).reduce(
    (sum, [name, value]) => sum + utf8Size(name) + utf8Size(typeof value === "string" ? value : ""),
    0,
  );
}
