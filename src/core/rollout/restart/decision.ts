import type { JsonObject } from "../../model/object/json.ts";
import { uidOf } from "../../model/object/live-object.ts";
import type { ConfigReference } from "../references/config-references.ts";
import { ABSENT, NOT_WATCHED, type RestartMark, type RestartMarks } from "./marks.ts";
import type { ContentKeys } from "./source-view.ts";

/** The state of a Secret or ConfigMap that a workload uses. */
export type ConfigSourceState =
  | {
      readonly kind: "present";
      readonly object: JsonObject;
      /** False if `object` is the predicted result of a write in this pass. */
      readonly isLive: boolean;
    }
  | { readonly kind: "absent" }
  /** Changes to this Secret or ConfigMap do not restart the workload. */
  | { readonly kind: "unwatched" }
  /** The Secret or ConfigMap is unreadable, so the workload's restart annotations are kept. */
  | { readonly kind: "unknown" };

/** A Secret or ConfigMap that a workload uses. It combines all references to that object. */
export interface ConfigSource {
  readonly kind: ConfigReference["kind"];
  readonly name: string;
  /** The hash of its kind and name, which is the suffix of its annotation keys. */
  readonly slot: string;
  /** All references to it are optional, so the pods can start without it. */
  readonly isOptional: boolean;
  readonly state: ConfigSourceState;
}

/**
 * The restart annotations and labels ("marks") that a workload should have, with and without a
 * restart.
 */
export interface MarkDecision {
  /** The marks with new baselines recorded, but without changes to the pod template. */
  readonly recorded: RestartMarks;
  /** The marks with the changed digests on the pod template too, which restarts the pods. */
  readonly restarted: RestartMarks;
  /** The sources that differ from their baseline, in reference order. */
  readonly changed: readonly ConfigSource[];
}

export interface MarkInputs {
  /** The workload's current marks, or `undefined` if it is about to be created. */
  readonly liveMarks: RestartMarks | undefined;
  /** `undefined` if the digest keys are unavailable. The marks are then kept. */
  readonly keys: ContentKeys | undefined;
  /**
   * This write changes the pod template anyway, so obsolete annotations can be removed from the
   * template.
   */
  readonly isTemplateChanging: boolean;
  /** Sources that get a uid label and never restart pods. */
  readonly labelOnly?: readonly ConfigSource[];
}

/**
 * Decides a workload's restart marks.
 *
 * The first time a source is seen, its digest is recorded as the baseline without touching the pod
 * template. Only content that differs from the baseline restarts the pods. If the baseline is
 * missing or its digest key is unknown, a new baseline is recorded. Recreating a source with the
 * same content is not a change.
 */
export function decideMarks(sources: readonly ConfigSource[], inputs: MarkInputs): MarkDecision {
  const before = inputs.liveMarks?.bySlot ?? new Map<string, RestartMark>();
  const decisions = new Map(
    sources.map(
      (source) =>
        [source.slot, { source, ...decideMark(source, before.get(source.slot), inputs) }] as const,
    ),
  );
  // A source that Git no longer references keeps its annotation on the pod template until Git changes the
  // template, because removing it would restart the pods.
  const unreferenced = [...before]
    .filter(([slot]) => !decisions.has(slot) && !inputs.isTemplateChanging)
    .map(([slot, mark]) => [slot, withoutRestart(withoutBaseline(mark))] as const);
  const allDecisions = [...decisions, ...unreferenced];
  const uids = findUids(
    [...sources, ...(inputs.labelOnly ?? [])],
    inputs.liveMarks?.uids ?? new Set(),
  );
  return {
    recorded: {
      bySlot: marksOf(allDecisions.map(([slot, { recorded }]) => [slot, recorded])),
      uids,
    },
    restarted: {
      bySlot: marksOf(allDecisions.map(([slot, { restarted }]) => [slot, restarted])),
      uids,
    },
    changed: [...decisions.values()].flatMap(({ source, isChanged }) =>
      isChanged ? [source] : [],
    ),
  };
}

function marksOf(
  marks: readonly (readonly [string, RestartMark | undefined])[],
): ReadonlyMap<string, RestartMark> {
  return new Map(
    marks.flatMap(([slot, mark]) => (mark === undefined ? [] : [[slot, mark] as const])),
  );
}

interface DecidedMark {
  readonly recorded: RestartMark | undefined;
  readonly restarted: RestartMark | undefined;
  readonly isChanged: boolean;
}

function decideMark(
  { state, isOptional }: ConfigSource,
  mark: RestartMark | undefined,
  inputs: MarkInputs,
): DecidedMark {
  switch (state.kind) {
    case "unknown":
      return withoutRestart(mark);
    case "unwatched":
      return withoutRestart(mark === undefined ? undefined : withoutBaseline(mark));
    case "absent":
      // Pods start without an optional source, so creating it later is a change. They cannot start
      // without a required one, so they always get its first content.
      return withoutRestart(
        mark ?? (isOptional ? { baseline: ABSENT, content: undefined } : undefined),
      );
    case "present":
      return decidePresent(state.object, mark, inputs);
  }
}

function withoutRestart(mark: RestartMark | undefined): DecidedMark {
  return { recorded: mark, restarted: mark, isChanged: false };
}

function decidePresent(
  object: JsonObject,
  mark: RestartMark | undefined,
  { keys, liveMarks }: MarkInputs,
): DecidedMark {
  if (keys === undefined) return withoutRestart(mark);
  const baseline = keys.digest(object);
  const updated = { baseline, content: baseline };
  if (liveMarks === undefined) return withoutRestart(updated);
  if (mark === undefined || mark.baseline === NOT_WATCHED) {
    return withoutRestart({ baseline, content: mark?.content });
  }
  const isSame = mark.baseline !== ABSENT && keys.isSame(object, mark.baseline);
  // `isSame` is `undefined` if the digest's key no longer exists. Neither that nor a key rotation counts as a
  // change.
  if (isSame !== false) return withoutRestart({ baseline, content: mark.content });
  return { recorded: mark, restarted: updated, isChanged: true };
}

/**
 * Drops the baseline but keeps the template annotation, because removing that would restart the
 * pods.
 */
function withoutBaseline({ content }: RestartMark): RestartMark | undefined {
  return content === undefined ? undefined : { baseline: NOT_WATCHED, content };
}

/**
 * The uids of the sources, for the workload's labels. While any source is unreadable, all existing uid labels
 * are kept.
 */
function findUids(
  sources: readonly ConfigSource[],
  before: ReadonlySet<string>,
): ReadonlySet<string> {
  const presentUids = sources.flatMap(({ state }) =>
    state.kind === "present" && uidOf(state.object) !== "" ? [uidOf(state.object)] : [],
  );
  const isUnknown = sources.some(({ state }) => state.kind === "unknown");
  return new Set(isUnknown ? [...before, ...presentUids] : presentUids);
}
