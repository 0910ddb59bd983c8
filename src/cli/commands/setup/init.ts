import { dirname, isAbsolute, relative, resolve } from "node:path";
import { TOOLS } from "../../../core/config/children/tools.ts";
import { isRemoteUrl } from "../../../core/config/git/address.ts";
import { renderDraft, type StackDraft } from "../../../core/config/init/draft.ts";
import { type ImportResult, importStacks } from "../../../core/config/init/import.ts";
import { parseConfig } from "../../../core/config/parsing/parser.ts";
import { checkFolderPattern } from "../../../core/config/schema/children.ts";
import { withoutUnset } from "../../../core/config/values/settings.ts";
import { parseFile } from "../../../core/manifests/parsing/file.ts";
import type { Parsed, Problem } from "../../../core/model/base/problem.ts";
import { countText } from "../../../core/model/base/text.ts";
import { objectAt } from "../../../core/model/object/json.ts";
import type { SourceArgument } from "../../../ports/source-locator.ts";
import { type CommandOf, DEFAULT_CONFIG } from "../../arguments/command.ts";
import { invalid } from "../../arguments/problems.ts";
import { type AdHocStack, resolveAdHocStack } from "../../context/ad-hoc-stack.ts";
import type { CommandContext } from "../../context/command-context.ts";
import { renderJson } from "../../output/document.ts";
import { showValidationErrors } from "../../output/errors.ts";
import { EXIT_CODES } from "../../output/exit-code.ts";
import { paintLines } from "../../terminal/line.ts";
import { shellQuote } from "../../terminal/shell-quote.ts";
import type { Validation } from "../validate/command.ts";
import { validateDraft, validationLines } from "./draft-validation.ts";
import { draftToolStack, type ImportInput, listToolObjects } from "./tool-stack.ts";

type InitCommand = CommandOf<"init">;
/** The stacks to write to the configuration file, and the kubeconfig context that they use. */
interface Draft extends ImportResult {
  readonly context: string | undefined;
  /** Set for a repository of Flux or Argo CD. */
  readonly validation?: Validation | undefined;
}

const NOT_WRITTEN =
  "nothing was written, because validate would reject the file; to complete it by hand, print it with --dry-run";

/** Writes a configuration file, and never replaces one. @returns the exit code. @throws {AgentError} */
export async function initConfig(
  command: InitCommand,
  commandContext: CommandContext,
): Promise<number> {
  const { source, config: file, isDryRun } = command;
  const draft = await (source === undefined
    ? draftFromToolObjects(command, commandContext)
    : draftFromSource({ ...command, source }, commandContext));
  if (!draft.ok) return showValidationErrors(command, draft.problems, commandContext);
  const { context, stacks, validation } = draft.value;
  const text = renderDraft(
    {
      context,
      kubeconfig: command.kubeconfig && resolve(command.kubeconfig),
      ...command.cluster,
      ...withoutUnset({ argocd: { ...stacks[0]?.argocd, ...objectAt(command.cluster, "argocd") } }),
    },
    stacks,
  );
  const problems = isDryRun ? [] : await createValidFile(file, text, validation, commandContext);
  if (problems.length > 0) return showValidationErrors(command, problems, commandContext);
  showDraft(command, draft.value, text, commandContext);
  return EXIT_CODES.success;
}

function showDraft(
  command: InitCommand,
  { stacks, unmapped, validation }: Draft,
  text: string,
  commandContext: CommandContext,
): void {
  const { source, config: file, isDryRun } = command;
  if (command.output === "json") {
    const { applications } = validation ?? {};
    const document = { file, dryRun: isDryRun, config: text, unmapped, applications };
    commandContext.stdout(renderJson(document));
    return;
  }
  // `unmapped` lists the Flux or Argo CD objects and settings that could not be converted.
  const notes = unmapped.map(({ object, stack, what }) => [
    `${stack === undefined ? "skipped" : "not mapped:"} ${object}: ${what}`,
  ]);
  commandContext.stderr.write(paintLines(notes, commandContext.stderr.palette));
  const configFlag = file === DEFAULT_CONFIG ? "" : ` --config ${shellQuote(file)}`;
  const summary = [
    [
      `wrote ${file} with ${countText(stacks.length, "stack")}${command.from === undefined ? "" : " in observe mode"}`,
    ],
    [`next: lockstep check${configFlag}, then lockstep plan${configFlag}`],
    ...(command.childFolders.length === 0 && (source === undefined || command.from === undefined)
      ? []
      : [
          [
            `then: lockstep install${configFlag} --rbac cluster, so that a new child needs no new roles`,
          ],
        ]),
  ];
  const verdict = validation && command.from ? validationLines(validation, command.from) : [];
  const { stdout, stderr, palette } = commandContext;
  stdout(isDryRun ? text : paintLines([...summary, ...verdict], palette));
  if (isDryRun) stderr.write(paintLines(verdict, stderr.palette));
}

/**
 * Creates the file, unless it or its stack is invalid. An application's error holds only that
 * application, and a variable of the cluster is unknown only here.
 */
async function createValidFile(
  file: string,
  text: string,
  validation: Validation | undefined,
  { createFile, log }: CommandContext,
): Promise<readonly Problem[]> {
  const parsed = parseConfig(text, file);
  const problems = parsed.ok
    ? (validation?.topLevelProblems ?? []).filter(({ needsCluster }) => !needsCluster)
    : parsed.problems;
  if (problems.length === 0) return createFile(file, text);
  log.warn(NOT_WRITTEN);
  return problems;
}

/** Drafts one stack for a URL or local repository. */
async function draftFromSource(
  command: InitCommand & { readonly source: SourceArgument },
  commandContext: CommandContext,
): Promise<Parsed<Draft>> {
  const problems = command.childFolders.flatMap(findPatternProblems);
  if (problems.length > 0) return { ok: false, problems };
  const { from: tool } = command;
  const adHocStack: Parsed<AdHocStack & Partial<StackDraft>> = await (tool === undefined
    ? resolveAdHocStack(command, "committed", commandContext)
    : draftToolStack({ ...command, tool }, commandContext));
  if (!adHocStack.ok) return adHocStack;
  const validated = tool && (await validateDraft(adHocStack.value, command, commandContext));
  if (validated?.ok === false) return validated;
  const { located, context, settings, argocd, notes = [] } = adHocStack.value;
  // Paths in a configuration file are relative to its folder.
  const url = isRemoteUrl(located.url)
    ? located.url
    : relative(dirname(command.config), located.url) || ".";
  const [sshKeyFile, knownHostsFile] = [
    command.source.sshKeyFile,
    command.source.knownHostsFile,
  ].map((path) =>
    path === undefined || isAbsolute(path) ? path : relative(dirname(command.config), path),
  );
  const source = withoutUnset({ ...objectAt(settings, "source"), url, sshKeyFile, knownHostsFile });
  const folders = [...command.childFolders];
  const children = folders.length === 0 ? undefined : { folders, from: ["lockstep"] };
  const stack =
    tool === undefined
      ? withoutUnset({ ...settings, source, mode: "enforce", children })
      : { ...settings, source, mode: "observe" };
  const stacks = [{ settings: stack, argocd, notes }];
  return { ok: true, value: { context, stacks, unmapped: [], validation: validated?.value } };
}

function findPatternProblems(pattern: string): readonly Problem[] {
  const checked = checkFolderPattern(pattern);
  if (checked.ok) return [];
  const what = `${JSON.stringify(pattern)} ${checked.what}`;
  return [{ where: "--children", what, expected: checked.expected }];
}

/** Drafts stacks from the Flux or Argo CD objects in the cluster, or in `--filename`. */
async function draftFromToolObjects(
  command: InitCommand,
  commandContext: CommandContext,
): Promise<Parsed<Draft>> {
  const tool = TOOLS[command.from ?? "flux"];
  const { filename } = command;
  const found = await (filename === undefined
    ? listToolObjects(tool, command, commandContext)
    : readObjects(filename, commandContext));
  if (!found.ok) return found;
  const imported = importStacks(tool, found.value.objects, command.namespace);
  if (imported.stacks.length > 0) {
    return { ok: true, value: { ...imported, context: found.value.context ?? command.context } };
  }
  const expected = `objects of ${tool.title} with a Git source`;
  const problems = imported.unmapped.map(({ object, what }) => ({ where: object, what, expected }));
  if (problems.length > 0) return { ok: false, problems };
  return invalid(filename ?? "the cluster", "has nothing to import", expected);
}

async function readObjects(
  path: string,
  commandContext: CommandContext,
): Promise<Parsed<ImportInput>> {
  const fileResult = await commandContext.readConfig(path);
  if (!fileResult.ok) return fileResult;
  if (fileResult.value === undefined) {
    return invalid(path, "there is no such file", "Kubernetes objects in YAML or JSON");
  }
  const parsed = parseFile({ path, text: fileResult.value });
  return parsed.ok
    ? { ok: true, value: { objects: parsed.value.manifests.map(({ body }) => body) } }
    : parsed;
}
