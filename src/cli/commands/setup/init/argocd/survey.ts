import type { ConfiguredRoot } from "../../../../../core/config/roots.ts";
import { findDroppedFields } from "../../../../../core/init/argocd/dropped-fields.ts";
import type { ArgoInstallation } from "../../../../../core/init/argocd/installation.ts";
import type { RootSelection } from "../../../../../core/init/argocd/selection.ts";
import { buildUnrenderedTree } from "../../../../../core/init/argocd/unrendered.ts";
import { deriveStackName, NAME_LENGTH_MAX } from "../../../../../core/init/draft.ts";
import { findRequiredSettings, withRequiredSettings } from "../../../../../core/init/needs.ts";
import type { Parsed } from "../../../../../core/model/base/problem.ts";
import { type JsonObject, objectAt, textAt } from "../../../../../core/model/object/json.ts";
import { type AdHocStack, buildAdHocConfig } from "../../../../context/ad-hoc-stack.ts";
import { ProjectSearch } from "../../../../context/children/project-search.ts";
import type { SurveyOptions } from "../../../../context/children/survey.ts";
import type { CommandContext } from "../../../../context/command-context.ts";
import { type LenientSurvey, surveyLeniently, withWarningsTo } from "../drafting/lenient-survey.ts";
import type { ArgoDiscovery } from "./discovery.ts";

/** The most surveys. Each may find a root that Git declares, a live Application in no stack, or a dropped field. */
const SURVEYS_MAX = 8;
const NAME_SUFFIX = "-stack";

/**
 * Surveys the stack until its roots are settled. Only the last survey's warnings are logged.
 * @returns `undefined` if the stack has neither a folder nor a root.
 * @throws {AgentError}
 */
export async function surveyWithRoots(
  stack: AdHocStack,
  {
    selection,
    discovery,
  }: { readonly selection: RootSelection; readonly discovery: ArgoDiscovery },
  options: SurveyOptions,
  context: CommandContext,
): Promise<Parsed<LenientSurvey> | undefined> {
  const hasFolder = textAt(stack.settings, "source", "path") !== undefined;
  let name = textAt(stack.settings, "name") ?? "";
  const accept: string[] = [];
  for (let count = 1; ; count += 1) {
    if (!hasFolder && selection.roots.length === 0) return undefined;
    const warnings = new Set<string>();
    const log = withWarningsTo(context.log, (each) => void warnings.add(each));
    const survey = await surveyLeniently(
      { ...stack, settings: { ...stack.settings, name } },
      { ...options, copiedRoots: selection.roots, accept },
      { ...context, log },
    );
    if (!survey.ok) return survey;
    const { rendered, declarations } = survey.value;
    const isNameTaken = [...rendered.tree.children.values()].some((children) =>
      children.declarations.some((each) => each.name === name),
    );
    const needsOtherName = isNameTaken && options.stack === undefined;
    const dropped = findDroppedFields(declarations, discovery.installation.applications).filter(
      (each) => !accept.includes(each),
    );
    const mustRepeat = needsOtherName || dropped.length > 0;
    if (count === SURVEYS_MAX || !(mustRepeat || selection.revise(rendered))) {
      for (const each of warnings) context.log.warn(each);
      return survey;
    }
    if (needsOtherName) name = withSuffix(name);
    accept.push(...dropped);
  }
}

function withSuffix(name: string): string {
  return name.slice(0, NAME_LENGTH_MAX - NAME_SUFFIX.length) + NAME_SUFFIX;
}

/** Drafts the stack from the live objects alone, for an import whose repository cannot be read here. */
export async function draftWithoutRepository(
  {
    url,
    revision,
    roots,
  }: { readonly url: string; readonly revision: string; readonly roots: readonly ConfiguredRoot[] },
  installation: ArgoInstallation,
  options: SurveyOptions,
  context: CommandContext,
): Promise<Parsed<{ readonly settings: JsonObject; readonly argocd: JsonObject | undefined }>> {
  const name = deriveStackName(url, "");
  const isNameTaken = installation.applications.some(({ id }) => id.name === name);
  const base = {
    name: isNameTaken ? withSuffix(name) : name,
    source: { url, revision },
    children: { from: ["argocd"], roots },
  };
  const projects = new ProjectSearch(async () => [], { ...options, assumesProjects: true });
  const live = new Map([[installation.namespace, installation.live]]);
  for (let count = 1; ; count += 1) {
    const cluster = projects.addTo(options.cluster);
    const config = await buildAdHocConfig(base, { ...options, cluster }, context);
    if (!config.ok) return config;
    const rendered = buildUnrenderedTree(config.value, installation);
    if ((await projects.search(rendered, live)) && count < SURVEYS_MAX) continue;
    for (const each of projects.warnings) context.log.warn(each);
    const needs = findRequiredSettings(rendered.tree, [], undefined);
    const settings = withRequiredSettings(base, { ...needs, aliases: [] });
    return { ok: true, value: { settings, argocd: projects.copies } };
  }
}

/** Moves the roots to the end, because they are long. */
export function withRootsLast({ children, ...settings }: JsonObject): JsonObject {
  const { roots, ...limits } = objectAt(children) ?? {};
  return { ...settings, mode: "observe", children: { ...limits, ...(roots && { roots }) } };
}
