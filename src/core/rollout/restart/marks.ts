import { findFieldOwners } from "../../drift/ownership/field-owners.ts";
import { isOwnEntry } from "../../drift/ownership/fields/manager-entry.ts";
import { fieldPath } from "../../drift/ownership/fields/path.ts";
import { CONTROL_PREFIXES } from "../../model/base/control-keys.ts";
import type { Digest } from "../../model/base/digest.ts";
import { type JsonObject, mergeAt, objectAt, textAt } from "../../model/object/json.ts";
import type { ConfigReference } from "../references/config-references.ts";

/** What a workload's annotations record about one Secret or ConfigMap (a "source"). */
export interface RestartMark {
  /**
   * The digest of the last known content. It is `absent` if the source did not exist, and `none` if
   * it is not watched.
   */
  readonly baseline: string;
  /** The source has lost its label. The baseline stays, to catch up when the label is back. */
  readonly isUnlabelled?: true;
  /**
   * The digest on the pod template, with a count if it was used before (`k1.ab12+2`). `undefined` if
   * the template has no annotation for this source.
   */
  readonly content: string | undefined;
}

/** What a workload's labels and annotations record about all its Secrets and ConfigMaps. */
export interface RestartMarks {
  /** The mark of each source, by its slot: the hash in its annotation key (`slotOf`). */
  readonly bySlot: ReadonlyMap<string, RestartMark>;
  /**
   * The uids of the sources. `kubectl get deploy -l source.lockstep.dev/<uid>` lists the Deployments that use
   * a source.
   */
  readonly uids: ReadonlySet<string>;
}

/**
 * The baseline of a source that is not watched. Its template annotation is kept, because changing
 * that would restart the pods.
 */
export const NOT_WATCHED = "none";
/** The baseline of an optional source that did not exist. */
export const ABSENT = "absent";
/** In an annotation, the prefix of the baseline for `isUnlabelled`. */
const UNLABELLED = "unlabelled:";
/** Stands for the digest of what a pod has read, if that cannot be known. */
export const UNKNOWN_CONTENT = "unknown";

/** Whether the mark names a content that the pods started with. */
export function hasBaseline(mark: RestartMark | undefined): mark is RestartMark {
  return mark !== undefined && mark.baseline !== NOT_WATCHED;
}

/**
 * The value for the pod template that replaces every stale pod. A value that the template or a stale pod has
 * already would leave that pod running.
 */
export function chooseTemplateValue(
  digest: string,
  { content }: RestartMark,
  carried: readonly (string | undefined)[] = [],
): string {
  const used = [content, ...carried];
  let value = digest;
  for (let count = 2; used.includes(value); count += 1) value = `${digest}+${count}`;
  return value;
}

const SLOT_LENGTH = 16;

/**
 * Drops the baselines of a workload whose last apply is unknown or no longer counts, as after a
 * release. Its sources may have changed since, and that must not restart its pods.
 */
export function withoutBaselines({ bySlot, uids }: RestartMarks): RestartMarks {
  const templateMarks = [...bySlot].flatMap(([slot, { content }]) =>
    content === undefined ? [] : [[slot, { baseline: NOT_WATCHED, content }] as const],
  );
  return { bySlot: new Map(templateMarks), uids };
}

/**
 * The suffix that identifies a source in annotation keys. It is a hash, so that its length is
 * fixed.
 */
export function slotOf(
  { kind, name }: Pick<ConfigReference, "kind" | "name">,
  digest: Digest,
): string {
  return digest(`${kind}/${name}`).slice(0, SLOT_LENGTH);
}

const ANNOTATIONS_PATH = ["metadata", "annotations"] as const;
const LABELS_PATH = ["metadata", "labels"] as const;

function templateAnnotationsPath(templatePath: readonly string[]): readonly string[] {
  return [...templatePath, "metadata", "annotations"];
}

/**
 * Reads the restart marks of a live workload. A mark counts if Lockstep's Apply entry owns it, or
 * if it is unowned after a reset of `managedFields`.
 *
 * If only the template annotation remains, it serves as the baseline. Removing the workload's own
 * `lockstep.dev/seen-<slot>` annotation therefore cannot hide a change.
 *
 * @param managers Lockstep's current and earlier field managers.
 * @param templatePath The path of the pod template.
 */
export function readMarks(
  live: JsonObject,
  {
    managers,
    templatePath,
  }: { readonly managers: readonly string[]; readonly templatePath: readonly string[] },
): RestartMarks {
  /** Lockstep's labels or annotations whose keys start with `prefix`, with the prefix removed. */
  function entriesAt(mapPath: readonly string[], prefix: string): (readonly [string, string])[] {
    return Object.entries(objectAt(live, ...mapPath) ?? {}).flatMap(([key, value]) => {
      if (!key.startsWith(prefix)) return [];
      const owners = findFieldOwners(live, fieldPath([...mapPath, key]));
      const isOurs = owners.some((owner) => managers.some((name) => isOwnEntry(owner, name)));
      return isOurs || owners.length === 0 ? [[key.slice(prefix.length), textAt(value) ?? ""]] : [];
    });
  }
  const onTemplate = entriesAt(templateAnnotationsPath(templatePath), CONTROL_PREFIXES.content);
  // The digest on the template is used as both the baseline and the content.
  const bySlot = new Map(
    onTemplate.map(([slot, text]) => [slot, parseMark(`${text.split("+")[0]} ${text}`)]),
  );
  // The workload's `lockstep.dev/seen-<slot>` annotation overrides the mark from the template.
  for (const [slot, text] of entriesAt(ANNOTATIONS_PATH, CONTROL_PREFIXES.seen)) {
    bySlot.set(slot, parseMark(text));
  }
  const uids = entriesAt(LABELS_PATH, CONTROL_PREFIXES.source).map(([uid]) => uid);
  return { bySlot, uids: new Set(uids) };
}

/** Parses `<baseline>` or `<baseline> <template digest>`, such as `k1.ab12 k1.00ff`. */
function parseMark(text: string): RestartMark {
  const [baseline = "", content] = text.split(" ");
  if (baseline.startsWith(UNLABELLED)) {
    return { baseline: baseline.slice(UNLABELLED.length), content, isUnlabelled: true };
  }
  return { baseline: baseline === "" ? NOT_WATCHED : baseline, content };
}

function formatMark({ baseline, content, isUnlabelled }: RestartMark): string {
  const text = isUnlabelled ? UNLABELLED + baseline : baseline;
  return content === undefined ? text : `${text} ${content}`;
}

/** Formats marks canonically, for comparison. */
export function formatMarks(marks: RestartMarks): string {
  const slots = [...marks.bySlot].map(([slot, mark]) => `${slot} ${formatMark(mark)}`);
  return [...slots.toSorted(), ...[...marks.uids].toSorted()].join("\n");
}

/** Adds the marks to a workload as labels and annotations. */
export function withMarks(
  body: JsonObject,
  marks: RestartMarks,
  templatePath: readonly string[],
): JsonObject {
  const baselineMarks = [...marks.bySlot].map(
    ([slot, mark]) => [`${CONTROL_PREFIXES.seen}${slot}`, formatMark(mark)] as const,
  );
  const templateMarks = [...marks.bySlot].flatMap(([slot, { content }]) =>
    content === undefined ? [] : [[`${CONTROL_PREFIXES.content}${slot}`, content] as const],
  );
  const labels = [...marks.uids].map(
    (uid) => [`${CONTROL_PREFIXES.source}${uid}`, "true"] as const,
  );
  const withBaselines = mergeAt(
    mergeAt(body, ANNOTATIONS_PATH, baselineMarks),
    LABELS_PATH,
    labels,
  );
  return mergeAt(withBaselines, templateAnnotationsPath(templatePath), templateMarks);
}
