import {
  setField,
  withoutGeneratedValues,
} from "../../manifests/inputs/generated/generated-fields.ts";
import { type Manifest } from "../../manifests/manifest.ts";
import { isJsonEqual, type JsonObject, textAt } from "../../model/object/json.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { type DesiredState } from "../../revisions/desired-state.ts";

/**
 * Compares a pull request (`after`) with the active revision (`before`). Both are rendered with
 * placeholders for secrets.
 */
export class PullRequestComparison {
  /** The objects that the pull request adds, changes or removes. */
  readonly changedKeys: ReadonlySet<string>;
  readonly before: ReadonlyMap<string, Manifest>;
  readonly after: ReadonlyMap<string, Manifest>;
  /** The objects that move here from another stack, as that stack rendered them, with placeholders. */
  readonly movedManifests: ReadonlyMap<string, Manifest>;
  readonly #active: ReadonlyMap<string, Manifest>;

  /** @param active The same commit as `before`, rendered with the real secrets. */
  constructor(
    active: readonly Manifest[],
    before: readonly Manifest[],
    after: readonly Manifest[],
    movedManifests: ReadonlyMap<string, Manifest>,
  ) {
    this.movedManifests = movedManifests;
    this.#active = byKey(active);
    this.before = byKey(before);
    this.after = byKey(after);
    const keys = [...this.before.keys(), ...this.after.keys()];
    this.changedKeys = new Set(
      keys.filter((key) => !isSame(this.before.get(key), this.after.get(key))),
    );
  }

  /** Whether placeholders may make the preview's manifest differ from what a sync would apply. */
  hasPlaceholders(key: string): boolean {
    const manifests = [this.#active, this.before, this.after].map((each) => each.get(key));
    return (
      manifests.some((each) => each?.rendering?.isSensitive === true) ||
      // The same commit renders differently with real secrets and with placeholders.
      !isSame(manifests[0], manifests[1])
    );
  }

  /** Whether the live object or the desired object may hold a secret. */
  holdsSecrets(key: string): boolean {
    return (
      key.startsWith("Secret/") ||
      this.hasPlaceholders(key) ||
      [this.before, this.after].some(
        (each) => (each.get(key)?.rendering?.generated.length ?? 0) > 0,
      )
    );
  }

  /**
   * The desired state to plan. An object that the pull request does not change keeps the active
   * revision's manifest, so that a placeholder does not count as a change.
   */
  desiredStateToPlan(desired: DesiredState): DesiredState {
    const manifests = desired.manifests.map((each) => {
      const key = objectKey(each.id);
      return this.changedKeys.has(key) ? each : (this.#active.get(key) ?? each);
    });
    // These objects are missing from both renders, because their names or their existence depend on
    // a secret.
    const secretDependentKeys = [...this.#active.values()]
      .map(({ id }) => objectKey(id))
      .filter((key) => !this.before.has(key) && !this.after.has(key));
    return {
      ...desired,
      manifests,
      skipped: new Set([...(desired.skipped ?? []), ...secretDependentKeys]),
    };
  }
}

/**
 * The manifest's body, with a fixed marker in place of each value that a chart regenerates on
 * every render.
 */
export function stableBody({ body, rendering }: Manifest): JsonObject {
  const generated = rendering?.generated ?? [];
  return generated.reduce(
    (partialBody, { path }) =>
      setField(partialBody, path, `${textAt(partialBody, ...path) ?? ""}(generated)`),
    withoutGeneratedValues(body, generated),
  );
}

function isSame(a: Manifest | undefined, b: Manifest | undefined): boolean {
  return isJsonEqual(a && stableBody(a), b && stableBody(b));
}

function byKey(manifests: readonly Manifest[]): ReadonlyMap<ObjectKey, Manifest> {
  return new Map(manifests.map((each) => [objectKey(each.id), each]));
}
