import {
  type Declaration,
  declareToolObject,
} from "../../core/children/declarations/declarations.ts";
import { withInheritedAccess } from "../../core/children/settings/inheritance.ts";
import { GeneratorError } from "../../core/compat/argocd/application-set/parameters.ts";
import {
  restoreBraces,
  type SelectPullRequests,
} from "../../core/compat/argocd/application-set/pull-requests.ts";
import { findUrlReadAtPullRequest } from "../../core/compat/argocd/set-mapping.ts";
import { isSameRepository } from "../../core/compat/repositories.ts";
import { readToolObject, toolsNamed } from "../../core/compat/tools/tools.ts";
import { type SourceConfig, toolChildDefaultsOf } from "../../core/config/agent-config.ts";
import {
  type ListedPullRequest,
  pullRequestKey,
  TEXT_IS_SYNTAX,
  withPlainTexts,
} from "../../core/config/environments/pull-request.ts";
import { isOnForge } from "../../core/config/environments/settings.ts";
import { uniqueBy } from "../../core/model/base/collections.ts";
import { canonicalText, type Json, parseJson } from "../../core/model/object/json.ts";
import { parseFileAsync } from "../../workers/parsing.ts";
import { type ApplicationSetStack, generateAtCommit } from "../source/render/application-set.ts";
import {
  type CandidatePullRequest,
  type GenerationContext,
  RefusedPullRequest,
} from "./generation.ts";
import { differInShape } from "./shape.ts";

/**
 * Runs an ApplicationSet's generators once without pull requests, and then with one at a time. What such
 * a run adds belongs to that pull request, and so does its failure.
 */
export async function findApplicationCandidates(
  stack: ApplicationSetStack,
  commit: string,
  { options, list, openSource }: GenerationContext,
): Promise<readonly CandidatePullRequest[]> {
  const path = stack.parent?.file ?? "applicationSet";
  const filters: Parameters<SelectPullRequests>[] = [];
  const others = await generateAtCommit(commit, stack, options, {
    select(...filter) {
      filters.push(filter);
      return [];
    },
  });
  // An element that a generator has left out may have had environments.
  if (!others.hasAllParameters && others.errors[0] !== undefined) throw others.errors[0];
  const otherErrors = new Set(others.errors.map(({ message }) => message));
  const otherTexts = new Set(others.applications.map((each) => canonicalText(each)));

  /** @param shown The pull request as the templates see it. */
  async function generate(pull: ListedPullRequest, shown = pull): Promise<readonly Json[]> {
    function select(...[repository, matches]: Parameters<SelectPullRequests>): ListedPullRequest[] {
      return repository === pull.repository && matches(pull) ? [shown] : [];
    }
    const head = findSourceAtHead(stack, pull);
    const source = head && openSource({ ...stack, source: head });
    function matchesSource(_: string, revision: string): boolean {
      return [shown.branch, pull.headCommit].includes(revision);
    }
    try {
      // This fetches the commit.
      await source?.findTip();
      const { applications, errors } = await (source === undefined
        ? generateAtCommit(commit, stack, options, { select })
        : generateAtCommit(
            pull.headCommit,
            stack,
            { ...options, source },
            { select, matchesSource },
          ));
      const error = errors.find(({ message }) => !otherErrors.has(message));
      if (error !== undefined) throw error;
      return applications
        .filter((each) => !otherTexts.has(canonicalText(each)))
        .map((each) => parseJson(restoreBraces(JSON.stringify(each))) ?? null);
    } catch (error) {
      throw error instanceof GeneratorError ? new RefusedPullRequest(error.message) : error;
    } finally {
      await source?.close();
    }
  }

  async function declare(pull: ListedPullRequest): Promise<readonly Declaration[]> {
    const applications = await generate(pull);
    const plain = withPlainTexts(pull, JSON.stringify(stack.applicationSet.spec));
    if (plain !== undefined && (await differInShape(applications, await generate(pull, plain)))) {
      throw new RefusedPullRequest(TEXT_IS_SYNTAX);
    }
    const text = applications.map((each) => JSON.stringify(each)).join("\n---\n");
    const parsed = await parseFileAsync({ path, text, isBuilt: true });
    if (!parsed.ok) throw new RefusedPullRequest(parsed.problems[0]?.what);
    const { repository, number, headCommit } = pull;
    const tools = toolsNamed(stack.children?.from);
    return parsed.value.manifests
      .flatMap((each) => readToolObject(each, tools, stack.namespace) ?? [])
      .flatMap((each) =>
        declareToolObject({ ...each, environment: { repository, number, headCommit } }),
      );
  }

  const pulls: ListedPullRequest[] = [];
  for (const [repository, matches] of filters) {
    pulls.push(...(await list(repository)).filter(matches));
  }
  return uniqueBy(pulls, pullRequestKey).map((pull) => ({
    pull,
    declare: async () => declare(pull),
  }));
}

/** The pull request's commit, if a Git generator reads it. */
function findSourceAtHead(
  stack: ApplicationSetStack,
  pull: ListedPullRequest,
): SourceConfig | undefined {
  const wanted = findUrlReadAtPullRequest(stack.applicationSet.spec);
  if (wanted === undefined) return undefined;
  const { source } = toolChildDefaultsOf(stack);
  const url = isSameRepository(wanted, source.url) ? source.url : wanted;
  if (!isOnForge(stack, url, pull.repository)) return undefined;
  const { branch, username } = source;
  const own = { url, branch, username, commit: pull.headCommit, path: "." };
  return withInheritedAccess({ ...stack, source }, own);
}
