import { LRUCache } from "lru-cache";
import type { Digest } from "../../core/base/digest.ts";
import type { Problem } from "../../core/base/problem.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import type { RefusalStatus, StackStatus } from "../../core/documents/status-document.ts";
import {
  EMPTY_PARENT,
  type SeenParent,
  type StackParent,
} from "../../core/inventory/stack-parent.ts";
import type { LeftOut } from "../../core/manifest/manifest.ts";
import type { JobEnd } from "../../core/object/job-end.ts";
import type { JsonObject } from "../../core/object/json.ts";
import type { ObjectId, ObjectKey, ObjectRef } from "../../core/object/object-id.ts";
import type { Sighting } from "../../core/object/sighting.ts";
import type { OfferRules } from "../../core/offer/tracking.ts";
import {
  type Desired,
  type DryRunAnswer,
  type EarlierManifest,
  NO_MEMORY,
  type ObjectMemory,
  type ProbeAnswer,
  type Sibling,
  type StackRules,
} from "../../core/plan/model/look.ts";
import type { RolloutReading } from "../../core/rollout/reading.ts";
import { emptyStatus } from "../../core/status/empty-status.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import type { ContentKeysPort } from "../../ports/content-keys-port.ts";
import type { ExternalPort } from "../../ports/external-port.ts";
import type { LedgerPort } from "../../ports/ledger-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { MetricsPort } from "../../ports/metrics-port.ts";
import type { OfferPorts } from "../../ports/offer-ports.ts";
import type { Renderer } from "../../ports/renderer.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import { closeView, openView, type StackView } from "../cache/watches.ts";
import { holdsStack } from "../leader/elector.ts";
import type { OutsideAnswer } from "../planning/external-targets.ts";
import { GeneratedValues } from "../planning/generated-values.ts";
import { type CommitDesk, openCommitDesk, settleCommits } from "../publish/commit-statuses.ts";
import {
  type OfferDesk,
  openOfferDesk,
  resumeOffers,
  settleOffer,
} from "../publish/pull-requests.ts";
import { flushReport, openReportDesk, type ReportDesk, resumeReport } from "../publish/reports.ts";
import { openSourceCache, type SourceCache } from "../render/source-cache.ts";
import { createWakeUp, type WakeUp } from "../runtime/trigger.ts";
import type { ClosedSibling } from "../siblings/closed-sibling.ts";
import { StackInputs } from "../source/inputs.ts";
import { readStackParent, readStatus } from "../state/store.ts";

/** The outside, as one stack uses it. */
export interface StackPorts {
  readonly cluster: ClusterPort;
  readonly source: SourcePort;
  readonly ledger: LedgerPort;
  readonly external: ExternalPort;
  readonly clock: ClockPort;
  readonly log: LogPort;
  readonly metrics: MetricsPort;
  readonly digest: Digest;
  readonly contentKeys: ContentKeysPort;
  /** Left out when the stack has no pull request. */
  readonly offers?: OfferPorts | undefined;
}

/** Another stack of the config, as it is read where it is not open. */
export interface SiblingSetup extends Pick<Sibling, "name" | "applySetId" | "earlierSets"> {
  readonly config: StackConfig;
  readonly parent: ObjectId;
  /** Its repository alone. @throws {SourceError} */
  readonly openSource: () => SourcePort;
  readonly renderers: readonly Renderer[];
}

/** What does not change while a stack runs. */
export interface StackSetup {
  readonly config: StackConfig;
  readonly rules: StackRules;
  readonly clusterName: string;
  readonly agentNamespace: string;
  readonly concurrency: number;
  readonly version: string;
  readonly parent: ObjectId;
  /** Of the stack under its earlier names. */
  readonly earlierParents: readonly ObjectId[];
  /** The id of the ApplySet of a stack of this agent, also of one that is not in the config. */
  readonly setOf: (stack: string) => string;
  /** The other stacks of the config, open or not. */
  readonly siblings: readonly SiblingSetup[];
  /** The stacks of the config that are open. */
  readonly family: Map<string, Stack>;
  readonly offerRules: OfferRules;
  readonly ports: StackPorts;
  readonly renderers: readonly Renderer[];
}

/** What one read of a source taught for later passes. */
export type SourceMemory =
  | { readonly kind: "absent" | "present" }
  /** It is not asked again before its time, in epoch milliseconds. */
  | { readonly kind: "unreadable"; readonly reason: string; readonly retryAtMs: number };

/** One stack while it runs: what is known between passes. Everything in it can be had again after a crash. */
export interface Stack {
  readonly setup: StackSetup;
  readonly view: StackView;
  /** By kind: the apiVersion at which autoscalers are served; empty when they are not. */
  readonly autoscalerVersions: Map<string, string>;
  readonly cache: SourceCache;
  readonly inputs: StackInputs;
  readonly generated: GeneratedValues;
  /** The branch's tip as last seen; empty before the first look. */
  tip: string;
  /** What is in force: the last good revision. */
  desired: Desired | undefined;
  /** Problems of the tip, when it is not what is in force. */
  problems: readonly Problem[];
  /** Kinds of the revision in force that the cluster did not serve when it was read. */
  unknownKinds: readonly { readonly group: string; readonly kind: string }[];
  /** The tip that was found to have problems: it is not parsed again before it moves. */
  refusedTip: string;
  /** When `refusedTip` is checked out again, if its problems may go away without a new commit. */
  retryTipAtMs?: number | undefined;
  /** The tip whose checkout failed with the current source error, such as a registry outage. */
  unreadableTip?: string | undefined;
  /** The revision of which it is known whether it follows the one before it in this cluster. */
  comparedRevision: string;
  lints: readonly { readonly where: string; readonly what: string }[];
  /** Files of the revision in force that hold no Kubernetes object. */
  leftOut: readonly LeftOut[];
  /** What the repository or the cluster as a whole refused at the last try. */
  refusals: Map<"source" | "cluster" | "ledger" | "forge", RefusalStatus>;
  memory: ReadonlyMap<ObjectKey, ObjectMemory>;
  /** `Look.earlier`, for the next pass. */
  readonly earlier: LRUCache<string, EarlierManifest>;
  readonly probes: LRUCache<string, ProbeAnswer>;
  /** `Look.versions`, for the next pass. */
  readonly versions: LRUCache<string, Sighting>;
  /** Sources that no followed list shows, as they were read: gone, or without our label, or not readable. */
  readonly sourceReads: LRUCache<ObjectKey, SourceMemory>;
  readonly digestKeys: {
    /** Why they could not be made, and when it is tried again (epoch milliseconds). */
    trouble: { readonly reason: string; readonly retryAtMs: number } | undefined;
    /** Those of a process that only looks. */
    temporary: JsonObject | undefined;
  };
  /** By `externalKey`: targets outside the cluster on whose answers the last decision rests. */
  readonly outside: Map<string, OutsideAnswer>;
  /** Refused dry runs of drift: the same question would be refused again. */
  readonly dryRuns: LRUCache<string, DryRunAnswer>;
  /** The parent as it is on the server; `undefined` before it was read. */
  parent: SeenParent | undefined;
  /** The commit whose own message confirms what the brake of pruning holds up; empty when the one in force does not. */
  confirmedRevision: string;
  /** The last confirmation of the parent for which the repository was asked, if need be. */
  heardConfirmation: string;
  /** Ends with the last turn of `takeRevision`: a sibling's pass may want one beside our own. */
  taking: Promise<void>;
  /** What its last look at the cluster saw; `undefined` before the first. */
  readings: ReadonlyMap<ObjectKey, RolloutReading> | undefined;
  /** Rings when a look or a pass has ended. */
  readonly looks: WakeUp;
  /** A pass has ended, well or not. */
  hasPassed: boolean;
  /** Other stacks of the config that are not open, by name, as they were read. */
  readonly closedSiblings: Map<string, ClosedSibling>;
  /** For which revision in force the other stacks were asked, about which objects and when in epoch milliseconds. */
  hearing: { readonly revision: string; readonly atMs: ReadonlyMap<ObjectKey, number> };
  /** Other stacks for which orphans of this one wait: their passes ring for one of ours. */
  awaited: ReadonlySet<string>;
  /** Orphans that the last pass would have deleted but for these objects. */
  waiting: Sibling["waiting"];
  /** By stack: what its passes rang for last. */
  readonly lastNews: Map<string, string>;
  /** Objects in Git that live without being members: held, or about to be taken over. */
  strangers: readonly ObjectRef[];
  /** What the parent said of fights and restarts when it was last written or taken over. */
  told: Pick<StackParent, "fights" | "restarts">;
  /** Epoch milliseconds of the last write of the parent. */
  statusWrittenAtMs: number;
  /** Ends the wait of a status that is not written yet. */
  stopStatusTimer: () => void;
  readonly desk: ReportDesk;
  readonly offerDesk: OfferDesk;
  readonly commitDesk: CommitDesk;
  status: StackStatus;
  /** Another process may write now (Lease lost): begin no write. */
  isHolder: boolean;
  /** Epoch milliseconds until which our own Lease lasts without another renewal. */
  holdsUntilMs: number;
  /** The parents of earlier names were looked for after the first sync, and are gone. */
  hasForgotten: boolean;
  /** What an earlier run left was taken over. */
  isSeeded: boolean;
  /** The repository was asked since the run or sync began, with or without an answer. */
  hasAskedSource: boolean;
  /** The repository may have a new commit: ask it. */
  readonly askSource: WakeUp;
  /** Something may have changed: look again. */
  readonly wakeUp: WakeUp;
}

/** Answers kept between passes; each is asked again when it fell out. */
const KEPT_MAX = 20_000;
/** Whole objects. */
const VERSIONS_MAX = 500;

/** A stack that knows nothing yet. */
export function openStack(setup: StackSetup): Stack {
  const bells = { wakeUp: createWakeUp(), askSource: createWakeUp(), looks: createWakeUp() };
  const stack: Stack = {
    setup,
    autoscalerVersions: new Map(),
    view: openView(() => {
      bells.wakeUp.ring();
    }),
    cache: openSourceCache(),
    inputs: new StackInputs(setup, () => {
      bells.wakeUp.ring();
    }),
    generated: new GeneratedValues(),
    tip: "",
    desired: undefined,
    problems: [],
    refusedTip: "",
    unknownKinds: [],
    comparedRevision: "",
    lints: [],
    leftOut: [],
    refusals: new Map(),
    memory: new Map(),
    ...openAnswers(),
    digestKeys: { trouble: undefined, temporary: undefined },
    outside: new Map(),
    parent: undefined,
    confirmedRevision: "",
    heardConfirmation: "",
    taking: Promise.resolve(),
    readings: undefined,
    ...bells,
    hasPassed: false,
    closedSiblings: new Map(),
    hearing: { revision: "", atMs: new Map() },
    awaited: new Set(),
    waiting: new Map(),
    lastNews: new Map(),
    strangers: [],
    told: EMPTY_PARENT,
    statusWrittenAtMs: 0,
    stopStatusTimer: () => undefined,
    ...openDesks(),
    status: emptyStatus(setup.config.name),
    isHolder: true,
    holdsUntilMs: Number.MAX_SAFE_INTEGER,
    hasAskedSource: false,
    hasForgotten: setup.earlierParents.length === 0,
    isSeeded: false,
  };
  setup.family.set(setup.config.name, stack);
  return stack;
}

/** What there is to tell outside, beside the passes. */
function openDesks(): Pick<Stack, "desk" | "offerDesk" | "commitDesk"> {
  return {
    desk: openReportDesk(),
    offerDesk: openOfferDesk(),
    commitDesk: openCommitDesk(),
  };
}

/** What was asked before, by question. */
function openAnswers(): Pick<Stack, "earlier" | "probes" | "dryRuns" | "sourceReads" | "versions"> {
  return {
    versions: new LRUCache({ max: VERSIONS_MAX }),
    earlier: new LRUCache({ max: KEPT_MAX }),
    probes: new LRUCache({ max: KEPT_MAX }),
    dryRuns: new LRUCache({ max: KEPT_MAX }),
    sourceReads: new LRUCache({ max: KEPT_MAX }),
  };
}

/**
 * Takes over what an earlier run wrote into the parent: since when things are so, and at which commit objects were applied
 * that are gone meanwhile. Once in a run, and again whenever the stack comes into these hands (`forgetParent`).
 *
 * @throws {ClusterError} when the parent cannot be read.
 */
export async function seedStack(stack: Stack): Promise<void> {
  if (stack.isSeeded) return;
  const earlier = await readStoredStatus(stack);
  if (earlier !== undefined) {
    stack.status = { ...earlier, inSync: false, writes: 0, refusals: [], problems: [] };
    stack.memory = new Map([
      ...earlier.objects.map(rememberObject),
      ...earlier.orphans.map(rememberOrphan),
    ]);
    stack.told = EMPTY_PARENT;
  }
  const { content, live } = await readStackParent(stack);
  stack.memory = withEnds(stack.memory, content.endedJobs);
  if (holdsStack(stack)) resumeReport(stack, content.queue);
  // What this process offered before another one held the stack is not to come back.
  if (live !== undefined) resumeOffers(stack, content.offers);
  stack.offerDesk.told = undefined;
  stack.commitDesk.sent.clear();
  stack.isSeeded = true;
}

/** The status that the parent holds; `undefined` when no agent has written one. @throws {ClusterError} */
export async function readStoredStatus(stack: Stack): Promise<StackStatus | undefined> {
  const { content } = await readStackParent(stack);
  const stored = readStatus(content.status);
  return stored?.name === stack.setup.config.name ? stored : undefined;
}

/** Ends what the stack follows. A report that is being delivered is delivered first. */
export async function closeStack(stack: Stack): Promise<void> {
  closeView(stack.view);
  stack.inputs.close();
  stack.setup.family.delete(stack.setup.config.name);
  stack.stopStatusTimer();
  await flushReport(stack);
  await settleOffer(stack);
  await settleCommits(stack);
  stack.desk.stopTimer();
  stack.offerDesk.stopTimer();
  stack.commitDesk.stopTimer();
  const siblings = [...stack.closedSiblings.values()];
  const { ledger, offers, source } = stack.setup.ports;
  const ports = [
    source,
    ledger,
    offers?.forge,
    offers?.branch,
    ...siblings.map((each) => each.source),
  ];
  await Promise.all(ports.map(async (port) => port?.close()));
}

function withEnds(
  memory: ReadonlyMap<ObjectKey, ObjectMemory>,
  ends: ReadonlyMap<string, JobEnd>,
): ReadonlyMap<ObjectKey, ObjectMemory> {
  const ended = [...ends].map(([text, end]): [ObjectKey, ObjectMemory] => {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- written by objectKey in an earlier run; a key that is none is never looked up
    const key = text as ObjectKey;
    return [key, { ...(memory.get(key) ?? NO_MEMORY), ended: end }];
  });
  return new Map([...memory, ...ended]);
}

function rememberObject(
  object: StackStatus["objects"][number],
): readonly [ObjectKey, ObjectMemory] {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- written by objectKey in an earlier run; an id that is none is never looked up
  const key = object.id as ObjectKey;
  const { appliedRevision } = object;
  return [key, { ...NO_MEMORY, appliedRevision, ownMode: ownModeOf(object) }];
}

/** Of a stack that is off nothing is told but that. */
function ownModeOf({ mode, modeFrom }: StackStatus["objects"][number]): ObjectMemory["ownMode"] {
  if (modeFrom === "stack" && mode === "off") return undefined;
  return modeFrom === "object" ? mode : "none";
}

function rememberOrphan(
  orphan: StackStatus["orphans"][number],
): readonly [ObjectKey, ObjectMemory] {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- written by objectKey in an earlier run; an id that is none is never looked up
  const key = orphan.id as ObjectKey;
  return [key, { ...NO_MEMORY, ownMode: orphan.mode }];
}
