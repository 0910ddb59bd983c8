import { dequal } from "dequal";
import type { Steps } from "../yaml/steps.ts";
import {
  type FileSelection,
  isTextNeeded,
  type SelectedFile,
  type SelectOptions,
  selectFiles,
} from "./selection.ts";
import type { TreeEntry } from "./source-tree.ts";

/** A smaller selection is not worth the memory. */
const ENTRIES_MIN = 100;

interface Selected {
  readonly entries: readonly TreeEntry[];
  readonly settings: unknown;
  readonly selection: FileSelection;
}

/** Reuses the last selection for a commit that only edits files whose text does not affect it. */
export class SelectionCache {
  #last: Selected | undefined;

  /** Equals `selectFiles`. */
  *select(entries: readonly TreeEntry[], options: SelectOptions): Steps<FileSelection> {
    if (entries.length < ENTRIES_MIN || options.filter !== undefined) {
      return yield* selectFiles(entries, options);
    }
    const settings = settingsOf(options);
    const last = dequal(this.#last?.settings, settings) ? this.#last : undefined;
    const edited = last && findEdited(last.entries, entries);
    const selection = edited
      ? withEdited(last.selection, edited)
      : yield* selectFiles(entries, options);
    this.#last = { entries, settings, selection };
    return selection;
  }
}

/** The type makes a new option a compile error. `submoduleRefusals` has no effect without submodules. */
function settingsOf(
  options: SelectOptions,
): Record<Exclude<keyof SelectOptions, "filter" | "textOf" | "submoduleRefusals">, unknown> {
  const { markers, path, reportsPath, conventions, childPaths } = options;
  return { markers, path, reportsPath, conventions, childPaths };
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
