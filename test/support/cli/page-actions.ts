import { sha256Base64Url } from "../../../src/adapters/digest/digests.ts";
import { openStackActions } from "../../../src/cli/commands/page-actions.ts";
import type { ActionRequest } from "../../../src/ports/stack-actions.ts";
import type { runParent } from "../agent/child-stacks.ts";
import { PLAIN_RENDERERS } from "../agent/plain-renderers.ts";

type Agent = Awaited<ReturnType<typeof runParent>>;

/** The page's actions on the stacks of `runParent`. */
export async function openPageActions(
  { clock, cluster, manager, repository, stackOf }: Agent,
  replica = manager,
) {
  const { mask, ports } = stackOf("prod").setup;
  return openStackActions(
    replica,
    { agent: { namespace: "agents" }, cluster: { name: "demo" }, stacks: replica.stacks },
    {
      openManagerPorts: async () => ({ clock, mask }),
      inspect: async () => ({
        cluster,
        clusterAs: () => cluster,
        listResources: async () => [{ group: "", kind: "ConfigMap", isNamespaced: true }],
      }),
      openSource: () => repository("prod"),
      openRenderers: () => PLAIN_RENDERERS,
      log: ports.log,
      now: () => clock.now(),
      sha256: sha256Base64Url,
      signal: new AbortController().signal,
    },
  );
}

/** Acts as `alice`, who has every right, and gives the agent a second. */
export async function actOnPage(
  agent: Agent,
  request: Pick<ActionRequest, "stack" | "verb" | "object" | "plan" | "prune" | "command">,
) {
  const actions = await openPageActions(agent);
  const fields = { user: "alice", reason: "", isPreview: false };
  const result = actions({ ...fields, ...request }, async () => true);
  await agent.clock.advance(1_000);
  return result;
}
