import type { AdoptableDrift, UnadoptedReason } from "../../drift/adopt/adoption.ts";
import { findComputedFieldReason } from "../../drift/adopt/eligibility.ts";
import { followPath } from "../../drift/adopt/paths.ts";
import { parsePath } from "../../drift/ownership/fields/path.ts";
import { type SecretValues, scalarStringsOf } from "../../manifests/inputs/secret-values.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { indexOfKey } from "../../manifests/parsing/reassembly.ts";
import {
  maskSetItem,
  redactStored,
  shownValues,
  withoutDiff,
} from "../../model/masking/redaction.ts";
import { objectKey, parseObjectId } from "../../model/object/object-id.ts";
import { pointerSegments } from "../../model/object/pointer.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { DriftStatus, StackStatus } from "../../state/status/status-document.ts";

/**
 * The shortest variable value that is searched for. Shorter ones would match by chance, and their
 * fields are still recognized by path.
 */
const VARIABLE_LENGTH_MIN = 4;
export const HIDDEN = "(hidden)";

/** Recognizes decrypted, substituted and generated values, which must stay out of Git. */
export class PrivateValues {
  readonly #manifests: readonly Manifest[];
  readonly #secrets: SecretValues;
  readonly #variableValues: readonly string[];
  readonly #maskedStatusCache = new WeakMap<StackStatus, StackStatus>();

  /** @param manifests Sorted by key. */
  constructor(manifests: readonly Manifest[], secrets: SecretValues, variables: readonly string[]) {
    this.#manifests = manifests;
    this.#secrets = secrets;
    // Longest first, because hiding a value inside a longer one would leave the rest visible.
    this.#variableValues = variables
      .filter(({ length }) => length >= VARIABLE_LENGTH_MIN)
      .toSorted((a, b) => b.length - a.length);
  }

  /**
   * Why a drift's values must stay out of Git, or `undefined` if they need not. `encrypted`: a
   * decrypted value. `credential`: a known secret was pasted here. `rendered`: a variable's value.
   * `generated`: a value that each render regenerates. Values are checked as well as paths, because
   * users paste private values into other fields and objects.
   */
  findPrivateReason({
    id,
    path,
    live,
    desired,
  }: Omit<AdoptableDrift, "class">): UnadoptedReason | undefined {
    const strings = scalarStringsOf([live ?? null, desired ?? null]);
    if (strings.some((text) => this.#secrets.mask(text) !== text)) return "encrypted";
    if (this.#secrets.isPasted(live, desired)) return "credential";
    // Unlike a Secret's value, one of the agent's credentials is private even if Git shows it.
    const texts = [...pointerSegments(path), ...strings];
    if (texts.some((text) => this.#secrets.containsCredential(text))) return "credential";
    const manifest = this.#manifests[indexOfKey(this.#manifests, objectKey(id))];
    const computedFieldReason = manifest && findComputedFieldReason(manifest, path);
    const containedVariables = this.#variableValues.filter((value) =>
      strings.some((text) => text.includes(value)),
    );
    if (computedFieldReason !== undefined || containedVariables.length === 0) {
      return computedFieldReason;
    }
    // A variable's value is not private here if the manifest already has it at this path.
    const { unresolved, value } = followPath(manifest?.body ?? null, parsePath(path) ?? []);
    const stringsInGit = unresolved.length === 0 ? scalarStringsOf(value) : [];
    return containedVariables.every((each) => stringsInGit.some((text) => text.includes(each)))
      ? undefined
      : "rendered";
  }

  hideInDrift<Entry extends DriftStatus>(drift: Entry): Entry {
    const id = parseObjectId(drift.id);
    return id === undefined ||
      this.findPrivateReason({ ...drift, ...shownValues(drift), id }) === undefined
      ? drift
      : hideValues(drift);
  }

  /** Hides variable values in blockers, which quote versions that may come from variables. */
  hideInBlockers(status: StackStatus): StackStatus {
    if (this.#variableValues.length === 0) return status;
    const hidden =
      this.#maskedStatusCache.get(status) ??
      mapBlockers(status, (text) => this.hideVariables(text));
    this.#maskedStatusCache.set(status, hidden);
    return hidden;
  }

  hideInRollout(record: RolloutRecord): RolloutRecord {
    return hideInRollout(record, (text) => this.hideVariables(text));
  }

  hideVariables(text: string): string {
    return this.#variableValues.reduce((masked, value) => masked.replaceAll(value, HIDDEN), text);
  }
}

/** Hides an entry's values, but keeps whether Git and the cluster have one. */
export function hideValues<Entry extends DriftStatus>(drift: Entry): Entry {
  const [desired = null, live = null] = [drift.desired, drift.live].map((value) =>
    value === null || value === "(secret)" ? value : redactStored(HIDDEN),
  );
  return { ...withoutDiff(drift), path: maskSetItem(drift.path), desired, live };
}

/** Hides every version and message in a status's blockers. */
export function hideBlockerDetails(status: StackStatus): StackStatus {
  return mapBlockers(status, (text) => text && HIDDEN);
}

/** Applies `hide` to a rollout's versions and cause. The default hides them completely. */
export function hideInRollout(
  record: RolloutRecord,
  hide: (text: string) => string = () => HIDDEN,
): RolloutRecord {
  const versions = record.versions.map(({ id, before, after }) => ({
    id,
    before: before && hide(before),
    after: after && hide(after),
  }));
  return { ...record, versions, ...(record.cause !== undefined && { cause: hide(record.cause) }) };
}

function mapBlockers(status: StackStatus, hide: (text: string) => string): StackStatus {
  const objects = status.objects.map((object) => {
    if (object.blockers.length === 0) return object;
    const blockers = object.blockers.map((each) => ({
      ...each,
      want: hide(each.want),
      have: hide(each.have),
      ...(each.note === undefined ? {} : { note: hide(each.note) }),
    }));
    return { ...object, blockers };
  });
  return { ...status, objects };
}
