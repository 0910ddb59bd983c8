import type { Declaration } from "../../core/children/declarations/declarations.ts";
import { GeneratorError } from "../../core/compat/argocd/application-set/parameters.ts";
import {
  environmentsSchema,
  findSkipLabel,
  inputsOf,
  type PullRequestProvider,
  selectPullRequests,
} from "../../core/compat/flux/pull-request-inputs.ts";
import { findClusterSources } from "../../core/compat/flux/resource-set-sources.ts";
import { toTemplateRequests } from "../../core/compat/flux/resource-set-templates.ts";
import { toStackName } from "../../core/compat/stack-name.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import {
  type ListedPullRequest,
  TEXT_IS_SYNTAX,
  withPlainTexts,
} from "../../core/config/environments/pull-request.ts";
import { listDocuments } from "../../core/manifests/yaml/parser.ts";
import type { Json, JsonObject } from "../../core/model/object/json.ts";
import { offload } from "../../workers/pool.ts";
import { runTemplates } from "../source/render/application-set.ts";
import {
  type CandidatePullRequest,
  type GenerationContext,
  RefusedPullRequest,
} from "./generation.ts";
import { differInShape } from "./shape.ts";

/** Each pull request of a ResourceSet becomes a set of its own, so that it is applied and pruned alone. */
export async function findResourceSetCandidates(
  stack: StackConfig,
  { options, list }: GenerationContext,
): Promise<readonly CandidatePullRequest[]> {
  const parsed = environmentsSchema.safeParse(stack.helm.values["environments"]);
  const { file = "", tool } = stack.parent ?? {};
  if (!parsed.success || tool === undefined) return [];
  const { providers, templates, spec } = parsed.data;
  const { name: toolName, id: setId } = tool;
  const isGitLab = stack.environments?.forge.forge === "gitlab";

  async function render(inputs: readonly JsonObject[]): Promise<Json> {
    const texts = await runTemplates(toTemplateRequests(templates, inputs), file, options).catch(
      (error: unknown) => {
        if (!(error instanceof GeneratorError)) throw error;
        throw new RefusedPullRequest(error.message.replace(/^.*? fails: /s, "a template fails: "));
      },
    );
    const text = texts.join("\n---\n");
    const documents = await offload(text.length, listDocuments, text);
    return documents.map(({ problems, value }) => problems.length === 0 && (value ?? null));
  }

  async function declare(
    provider: PullRequestProvider,
    pull: ListedPullRequest,
  ): Promise<readonly Declaration[]> {
    const skipLabel = findSkipLabel(provider, pull);
    if (skipLabel !== undefined) throw new RefusedPullRequest(`skip.labels has ${skipLabel}`, true);
    const inputs = inputsOf(provider, pull, isGitLab);
    const plain = withPlainTexts(pull, templates.join("\n"));
    if (
      plain !== undefined &&
      (await differInShape(await render(inputs), await render(inputsOf(provider, plain, isGitLab))))
    ) {
      throw new RefusedPullRequest(TEXT_IS_SYNTAX);
    }
    const { repository, number, headCommit } = pull;
    const suffix = `${providers.length > 1 ? `-${provider.name}` : ""}-${number}`;
    const id = { ...setId, name: setId.name + suffix };
    // Helm renders `<< inputs.title >>` once, but a text must not add a source to those that are read.
    const copyFrom = findClusterSources(templates, inputsOf(provider, plain ?? pull, isGitLab));
    return [
      {
        name: toStackName(stack.name + suffix),
        spec: { ...spec, resourceSet: { copyFrom }, helm: { values: { templates, inputs } } },
        file,
        where: file,
        problems: [],
        tool: { name: toolName, id, prunesOnRemoval: true },
        environment: { repository, number, headCommit },
      },
    ];
  }

  const candidates: CandidatePullRequest[] = [];
  for (const provider of providers) {
    for (const pull of selectPullRequests(provider, await list(provider.repository))) {
      candidates.push({
        pull,
        origin: provider.name,
        declare: async () => declare(provider, pull),
      });
    }
  }
  return candidates;
}
