import type { AutoscalerEntry } from "../catalogue/schema/integration.ts";
import { type Lint, type Manifest, placeText } from "../manifest/manifest.ts";
import { kindKey, objectKey } from "../object/object-id.ts";
import { readablePath } from "../object/pointer.ts";
import { formatPath } from "../ownership/fields/path.ts";
import { AUTOSCALERS, indexAutoscalers } from "./autoscalers.ts";
import { findReleased, type Released } from "./releases.ts";
import { type ReleasedPlace, replaceReleased } from "./replacement.ts";

/**
 * Warns about fields that a manifest sets at unmanaged paths, and about rules that have no effect.
 */
export function describeRelease(
  { id, place }: Manifest,
  { atomic, overruled = [] }: Released,
  places: readonly ReleasedPlace[],
): readonly Lint[] {
  const where = placeText(place);
  const object = objectKey(id);
  const set = places
    .filter(({ by }) => by.isPlaceholder !== true)
    .map(({ path, by }) => {
      const named = `${readablePath(formatPath(path))} of ${object}`;
      const who =
        by.by === "ignore"
          ? "an ignore rule covers it"
          : `${by.holder} sets it; ${by.advice ?? "remove it from the manifest"}`;
      return `${named} is applied only when the object is created: ${who}`;
    });
  const whole = atomic.map(
    ({ rule, place: above }) =>
      `ignoring ${readablePath(rule)} has no effect on ${object}: ${readablePath(above)} is an atomic field; ignore the whole field`,
  );
  const reverted = overruled.map(
    ({ path, holder }) =>
      `ownership.strict reverts what ${holder} sets on ${object}: to keep it, add an ignore rule for ${path}`,
  );
  return [...new Set([...set, ...whole, ...reverted])].map((what) => ({ where, what }));
}

/** Warns about namespaces whose autoscalers cannot be listed. */
export function describeUnlisted(unlisted: ReadonlyMap<string, string>): readonly Lint[] {
  const kind = kindKey(AUTOSCALERS.horizontal);
  return [...unlisted].map(([namespace, reason]) => ({
    where: `${kind}/${namespace}`,
    what: `cannot list autoscalers (${reason}): unless the autoscaler is in Git, replicas are preserved only where kube-controller-manager scaled them`,
  }));
}

/**
 * Warns about manifests that set replicas although an autoscaler in Git controls them. It needs no
 * cluster.
 */
export function findScaledInGit(
  manifests: readonly Manifest[],
  configured: readonly AutoscalerEntry[] | undefined,
): readonly Lint[] {
  const autoscalers = indexAutoscalers(
    manifests.map(({ body }) => body),
    configured,
  );
  const grounds = { autoscalers, unlisted: new Map<string, string>(), ignore: [], nowMs: 0 };
  return manifests.flatMap((manifest) => {
    const { id, body } = manifest;
    const released = findReleased({ id, body, live: undefined }, grounds);
    const how = { released: released.paths, shape: undefined, choose: () => undefined };
    return describeRelease(manifest, released, replaceReleased(body, how).places);
  });
}
