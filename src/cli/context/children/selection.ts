import { findChildrenFromState } from "../../../core/children/recorded.ts";
import { declaresChildren } from "../../../core/children/settings/names.ts";
import { rootNameOf, type StackConfig } from "../../../core/config/agent-config.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import {
  describeValidationError,
  type Parsed,
  type Problem,
} from "../../../core/model/base/problem.ts";
import type { CommandOptions, PreviewSource } from "../../arguments/command.ts";
import { showValidationErrors } from "../../output/errors.ts";
import type { CommandContext } from "../command-context.ts";
import { type LoadedConfig, loadConfig, selectStacks } from "../config.ts";
import { previewOfOtherStack } from "../stacks.ts";
import { type DeclaredStacks, findDeclaredStacks, type GitSearch } from "./declared.ts";
import { listChildStates } from "./recorded.ts";

/** Where a command looks for child stacks. */
export interface ChildSearch {
  /** If set, children are found by rendering their parents from Git, with these options. */
  readonly git?: Omit<GitSearch, "previewOf" | "states">;
  /** Whether children are also found from their state in the cluster, which needs no Git. */
  readonly readsState?: boolean;
  /**
   * Look for children only if `--stack` or `--namespace` may select one. `sync` sets this, because
   * running parents find their own children.
   */
  readonly isOnlyForSelection?: boolean;
  /** What the families of the selected stacks read instead of their branch tips. */
  readonly preview?: PreviewSource;
}

/**
 * Loads the configuration, adds the child stacks, and calls `use` with those that the command selects.
 * @returns the exit code.
 * @throws {AgentError}
 */
export async function withSelectedStacks(
  options: CommandOptions & { readonly isConfigOptional?: boolean },
  search: ChildSearch,
  context: CommandContext,
  use: (loaded: LoadedConfig) => Promise<number>,
): Promise<number> {
  const parsed = await loadConfig({ ...options, stack: undefined, namespace: undefined }, context);
  if (!parsed.ok) return showValidationErrors(options, parsed.problems, context);
  return withSelectedStacksOf(parsed.value, { options, search, context }, use);
}

interface StackSelection {
  readonly options: CommandOptions;
  readonly search: ChildSearch;
  readonly context: CommandContext;
}

/** Like `withSelectedStacks`, for a configuration that is loaded already. */
export async function withSelectedStacksOf(
  loaded: LoadedConfig,
  { options, search, context }: StackSelection,
  use: (loaded: LoadedConfig) => Promise<number>,
): Promise<number> {
  const { config } = loaded;
  // If the configuration came from the installed agent, Git is not read, so children are found only from
  // their state ConfigMaps.
  const allowedSearch: ChildSearch = config.installed === undefined ? search : { readsState: true };
  const { git, readsState, isOnlyForSelection, preview = {} } = allowedSearch;
  const namedStacks = config.stacks.filter(({ name }) => name === options.stack);
  const maySelectChild =
    options.namespace !== undefined || (options.stack !== undefined && namedStacks.length === 0);
  // A command that renders against the cluster also needs the children of the stacks that are not
  // selected, because a plan depends on the other stacks.
  const needsOtherStacks = git !== undefined && git.isOffline !== true;
  const parents = (
    namedStacks.length === 0 || needsOtherStacks ? config.stacks : namedStacks
  ).filter(declaresChildren);
  const looksForChildren = parents.length > 0 && (isOnlyForSelection !== true || maySelectChild);
  const childStates =
    looksForChildren && readsState === true ? await listChildStates(config, context) : undefined;

  function warnOfAncestors(selected: readonly StackConfig[], declared?: DeclaredStacks): void {
    for (const stack of new Set(selected.flatMap(({ parent }) => parent?.lineage ?? []))) {
      const failure = declared?.failures.get(stack) ?? [];
      if (failure instanceof SourceError || selected.some(({ name }) => name === stack)) continue;
      for (const each of failure) context.log.warn(describeValidationError(each), { stack });
    }
  }
  async function selectAndUse(previewedStacks: readonly StackConfig[]): Promise<number> {
    const declared =
      looksForChildren && git !== undefined
        ? await findDeclaredStacks(
            config,
            { ...git, states: childStates, previewOf: previewFor(previewedStacks, preview) },
            context,
          )
        : undefined;
    try {
      const allStacks = declared?.stacks ?? [
        ...config.stacks,
        ...findChildrenFromState(config.stacks, childStates ?? new Map(), config.agent.namespace),
      ];
      const selected = selectStacksOrParentErrors(allStacks, options, declared?.failures);
      if (!selected.ok) return showValidationErrors(options, selected.problems, context);
      const selectedRootNames = new Set(selected.value.map(rootNameOf));
      const hasRefOrFolder = (preview.ref ?? preview.folder) !== undefined;
      // The selected children were unknown until now, so the preview may have been applied to an
      // unrelated parent. If so, search again, previewing only the families of the selected stacks.
      if (
        hasRefOrFolder &&
        previewedStacks.some((each) => declaresChildren(each) && !selectedRootNames.has(each.name))
      ) {
        return await selectAndUse(config.stacks.filter(({ name }) => selectedRootNames.has(name)));
      }
      warnOfAncestors(selected.value, declared);
      return await use({
        ...loaded,
        config: { ...config, stacks: allStacks },
        stacks: selected.value,
        children: declared?.tree.children,
        family: declared?.family,
        childStates,
        preview: { ...preview, byStack: declared?.previews },
      });
    } finally {
      await declared?.close();
    }
  }
  return selectAndUse(namedStacks.length > 0 ? namedStacks : config.stacks);
}

/**
 * Chooses each configured stack's preview. `previewedStacks` get `preview`. A stack with the same
 * URL and ref as one of them gets only `preview.ref`, and the others read their branch tips.
 */
function previewFor(
  previewedStacks: readonly StackConfig[],
  preview: PreviewSource,
): (configured: StackConfig) => PreviewSource {
  return (configured) =>
    previewedStacks.includes(configured)
      ? preview
      : (previewedStacks
          .map((stack) => previewOfOtherStack(configured, { stack, preview }))
          .find(({ ref }) => ref !== undefined) ?? {});
}

/**
 * Like `selectStacks`, but a stack that is not found may be the child of a parent that cannot be
 * read, so that parent's errors are reported too.
 * @throws {SourceError}
 */
export function selectStacksOrParentErrors(
  stacks: readonly StackConfig[],
  options: CommandOptions,
  failures: DeclaredStacks["failures"] = new Map(),
): Parsed<readonly StackConfig[]> {
  const selected = selectStacks(stacks, options);
  if (selected.ok) return selected;
  const problems = [...failures.values()].flatMap((failure) => {
    if (failure instanceof SourceError) throw failure;
    return failure;
  });
  return { ok: false, problems: [...problems, ...selected.problems] };
}

/** The errors of the selected stacks' rejected child declarations, which produce no stack. */
export function findRejectedDeclarations({ stacks, children }: LoadedConfig): readonly Problem[] {
  return stacks.flatMap(({ name }) => children?.get(name)?.rejected ?? []);
}
