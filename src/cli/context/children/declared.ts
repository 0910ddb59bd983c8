import { listArgoNamespace } from "../../../agent/children/argo-watch.ts";
import type { DeclaredFamily } from "../../../agent/children/tree-walk.ts";
import { resolveTree } from "../../../agent/children/tree-walk.ts";
import type { Declarations } from "../../../core/children/declarations/declarations.ts";
import { findChildrenFromState } from "../../../core/children/recorded.ts";
import type { ChildConfig } from "../../../core/children/settings/inheritance.ts";
import { recordedDeclarationOf } from "../../../core/children/settings/record.ts";
import type { StackTree } from "../../../core/children/tree.ts";
import { findNamespaceToRead } from "../../../core/compat/argocd/surroundings.ts";
import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import type { LiveArgo } from "../../../core/config/surroundings/objects.ts";
import { ClusterError, SourceError, tolerate } from "../../../core/model/base/errors.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import type { RecordedChild } from "../../../core/state/records/child-record.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import type { PreviewSource } from "../../arguments/command.ts";
import { checkOutForCluster, checkOutOffline } from "../checkouts.ts";
import type { CommandContext } from "../command-context.ts";
import { addLastValid } from "./recorded.ts";

/**
 * The stacks that Git declares, with each parent pinned to the commit that declares its children.
 */
export interface DeclaredStacks {
  readonly tree: StackTree;
  /** The stacks of the tree, then the recorded children of the parents that could not be read. */
  readonly stacks: readonly StackConfig[];
  /** The ref, folder or commit that each parent and child reads, by stack name. */
  readonly previews: ReadonlyMap<string, PreviewSource>;
  /** The errors of each parent that failed to render, by stack name. */
  readonly failures: ReadonlyMap<string, SourceError | readonly Problem[]>;
  /** What each parent declares. For an invalid one, that includes the last valid declarations. */
  readonly declarations: readonly Declarations[];
  readonly declarationsOf: (stack: StackConfig) => Declarations | undefined;
  readonly family: DeclaredFamily;
  /** Closes the parents' clones. Until then, their children reuse them. */
  readonly close: () => Promise<void>;
}

/** A branch or commit in the source of a child that has its own repository or ref. */
export interface ChildRef {
  readonly child: string;
  readonly ref: string;
}

type ChildRecords = ReadonlyMap<string, RecordedChild>;

export interface GitSearch {
  /** Whether to render without the cluster's variables, APIs and objects. */
  readonly isOffline?: boolean;
  readonly apiVersions?: readonly string[];
  /** Makes an offline search read Argo CD's namespaces as far as it can, and keeps what they have. */
  readonly liveArgo?: Map<string, LiveArgo> | undefined;
  /** What to read instead of a configured stack's tip. */
  readonly previewOf?: (configured: StackConfig) => PreviewSource;
  /** What to read instead of one child's tip. */
  readonly childRef?: ChildRef;
  /** What the cluster records of the children. With it, the tree includes removed children. */
  readonly states?: ChildRecords | undefined;
}

const CONCURRENT_PARENTS_MAX = 8;

/**
 * Finds the child stacks that Git declares, by rendering every parent from the top down.
 * @throws {ClusterError}
 */
export async function findDeclaredStacks(
  config: AgentConfig,
  search: GitSearch,
  context: CommandContext,
): Promise<DeclaredStacks> {
  const { isOffline, apiVersions, previewOf, childRef } = search;
  // Git does not say which environments there are, so they would look removed.
  const allStates = [...(search.states ?? [])];
  const states = new Map(allStates.filter(([, each]) => !recordedDeclarationOf(each).environment));
  const previews = new Map<string, PreviewSource>();
  const failures = new Map<string, SourceError | readonly Problem[]>();
  const sources: SourcePort[] = [];
  const declared = new Map<string, Declarations | undefined>();
  async function close(): Promise<void> {
    await Promise.all(sources.map(async (each) => each.close()));
  }
  function initialPreviewOf(stack: StackConfig): PreviewSource {
    if (stack.parent === undefined) return previewOf?.(stack) ?? {};
    if (stack.name === childRef?.child) return { ref: childRef.ref };
    return (stack.parent.sharesCommit ? previews.get(stack.parent.name) : undefined) ?? {};
  }
  async function render(parent: StackConfig) {
    const initialPreview = initialPreviewOf(parent);
    const source = context.openSource(config, parent, initialPreview);
    sources.push(source);
    const preview = { ...initialPreview, tip: await source.findTip() };
    previews.set(parent.name, preview);
    return isOffline === true
      ? checkOutOffline(parent, config, context, { preview, apiVersions })
      : checkOutForCluster(parent, config, context, preview);
  }
  const liveArgo = search.liveArgo ?? new Map<string, LiveArgo>();
  async function readLiveArgo(namespace: string | undefined): Promise<void> {
    if (namespace === undefined || liveArgo.has(namespace)) return;
    if (isOffline === true && search.liveArgo === undefined) return;
    const live = await listArgoNamespace(namespace, (await context.inspect(config)).cluster);
    liveArgo.set(namespace, isOffline === true ? { ...live, unreadable: {} } : live);
  }
  const agentNamespace = config.agent.namespace;
  const inputs: Omit<DeclaredFamily, "previous"> = {
    states: ofOwnFamilies(states, config),
    liveArgoOf: (namespace) => liveArgo.get(namespace),
  };
  const tree = await resolveTree(
    { ...inputs, configured: config.stacks, agentNamespace, concurrency: CONCURRENT_PARENTS_MAX },
    async (parent) => {
      try {
        const result = await render(parent);
        if (result.ok) failures.delete(parent.name);
        else failures.set(parent.name, result.problems);
        let found = result.ok ? result.value.declarations : undefined;
        if (!result.ok && isOffline !== true) {
          const completion = addLastValid(parent, result.declarations, config, context);
          found = await completion.catch(tolerate(ClusterError, "forbidden"));
        }
        declared.set(parent.name, found);
        await readLiveArgo(findNamespaceToRead(parent, found));
        return found;
      } catch (error) {
        if (!(error instanceof SourceError)) throw error;
        // Store the error as the tip, so that later reads of this parent fail too. If a later read
        // succeeded, the parent would be shown as if it had no children.
        previews.set(parent.name, { ...initialPreviewOf(parent), tip: error });
        failures.set(parent.name, error);
      }
      return undefined;
    },
  ).catch(async (error: unknown) => {
    await close();
    throw error;
  });
  const recorded = findChildrenFromState(tree.stacks, states, agentNamespace);
  const stacks = [...tree.stacks, ...recorded.map(asUnread)];
  for (const each of stacks) {
    if (each.parent && !previews.has(each.name)) previews.set(each.name, initialPreviewOf(each));
  }
  const declarations = tree.stacks.flatMap(({ name }) => declared.get(name) ?? []);
  function declarationsOf({ name }: StackConfig): Declarations | undefined {
    return declared.get(name);
  }
  const family: DeclaredFamily = { ...inputs, previous: tree, declarationsOf };
  return { tree, stacks, family, declarations, declarationsOf, previews, failures, close };
}

/** Leaves out the children of other configurations. A stack that has the name of one reports that itself. */
function ofOwnFamilies(states: ChildRecords, { stacks }: AgentConfig): ChildRecords {
  const roots = new Set(stacks.flatMap(({ name, renamedFrom }) => [name, ...renamedFrom]));
  return new Map([...states].filter(([, { root }]) => roots.has(root)));
}

/** Marks a child as invalid, because its state ConfigMap lacks the settings needed to render it. */
export function asUnread({ parent, ...stack }: ChildConfig): StackConfig {
  const problem = {
    where: parent.file,
    what: `the declaration of stack ${stack.name} cannot be read`,
    expected: `a valid commit of its parent, stack ${parent.name}`,
  };
  return { ...stack, parent: { ...parent, invalid: { problems: [problem], hasLastGood: false } } };
}
