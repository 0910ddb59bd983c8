import { deepStrictEqual } from "node:assert";
import { dequal } from "dequal";
import type { Manifest } from "../../../src/core/manifests/manifest.ts";
import { type ObjectKey, objectKey } from "../../../src/core/model/object/object-id.ts";
import type { Plan } from "../../../src/core/plan/model/plan.ts";
import type { Snapshot } from "../../../src/core/plan/model/snapshot.ts";
import { Planner } from "../../../src/core/plan/planner.ts";
import {
  type PassSummary,
  type PassSummaryInput,
  StatusSummarizer,
} from "../../../src/core/report/status/summary.ts";
import { planPass, summarizePass } from "../../support/plan/full-pass.ts";
import type { Commit } from "./commit.ts";

/**
 * The incremental planner and summarizer. Each result is compared with a full computation, and a
 * difference throws.
 */
export class CheckedPlanner {
  readonly #planner = new Planner();
  readonly #summarizer = new StatusSummarizer();
  readonly #source: { readonly commits: readonly Commit[] };

  constructor(source: { readonly commits: readonly Commit[] }) {
    this.#source = source;
  }

  *planInSteps(snapshot: Snapshot, changed: ReadonlySet<ObjectKey> | "all"): Generator<void, Plan> {
    const plan = yield* this.#planner.planInSteps(snapshot, changed);
    if (changed === "all") return plan;
    const earlierManifests = {
      keys: () => snapshot.earlierManifests.keys(),
      get: (key: string) =>
        snapshot.earlierManifests.get(key) ?? this.#findCachedManifest(key, plan),
    };
    assertSame(plan, planPass({ ...snapshot, earlierManifests }));
    return plan;
  }

  summarize(passResult: PassSummaryInput): PassSummary {
    const summary = this.#summarizer.summarize(passResult);
    // Only the objects in `plan.active` are summarized again, so listing all forces a full computation.
    const plan = { ...passResult.plan, active: passResult.plan.objects };
    assertSame(summary.status, summarizePass({ ...passResult, plan }).status);
    return summary;
  }

  /**
   * Finds an earlier revision's manifest for the full plan, if the incremental planner sent no
   * query because it has the manifest cached.
   */
  #findCachedManifest(earlierManifestKey: string, { queries }: Plan): Manifest | undefined {
    const [key, commit] = earlierManifestKey.split("\n");
    if (
      queries.some(
        (query) =>
          query.type === "manifest-at" &&
          objectKey(query.ref.id) === key &&
          query.commit === commit,
      )
    ) {
      return undefined;
    }
    return this.#source.commits
      .find(({ revision }) => revision === commit)
      ?.desired.manifests.find(({ id }) => objectKey(id) === key);
  }
}

/** Throws if the two differ. `deepStrictEqual` is slow, so it only runs to explain a difference. */
function assertSame(incremental: unknown, full: unknown): void {
  if (!dequal(incremental, full)) deepStrictEqual(incremental, full);
}
