import { isDeepStrictEqual } from "node:util";
import type { Adoption } from "../../../core/drift/adopt/adoption.ts";
import type { ParseBudget } from "../../../core/drift/adopt/parse-budget.ts";
import type { ProposedDrift } from "../../../core/edits/proposals/proposal.ts";
import { once } from "../../../core/model/base/memoize.ts";
import type { DesiredState } from "../../../core/revisions/desired-state.ts";
import { readEditable } from "../../adopt/draft-commit.ts";
import { adoptEdits } from "../../adopt/edits.ts";
import { adoptInNewFiles } from "../../adopt/new-files.ts";
import {
  adoptRenderedDrift,
  type RenderedAdoption,
  type TrialRequest,
} from "../../adopt/rendered-adoption.ts";
import type { PublisherContext } from "../context.ts";

// Turns the drift of one stack into file edits, with that stack's settings, renderers and secrets.

type Stack = Pick<PublisherContext, "setup" | "source">;

/** The most characters that are parsed for one pull request, including those that verify edits. That many take up to half a minute. */
export const PARSED_CHARACTERS_MAX = 32 * 1024 * 1024;

/** The edits that took renders, for each desired state, so that polling the forge needs no render. */
export type RenderedEditsCache = WeakMap<DesiredState, readonly RenderedEdits[]>;

/** One update may search several times, because it leaves out the edits that fail. */
const CACHED_SEARCHES_MAX = 8;

/** What the result of a search depends on, besides the desired state. */
interface SearchInputs {
  readonly drifts: readonly ProposedDrift[];
  /** Set for a search for new files. */
  readonly editedFiles?: ReadonlyMap<string, string>;
}

interface RenderedEdits {
  readonly inputs: SearchInputs;
  readonly adoption: Adoption<ProposedDrift>;
  readonly revision: string;
}

interface EditContext extends Stack {
  readonly desired: DesiredState;
  /** The commit to edit. A child's own revision may be older, but has the same files. */
  readonly revision: string;
  readonly budget: ParseBudget;
  readonly cache?: RenderedEditsCache;
  /** The drifts that may be only a part of a write, which are not adopted. */
  readonly mixed?: ReadonlySet<ProposedDrift>;
}

/** @param edits Oldest first. @throws {AgentError} */
export async function planStackEdits(
  context: EditContext,
  edits: readonly (readonly ProposedDrift[])[],
): Promise<Adoption<ProposedDrift>> {
  const { setup, desired, revision, budget, mixed } = context;
  const { source } = setup.ports;
  const readTree = once(async () => source.readTree(revision));
  return adoptEdits({
    setup,
    manifests: desired.manifests,
    edges: desired.graph.edges,
    edits,
    budget,
    includesRights: setup.rules.proposesPermissions,
    findExclusion: (drift) => drift.withheld ?? (mixed?.has(drift) ? "mixed-writers" : undefined),
    async readFile(file) {
      const entry = (await readTree()).find(({ path }) => path === file);
      return entry?.kind === "file" ? readEditable(source, entry.oid) : undefined;
    },
    adoptBuilt: async (drifts) =>
      searchOnce(context, { drifts: drifts.map(({ drift }) => drift) }, async (trial) =>
        adoptRenderedDrift({ ...trial, drifts }),
      ),
    addFiles: async (drifts, editedFiles) =>
      searchOnce(context, { drifts, editedFiles }, async (trial) =>
        adoptInNewFiles({ ...trial, drifts, editedFiles }),
      ),
  });
}

async function searchOnce(
  { cache, setup, source, desired, revision }: EditContext,
  inputs: SearchInputs,
  search: (trial: TrialRequest) => Promise<RenderedAdoption<ProposedDrift>>,
): Promise<Partial<Adoption<ProposedDrift>>> {
  const { drifts } = inputs;
  if (drifts.length === 0) return {};
  // If a Flux or Argo CD object declares the child, the edits may be in the parent's files. Those
  // can change while the child's `desired` stays the same, so the revision must match too.
  const searches = (cache?.get(desired) ?? []).filter(
    (each) => setup.config.parent?.tool === undefined || each.revision === revision,
  );
  const cached = searches.find((each) => isDeepStrictEqual(each.inputs, inputs));
  if (cached !== undefined) {
    // Callers look drifts up by reference, and a pass may have replaced them with equal objects.
    const current = new Map(cached.inputs.drifts.map((drift, index) => [drift, drifts[index]]));
    function renew<Entry extends { readonly drift: ProposedDrift }>(entry: Entry): Entry {
      return { ...entry, drift: current.get(entry.drift) ?? entry.drift };
    }
    const { files, edited, unadopted } = cached.adoption;
    return { files, edited: edited.map(renew), unadopted: unadopted.map(renew) };
  }
  const adoption = await search({
    setup,
    inputs: source.inputs.activeOptions,
    source: setup.ports.source,
    revision,
    isCancelled: () => setup.term?.hasEnded === true,
  });
  if (!adoption.hadTransientError) {
    cache?.set(desired, [...searches, { inputs, adoption, revision }].slice(-CACHED_SEARCHES_MAX));
  }
  return adoption;
}
