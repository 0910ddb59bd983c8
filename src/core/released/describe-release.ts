import type { Lint, Manifest } from "../manifest/manifest.ts";
import { kindKey, objectKey } from "../object/object-id.ts";
import { readablePath } from "../object/pointer.ts";
import { formatPath } from "../ownership/format-path.ts";
import type { Released } from "./find-released.ts";
import { AUTOSCALERS } from "./index-autoscalers.ts";
import type { ReleasedPlace } from "./replace-released.ts";

/** What the author of a manifest should know of its released paths. */
export function describeRelease(
  { id, place }: Manifest,
  { atomic }: Released,
  places: readonly ReleasedPlace[],
): readonly Lint[] {
  const where = `${place.file}:${place.line}:${place.column}`;
  const object = objectKey(id);
  const set = places.map(({ path, by }) => {
    const named = `${readablePath(formatPath(path))} of ${object}`;
    const who =
      by.by === "ignore"
        ? "an ignore rule covers it"
        : `${by.holder} sets it; remove it from the manifest`;
    return `${named} is applied only when the object is created: ${who}`;
  });
  const whole = atomic.map(
    ({ rule, place: above }) =>
      `ignoring ${readablePath(rule)} has no effect on ${object}: ${readablePath(above)} is an atomic field; ignore the whole field`,
  );
  return [...new Set([...set, ...whole])].map((what) => ({ where, what }));
}

/** Namespaces in which nobody can tell which autoscalers there are. */
export function describeUnlisted(unlisted: ReadonlyMap<string, string>): readonly Lint[] {
  const kind = kindKey(AUTOSCALERS.horizontal);
  return [...unlisted].map(([namespace, reason]) => ({
    where: `${kind}/${namespace}`,
    what: `cannot list autoscalers (${reason}): unless the autoscaler is in Git, replicas are preserved only where kube-controller-manager scaled them`,
  }));
}
