import { isSideHook } from "../../manifests/hook-annotations.ts";
import { stableBodyOf } from "../../manifests/inputs/generated/generated-fields.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import type { Digest } from "../../model/base/digest.ts";
import {
  canonicalText,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { isBuiltInKind, podTemplateOrPodOf } from "../../model/object/kind-family.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { isPlainJob } from "../../plan/desired/job-result.ts";
import { findConfigReferences } from "../../rollout/references/config-references.ts";
import { configSourceId } from "../../rollout/restart/source-view.ts";
import { parseVersion } from "../../rollout/versions/version.ts";
import { findLastGood } from "../../state/records/rollout-history.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";

/** The hooks and Jobs that may change data. Equal digests do the same work, and `undefined` equals nothing. */
export type Tasks = ReadonlyMap<ObjectKey, string | undefined>;

const DIGESTS_MAX = 50;

/** A digest, a commit hash, a date or a build number. */
const UNIQUE_TAG = /[\da-f]{7}|\d{4}/;
const MOVING_TAG = /latest|stable|edge|nightly|snapshot|dev/i;

/**
 * Digests what each hook and Job of a revision would do.
 * @param secret Keeps a digest from being used to guess the secret values in it.
 */
export function digestTasks(
  manifests: readonly Manifest[],
  digest: Digest,
  secret: string | undefined,
): Tasks {
  const tasks = manifests.filter(mayChangeData);
  const byKey = new Map(
    tasks.length === 0 ? [] : manifests.map((each) => [objectKey(each.id), each]),
  );
  function digestTask(task: Manifest): string | undefined {
    const work = describeWork(task);
    const sources = listSources(task, byKey);
    if (work === undefined || sources === undefined) return undefined;
    const isSensitive = [task, ...sources].some(({ rendering }) => rendering?.isSensitive);
    const salt = isSensitive ? secret : "";
    const contents = sources.map((each) => withoutMetadata(stableBodyOf(each)));
    const operations = task.hook?.operations ?? [];
    const text = canonicalText({ namespace: task.id.namespace, operations, work, contents });
    return salt === undefined ? undefined : digest(salt + text).slice(-16);
  }
  return new Map(tasks.map((each) => [objectKey(each.id), digestTask(each)]));
}

/** The digests that a rollout's record stores. */
export function listDigests(tasks: Tasks): readonly string[] {
  return [...new Set(tasks.values())].filter((each) => each !== undefined).slice(0, DIGESTS_MAX);
}

/**
 * Whether a hook or Job does other work than any of the last good rollout. If a rollback goes further back,
 * that rollout's own record says what was new in it.
 */
export function isMigration(
  key: ObjectKey,
  tasks: Tasks,
  records: readonly RolloutRecord[],
): boolean {
  const known = findLastGood(records, { rollback: "requested" })?.tasks ?? [];
  return tasks.has(key) && !known.includes(tasks.get(key) ?? "");
}

/** A hook such as a ServiceAccount runs nothing. A test or `SyncFail` hook leaves nothing to undo. */
function mayChangeData(manifest: Manifest): boolean {
  const { body, hook } = manifest;
  if (hook === undefined) return isPlainJob(manifest);
  return !isSideHook(hook) && (podTemplateOrPodOf(body) !== undefined || !isBuiltInKind(body));
}

/** `undefined` if the manifest does not determine what runs, or if it does not run yet. */
function describeWork(task: Manifest): JsonObject | undefined {
  const body = stableBodyOf(task);
  const template = podTemplateOrPodOf(body);
  // A workflow may take its steps from other objects.
  if (template === undefined) return task.hook?.isTask ? undefined : withoutMetadata(body);
  const spec = objectAt(template, "spec") ?? {};
  const containers = [...listAt(spec, "initContainers"), ...listAt(spec, "containers")];
  const isFixed = containers.every((each) => hasFixedTag(textAt(each, "image") ?? ""));
  if (!isFixed || valueAt(body, "spec", "suspend") === true) return undefined;
  // A chart puts its version into the labels, which a container sees only through the downward API.
  const readsLabels = canonicalText(spec).includes("metadata.labels");
  const { annotations = {}, labels = {} } = objectAt(template, "metadata") ?? {};
  return { spec, annotations, ...(readsLabels && { labels }) };
}

/** Whether an image names one release. A tag such as `latest`, `main` or `16` moves on to the next. */
function hasFixedTag(image: string): boolean {
  const [, tag = ""] = /[:@]([^/]*)$/.exec(image) ?? [];
  if (UNIQUE_TAG.test(tag)) return true;
  return parseVersion(tag)?.isMajorOnly === false && !MOVING_TAG.test(tag);
}

/**
 * The stack's ConfigMaps and Secrets that a task reads. `undefined` if it reads another ConfigMap, which may
 * hold new scripts. Another Secret is taken for credentials.
 */
function listSources(
  { body, id }: Manifest,
  byKey: ReadonlyMap<ObjectKey, Manifest>,
): readonly Manifest[] | undefined {
  const sources: Manifest[] = [];
  for (const reference of findConfigReferences(objectAt(podTemplateOrPodOf(body), "spec") ?? {})) {
    const source = byKey.get(objectKey(configSourceId(reference, id.namespace)));
    if (source === undefined && reference.kind === "ConfigMap") return undefined;
    if (source !== undefined && !reference.isImagePullSecret) sources.push(source);
  }
  return sources;
}

function withoutMetadata(body: JsonObject): JsonObject {
  const { metadata: _, ...content } = body;
  return content;
}
