import { resolve } from "node:path";
import { withoutUnset } from "../../../../core/config/values/settings.ts";
import type { Parsed, Problem } from "../../../../core/model/base/problem.ts";
import { shellQuote } from "../../../../core/model/base/shell-quote.ts";
import { countText, listText } from "../../../../core/model/base/text.ts";
import { objectAt } from "../../../../core/model/object/json.ts";
import { DEFAULT_CONFIG } from "../../../arguments/command.ts";
import type { CommandContext } from "../../../context/command-context.ts";
import { renderJson } from "../../../output/document.ts";
import { showValidationErrors } from "../../../output/errors.ts";
import { EXIT_CODES } from "../../../output/exit-code.ts";
import { type Line, paintLines } from "../../../terminal/line.ts";
import { mergeProblems } from "../../validate/summary.ts";
import type { Draft } from "./drafting/draft.ts";
import { validationLines } from "./drafting/draft-validation.ts";
import { createFiles, type DraftFiles, findFileProblems, renderFiles } from "./drafting/files.ts";
import {
  askQuestion,
  formatCommand,
  type InitCommand,
  listCommands,
  type Question,
} from "./drafting/questions.ts";
import { draftStacks } from "./stacks.ts";

const NOT_WRITTEN =
  "nothing was written, because validate would reject the file; to complete it by hand, print it with --dry-run";
const ROOTS_MAX = 20;

/** Writes a configuration file. @returns the exit code. @throws {AgentError} */
export async function initConfig(given: InitCommand, fullContext: CommandContext): Promise<number> {
  const context = given.output === "json" ? { ...fullContext, ask: undefined } : fullContext;
  if (!given.isDryRun && !given.mayReplace && (await context.hasFile(given.config))) {
    const problem = {
      where: given.config,
      what: "the file already exists",
      expected: "--force to replace it, another file with --config, or --dry-run to print it",
    };
    return stop(given, problem, [formatCommand({ ...given, mayReplace: true })], context);
  }
  const { command, draft } = await draftWithAnswers(given, context);
  if (context.signal.aborted) return EXIT_CODES.notInSync;
  if (!draft.ok) return showValidationErrors(command, draft.problems, context);
  const open = draft.value.questions?.find(({ fallback }) => fallback === undefined);
  if (open !== undefined) {
    const what = "nothing was written, because it is not known which of Argo CD's clusters this is";
    const problem = { where: "arguments", what, expected: "--cluster-name or --cluster-server" };
    return stop(command, problem, listCommands(open, command), context);
  }
  const { stacks, cluster = command.cluster } = draft.value;
  const files = renderFiles(
    command.config,
    {
      context: draft.value.context,
      kubeconfig: command.kubeconfig && resolve(command.kubeconfig),
      ...cluster,
      ...withoutUnset({ argocd: { ...objectAt(cluster, "argocd"), ...stacks[0]?.argocd } }),
    },
    draft.value,
  );
  const problems = command.isDryRun
    ? []
    : await createValidFile(command, files, draft.value, context);
  if (problems.length > 0) return showValidationErrors(command, problems, context);
  showDraft(command, draft.value, files, context);
  return EXIT_CODES.success;
}

/** Drafts again after each answer. A terminal gets each question once. */
async function draftWithAnswers(
  command: InitCommand,
  context: CommandContext,
  asked: Set<Question["topic"]> = new Set(),
): Promise<{ readonly command: InitCommand; readonly draft: Parsed<Draft> }> {
  const draft = await draftStacks(command, context);
  const questions = draft.ok && context.ask !== undefined ? (draft.value.questions ?? []) : [];
  for (const question of questions.filter(({ topic }) => !asked.has(topic))) {
    asked.add(question.topic);
    const answered = await askQuestion(question, command, context);
    if (answered !== undefined) return draftWithAnswers(answered, context, asked);
    if (question.fallback === undefined || context.signal.aborted) break;
  }
  return { command, draft };
}

/** Ends without a file. @param next The commands with which the user can go on. */
function stop(
  { output }: InitCommand,
  problem: Problem,
  next: readonly string[],
  context: CommandContext,
): number {
  if (output === "json") {
    context.stdout(renderJson({ stacks: [], problems: [problem], next }));
    return EXIT_CODES.invalidInput;
  }
  const code = showValidationErrors({ output }, [problem], context);
  const heading = next.length === 1 ? "to go on, run:" : "to go on, run one of these:";
  context.stderr.write(paintLines(commandLines(heading, next), context.stderr.palette));
  return code;
}

function commandLines(heading: string, commands: readonly string[]): readonly Line[] {
  return [[heading], ...commands.map((each) => [`  ${each}`])];
}

function showDraft(
  command: InitCommand,
  { stacks, unmapped, validation, roots = [], questions = [] }: Draft,
  { text, withheld }: DraftFiles,
  context: CommandContext,
): void {
  const { config: file, isDryRun } = command;
  const again = { ...command, mayReplace: !isDryRun };
  const open = questions.filter(({ isMinor }) => isMinor !== true && context.ask === undefined);
  if (command.output === "json") {
    const { applications } = validation ?? {};
    const next = open.flatMap((each) => listCommands(each, again));
    const document = { file, dryRun: isDryRun, config: text, unmapped, applications };
    context.stdout(
      renderJson({
        ...document,
        ...withoutUnset({ roots, next, withheldValuesFile: withheld?.path }),
      }),
    );
    return;
  }
  // `unmapped` lists the Flux or Argo CD objects and settings that could not be converted.
  const notes = unmapped.map(({ object, stack, what }) => [
    `${stack === undefined ? "skipped" : "not mapped:"} ${object}: ${what}`,
  ]);
  const { stdout, stderr, palette } = context;
  stderr.write(paintLines(notes, stderr.palette));
  const findings = [
    ...(roots.length === 0
      ? []
      : [
          [
            `copied to children.roots, because no root declares them: ${listText(roots, ROOTS_MAX)}`,
          ],
        ]),
    ...(withheld === undefined ? [] : [[describeWithheld(withheld.path, isDryRun)]]),
    ...open.flatMap((each) =>
      commandLines(`${each.text} Unless it is ${each.fallback}, run:`, listCommands(each, again)),
    ),
    ...(validation && command.from ? validationLines(validation, command.from) : []),
  ];
  stdout(
    isDryRun ? text : paintLines([...summaryLines(command, stacks.length), ...findings], palette),
  );
  if (isDryRun) stderr.write(paintLines(findings, stderr.palette));
}

function describeWithheld(path: string, isDryRun: boolean): string {
  return isDryRun
    ? `values that may be secret are withheld; without --dry-run, init writes them to ${path}`
    : `values that may be secret are in ${path}, which Git ignores; install says how to put it into the agent's Secret`;
}

function summaryLines(
  { config: file, from, source, childFolders }: InitCommand,
  stackCount: number,
): readonly Line[] {
  const configFlag = file === DEFAULT_CONFIG ? "" : ` --config ${shellQuote(file)}`;
  const hasChildren =
    childFolders.length > 0 || from === "argocd" || (source && from) !== undefined;
  const install = `then: lockstep install${configFlag}, and again when a child needs a new namespace or kind`;
  return [
    [
      `wrote ${file} with ${countText(stackCount, "stack")}${from === undefined ? "" : " in observe mode"}`,
    ],
    [`next: lockstep check${configFlag}, then lockstep plan${configFlag}`],
    ...(hasChildren ? [[install]] : []),
  ];
}

/**
 * Creates the file, unless it or its stack is invalid. An application's error holds only that
 * application, and a variable of the cluster is unknown only here.
 */
async function createValidFile(
  command: InitCommand,
  files: DraftFiles,
  { validation }: Draft,
  context: CommandContext,
): Promise<readonly Problem[]> {
  const ofFiles = findFileProblems(command.config, files);
  const problems =
    ofFiles.length === 0
      ? (validation?.topLevelProblems ?? []).filter(({ needsCluster }) => !needsCluster)
      : ofFiles;
  if (problems.length === 0) return createFiles(command, files, context);
  context.log.warn(NOT_WRITTEN);
  return mergeProblems(problems);
}
