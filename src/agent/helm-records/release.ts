import { profileOf } from "../../core/catalogue/profiles/profiles.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { RenderError } from "../../core/manifests/render/error.ts";
import type { RenderedFile } from "../../core/manifests/render/rendered-file.ts";
import type { Digest } from "../../core/model/base/digest.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { objectAt, textAt } from "../../core/model/object/json.ts";
import type { ChartContent, RenderJob } from "../../ports/renderer.ts";
import type { StackSetup } from "../runtime/setup.ts";
import {
  decodeRelease,
  type RecordOrigin,
  type ReleaseSecret,
} from "../source/release/helm-storage.ts";
import type { SourceTracker } from "../target/tracker.ts";
import {
  type ChartHook,
  findHooks,
  formatHook,
  formatManifest,
  hasObjects,
  readHooks,
  selectReleaseObjects,
} from "./content.ts";
import type { NewRecord, RecordStatus } from "./history.ts";
import type { ReleaseOutcome } from "./outcome.ts";

/** A rollout that has ended. */
export interface EndedRollout {
  readonly commit: string;
  /** With the generated values that were applied. */
  readonly manifests: readonly Manifest[];
  readonly origin: RecordOrigin;
  readonly isRollback: boolean;
  readonly outcome: ReleaseOutcome;
}

interface ChartWithHooks extends ChartContent {
  readonly hooks: readonly ChartHook[];
}

/**
 * The release to record after `earlier`. A rollback takes the chart and values from the record that it
 * returns to, and so needs neither Git nor a registry.
 * @throws {SourceError | RenderError} if the chart cannot be read.
 */
export async function buildRelease(
  { setup, source }: { readonly setup: StackSetup; readonly source: SourceTracker },
  rollout: EndedRollout,
  earlier: readonly ReleaseSecret[],
): Promise<NewRecord> {
  const { config, ports } = setup;
  const objects = selectReleaseObjects(rollout.manifests);
  const target = rollout.isRollback ? await findTarget(earlier, rollout, objects) : undefined;
  const { hooks, ...content } =
    (target && (await readRecordedChart(target))) ??
    (await readChart(source, rollout.commit, ports.digest));
  const previous = earlier[0] && decodeRelease(earlier[0]);
  const now = new Date(ports.clock.now()).toISOString();
  const firstDeployed = textAt(previous, "info", "first_deployed") ?? now;
  const info = {
    ...statusOf(rollout, target?.number),
    first_deployed: firstDeployed,
    last_deployed: now,
  };
  // Helm 4 and Flux go on with the method of the last record. With server-side apply, Helm stops at the
  // fields of other managers.
  const method = profileOf(config).keepsApplyMethod ? textAt(previous, "apply_method") : undefined;
  const release = {
    name: config.helm.releaseName,
    namespace: config.namespace,
    version: (earlier[0]?.number ?? 0) + 1,
    info,
    ...content,
    manifest: await formatManifest(objects),
    hooks: hooks.map((each) => formatHook(each, rollout.manifests)),
    apply_method: method ?? "csa",
  };
  return { release, labelSource: target ?? earlier[0] };
}

function statusOf(
  { commit, outcome, isRollback, origin }: EndedRollout,
  rolledBackTo?: number,
): RecordStatus {
  const upgrade = origin.revision === 1 ? "Install" : "Upgrade";
  const operation = isRollback ? "Rollback" : upgrade;
  const by = `(Lockstep, ${shortCommit(commit)})`;
  if (outcome !== "deployed") return { status: "failed", description: `${operation} failed ${by}` };
  const result = rolledBackTo === undefined ? "complete" : `to ${rolledBackTo}`;
  return { status: "deployed", description: `${operation} ${result} ${by}` };
}

/** The newest record that a rollback returns to. */
async function findTarget(
  records: readonly ReleaseSecret[],
  { origin }: EndedRollout,
  objects: readonly Manifest[],
): Promise<ReleaseSecret | undefined> {
  for (const each of records) {
    const isTarget = each.origin
      ? each.origin.key === origin.key
      : await hasObjects(decodeRelease(each), objects);
    if (isTarget) return each;
  }
  return undefined;
}

async function readRecordedChart(record: ReleaseSecret): Promise<ChartWithHooks | undefined> {
  const release = decodeRelease(record);
  const [chart, config = {}] = [objectAt(release, "chart"), objectAt(release, "config")];
  return release && chart && { chart, config, hooks: await readHooks(release) };
}

/** Reads the chart again, so that no idle stack holds its files. The render is usually cached. */
export async function readChart(
  { inputs, readManifests }: SourceTracker,
  commit: string,
  digest: Digest,
): Promise<ChartWithHooks> {
  const { activeOptions, release = { revision: 1, key: "" } } = inputs;
  const charts: { readonly job: RenderJob; readonly files: readonly RenderedFile[] }[] = [];
  await readManifests(commit, {
    ...activeOptions,
    // Only the files are used, and digests would need a read of the stack's key.
    digests: undefined,
    onChart: (job, files) => charts.push({ job, files }),
  });
  const [chart, ...others] = charts;
  if (others.length > 0) {
    const what = "the stack has several charts, and a record holds one";
    throw new RenderError({ where: "helm.record", what, expected: "a stack for each chart" });
  }
  // After a change of the stack's path, the commit may yield another chart than the one that runs.
  const isRunning = digest(chart?.job.chartKey ?? "") === release.key;
  const content = isRunning ? await chart?.job.readChart?.(release) : undefined;
  if (chart === undefined || content === undefined) {
    throw new SourceError("unreachable", `the chart of ${shortCommit(commit)} cannot be rendered`);
  }
  return {
    ...content,
    hooks: await findHooks(chart.files.filter((each) => each.isChartCrd !== true)),
  };
}
