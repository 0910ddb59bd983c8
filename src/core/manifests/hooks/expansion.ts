import type { Profile } from "../../catalogue/profiles/profiles.ts";
import type { Problem } from "../../model/base/problem.ts";
import { quoted } from "../../model/base/text.ts";
import { objectAt, textAt } from "../../model/object/json.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import {
  describeUnappliedHook,
  type Hook,
  hookEventsOf,
  isSkipHook,
  phaseNameOf,
  readEnabledHooks,
} from "../hook-annotations.ts";
import { formatLocation, type Manifest, type Warning } from "../manifest.ts";
import { combineEvents, resolveTwins } from "./twins.ts";

/** The most hooks in a stack. Each hook takes one line of the state ConfigMap. */
const HOOKS_MAX = 500;

/** The longest hook name. A Job's name becomes a label value on its pods. */
const NAME_LENGTH_MAX = 63;

interface Expansion {
  readonly manifests: readonly Manifest[];
  /** An object that runs both before and after the removal is listed twice. */
  readonly deleteHooks: readonly Manifest[];
  /** Objects with Argo CD's `Skip` hook, which are neither applied nor pruned. */
  readonly skipped: ReadonlySet<ObjectKey>;
  readonly warnings: readonly Warning[];
  readonly problems: readonly Problem[];
}

/**
 * Sets `hook` on the manifests that are hooks. A Job or Pod gets one manifest for each of its
 * phases. `generateName` becomes a stable name, so each run replaces the previous one.
 */
export function expandHooks(inputManifests: readonly Manifest[], profile: Profile): Expansion {
  const usedKeys = new Set(inputManifests.map(({ id }) => objectKey(id)));
  const skipped = inputManifests.filter(({ body }) => isSkipHook(body, profile));
  const expanded = inputManifests
    .filter(({ body }) => !isSkipHook(body, profile))
    .flatMap((each) => expand(each, usedKeys, profile));
  const { manifests, warnings } = resolveTwins(expanded, (each, hook) =>
    withUniqueName(each, hook, usedKeys),
  );
  const deleteHooks = expandDeleteHooks(inputManifests, usedKeys, profile);
  return {
    manifests,
    deleteHooks,
    skipped: new Set(skipped.map(({ id }) => objectKey(id))),
    warnings: [
      ...skipped.map((each) => ({
        where: formatLocation(each.location),
        what: describeUnappliedHook(each.body, profile),
      })),
      ...warnings,
    ],
    problems: findProblems([...manifests, ...deleteHooks], profile),
  };
}

function expand(
  manifest: Manifest,
  usedKeys: Set<ObjectKey>,
  profile: Profile,
): readonly Manifest[] {
  const allHooks = readEnabledHooks(manifest.body, profile);
  const hooks = allHooks.filter(({ trigger }) => trigger !== "delete");
  const [first] = hooks;
  if (first === undefined) return allHooks.length === 0 ? [manifest] : [];
  return (first.isTask ? hooks : [{ ...first, ...combineEvents(hooks) }]).map((hook, index) =>
    isNamed(manifest) && index === 0
      ? { ...manifest, hook }
      : withUniqueName(manifest, hook, usedKeys),
  );
}

/** As in Helm, the last hook of a name replaces the others of its phase. */
function expandDeleteHooks(
  manifests: readonly Manifest[],
  usedKeys: Set<ObjectKey>,
  profile: Profile,
): readonly Manifest[] {
  const byPhaseAndKey = new Map<string, Manifest>();
  for (const manifest of manifests.filter(({ body }) => !isSkipHook(body, profile))) {
    for (const hook of readEnabledHooks(manifest.body, profile)) {
      if (hook.trigger !== "delete") continue;
      const named = isNamed(manifest)
        ? { ...manifest, hook }
        : withUniqueName(manifest, hook, usedKeys);
      byPhaseAndKey.set(`${hook.phase} ${objectKey(named.id)}`, named);
    }
  }
  return [...byPhaseAndKey.values()];
}

function isNamed({ body }: Manifest): boolean {
  return textAt(body, "metadata", "name") !== undefined;
}

/**
 * Renames a hook to an unused name that includes its phase, such as `migrate-pre`, and adds the new
 * key to `usedKeys`.
 */
function withUniqueName(manifest: Manifest, hook: Hook, usedKeys: Set<ObjectKey>): Manifest {
  let { id } = manifest;
  const phase = phaseNameOf(hook);
  for (let count = 1; usedKeys.has(objectKey(id)) && count <= HOOKS_MAX; count += 1) {
    const suffix = count === 1 ? `-${phase}` : `-${phase}-${count}`;
    const namePrefix = manifest.id.name
      .slice(0, NAME_LENGTH_MAX - suffix.length)
      .replace(/[-.]$/, "");
    id = { ...id, name: namePrefix + suffix };
  }
  usedKeys.add(objectKey(id));
  const { generateName: _, ...metadata } = objectAt(manifest.body, "metadata") ?? {};
  const body = { ...manifest.body, metadata: { ...metadata, name: id.name } };
  return { ...manifest, id, body, hook: { ...hook, keyInGit: objectKey(manifest.id) } };
}

function findProblems(manifests: readonly Manifest[], profile: Profile): readonly Problem[] {
  const firstOverLimit = manifests.filter(({ hook }) => hook !== undefined)[HOOKS_MAX];
  if (firstOverLimit !== undefined) {
    const where = formatLocation(firstOverLimit.location);
    return [{ where, what: "the stack has too many hooks", expected: `at most ${HOOKS_MAX}` }];
  }
  return manifests
    .filter(({ hook, body }) => hook === undefined && hookEventsOf(body, profile).length > 0)
    .map((each) => ({
      where: formatLocation(each.location),
      what: `${objectKey(each.id)}: unknown hook ${quoted(hookEventsOf(each.body, profile).join(","))}`,
      expected: "a hook of Helm or Argo CD, such as pre-upgrade or PreSync",
    }));
}
