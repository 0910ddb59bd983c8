import { maskedExcerpt } from "../../model/base/masking.ts";
import { type JsonObject, objectAt } from "../../model/object/json.ts";
import { PROFILES, type Profile } from "../profiles/profiles.ts";
import { FLUX_FORCE_KEY, hasForceMark, SYNC_OPTIONS_KEY } from "./force-marks.ts";
import { IGNORE_HEALTH_KEY, SKIP_HEALTH_OPTION } from "./health-mark.ts";
import {
  describeMark,
  explainUnsupported,
  matches,
  type ProtectionMark,
  protectionsWithKey,
} from "./matching.ts";
import { IGNORE_FIELDS_KEY, mayInstructTool } from "./tool-keys.ts";

/** A warning about the label or annotation at this path of a manifest. */
interface MarkWarning {
  readonly path: readonly string[];
  readonly what: string;
}

/** Annotations that instruct a tool other than Argo CD and Flux. Keys in `PROTECTIONS` are checked separately. */
const OTHER_TOOL_KEY =
  /^(?:kapp\.k14s\.io\/|kluctl\.io\/|client\.lifecycle\.config\.k8s\.io\/|config\.kubernetes\.io\/apply-time-mutation$|configmanagement\.gke\.io\/(?:cluster|namespace)-selector$|configsync\.gke\.io\/cluster-name-selector$)/;

/** Keys that need no warning: Lockstep supports them, or they are only a tool's bookkeeping. */
const HARMLESS_KEY =
  /^(?:kapp\.k14s\.io\/(?:change-(?:group|rule)(?:\..*)?|identity|(?:disable-)?original.*|last-renewed-time)|kluctl\.io\/deployment-item-dir)$/;

/** Values of a protection's key that ask for what Lockstep does anyway. */
const HARMLESS_VALUE =
  /^(?:|enabled|override|false|0|f|(?:Prune|Delete|ServerSideApply|SkipDryRunOnMissingResource|ApplyOutOfSyncOnly|ClientSideApplyMigration|Validate)=true|(?:Replace|Force|SkipHealthCheck)=false)$/i;

const FORCE_VALUE = /^(?:enabled|disabled)$/i;

/** Warns of a manifest's labels and annotations for other tools that Lockstep does not follow. */
export function findMarkWarnings(
  body: JsonObject,
  profile: Profile = PROFILES.Lockstep,
): readonly MarkWarning[] {
  const followedOptions = listFollowedOptions(body, profile);
  return (["annotations", "labels"] as const).flatMap((field) =>
    Object.entries(objectAt(body, "metadata", field) ?? {}).flatMap(([key, value]) => {
      if (typeof value !== "string") return [];
      if (key === FLUX_FORCE_KEY && profile.forceMark === "force-key" && FORCE_VALUE.test(value)) {
        return [];
      }
      if (key === IGNORE_HEALTH_KEY && profile.readsIgnoreHealthMark) return [];
      if (key === IGNORE_FIELDS_KEY && profile.readsIgnoreFieldsMark) return [];
      const what = findWarning(
        { field, key },
        key === SYNC_OPTIONS_KEY ? withoutOptions(value, followedOptions) : value,
      );
      return what === undefined ? [] : [{ path: ["metadata", field, key], what }];
    }),
  );
}

/** The sync options that Lockstep follows for this object, besides the protections. */
function listFollowedOptions(body: JsonObject, profile: Profile): readonly string[] {
  const isForced = profile.forceMark === "sync-option" && hasForceMark(body, profile);
  const annotations = objectAt(body, "metadata", "annotations") ?? {};
  const isHook = "argocd.argoproj.io/hook" in annotations || "helm.sh/hook" in annotations;
  return [
    ...(isForced ? ["Force=true", "Replace=true"] : []),
    ...(profile.readsIgnoreHealthMark && !isHook ? [SKIP_HEALTH_OPTION] : []),
  ];
}

function withoutOptions(options: string, dropped: readonly string[]): string {
  return options
    .split(",")
    .filter((each) => !dropped.includes(each.trim()))
    .join(",");
}

function findWarning(
  mark: Pick<ProtectionMark, "field" | "key">,
  value: string,
): string | undefined {
  const { field, key } = mark;
  const protections = protectionsWithKey(key);
  const [firstProtection] = protections;
  if (firstProtection === undefined) {
    const isForOtherTool =
      field === "annotations" && OTHER_TOOL_KEY.test(key) && !HARMLESS_KEY.test(key);
    return isForOtherTool || mayInstructTool(field, key)
      ? `${describeMark(mark)} is for another tool and has no effect in Lockstep`
      : undefined;
  }
  if (field === "labels" && firstProtection.isAlsoLabel !== true) {
    return `label ${key} has no effect; set it as an annotation`;
  }
  if (protections.some((each) => each.effect === "unsupported" && matches(each, value))) {
    return explainUnsupported({ ...mark, tool: firstProtection.tool });
  }
  const items =
    firstProtection.comparison === "list" ? value.split(",").map((item) => item.trim()) : [value];
  const unknownItems = items.filter(
    (item) => !HARMLESS_VALUE.test(item) && !protections.some((each) => matches(each, item)),
  );
  return unknownItems.length === 0
    ? undefined
    : `"${maskedExcerpt(unknownItems.join(","))}" in ${describeMark(mark)} has no effect in Lockstep`;
}
