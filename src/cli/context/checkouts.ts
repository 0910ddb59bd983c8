import { openSourceCache } from "../../agent/render/source-cache.ts";
import { type CheckOut, checkOut } from "../../agent/source/checkout.ts";
import { configuredVariables } from "../../agent/source/variable-sources.ts";
import type { AgentConfig, StackConfig } from "../../core/config/agent-config.ts";
import { compileTemplates } from "../../core/restart/rules.ts";
import { compileHealth } from "../../core/rollout/health/compile-health.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { Outside } from "./outside.ts";

/** What Git says of each stack, without asking a cluster: which kinds have a namespace is left to the manifests. */
export async function checkOutAll(
  stacks: readonly StackConfig[],
  config: AgentConfig,
  outside: Outside,
  local?: ReadonlyMap<StackConfig, SourcePort | undefined>,
): Promise<readonly CheckOut[]> {
  return Promise.all(
    stacks.map(async (stack) => {
      const variables = configuredVariables(stack);
      if (variables?.isIncomplete === true) {
        outside.log.warn(
          "substitute.from is not read without a cluster; run lockstep plan to check for unset variables",
          { stack: stack.name },
        );
      }
      const source = local?.get(stack) ?? outside.openSource(config, stack);
      try {
        return await checkOut(await source.findTip(), {
          source,
          cache: openSourceCache(),
          renderers: outside.openRenderers(config, stack),
          helm: stack.helm,
          variables: { ok: true, value: variables },
          capabilities: async () => undefined,
          now: outside.now,
          path: stack.source.path,
          reportsPath: stack.reports.path,
          defaultNamespace: stack.namespace,
          associations: stack.associations,
          versionPaths: compileHealth(stack.health).versionPaths,
          templates: compileTemplates(stack.secrets),
          ownObjects: new Set(),
          findScopes: async () => Promise.resolve(() => undefined),
        });
      } finally {
        await source.close();
      }
    }),
  );
}
