import { findDefinitions, locateFindings } from "../../../core/compat/definitions.ts";
import type { ToolObject } from "../../../core/compat/tool.ts";
import { hasManifestExtension } from "../../../core/manifests/files/selection.ts";
import { decodeText } from "../../../core/manifests/files/text-encoding.ts";
import { SourceError, tolerate } from "../../../core/model/base/errors.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import { offload } from "../../../workers/pool.ts";
import { takeTurn } from "../../runtime/turns.ts";

/**
 * The maximum number of files to search. An object in any further file is reported at the chart or
 * kustomization that rendered it.
 */
const FILES_MAX = 2_000;

/**
 * Finds the file and line of each Flux or Argo CD object, and of its `findings`: the fields that Lockstep
 * does not honour.
 */
export class FieldLocations {
  readonly #objectsWithLocations = new WeakMap<ToolObject, ToolObject>();

  /**
   * Locates the new objects that have findings or come from a chart or kustomization.
   *
   * @param buildPaths The paths that the commit's builds have read.
   */
  async search(
    objects: readonly ToolObject[],
    buildPaths: readonly string[],
    commit: string,
    source: Pick<SourcePort, "findFile" | "readBytes">,
  ): Promise<void> {
    const unlocatedObjects = objects.filter(
      (each) =>
        (each.findings.length > 0 || each.isBuilt === true) &&
        !this.#objectsWithLocations.has(each),
    );
    if (unlocatedObjects.length === 0) return;
    const kinds = [...new Set(unlocatedObjects.map(({ id }) => id.kind))];
    const paths = [...new Set([...unlocatedObjects.map(({ file }) => file), ...buildPaths])]
      .filter((path) => hasManifestExtension({ path }))
      .slice(0, FILES_MAX);
    const byFile = [];
    for (const path of paths) {
      const text = await readFile(path, commit, source);
      if (!kinds.some((kind) => text.includes(kind))) continue;
      await takeTurn();
      byFile.push(await offload(text.length, findDefinitions, { path, text }, kinds));
    }
    const definitions = byFile.flat();
    for (const object of unlocatedObjects) {
      this.#objectsWithLocations.set(object, locateFindings(object, definitions));
    }
  }

  /** The object with the locations that `search` has found. */
  withLocations(object: ToolObject): ToolObject {
    return this.#objectsWithLocations.get(object) ?? object;
  }
}

/** The file's text. Empty if the file is missing or too large. */
async function readFile(
  path: string,
  commit: string,
  source: Pick<SourcePort, "findFile" | "readBytes">,
): Promise<string> {
  const unlessTooLarge = tolerate(SourceError, "too-large");
  const entry = await source.findFile(commit, path).catch(unlessTooLarge);
  const bytes = entry && (await source.readBytes(entry.oid).catch(unlessTooLarge));
  return bytes === undefined ? "" : decodeText(bytes).text;
}
