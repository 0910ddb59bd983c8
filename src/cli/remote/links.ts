import { objectLogPath, stackPath } from "../../agent/runtime/page-paths.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { createObjectNamer } from "../../core/state/wording/objects.ts";
import type { PageAddress } from "../../ports/page-client.ts";
import { type CommandOptions, ON_CALL_COMMANDS } from "../arguments/command.ts";
import { printable } from "../terminal/line.ts";

const LOG_LINKS_MAX = 10;

/** The error for a command that needs a configuration, and has only `LOCKSTEP_SERVER`. */
export function explainLocalOnly(
  { config, name, stack }: CommandOptions & { readonly name: string },
  { url }: PageAddress,
): Problem {
  const tab = name === "drift" || name === "adopt" ? "drift" : undefined;
  const page = url + (stack === undefined ? "/" : stackPath(stack, tab));
  return {
    where: "LOCKSTEP_SERVER",
    what: `${name} does not work with a server, and there is no ${config}; the status page is at ${page}`,
    expected: ON_CALL_COMMANDS.includes(name) ? "--config, or --context" : "--config",
  };
}

/** A line for each object that has a failing pod, with the address of its log. */
export function renderLogLinks(stacks: readonly StackStatus[], url: string): string {
  const lines = stacks.flatMap((stack) => {
    const failing = stack.objects.filter(({ cause }) => (cause?.pod ?? "") !== "");
    return failing.slice(0, LOG_LINKS_MAX).map(({ id }) => {
      const link = url + objectLogPath(stack.name, id);
      return `${printable(`log of ${createObjectNamer(stack)(id)}: ${link}`)}\n`;
    });
  });
  return lines.slice(0, LOG_LINKS_MAX).join("");
}
