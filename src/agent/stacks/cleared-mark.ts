import { digestDeclarations } from "../../core/changes/content.ts";
import type { StackTree } from "../../core/children/tree.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { type ClearedMark } from "../../core/waits/view.ts";
import type { StackSetup } from "../runtime/setup.ts";
/** What a stack with `readiness` edges records in its status when none of its changes waits at this commit. */
export function markCleared(commit: string, setup: StackSetup, tree: StackTree): ClearedMark {
  const { config, ports, stacks } = setup;
  function digestOf(declared: readonly StackConfig[]): string {
    const texts = declared.map(({ name, parent }) => {
      const object = tree.lastGood.get(name)?.object;
      const declarations = { children: [], toolObjects: object ? [object] : [], isComplete: true };
      return [parent?.record?.settings, digestDeclarations(declarations, ports.digest)];
    });
    return ports.digest(JSON.stringify(texts)).slice(-16);
  }
  const withOwnSource = stacks.current
    .lineageOf(config)
    .filter(({ parent }) => parent?.sharesCommit === false)
    .toReversed();
  const origin = withOwnSource.length > 0 && { origin: digestOf(withOwnSource) };
  return { commit, declaration: digestOf([config]), ...origin };
}
