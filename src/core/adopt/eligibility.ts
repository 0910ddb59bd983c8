import type { Drift } from "../drift/drift.ts";
import { KUSTOMIZATION_FILE } from "../manifest/files/selection.ts";
import type { Manifest } from "../manifest/manifest.ts";
import { holdsCredential } from "../object/credentials.ts";
import { canonicalText, isJsonList, isJsonObject, type Json, type Step } from "../object/json.ts";
import { objectKey } from "../object/object-id.ts";
import { type FieldPath, parsePath } from "../ownership/fields/path.ts";
import type { AdoptableDrift, UnadoptedDrift, UnadoptedReason } from "./adoption.ts";
import { changesControlKeys, followPath, namesControlKey, says } from "./paths.ts";

/** Characters of a live value as JSON. */
const VALUE_MAX = 64 * 1024;
/** Kinds of these groups decide who may do what. */
const RIGHTS: ReadonlySet<string> = new Set([
  "rbac.authorization.k8s.io",
  "admissionregistration.k8s.io",
]);

/** What a drift is told by before any file is read. */
interface UnadoptableInput {
  /** `undefined`: Git has no such object. */
  readonly manifest: Manifest | undefined;
  /** Also RBAC and admission webhooks may be adopted. */
  readonly includesRights: boolean;
}

/**
 * Why no edit of Git's files can say the live value of a drift, as far as that can be told without them; `undefined`: they
 * decide.
 */
export function findUnadoptable(
  drift: AdoptableDrift,
  { manifest, includesRights }: UnadoptableInput,
): UnadoptedReason | undefined {
  const reason = reasonAgainst(drift, includesRights);
  if (reason !== undefined) return reason;
  if (manifest === undefined) return "no-manifest";
  if (drift.isSensitive === true || manifest.rendering?.isSensitive === true) return "encrypted";
  if (!isBuilt(manifest) && manifest.rendering !== undefined) return "rendered";
  const computed = findComputed(manifest, drift.path);
  return computed ?? (holdsCredential(drift.path, drift.live) ? "credential" : undefined);
}

/** Whether kustomize or Helm produced a manifest. */
export function isBuilt({ place, rendering }: Manifest): boolean {
  return KUSTOMIZATION_FILE.test(place.file) || rendering?.isBuilt === true;
}

/** Whether a field is, holds or lies in one that is substituted or generated. */
export function findComputed(
  { body, rendering }: Manifest,
  pointer: string,
): "rendered" | "generated" | undefined {
  if (rendering === undefined) return undefined;
  const { steps, left } = followPath(body, parsePath(pointer) ?? []);
  function overlaps(field: readonly Step[]): boolean {
    return field.every((step, depth) =>
      depth < steps.length ? step === steps[depth] : left.length === 0,
    );
  }
  if (rendering.substituted?.some(overlaps) === true) return "rendered";
  return rendering.generated.some(({ path }) => overlaps(path)) ? "generated" : undefined;
}

/** A drift with the file of its manifest: for a built object, the kustomization or template. */
export interface LocatedDrift<D extends AdoptableDrift> {
  readonly drift: D;
  readonly file: string;
}

interface SortedDrifts<D extends AdoptableDrift> {
  readonly plain: LocatedDrift<D>[];
  readonly built: LocatedDrift<D>[];
  readonly refused: UnadoptedDrift<D>[];
}

/** Sorts drifts by how they can be adopted. `findPrivate` says why a drift's values must stay out of Git. */
export function sortDrifts<D extends AdoptableDrift>(
  drifts: readonly D[],
  manifests: readonly Manifest[],
  {
    includesRights,
    findPrivate,
  }: {
    readonly includesRights: boolean;
    readonly findPrivate: (drift: D) => UnadoptedReason | undefined;
  },
): SortedDrifts<D> {
  const byKey = new Map(manifests.map((each) => [objectKey(each.id), each]));
  const sorted: SortedDrifts<D> = { plain: [], built: [], refused: [] };
  for (const drift of drifts) {
    const manifest = byKey.get(objectKey(drift.id));
    if (manifest === undefined) {
      sorted.refused.push({ drift, reason: "no-manifest" });
      continue;
    }
    const { file, line } = manifest.place;
    const reason = findUnadoptable(drift, { manifest, includesRights }) ?? findPrivate(drift);
    if (reason === undefined) sorted[isBuilt(manifest) ? "built" : "plain"].push({ drift, file });
    else sorted.refused.push({ drift, reason, file, ...(isBuilt(manifest) ? {} : { line }) });
  }
  return sorted;
}

/** What is never adopted, wherever it is written. */
function reasonAgainst(
  drift: AdoptableDrift,
  includesRights: boolean,
): UnadoptedReason | undefined {
  const { id, live } = drift;
  if (id.kind === "Secret" && id.group === "") return "secret";
  if (RIGHTS.has(id.group) && !includesRights) return "rights";
  const size = live === undefined ? 0 : canonicalText(live).length;
  const byClass = BY_CLASS.get(drift.class);
  return byClass ?? (size > VALUE_MAX ? "too-large" : reasonOfPath(parsePath(drift.path), drift));
}

function reasonOfPath(
  path: FieldPath | undefined,
  { live, desired }: AdoptableDrift,
): UnadoptedReason | undefined {
  if (path === undefined || path.length === 0) return "unclear-path";
  if (live !== undefined && mayLackDigits(live)) return "no-safe-edit";
  return namesControlKey(path) || changesControlKeys(live, desired) ? "control-key" : undefined;
}

/** JSON reads a number beyond 2^53 as the nearest one that it has: nobody knows what the cluster says. */
function mayLackDigits(value: Json): boolean {
  if (typeof value === "number") return Math.abs(value) > Number.MAX_SAFE_INTEGER;
  if (isJsonList(value)) return value.some(mayLackDigits);
  return isJsonObject(value) && Object.values(value).some(mayLackDigits);
}

/** Differences that are none of values. */
const BY_CLASS: ReadonlyMap<Drift["class"], UnadoptedReason> = new Map([
  ["missing", "missing-object"],
  ["coowned", "ownership"],
  ["legacy", "ownership"],
]);

/** Whether a manifest says the live value of a drift by now: somebody adopted it, and the cluster was not written since. */
export function isSaidByGit(
  { path, live }: Pick<AdoptableDrift, "path" | "live">,
  { body }: Manifest,
): boolean {
  const steps = parsePath(path);
  return steps !== undefined && steps.length > 0 && says(body, steps, live);
}
