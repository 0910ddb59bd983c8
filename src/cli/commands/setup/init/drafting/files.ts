import { basename, dirname, extname, join } from "node:path";
import { withoutUnset } from "../../../../../core/config/values/settings.ts";
import { parseConfigWith } from "../../../../../core/config/withheld/parser.ts";
import { DisclosureRule } from "../../../../../core/drift/disclosure/rule.ts";
import { type ClusterDraft, renderDraft } from "../../../../../core/init/draft.ts";
import { Withholding } from "../../../../../core/init/withholding.ts";
import type { Problem } from "../../../../../core/model/base/problem.ts";
import { textAt } from "../../../../../core/model/object/json.ts";
import type { CommandContext } from "../../../../context/command-context.ts";
import type { Draft } from "./draft.ts";
import type { InitCommand } from "./questions.ts";

/** It is not in `agent.workDir`, which users may delete at any time. */
const WITHHELD_FOLDER = ".lockstep-values";

/** What `init` writes. */
export interface DraftFiles {
  readonly text: string;
  /** The `withheldValuesFile`, if the configuration needs one. */
  readonly withheld?: { readonly path: string; readonly text: string };
}

export function renderFiles(
  config: string,
  { context, kubeconfig, ...cluster }: ClusterDraft,
  { stacks, originals = [] }: Draft,
): DraftFiles {
  const withholding = new Withholding(new DisclosureRule({ manifests: originals }));
  const shownCluster = {
    context,
    kubeconfig,
    ...withholding.apply(withoutUnset(cluster), "cluster"),
  };
  const shownStacks = stacks.map((each) => ({
    ...each,
    settings: withholding.apply(each.settings, textAt(each.settings, "name") ?? ""),
  }));
  const { fileText } = withholding;
  if (fileText === undefined) return { text: renderDraft(shownCluster, shownStacks) };
  const file = `${WITHHELD_FOLDER}/${basename(config, extname(config))}.json`;
  return {
    text: renderDraft(shownCluster, shownStacks, file),
    withheld: { path: join(dirname(config), file), text: fileText },
  };
}

export function findFileProblems(
  config: string,
  { text, withheld }: DraftFiles,
): readonly Problem[] {
  const file = withheld && { ...withheld, text: { ok: true, value: withheld.text } as const };
  const parsed = parseConfigWith(file, text, config);
  return parsed.ok ? [] : parsed.problems;
}

/** The values come first, so that a running agent never sees a reference without its value. */
export async function createFiles(
  { config, mayReplace }: InitCommand,
  { text, withheld }: DraftFiles,
  { createFile, createPrivateFile }: CommandContext,
): Promise<readonly Problem[]> {
  const problems = withheld
    ? await createPrivateFile(withheld.path, withheld.text, mayReplace)
    : [];
  return problems.length > 0 ? problems : createFile(config, text, mayReplace);
}
