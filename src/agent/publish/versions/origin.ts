import { posix } from "node:path";
import { entriesInFootprint } from "../../../core/manifests/files/footprint.ts";
import { KUSTOMIZATION_FILE } from "../../../core/manifests/files/selection.ts";
import type { HelmSettings } from "../../../core/manifests/render/settings.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { shortCommit } from "../../../core/model/base/text.ts";
import { textAt, valueAt } from "../../../core/model/object/json.ts";
import { workloadFamilyOf } from "../../../core/model/object/kind-family.ts";
import {
  listCharts,
  listImages,
  markUntested,
  type Origin,
  type PinnedVersion,
  pinText,
} from "../../../core/release/versions/versions.ts";
import { findWriteTime } from "../../../core/rollout/write-times.ts";
import type { RolloutRecord } from "../../../core/state/status/rollout-record.ts";
import { readEditable } from "../../adopt/draft-commit.ts";
import { readLive } from "../../runtime/reads.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import type { Checkout } from "../../source/checkout.ts";
import type { RenderSource } from "../../source/render/selection-options.ts";
import type { SourceTracker } from "../../target/tracker.ts";

export interface PromotingStack {
  readonly setup: StackSetup;
  readonly source: SourceTracker;
}

interface Revision {
  readonly checkout: Checkout;
  readonly inputs: { readonly helm: HelmSettings };
}

/** The images and charts of a render. @throws {SourceError} */
export async function readVersions(
  { checkout: { desired, footprint = [] }, inputs }: Revision,
  source: RenderSource,
): Promise<readonly PinnedVersion[]> {
  const builds = entriesInFootprint(footprint, await source.readRepositoryTree(desired.revision))
    .filter(({ path }) => KUSTOMIZATION_FILE.test(path) || posix.basename(path) === "Chart.yaml")
    .map(async ({ oid }) => (await readEditable(source, oid)) ?? "");
  const texts = await Promise.all(builds);
  return [...listCharts(inputs.helm.chart, texts), ...listImages(desired.manifests)];
}

/** The versions that one of a stack's rollouts ran. One that is private must stay out of Git. @throws {AgentError} */
export async function readOrigin(stack: PromotingStack, record: RolloutRecord): Promise<Origin> {
  const { setup, source } = stack;
  const { inputs, privateValues, tipRevision } = source;
  const versions = await readVersions(await readRevision(stack, record), setup.ports.source);
  const idle = new Set<PinnedVersion>();
  for (const each of versions) if (await isIdle(each, setup)) idle.add(each);
  return {
    proved: markUntested(versions, idle).filter((each) => {
      const text = pinText(each);
      return privateValues.hideVariables(inputs.secrets.mask(setup.mask.apply(text))) === text;
    }),
    newest: tipRevision
      ? await readVersions({ checkout: tipRevision, inputs: inputs.current }, setup.ports.source)
      : [],
  };
}

/** Whether an image's object is ready without having run it. A CronJob must have succeeded since it last changed. */
async function isIdle({ field }: PinnedVersion, { ports }: StackSetup): Promise<boolean> {
  if (field === undefined) return false;
  const { object, steps } = field;
  const { body } = object;
  if (workloadFamilyOf(body) !== "CronJob") {
    return valueAt(body, "spec", "replicas") === 0 || valueAt(body, "spec", "suspend") === true;
  }
  const live = await readLive(ports.cluster, object);
  const succeededAtMs = Date.parse(textAt(live, "status", "lastSuccessfulTime") ?? "");
  const hasImage = live !== undefined && textAt(live, ...steps) === textAt(body, ...steps);
  return !(hasImage && succeededAtMs >= (findWriteTime(live, "spec") ?? 0));
}

async function readRevision({ source }: PromotingStack, record: RolloutRecord): Promise<Revision> {
  const { active, comparer, inputs, loader } = source;
  if (active !== undefined && loader.digestContent(active.desired) === record.content) {
    return { checkout: active, inputs: inputs.activeOptions };
  }
  const stored = await loader.readStored(record);
  if (stored !== undefined) return stored;
  const options = await inputs.find(record.inputs);
  const checkout = options && (await comparer.render(record.commit, options));
  if (options && typeof checkout === "object") return { checkout, inputs: options };
  throw new SourceError("lost-commit", `commit ${shortCommit(record.commit)} cannot be rendered`);
}
