import { declaresChildren } from "../../../core/children/settings/names.ts";
import { rootNameOf, type StackConfig } from "../../../core/config/agent-config.ts";
import { isWithin, normalizeFolder } from "../../../core/manifests/files/source-tree.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { LocalPath } from "../../../ports/source-port.ts";
import type { LoadedConfig } from "../../context/config.ts";

/**
 * Narrows the selected stacks to a folder below the repository's root: those in the folder with
 * their descendants, or else the innermost ones that contain it. Without either, it selects the
 * invalid parents, which may declare a stack there.
 *
 * @throws {SourceError} if no stack reads the folder.
 */
export function selectSubfolder(
  { config, stacks, children, isDefault }: LoadedConfig,
  folder: LocalPath,
): readonly StackConfig[] {
  if (isDefault === true) return stacks;
  const roots = config.stacks.filter(({ parent }) => parent === undefined);
  const subfolders = new Map(roots.map((each) => [each.name, folder.open(pathOf(each)).subfolder]));
  function subfolderOf(stack: StackConfig): string | undefined {
    return subfolders.get(rootNameOf(stack));
  }
  if (stacks.every((each) => subfolderOf(each) === undefined)) return stacks;
  const local = stacks.filter(({ parent }) => parent?.sharesCommit !== false);
  const inside = local.filter((each) => isWithin(pathOf(each), subfolderOf(each) ?? "."));
  const around = local.filter((each) => isWithin(subfolderOf(each) ?? ".", pathOf(each)));
  const lengthMax = Math.max(...around.map((each) => pathOf(each).length));
  const matches =
    inside.length > 0 ? inside : around.filter((each) => pathOf(each).length === lengthMax);
  const names = new Set(matches.map(({ name }) => name));
  const selected = stacks.filter((stack) =>
    names.size === 0
      ? declaresChildren(stack) && children?.get(stack.name)?.rejected.length !== 0
      : [stack.name, ...(stack.parent?.lineage ?? [])].some((each) => names.has(each)),
  );
  if (selected.length > 0) return selected;
  const subfolder = stacks.map(subfolderOf).find((each) => each !== undefined);
  throw new SourceError(
    "not-found",
    `no stack has the path ${subfolder}: name a stack's folder, or the root folder of its repository`,
  );
}

function pathOf({ source }: StackConfig): string {
  return normalizeFolder(source.path);
}
