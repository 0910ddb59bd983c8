import { findProducedSecret } from "../../catalogue/security/secret-producers.ts";
import { stableBodyOf } from "../../manifests/inputs/generated/generated-fields.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  membersOf,
  objectAt,
  type PathSegment,
  textAt,
} from "../../model/object/json.ts";
import { isBuiltInKind, mayDeclareVersion } from "../../model/object/kind-family.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import type { StackRules } from "../../plan/model/snapshot.ts";
import { indexAssociations } from "../../rollout/graph/associations/association-index.ts";
import { declaredVersion } from "../../rollout/graph/declared-version.ts";
import { findConfigReferences } from "../../rollout/references/config-references.ts";
import { findFieldReferences } from "../../rollout/references/field-references.ts";
import { findPodReferences, findPodSpecs } from "../../rollout/references/pod-references.ts";
import { configSourceId } from "../../rollout/restart/source-view.ts";
import { configReferenceFieldsOf } from "../../rollout/restart/sources.ts";
import type { AwaitedFix } from "../../state/status/incident-status.ts";

const OBJECTS_MAX = 200;

/** Labels that follow a chart's version, such as `helm.sh/chart` and `app.kubernetes.io/version`. */
const VERSION_LABEL = /(?:^|[/.-])(?:chart|version)$/i;
const CHECKSUM_ANNOTATION = /checksum|hash/i;
/** The numbers by which workloads and operators' resources are scaled. */
const SCALE_FIELD = /^(?:count|size|instances|numberOfInstances|replicas|\w+Replicas)$/;
const PAUSE_FIELD = /^(?:paused|suspend)$/;

type Rules = Pick<StackRules, "associations" | "restarts" | "versionPaths">;

/** A stack's manifests at two revisions. */
type Change = readonly [before: readonly Manifest[], after: readonly Manifest[]];

/**
 * What Git must change to end the rollback of `undone`: the workloads to blame, or else those that go back, or
 * else the other objects that do. Another object that has failed, such as a hook, counts too.
 */
export function findAwaitedFix(
  undone: Change,
  failed: readonly string[],
  rules: Rules,
): AwaitedFix {
  const manifests = new Map<string, Manifest>(undone.flat().map((it) => [objectKey(it.id), it]));
  const ids = [...manifests.keys()];
  const changed = listChanged(undone, { objects: ids }, rules);
  if (changed.length === 0) {
    const objects = listChanged(undone, { objects: ids, anyField: true }, rules);
    return { objects: objects.slice(0, OBJECTS_MAX), anyField: true };
  }
  const blamed = changed.filter((id) => failed.includes(id));
  const workloads = changed.filter((id) => isWorkload(manifests.get(id), rules));
  const isNarrowed = blamed.some((id) => workloads.includes(id));
  const others = workloads.length > 0 ? workloads : changed;
  return {
    objects: [...new Set([...blamed, ...(isNarrowed ? [] : others)])].slice(0, OBJECTS_MAX),
  };
}

/** Whether a change is one that a rollback waits for. */
export function bringsFix(change: Change, fix: AwaitedFix, rules: Rules): boolean {
  return listChanged(change, fix, rules).length > 0;
}

/** Whether a later revision still has every field of the awaited objects that the rollback took back. */
export function keepsUndoneChange(
  undone: Change,
  later: readonly Manifest[],
  { objects }: AwaitedFix,
  rules: Rules,
): boolean {
  const revisions = [...undone, later].map((each) => indexRevision(each, rules));
  return objects.every((id) => {
    const [good, bad, now] = revisions.map((revision): Json | undefined => {
      const manifest = revision.find(id);
      if (manifest === undefined) return undefined;
      const isSpecOnly = mayDeclareVersion(kindKey(manifest.id));
      // A checksum follows the content that is read, which is compared itself.
      return [essenceOf(manifest, { isSpecOnly, isRelabelled: true }), revision.listRead(manifest)];
    });
    return keepsDifference(good, bad, now);
  });
}

/** Whether `now` equals `bad` wherever that differs from `good`. */
function keepsDifference(
  good: Json | undefined,
  bad: Json | undefined,
  now: Json | undefined,
): boolean {
  if (isJsonEqual(good, bad) || isJsonEqual(bad, now)) return true;
  if (typeof bad !== "object" || typeof now !== "object") return false;
  const [ofGood, ofBad, ofNow] = [partsOf(good), partsOf(bad), partsOf(now)];
  return [...ofGood.keys(), ...ofBad.keys()].every((key) =>
    keepsDifference(ofGood.get(key), ofBad.get(key), ofNow.get(key)),
  );
}

/** A list item with a name, such as a variable, is found wherever it has moved. */
function partsOf(value: Json | undefined): ReadonlyMap<PathSegment, Json> {
  return new Map(
    membersOf(value).map(([key, each]) => [
      isJsonList(value) ? (textAt(each, "name") ?? key) : key,
      each,
    ]),
  );
}

/** A rollback runs no hook or Job. */
function isWorkload(manifest: Manifest | undefined, rules: Rules): boolean {
  if (manifest === undefined || manifest.hook || kindKey(manifest.id) === "Job.batch") return false;
  return (
    findPodSpecs(manifest, rules.restarts.templates).length > 0 ||
    (!isBuiltInKind(manifest.body) && !!declaredVersion(manifest.body, rules.versionPaths))
  );
}

function listChanged(change: Change, { objects, anyField }: AwaitedFix, rules: Rules): string[] {
  const [before, after] = [indexRevision(change[0], rules), indexRevision(change[1], rules)];
  return objects.filter((id) => {
    const [a, b] = [before.find(id), after.find(id)];
    if (a === undefined || b === undefined) return a !== b;
    const isSpecOnly = anyField !== true && mayDeclareVersion(kindKey(a.id));
    // A chart's checksum of a ConfigMap covers its labels too. The content is compared below.
    const isRelabelled = !isJsonEqual(labelsOf(a), labelsOf(b));
    const options = { isSpecOnly, isRelabelled };
    return (
      !isJsonEqual(essenceOf(a, options), essenceOf(b, options)) ||
      (isSpecOnly && !isJsonEqual(before.listRead(a), after.listRead(b)))
    );
  });
}

function indexRevision(
  manifests: readonly Manifest[],
  { associations, restarts }: Rules,
): { find(id: string): Manifest | undefined; listRead(reader: Manifest): readonly Json[] } {
  const byId = new Map<string, Manifest>(manifests.map((each) => [objectKey(each.id), each]));
  const producers = Map.groupBy(manifests, ({ id, body }) =>
    objectKey(findProducedSecret(id, body) ?? id),
  );
  const associationIndex = indexAssociations(associations);
  return {
    find: (id) => byId.get(id),
    listRead(reader) {
      const { namespace } = reader.id;
      const specs = findPodSpecs(reader, restarts.templates);
      const sources = [
        ...specs
          .flatMap(findConfigReferences)
          .map((each) => ({ id: configSourceId(each, namespace), keys: each.keys })),
        ...configReferenceFieldsOf(reader.id, associationIndex)
          .flatMap((field) => findFieldReferences(reader, field))
          .map(({ id }) => ({ id, keys: undefined })),
      ];
      // A fix may also add a claim or an account that the pods lack.
      const needed = specs.flatMap((spec) => findPodReferences(spec, namespace)).map(objectKey);
      return [
        [...new Set(needed)].filter((id) => byId.has(id)).toSorted(),
        ...sources.map(({ id, keys }) =>
          (producers.get(objectKey(id)) ?? []).map((each) => contentOf(each, keys)),
        ),
      ];
    },
  };
}

/** What a ConfigMap, a Secret or the producer of one gives to a pod that reads these keys. */
function contentOf(source: Manifest, keys: readonly string[] | undefined): Json {
  const body = stableBodyOf(source);
  if (!isBuiltInKind(body)) return essenceOf(source, { isSpecOnly: true, isRelabelled: false });
  const data = {
    ...objectAt(body, "data"),
    ...objectAt(body, "binaryData"),
    ...objectAt(body, "stringData"),
  };
  return keys?.map((key) => data[key] ?? null) ?? data;
}

function essenceOf(
  manifest: Manifest,
  { isSpecOnly, isRelabelled }: Record<"isSpecOnly" | "isRelabelled", boolean>,
): Json {
  function isIgnored(parent: string, key: string, value: Json): boolean {
    if (parent === "labels") return VERSION_LABEL.test(key);
    if (parent === "annotations") return isRelabelled && CHECKSUM_ANNOTATION.test(key);
    if (!isSpecOnly) return false;
    if (parent === "") return key === "metadata";
    return typeof value === "number"
      ? SCALE_FIELD.test(key)
      : parent === "spec" && PAUSE_FIELD.test(key);
  }
  function copy(value: Json, parent: string): Json {
    if (isJsonList(value)) return value.map((item) => copy(item, parent));
    if (!isJsonObject(value)) return value;
    const kept = Object.entries(value).filter(([key, each]) => !isIgnored(parent, key, each));
    return Object.fromEntries(kept.map(([key, each]) => [key, copy(each, key)]));
  }
  return copy(stableBodyOf(manifest), "");
}

function labelsOf({ body }: Manifest): JsonObject | undefined {
  return objectAt(body, "metadata", "labels");
}
