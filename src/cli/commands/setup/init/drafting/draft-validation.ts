import type { ToolName } from "../../../../../core/catalogue/delivery/tool-names.ts";
import { TOOLS } from "../../../../../core/compat/tools/tools.ts";
import type { StackConfig } from "../../../../../core/config/agent-config.ts";
import { withoutUnset } from "../../../../../core/config/values/settings.ts";
import type { StackDraft } from "../../../../../core/init/draft.ts";
import type { Parsed } from "../../../../../core/model/base/problem.ts";
import { objectAt } from "../../../../../core/model/object/json.ts";
import type { CommandOptions } from "../../../../arguments/command.ts";
import { type AdHocStack, buildAdHocConfig } from "../../../../context/ad-hoc-stack.ts";
import { withSelectedStacksOf } from "../../../../context/children/selection.ts";
import type { CommandContext } from "../../../../context/command-context.ts";
import type { Line } from "../../../../terminal/line.ts";
import type { Applications } from "../../../validate/applications.ts";
import { checkStacks, type Validation } from "../../../validate/command.ts";
import { withOptionalKeys } from "../../../validate/offline.ts";
import { errorLines, remarkLines, verdictLines } from "../../../validate/summary.ts";

/**
 * Runs `validate` on the stack that `init` has drafted, without the user's cloud identity, because the
 * user has not yet reviewed the hosts that would receive it.
 * @throws {AgentError}
 */
export async function validateDraft(
  { settings, argocd, loaded }: AdHocStack & Partial<StackDraft>,
  options: CommandOptions,
  commandContext: CommandContext,
): Promise<Parsed<Validation>> {
  const cluster = withoutUnset({
    ...options.cluster,
    argocd: { ...argocd, ...objectAt(options.cluster, "argocd") },
  });
  const context = withOptionalKeys(withoutCredentialHelpers(commandContext), { isOffline: true });
  const { workDir } = loaded.config.agent;
  const config = await buildAdHocConfig(settings, { ...options, cluster }, context, workDir);
  if (!config.ok) return config;
  let result: Parsed<Validation> = { ok: false, problems: [] };
  await withSelectedStacksOf(
    { ...loaded, config: config.value, stacks: config.value.stacks },
    {
      options: { ...options, stack: undefined, namespace: undefined },
      search: { git: { isOffline: true }, preview: loaded.preview ?? {} },
      context,
    },
    async (selected) => {
      result = { ok: true, value: await checkStacks(selected, context) };
      return 0;
    },
  );
  return result;
}

function withoutCredentialHelpers(context: CommandContext): CommandContext {
  return {
    ...context,
    openSource: (config, stack, preview) =>
      context.openSource(config, withoutHelpers(stack), preview),
    openRenderers: (config, stack, listeners) =>
      context.openRenderers(config, withoutHelpers(stack), listeners),
  };
}

function withoutHelpers(stack: StackConfig): StackConfig {
  const credentials = stack.remotes.credentials.filter(({ helper }) => helper === undefined);
  return { ...stack, remotes: { ...stack.remotes, credentials } };
}

/** The last lines of `init`: the errors, how to go on despite them, and the count. */
export function validationLines(
  { problems, applications }: Validation,
  tool: ToolName,
): readonly Line[] {
  if (applications === undefined) return [];
  const verdict = verdictLines(applications);
  return [
    ...remarkLines(applications),
    ...errorLines(problems),
    ...verdict.slice(0, -1),
    ...adviseExclusion(applications, tool),
    ...verdict.slice(-1),
  ];
}

function adviseExclusion({ cannotRun }: Applications, tool: ToolName): readonly Line[] {
  if (cannotRun.length === 0) return [];
  const entries = cannotRun.map((each) => each.replace(" ", "/")).join(", ");
  const { title } = TOOLS[tool];
  return [
    [`what cannot run can stay with ${title}: set children.exclude: [${entries}],`],
    [`  keep ${title} running, and suspend its other applications without deleting them`],
  ];
}
