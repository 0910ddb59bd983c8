import type { CommandContext } from "../context/command-context.ts";

interface Run {
  readonly command: { readonly output: string };
  readonly context: Pick<CommandContext, "ask">;
}

/** Whether a person is at a terminal, and reads text. A script is never asked. */
export function canAsk({ command, context }: Run): boolean {
  return context.ask !== undefined && command.output === "text";
}

/** Asks a question whose default is no. */
export async function askToGoOn(question: string, { context }: Run): Promise<boolean> {
  const answer = await context.ask?.(`${question} [y/N] `);
  return /^y(?:es)?$/i.test(answer?.trim() ?? "");
}
