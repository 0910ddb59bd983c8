import { manifestOfRoot } from "../../../core/compat/roots.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { ROOTS_FILE, rootsOf } from "../../../core/config/roots.ts";
import type { ParsedFile, ParsedManifest } from "../../../core/manifests/manifest.ts";
import { parseGeneratedObject } from "./application-set.ts";
import type { RenderOptions } from "./outputs.ts";

/** One file for each of a configured stack's `children.roots`, except those that its folder has. */
export async function parseRoots(
  stack: StackConfig,
  inFolder: readonly ParsedManifest[],
  options: RenderOptions,
): Promise<readonly ParsedFile[]> {
  const roots = rootsOf(stack).filter(
    ({ kind, name, namespace }) =>
      !inFolder.some(
        ({ id }) => id.name === name && id.kind === kind && ["", namespace].includes(id.namespace),
      ),
  );
  return Promise.all(
    roots.map(async (each) => parseGeneratedObject(manifestOfRoot(each), ROOTS_FILE, options)),
  );
}
