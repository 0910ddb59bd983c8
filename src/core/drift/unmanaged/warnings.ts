import type { AutoscalerEntry } from "../../catalogue/schema/integration.ts";
import { formatLocation, type Manifest, type Warning } from "../../manifests/manifest.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { readablePath } from "../../model/object/pointer.ts";
import { formatPath } from "../ownership/fields/path.ts";
import { indexAutoscalers } from "./autoscalers.ts";
import { findUnmanagedPaths, type UnmanagedPaths } from "./detection.ts";
import { replaceUnmanaged, type UnmanagedValue } from "./replacement.ts";

/**
 * Warns about:
 * - a field that the manifest sets although a controller manages it or an ignore rule covers it;
 * - an ignore rule that has no effect;
 * - an autoscaled field that `ownership.strict` reverts.
 */
export function warnOfUnmanagedPaths(
  { id, location }: Manifest,
  { atomicAncestors, revertedInStrictMode = [] }: UnmanagedPaths,
  unmanagedValues: readonly UnmanagedValue[],
): readonly Warning[] {
  const where = formatLocation(location);
  const object = objectKey(id);
  // No warning is needed for an empty placeholder, which the API server may require, or for a
  // `driftOnly` rule, under which changes in Git are still applied.
  const createOnlyMessages = unmanagedValues
    .filter(
      ({ unmanagedPath }) =>
        (unmanagedPath.isPlaceholder ??
          unmanagedPath.isDriftOnly ??
          unmanagedPath.isExpectedInGit) !== true,
    )
    .map(({ path, unmanagedPath }) => {
      const subject = `${readablePath(formatPath(path))} of ${object}`;
      const reason =
        unmanagedPath.by === "ignore"
          ? "an ignore rule covers it"
          : `${unmanagedPath.controllerOrRule} sets it; ${unmanagedPath.advice ?? "remove it from the manifest"}`;
      return `${subject} is applied only when the object is created: ${reason}`;
    });
  const atomicMessages = atomicAncestors.map(
    ({ ignoredPath, ancestorPath }) =>
      `ignoring ${readablePath(ignoredPath)} has no effect on ${object}: ${readablePath(ancestorPath)} is an atomic field; ignore the whole field`,
  );
  const strictMessages = revertedInStrictMode.map(
    ({ path, controllerOrRule }) =>
      `ownership.strict reverts what ${controllerOrRule} sets on ${object}: to keep it, add an ignore rule for ${path}`,
  );
  return [...new Set([...createOnlyMessages, ...atomicMessages, ...strictMessages])].map(
    (what) => ({ where, what }),
  );
}

/**
 * Warns about manifests that set a field that a controller manages, as far as Git alone shows it:
 * replicas and other fields under an autoscaler in Git, and CA bundles that cert-manager injects.
 */
export function warnOfAutoscaledReplicas(
  manifests: readonly Manifest[],
  configuredAutoscalers: readonly AutoscalerEntry[] | undefined,
): readonly Warning[] {
  const autoscalers = indexAutoscalers(
    manifests.map(({ body }) => body),
    configuredAutoscalers,
  );
  const inputs = {
    autoscalers,
    autoscalerListErrors: new Map(),
    ignore: [],
    nowMs: 0,
  };
  return manifests.flatMap((manifest) => {
    const { id, body } = manifest;
    const unmanaged = findUnmanagedPaths({ id, body, live: undefined }, inputs);
    const replacement = { unmanaged: unmanaged.paths, shape: undefined, choose: () => undefined };
    return warnOfUnmanagedPaths(
      manifest,
      unmanaged,
      replaceUnmanaged(body, replacement).unmanagedValues,
    );
  });
}
