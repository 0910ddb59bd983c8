import { dequal } from "dequal";
import {
  type DirectorySettings,
  selectFromTexts,
} from "../../../core/manifests/files/argocd-directory.ts";
import {
  type FileSelection,
  isTextNeeded,
  type SelectedFile,
  type SelectOptions,
} from "../../../core/manifests/files/selection.ts";
import type { TreeEntry } from "../../../core/manifests/files/source-tree.ts";
import { lengthOf, lengthOfMatching, offload } from "../../../workers/pool.ts";

/** A smaller selection is not worth the memory. */
const ENTRIES_MIN = 100;

type Settings = Omit<SelectOptions, "filter" | "textOf">;

interface Selected {
  readonly entries: readonly TreeEntry[];
  readonly settings: unknown;
  readonly selection: FileSelection;
}

/** Reuses the last selection for a commit that only edits files whose text does not affect it. */
export class SelectionCache {
  #last: Selected | undefined;

  /** Equals `selectFromTexts`. */
  async select(
    entries: readonly TreeEntry[],
    texts: ReadonlyMap<string, string>,
    options: Settings,
    directory?: DirectorySettings,
  ): Promise<FileSelection> {
    const { markers, path, reportsPath, conventions, childPaths, submoduleRefusals } = options;
    // The type makes a new option a compile error.
    const settings = {
      markers,
      path,
      reportsPath,
      conventions,
      childPaths,
      submoduleRefusals,
    } satisfies Record<keyof Settings, unknown>;
    async function selectAnew(): Promise<FileSelection> {
      const patterns = [directory?.include ?? "", directory?.exclude ?? ""];
      const length = lengthOf(texts.values()) + lengthOfMatching(patterns, entries.length);
      return offload(length, selectFromTexts, entries, texts, settings, directory);
    }
    if (entries.length < ENTRIES_MIN || directory !== undefined) return selectAnew();
    const last = dequal(this.#last?.settings, settings) ? this.#last : undefined;
    const edited = last && findEdited(last.entries, entries);
    const selection = edited ? withEdited(last.selection, edited) : await selectAnew();
    this.#last = { entries, settings, selection };
    return selection;
  }
}

/** The edited files by path, or `undefined` if anything else may have changed. */
function findEdited(
  before: readonly TreeEntry[],
  after: readonly TreeEntry[],
): ReadonlyMap<string, TreeEntry> | undefined {
  if (before.length !== after.length) return undefined;
  const edited = new Map<string, TreeEntry>();
  const isEditOnly = after.every((entry, index) => {
    const old = before[index];
    if (old?.path !== entry.path || old.kind !== entry.kind) return false;
    if (old.oid === entry.oid) return entry.kind !== "submodule";
    edited.set(entry.path, entry);
    return entry.kind === "file" && !isTextNeeded(entry);
  });
  return isEditOnly ? edited : undefined;
}

function withEdited(
  selection: FileSelection,
  edited: ReadonlyMap<string, TreeEntry>,
): FileSelection {
  function update(file: SelectedFile): SelectedFile {
    const entry = edited.get(file.entry.path);
    return entry === undefined ? file : { ...file, entry };
  }
  return {
    ...selection,
    plain: selection.plain.map(update),
    builds: selection.builds.map(update),
    unrecognized: selection.unrecognized.map(update),
    overrides: selection.overrides.map(update),
  };
}
