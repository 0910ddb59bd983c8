import { readLive } from "../../../agent/runtime/reads.ts";
import type { AgentConfig } from "../../../core/config/agent-config.ts";
import {
  type Addition,
  chooseSourceEntry,
  findMissingSources,
  UNSET_VARIABLES,
} from "../../../core/init/additions.ts";
import type { TreeEntry } from "../../../core/manifests/files/source-tree.ts";
import { ClusterError, SourceError, tolerate } from "../../../core/model/base/errors.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { apiVersionOf, type ObjectId } from "../../../core/model/object/object-id.ts";
import type { CommandContext } from "../command-context.ts";
import type { DeclaredStacks } from "./declared.ts";

interface Scope {
  /** The files of the stack's own repository. */
  readonly entries: readonly TreeEntry[];
  /** Selects the cluster to copy sources from. */
  readonly config: AgentConfig;
  readonly hasNoCluster?: true;
}

/** Finds the settings for unset variables, and for the Flux sources that the tree lacks. */
export async function findAdditions(
  { failures, tree }: DeclaredStacks,
  { config, entries, hasNoCluster }: Scope,
  context: CommandContext,
): Promise<readonly Addition[]> {
  const problems = [...failures.values()].flatMap((each) =>
    each instanceof SourceError ? [] : each,
  );
  // The stacks that then render may declare the missing sources.
  if (problems.some(({ code }) => code === "UnsetVariable")) return [UNSET_VARIABLES];
  const supplied: Addition[] = [];
  for (const missing of findMissingSources(tree)) {
    const live = hasNoCluster
      ? undefined
      : await read(missing.id, config, context).catch(tolerate(ClusterError));
    const entry = chooseSourceEntry(missing, live, tree, entries);
    if (entry !== undefined) supplied.push(entry);
  }
  return supplied;
}

async function read(
  id: ObjectId,
  config: AgentConfig,
  context: CommandContext,
): Promise<JsonObject | undefined> {
  const { cluster } = await context.inspect(config);
  const served = await cluster.findKind(id);
  return served && readLive(cluster, { id, apiVersion: apiVersionOf(served) });
}
