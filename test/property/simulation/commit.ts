import { hash } from "node:crypto";
import type { Manifest } from "../../../src/core/manifests/manifest.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { objectKey } from "../../../src/core/model/object/object-id.ts";
import type { DesiredState } from "../../../src/core/revisions/desired-state.ts";
import type { Association } from "../../../src/core/rollout/graph/associations/association-index.ts";
import { buildGraph } from "../../../src/core/rollout/graph/graph.ts";
import {
  type DesiredSpec,
  hasHiddenPods,
  manifestOf,
  type ObjectIdentity,
  type SimEdge,
  type SimKind,
  versionText,
} from "./desired-spec.ts";
import type { Random } from "./random.ts";
import { containersOf, type Tagging } from "./tagging.ts";

/** The desired state at one commit. */
export interface Commit {
  readonly revision: string;
  /** A hash of the manifests, which is equal for commits with the same manifests. */
  readonly content: string;
  readonly message: string;
  /** The spec of each object by index, or `undefined` if the object is not in Git. */
  readonly specs: readonly (DesiredSpec | undefined)[];
  readonly manifests: readonly Manifest[];
  readonly desired: DesiredState;
}

const WORKLOAD_KINDS = ["StatefulSet.apps", "Deployment.apps"] as const;
const KINDS: readonly [SimKind, ...SimKind[]] = ["Elasticsearch", "Kibana", ...WORKLOAD_KINDS];

/** The number of different configurations per object. */
const CONFIG_COUNT = 3;

/** The highest minor version. The lowest is 1. */
const VERSION_MAX = 4;

/**
 * Generates two to six objects. Small stacks are more likely, because they find more bugs per
 * second.
 */
export function drawIdentities(random: Random, tagging?: Tagging): readonly ObjectIdentity[] {
  const count = random.chance(0.9) ? 2 + random.int(2) : 2 + random.int(5);
  return Array.from({ length: count }, (_, index) => ({
    index,
    kind: random.pick(tagging ? WORKLOAD_KINDS : KINDS),
    tagging,
  }));
}

export function drawVersion(random: Random): number {
  return 1 + random.int(VERSION_MAX);
}

export interface CommitOptions {
  /** Git satisfies every gate: all targets are in Git, and their versions suit their dependents. */
  readonly isSatisfiable: boolean;
  /** No rollout hangs forever. */
  readonly isHealthy: boolean;
  /** The new pods of one object never get ready. */
  readonly isBroken?: boolean;
  /** All objects are removed, as by a wrong source path. */
  readonly isEmpty?: boolean;
  /**
   * The highest running version of each object, which range gates must include. Otherwise a
   * downgrade may deadlock: the target waits for its dependents to be downgraded, while a range gate
   * makes one of them wait for the target's lower version.
   */
  readonly runningVersions?: readonly number[];
}

export function drawCommit(
  random: Random,
  identities: readonly ObjectIdentity[],
  { before, ...options }: CommitOptions & { readonly before: Commit | undefined },
): Commit {
  if (options.isEmpty === true) return commitOf(identities, identities.map(noSpec));
  const isConfigOnly = before !== undefined && !isEmpty(before.specs) && random.chance(0.1);
  const commit = isConfigOnly
    ? drawConfigCommit(random, identities, { before, options })
    : drawSpecCommit(random, identities, { before, options });
  if (options.isBroken !== true) return commit;
  const index = random.int(identities.length);
  const spec = commit.specs[index];
  return commitOf(identities, commit.specs.with(index, spec && { ...spec, neverGetsReady: true }));
}

/** Changes most specs a little, removes some objects and restores others. */
function drawSpecCommit(
  random: Random,
  identities: readonly ObjectIdentity[],
  { before, options }: { readonly before: Commit | undefined; readonly options: CommitOptions },
): Commit {
  const specs: (DesiredSpec | undefined)[] = [];
  const edgeRemoval =
    before !== undefined && random.chance(0.15) ? drawEdgeRemoval(random, before) : undefined;
  for (const identity of identities) {
    const previousSpec = before?.specs[identity.index];
    const specOptions = { identity, previousSpec, edgeRemoval, specs, options };
    const isOmitted = drawIsOmitted(random, specOptions, before === undefined);
    // Keeps the last object if all others are gone, because the agent does not prune for an empty
    // source and would never get in sync.
    const isOnlyObjectLeft =
      options.isSatisfiable && specs.length === identities.length - 1 && isEmpty(specs);
    specs.push(isOmitted && !isOnlyObjectLeft ? undefined : drawNextSpec(random, specOptions));
  }
  return commitOf(identities, specs);
}

/** Changes only configuration. Versions and edges stay as they are, if they are compatible. */
function drawConfigCommit(
  random: Random,
  identities: readonly ObjectIdentity[],
  { before, options }: { readonly before: Commit; readonly options: CommitOptions },
): Commit {
  const specs: (DesiredSpec | undefined)[] = [];
  for (const { index } of identities) {
    const previousSpec = before.specs[index];
    const configOffset = random.chance(0.8) ? 1 + random.int(CONFIG_COUNT - 1) : 0;
    const desiredSpec = previousSpec && {
      ...previousSpec,
      config: (previousSpec.config + configOffset) % CONFIG_COUNT,
    };
    const nextSpec =
      desiredSpec && options.isHealthy
        ? { ...desiredSpec, neverGetsReady: false, isPaused: false }
        : desiredSpec;
    specs.push(
      nextSpec && options.isSatisfiable ? limitToTargets(nextSpec, specs, options) : nextSpec,
    );
  }
  return commitOf(identities, specs);
}

function noSpec(): undefined {
  return undefined;
}

function isEmpty(specs: readonly (DesiredSpec | undefined)[]): boolean {
  return specs.every((desiredSpec) => desiredSpec === undefined);
}

/**
 * Whether the commit omits the object. Existing objects usually stay, and removed ones sometimes
 * return. The target of a removed edge stays, so that it can be downgraded.
 */
function drawIsOmitted(
  random: Random,
  { identity, previousSpec, edgeRemoval }: SpecOptions,
  isFirstCommit: boolean,
): boolean {
  const staysInGit = random.chance(isFirstCommit || previousSpec !== undefined ? 0.87 : 0.35);
  if (edgeRemoval?.target === identity.index) return false;
  return (
    !staysInGit ||
    (edgeRemoval?.removesDependent === true && edgeRemoval.dependent === identity.index)
  );
}

interface SpecOptions {
  readonly identity: ObjectIdentity;
  readonly previousSpec: DesiredSpec | undefined;
  readonly edgeRemoval: EdgeRemoval | undefined;
  /** The specs of the objects with a lower index. */
  readonly specs: readonly (DesiredSpec | undefined)[];
  readonly options: CommitOptions;
}

function drawNextSpec(random: Random, specOptions: SpecOptions): DesiredSpec {
  const { identity, previousSpec, edgeRemoval, options } = specOptions;
  const randomSpec = withEdgeRemoval(
    random,
    { identity, previousSpec, edgeRemoval },
    drawSpec(random, identity, previousSpec),
  );
  const desiredSpec = options.isHealthy
    ? { ...randomSpec, neverGetsReady: false, isPaused: false }
    : randomSpec;
  return options.isSatisfiable ? makeSatisfiable(random, desiredSpec, specOptions) : desiredSpec;
}

/**
 * A change that removes an edge, or the whole dependent, and downgrades the target in the same
 * commit.
 */
interface EdgeRemoval {
  readonly dependent: number;
  readonly target: number;
  readonly removesDependent: boolean;
}

function drawEdgeRemoval(random: Random, { specs }: Commit): EdgeRemoval | undefined {
  const pairs = specs.flatMap((desiredSpec, dependent) =>
    (desiredSpec?.edges ?? []).map(({ target }) => ({ dependent, target })),
  );
  const [first, ...rest] = pairs;
  if (first === undefined) return undefined;
  return { ...random.pick([first, ...rest]), removesDependent: random.chance(0.5) };
}

function withEdgeRemoval(
  random: Random,
  {
    identity,
    previousSpec,
    edgeRemoval,
  }: Pick<SpecOptions, "identity" | "previousSpec" | "edgeRemoval">,
  desiredSpec: DesiredSpec,
): DesiredSpec {
  if (edgeRemoval?.target === identity.index) {
    return { ...desiredSpec, version: 1 + random.int(previousSpec?.version ?? 1) };
  }
  if (edgeRemoval?.dependent !== identity.index) return desiredSpec;
  return {
    ...desiredSpec,
    edges: desiredSpec.edges.filter(({ target }) => target !== edgeRemoval.target),
  };
}

function drawSpec(
  random: Random,
  identity: ObjectIdentity,
  previousSpec: DesiredSpec | undefined,
): DesiredSpec {
  const base = previousSpec ?? firstSpec(random, identity);
  return {
    version: random.chance(0.5) ? drawVersion(random) : base.version,
    config: random.chance(0.3) ? random.int(CONFIG_COUNT) : base.config,
    replicas: random.chance(0.07) ? 0 : Math.max(base.replicas, 1),
    neverGetsReady: random.chance(0.08),
    isPaused: identity.kind === "Deployment.apps" && random.chance(0.06),
    edges: random.chance(0.2) ? drawEdges(random, identity) : base.edges,
  };
}

export function firstSpec(random: Random, identity: ObjectIdentity): DesiredSpec {
  return {
    version: drawVersion(random),
    config: random.int(CONFIG_COUNT),
    replicas: 1 + random.int(3),
    neverGetsReady: false,
    isPaused: false,
    edges: drawEdges(random, identity),
  };
}

const NON_LOCKSTEP_GATES = ["rolled-out", "rolled-out", "exists", "range"] as const;

function drawEdges(random: Random, { index }: ObjectIdentity): readonly SimEdge[] {
  const edges: SimEdge[] = [];
  for (let target = 0; target < index; target += 1) {
    const isPreviousObject = target === index - 1;
    if (!random.chance(isPreviousObject ? 0.92 : 0.4)) continue;
    const from = drawVersion(random);
    const gate = random.chance(0.6) ? "lockstep" : random.pick(NON_LOCKSTEP_GATES);
    edges.push({ target, gate, from, to: from + random.int(3) });
  }
  return edges;
}

/**
 * Limits the version to that of the targets, and sometimes raises it to theirs. Otherwise all
 * objects would end up at the lowest version after a few commits.
 */
function makeSatisfiable(
  random: Random,
  desiredSpec: DesiredSpec,
  { specs, options }: SpecOptions,
): DesiredSpec {
  const limits = lockstepTargetVersions(desiredSpec, specs);
  const isRaised = limits.length > 0 && random.chance(0.4);
  const raisedSpec = isRaised
    ? { ...desiredSpec, version: Math.min(VERSION_MAX, ...limits) }
    : desiredSpec;
  return limitToTargets(raisedSpec, specs, options);
}

/** Limits the version to that of the targets, and drops edges to missing objects. */
function limitToTargets(
  desiredSpec: DesiredSpec,
  targetSpecs: readonly (DesiredSpec | undefined)[],
  { runningVersions = [] }: CommitOptions,
): DesiredSpec {
  const validEdges = desiredSpec.edges.filter(({ target }) => targetSpecs[target] !== undefined);
  const edges = validEdges.map((edge) => {
    const version = targetSpecs[edge.target]?.version ?? edge.from;
    const to = Math.max(edge.to, version, runningVersions[edge.target] ?? version);
    return { ...edge, from: Math.min(edge.from, version), to };
  });
  return {
    ...desiredSpec,
    version: Math.min(desiredSpec.version, ...lockstepTargetVersions(desiredSpec, targetSpecs)),
    edges,
  };
}

function lockstepTargetVersions(
  { edges }: DesiredSpec,
  targetSpecs: readonly (DesiredSpec | undefined)[],
): readonly number[] {
  return edges
    .filter(({ gate }) => gate === "lockstep")
    .flatMap(({ target }) => targetSpecs[target]?.version ?? []);
}

const NO_ASSOCIATIONS: readonly Association[] = [];

export function commitOf(
  identities: readonly ObjectIdentity[],
  specs: readonly (DesiredSpec | undefined)[],
): Commit {
  const manifests = specs.flatMap((desiredSpec, index) => {
    const identity = identities[index];
    return identity === undefined || desiredSpec === undefined
      ? []
      : [manifestOf(identity, desiredSpec, identities)];
  });
  const revision = hash("sha1", JSON.stringify(manifests));
  const sorted = manifests.toSorted((a, b) => (objectKey(a.id) < objectKey(b.id) ? -1 : 1));
  const graph = buildGraph({ manifests: sorted, associations: NO_ASSOCIATIONS });
  const desired = { revision, manifests: sorted, graph };
  return { revision, content: revision, message: "change", specs, manifests, desired };
}

/** A new commit with the same manifests. `serial` makes its id unique. */
export function recommit(commit: Commit, serial: number, message: string): Commit {
  const revision = hash("sha1", `${serial} ${commit.content}`);
  return { ...commit, revision, message, desired: { ...commit.desired, revision } };
}

/** Generates a user's edit of a live spec. */
export function drawEdit(random: Random, identity: ObjectIdentity): JsonObject {
  const roll = random.int(10);
  if (roll < 6) return editVersion(identity, drawVersion(random));
  if (roll < 8) return editConfig(identity, `edited-${random.int(3)}`);
  if (roll < 9 && identity.kind === "Deployment.apps") return { spec: { paused: true } };
  const replicas = random.int(3);
  return { spec: hasHiddenPods(identity) ? { count: replicas } : { replicas } };
}

export function editVersion(identity: ObjectIdentity, minorVersion: number): JsonObject {
  if (identity.tagging !== undefined) {
    return {
      spec: { template: { spec: { containers: containersOf(identity.tagging, minorVersion) } } },
    };
  }
  const version = versionText(minorVersion);
  return hasHiddenPods(identity)
    ? { spec: { version } }
    : { spec: { template: { metadata: { labels: { "app.kubernetes.io/version": version } } } } };
}

export function editConfig(identity: ObjectIdentity, config: string): JsonObject {
  return hasHiddenPods(identity)
    ? { spec: { config } }
    : { spec: { template: { metadata: { annotations: { config } } } } };
}
