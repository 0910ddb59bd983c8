import { ConfiguredStacks } from "../../../src/agent/runtime/configured-stacks.ts";
import { StackRegistry } from "../../../src/agent/stacks/registry.ts";
import { runCommand } from "../../../src/cli/dispatch.ts";
import type { runParent } from "../agent/child-stacks.ts";
import { openFakeStack } from "../agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../agent/plain-renderers.ts";
import { runFakeCommand } from "./fake-command.ts";

/** Runs a command on the cluster, the repository and the configuration of `runParent`. */
export async function runOnFamily(
  agent: Awaited<ReturnType<typeof runParent>>,
  commandLine: string,
  { renderers = PLAIN_RENDERERS, run = runCommand } = {},
) {
  const source = agent.repository("prod");
  const fake = { ...openFakeStack(), cluster: agent.cluster, clock: agent.clock, source };
  const config = JSON.stringify({
    cluster: { name: "demo", connect: "kubeconfig" },
    agent: { namespace: "agents" },
    stacks: [{ name: "prod", ...agent.prod }],
  });
  const registry = new StackRegistry();
  const command = runFakeCommand(fake, commandLine, {
    run,
    overrides: {
      openRenderers: () => renderers,
      readConfig: async () => ({ ok: true, value: config }),
      openSource: () => source,
      async openStack({ stacks: all }, stack, _, { stacks = new ConfiguredStacks(all) } = {}) {
        const managed = { config: stack, stacks, sourceOf: () => source };
        const { reconciler } = openFakeStack({
          reuseFrom: fake,
          registry,
          managed,
          renderers,
          term: undefined,
        });
        return { stack: reconciler };
      },
    },
  });
  // Stacks are planned at the same time, and one may poll for another's first observation.
  const ticker = setInterval(() => void agent.clock.advance(50), 50);
  return command.finally(() => clearInterval(ticker));
}
