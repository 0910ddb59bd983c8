import { maskedExcerpt } from "../../model/base/masking.ts";
import { type JsonObject, objectAt } from "../../model/object/json.ts";
import { PROFILES, type Profile } from "../profiles/profiles.ts";
import { FLUX_FORCE_KEY, hasForceMark, SYNC_OPTIONS_KEY } from "./force-marks.ts";
import { IGNORE_HEALTH_KEY } from "./health-mark.ts";
import {
  describeMark,
  explainUnsupported,
  matches,
  type ProtectionMark,
  protectionsWithKey,
} from "./matching.ts";

/** A warning about the label or annotation at this path of a manifest. */
interface MarkWarning {
  readonly path: readonly string[];
  readonly what: string;
}

/**
 * Keys that instruct another deployment tool. Keys in `PROTECTIONS` are checked separately. The
 * prefixes of Argo CD and helm-controller are not matched as a whole, because most of their keys
 * are for those tools' own resources.
 */
const OTHER_TOOL_KEY =
  /^(?:kustomize\.toolkit\.fluxcd\.io\/|kapp\.k14s\.io\/|kluctl\.io\/|client\.lifecycle\.config\.k8s\.io\/|config\.kubernetes\.io\/apply-time-mutation$|argocd\.argoproj\.io\/(?:compare-options|ignore-healthcheck)$|configmanagement\.gke\.io\/(?:cluster|namespace)-selector$|configsync\.gke\.io\/cluster-name-selector$)/;

/** Keys that need no warning: Lockstep supports them, or they are only a tool's bookkeeping. */
const HARMLESS_KEY =
  /^(?:kustomize\.toolkit\.fluxcd\.io\/(?:substitute|name|namespace|checksum)|kapp\.k14s\.io\/(?:change-(?:group|rule)(?:\..*)?|identity|(?:disable-)?original.*|last-renewed-time)|kluctl\.io\/deployment-item-dir)$/;

/** Values of a protection's key that ask for what Lockstep does anyway. */
const HARMLESS_VALUE =
  /^(?:|enabled|override|false|0|f|(?:Prune|Delete|ServerSideApply|SkipDryRunOnMissingResource|ApplyOutOfSyncOnly|ClientSideApplyMigration|Validate)=true|(?:Replace|Force)=false)$/i;

const FORCE_VALUE = /^(?:enabled|disabled)$/i;

/** Warns of a manifest's labels and annotations for other tools that Lockstep does not follow. */
export function findMarkWarnings(
  body: JsonObject,
  profile: Profile = PROFILES.Lockstep,
): readonly MarkWarning[] {
  const isForced = hasForceMark(body, profile);
  return (["annotations", "labels"] as const).flatMap((field) =>
    Object.entries(objectAt(body, "metadata", field) ?? {}).flatMap(([key, value]) => {
      if (typeof value !== "string") return [];
      if (key === FLUX_FORCE_KEY && profile.forceMark === "force-key" && FORCE_VALUE.test(value)) {
        return [];
      }
      if (key === IGNORE_HEALTH_KEY && profile.readsIgnoreHealthMark) return [];
      const isForcedOptions =
        key === SYNC_OPTIONS_KEY && profile.forceMark === "sync-option" && isForced;
      const what = findWarning(
        { field, key },
        isForcedOptions ? withoutForceOptions(value) : value,
      );
      return what === undefined ? [] : [{ path: ["metadata", field, key], what }];
    }),
  );
}

function withoutForceOptions(options: string): string {
  return options
    .split(",")
    .filter((each) => !/^(?:Force|Replace)=true$/.test(each.trim()))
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
    const isReadByTool = field === "annotations" || key === FLUX_FORCE_KEY;
    return isReadByTool && OTHER_TOOL_KEY.test(key) && !HARMLESS_KEY.test(key)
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
