import { readManagerEntries } from "../../drift/ownership/fields/manager-entry.ts";
import { ownsData } from "../../drift/ownership/rules/controller-fields.ts";
import type { Digest } from "../../model/base/digest.ts";
import { parseTime } from "../../model/base/time.ts";
import { type JsonObject, objectAt } from "../../model/object/json.ts";
import { createdAt, resourceVersionOf } from "../../model/object/live-object.ts";
import { digestContent, isOtherContent } from "./content.ts";
import type { PresentSource } from "./decision.ts";
import { ABSENT, type RestartMark, UNKNOWN_CONTENT } from "./marks.ts";
import type { Reader } from "./readers.ts";
import type { ContentDigester } from "./source-view.ts";

/** What the pods of one workload have read from one Secret or ConfigMap (a source). */
export interface SourceReads extends SourceVersion {
  /** The digest of the content at `version`. */
  readonly content: string;
  /** Since when it has that content, by the API server's clock. 0 if no reader can be older. */
  readonly sinceMs: number;
  /** The mark's value on the pod template, or empty. It changes when Lockstep restarts the pods. */
  readonly template: string;
  /** It is watched because of a label that is not from Git. */
  readonly isLabelled: boolean;
  /** The digest of what each reader has read, by its id. */
  readonly readers: ReadonlyMap<string, string>;
}

/** What shows whether a source was written, and when. */
interface SourceVersion {
  readonly version: string;
  /** When a manager of its data last wrote to it, by the API server's clock. */
  readonly writtenMs: number;
  readonly keyCount: number;
  /** A hash of the names and write times of its labels and annotations. It covers no value. */
  readonly metadata: string;
  /**
   * A hash of their values, which may hold secrets and so is never stored. A record without it comes from
   * an earlier agent, which may have seen more than it stored.
   */
  readonly metadataValues?: string;
}

export interface ReadsInputs {
  /** `undefined` for an optional source that does not exist. */
  readonly source: PresentSource | undefined;
  /** `undefined` if the source is only reported, or was not watched until now. */
  readonly mark: RestartMark | undefined;
  readonly readers: readonly Reader[];
  /** The controller is making pods, so one may exist that the watch has not delivered yet. */
  readonly isMakingPods: boolean;
  readonly isLabelled: boolean;
  readonly keys: ContentDigester;
  readonly manager: string;
  readonly digest: Digest;
}

/** Kubernetes cuts its times to whole seconds. */
const SECOND_MS = 1_000;

/**
 * Notes what each new reader has read. That is the present content if the source was not written
 * since the last pass, or if the reader started after the write. Otherwise the content that it read
 * is unknown, and the reader counts as stale.
 */
export function updateReads(before: SourceReads | undefined, inputs: ReadsInputs): SourceReads {
  const { source, mark, keys, isLabelled } = inputs;
  const content = source === undefined ? ABSENT : digestContent(source, keys);
  /** Spells the present content with the newest key. */
  function normalize(read: string): string {
    return source === undefined || isOtherContent(source, read, keys) ? read : content;
  }
  const now = {
    ...versionOf(source?.object ?? {}, inputs.digest),
    content,
    template: mark?.content ?? "",
  };
  const baseline = normalize(mark?.baseline ?? content);
  if (before === undefined) {
    // Pods that were never watched are trusted, so that a new label or an upgrade restarts nothing.
    const readers = inputs.readers.map(({ id, earliestMs }): [string, string] => {
      const isInDoubt = baseline !== content && earliestMs >= now.writtenMs;
      return [id, isInDoubt ? UNKNOWN_CONTENT : baseline];
    });
    return { ...now, isLabelled, sinceMs: 0, readers: new Map(readers) };
  }
  const last = { ...before, content: normalize(before.content) };
  const wasRestarted = last.template !== now.template;
  const provenFromMs = source?.isOnlyReported
    ? findChangeTime(last, now)
    : findProvenTime(last, now, inputs);
  function readBy({ id, earliestMs, hasRestarter }: Reader): string {
    const known = last.readers.get(id);
    if (known !== undefined) return normalize(known);
    // Lockstep writes a source before the template, so its own pods are later even in the same second.
    // So are those of another restarter.
    const isOwn = wasRestarted && last.content !== content && baseline === content;
    const fromMs = isOwn || hasRestarter ? Math.min(now.writtenMs, provenFromMs) : provenFromMs;
    return earliestMs >= fromMs ? content : UNKNOWN_CONTENT;
  }
  const readers = new Map(inputs.readers.map((each) => [each.id, readBy(each)]));
  // A pod that appears after this look is later than the write, even if it is of the same second.
  const changedMs = now.writtenMs + (inputs.isMakingPods ? SECOND_MS : 0);
  const sinceMs = last.content === content ? last.sinceMs : changedMs;
  return { ...now, isLabelled, sinceMs: wasRestarted ? 0 : sinceMs, readers };
}

/** The status names a pod only if it is known to be older than a change. */
function findChangeTime(
  last: SourceReads,
  now: Pick<SourceReads, "content" | "writtenMs">,
): number {
  return last.content === now.content ? 0 : now.writtenMs;
}

/** The time from which a reader that is new since the last look has surely read the present content. */
function findProvenTime(
  last: SourceReads,
  now: SourceVersion & Pick<SourceReads, "content" | "template">,
  { source, manager }: ReadsInputs,
): number {
  // The pods of a restart are newer than what caused it, whatever the clocks say. So none loops.
  const sinceMs = last.template === now.template ? last.sinceMs : 0;
  if (last.version === now.version) return sinceMs;
  const isSame = last.content === now.content;
  const isWatchedThrough = isSame && last.metadataValues !== undefined;
  // A manager of the data may keep writing an annotation, and doubt about each such write would loop.
  const isAnnotated = last.metadata === now.metadata && last.metadataValues !== now.metadataValues;
  if (isWatchedThrough && isAnnotated) return sinceMs;
  // The API server dates no update that only removes a field (`managedFieldsUpdater.Update`).
  if (now.writtenMs <= last.writtenMs || now.keyCount < last.keyCount) {
    return isSame && last.metadata !== now.metadata ? sinceMs : Infinity;
  }
  // Lockstep writes only over a version that it has looked at.
  const isOwnWrite = readManagerEntries(source ? source.object : {})
    .entries.filter(ownsData)
    .every((each) => each.manager === manager || timeOf(each.time) <= last.writtenMs);
  return isWatchedThrough && isOwnWrite ? sinceMs : now.writtenMs + SECOND_MS;
}

function versionOf(object: JsonObject, digest: Digest): SourceVersion {
  const { entries } = readManagerEntries(object);
  const labels = objectAt(object, "metadata", "labels");
  const annotations = objectAt(object, "metadata", "annotations");
  const names = Object.keys({ ...labels, ...annotations });
  const otherTimes = entries.filter((each) => !ownsData(each)).map(({ time }) => time);
  const dataTimes = entries.filter(ownsData).map(({ time }) => timeOf(time));
  return {
    version: resourceVersionOf(object),
    writtenMs: Math.max(timeOf(createdAt(object)), ...dataTimes),
    keyCount: Object.keys({ ...objectAt(object, "data"), ...objectAt(object, "binaryData") })
      .length,
    metadata: digest([...names, ...otherTimes].join()).slice(0, 8),
    metadataValues: digest(JSON.stringify([labels, annotations])),
  };
}

function timeOf(text: string | undefined): number {
  return parseTime(text ?? "") ?? 0;
}
