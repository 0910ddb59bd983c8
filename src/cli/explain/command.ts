import { didYouMean, type Problem } from "../../core/model/base/problem.ts";
import { quoted } from "../../core/model/base/text.ts";
import type { CommandOf } from "../arguments/command.ts";
import type { CommandContext } from "../context/command-context.ts";
import { showDocument } from "../output/document.ts";
import { showValidationErrors } from "../output/errors.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { buildIndex, findTopics, suggestNames } from "./lookup.ts";
import { renderNames, renderTopics } from "./text.ts";
import type { Topic } from "./topic.ts";

/** `explain`: prints every meaning of a name, or all names. It reads no file and sends no request. */
export function explainName(command: CommandOf<"explain">, context: CommandContext): number {
  const { topic: name } = command;
  const index = buildIndex();
  const found =
    name === undefined
      ? index.map(({ topic }) => topic).filter(isTopLevel)
      : findTopics(name, index);
  if (name !== undefined && found.length === 0) {
    return showValidationErrors(command, [unknownName(name, suggestNames(name, index))], context);
  }
  const render = name === undefined ? renderNames : renderTopics;
  showDocument(command, { topics: found.map(withoutLinks) }, context, ({ topics }, { palette }) =>
    render(topics, palette),
  );
  return EXIT_CODES.success;
}

/** A section lists its keys itself. */
function isTopLevel({ kind, name }: Topic): boolean {
  return (kind !== "key" && kind !== "section") || !name.includes(".");
}

/** The links lead into the manual, which the package does not have. */
function withoutLinks(topic: Topic): Topic {
  return { ...topic, meaning: stripLinks(topic.meaning), nextStep: stripLinks(topic.nextStep) };
}

function stripLinks(markdown: string): string {
  return markdown.replaceAll(/\[([^[\]]+)\]\([^)]+\)/g, "$1");
}

function unknownName(name: string, suggestions: readonly string[]): Problem {
  const advice =
    suggestions.length === 0
      ? { expected: 'one that "lockstep explain" lists' }
      : didYouMean(...suggestions);
  return { where: "arguments", what: `no key, annotation or code ${quoted(name)}`, ...advice };
}
