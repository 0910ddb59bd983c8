import type { Command as Program } from "commander";
import type { Problem } from "../../core/model/base/problem.ts";
import { type CommandOptions, ON_CALL_COMMANDS } from "./command.ts";
import { hasConfigOption, stringOption } from "./values.ts";

const AGENT_OPTION_PATTERN = /^[a-z0-9][a-z0-9-]*(?:\/[a-z0-9][a-z0-9.-]*)?$/;

/** Validates `--agent`, which selects an installed agent whose configuration replaces the local file. */
export function validateAgent(command: Program): readonly Problem[] {
  const agentOption = stringOption(command.optsWithGlobals(), "agent");
  const where = "--agent";
  if (agentOption === undefined) return [];
  if (!ON_CALL_COMMANDS.includes(command.name())) {
    const expected = `one of the commands ${ON_CALL_COMMANDS.join(", ")}`;
    return [{ where, what: `does not apply to ${command.name()}`, expected }];
  }
  if (hasConfigOption(command)) {
    const expected = "only one of the two options";
    return [{ where, what: "cannot be combined with --config", expected }];
  }
  const what = `invalid value ${JSON.stringify(agentOption)}`;
  return AGENT_OPTION_PATTERN.test(agentOption)
    ? []
    : [{ where, what, expected: "<namespace> or <namespace>/<name>" }];
}

/** An explicit `--config` turns off the fallback to the installed agent's configuration. */
export function configFileRequirementOf(command: Program): Pick<CommandOptions, "needsConfigFile"> {
  const isOnCall = ON_CALL_COMMANDS.includes(command.name());
  return isOnCall && hasConfigOption(command) ? { needsConfigFile: true } : {};
}
