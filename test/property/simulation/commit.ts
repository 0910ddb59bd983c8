import { hash } from "node:crypto";
import type { Manifest } from "../../../src/core/manifests/manifest.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { objectKey } from "../../../src/core/model/object/object-id.ts";
import type { DesiredState } from "../../../src/core/plan/model/snapshot.ts";
import type { Association } from "../../../src/core/rollout/graph/associations/association-index.ts";
import { buildGraph } from "../../../src/core/rollout/graph/graph.ts";
import {
  type DesiredSpec,
  isHidden,
  manifestOf,
  type Role,
  type SimEdge,
  type SimKind,
  versionText,
} from "./desired-spec.ts";
import type { Random } from "./random.ts";

/** The desired state at one commit. */
export interface Commit {
  readonly revision: string;
  /** The spec of each object by index, or `undefined` if the object is not in Git. */
  readonly edits: readonly (DesiredSpec | undefined)[];
  readonly manifests: readonly Manifest[];
  readonly desired: DesiredState;
}

const KINDS: readonly [SimKind, ...SimKind[]] = [
  "Elasticsearch",
  "Kibana",
  "StatefulSet.apps",
  "Deployment.apps",
];

/** The number of different configurations per object. */
const CONFIGS = 3;

/** The highest minor version. The lowest is 1. */
const VERSION_MAX = 4;

/**
 * Generates two to six objects. Small stacks are more likely, because they find more bugs per
 * second.
 */
export function drawRoles(dice: Random): readonly Role[] {
  const count = dice.chance(0.9) ? 2 + dice.int(2) : 2 + dice.int(5);
  return Array.from({ length: count }, (_, index) => ({ index, kind: dice.pick(KINDS) }));
}

export function drawVersion(dice: Random): number {
  return 1 + dice.int(VERSION_MAX);
}

export interface CommitOptions {
  /** The versions are compatible with each other. */
  readonly isSatisfiable: boolean;
  /** No rollout hangs forever. */
  readonly isGood: boolean;
  /** All objects are removed, as by a wrong source path. */
  readonly isEmpty?: boolean;
  /**
   * The highest running version of each object, which range gates must include. Otherwise there may
   * be no valid order: a target is downgraded after its dependents, and those may wait for a
   * dependent whose range needs the lower version.
   */
  readonly running?: readonly number[];
}

export function drawCommit(
  dice: Random,
  roles: readonly Role[],
  { before, ...asked }: CommitOptions & { readonly before: Commit | undefined },
): Commit {
  if (asked.isEmpty === true) return commitOf(roles, roles.map(noSpec));
  const isOfConfigs = before !== undefined && !isEmpty(before.edits) && dice.chance(0.1);
  return isOfConfigs
    ? drawConfigs(dice, roles, { before, asked })
    : drawChanges(dice, roles, { before, asked });
}

/** Changes most specs a little, removes some objects and restores others. */
function drawChanges(
  dice: Random,
  roles: readonly Role[],
  { before, asked }: { readonly before: Commit | undefined; readonly asked: CommitOptions },
): Commit {
  const wishes: (DesiredSpec | undefined)[] = [];
  const cut = before !== undefined && dice.chance(0.15) ? drawCut(dice, before) : undefined;
  for (const role of roles) {
    const last = before?.edits[role.index];
    const one = { role, last, cut, edits: wishes, asked };
    const goes = isToGo(dice, one, before === undefined);
    // An empty source is not satisfiable, because the agent deletes nothing for it.
    const isKept = asked.isSatisfiable && wishes.length === roles.length - 1 && isEmpty(wishes);
    wishes.push(goes && !isKept ? undefined : drawOne(dice, one));
  }
  return commitOf(roles, wishes);
}

/** Changes only configuration. Versions and edges stay as they are, if they are compatible. */
function drawConfigs(
  dice: Random,
  roles: readonly Role[],
  { before, asked }: { readonly before: Commit; readonly asked: CommitOptions },
): Commit {
  const wishes: (DesiredSpec | undefined)[] = [];
  for (const { index } of roles) {
    const last = before.edits[index];
    const moved = dice.chance(0.8) ? 1 + dice.int(CONFIGS - 1) : 0;
    const wish = last && { ...last, config: (last.config + moved) % CONFIGS };
    const good = wish && asked.isGood ? { ...wish, isBad: false, isPaused: false } : wish;
    wishes.push(good && asked.isSatisfiable ? lowered(good, wishes, asked) : good);
  }
  return commitOf(roles, wishes);
}

function noSpec(): undefined {
  return undefined;
}

function isEmpty(wishes: readonly (DesiredSpec | undefined)[]): boolean {
  return wishes.every((wish) => wish === undefined);
}

/**
 * Whether the commit omits the object. Existing objects usually stay, and removed ones sometimes
 * return. The target of a removed edge stays, so that it can be downgraded.
 */
function isToGo(dice: Random, { role, last, cut }: SpecOptions, isFirst: boolean): boolean {
  const stays = dice.chance(isFirst || last !== undefined ? 0.87 : 0.35);
  if (cut?.target === role.index) return false;
  return !stays || (cut?.isWhole === true && cut.dependent === role.index);
}

interface SpecOptions {
  readonly role: Role;
  readonly last: DesiredSpec | undefined;
  readonly cut: Cut | undefined;
  /** The specs of the objects with a lower index. */
  readonly edits: readonly (DesiredSpec | undefined)[];
  readonly asked: CommitOptions;
}

function drawOne(dice: Random, one: SpecOptions): DesiredSpec {
  const { role, last, cut, asked } = one;
  const drawn = withCut(dice, { role, last, cut }, drawSpec(dice, role, last));
  const wish = asked.isGood ? { ...drawn, isBad: false, isPaused: false } : drawn;
  return asked.isSatisfiable ? satisfiable(dice, wish, one) : wish;
}

/**
 * A change that removes an edge, or the whole dependent, and downgrades the target in the same
 * commit.
 */
interface Cut {
  readonly dependent: number;
  readonly target: number;
  readonly isWhole: boolean;
}

function drawCut(dice: Random, { edits: wishes }: Commit): Cut | undefined {
  const pairs = wishes.flatMap((wish, dependent) =>
    (wish?.edges ?? []).map(({ target }) => ({ dependent, target })),
  );
  const [first, ...rest] = pairs;
  if (first === undefined) return undefined;
  return { ...dice.pick([first, ...rest]), isWhole: dice.chance(0.5) };
}

function withCut(
  dice: Random,
  { role, last, cut }: Pick<SpecOptions, "role" | "last" | "cut">,
  wish: DesiredSpec,
): DesiredSpec {
  if (cut?.target === role.index) return { ...wish, version: 1 + dice.int(last?.version ?? 1) };
  if (cut?.dependent !== role.index) return wish;
  return { ...wish, edges: wish.edges.filter(({ target }) => target !== cut.target) };
}

function drawSpec(dice: Random, role: Role, last: DesiredSpec | undefined): DesiredSpec {
  const base = last ?? firstSpec(dice, role);
  return {
    version: dice.chance(0.5) ? drawVersion(dice) : base.version,
    config: dice.chance(0.3) ? dice.int(CONFIGS) : base.config,
    replicas: dice.chance(0.07) ? 0 : Math.max(base.replicas, 1),
    isBad: dice.chance(0.08),
    isPaused: role.kind === "Deployment.apps" && dice.chance(0.06),
    edges: dice.chance(0.2) ? drawEdges(dice, role) : base.edges,
  };
}

function firstSpec(dice: Random, role: Role): DesiredSpec {
  return {
    version: drawVersion(dice),
    config: dice.int(CONFIGS),
    replicas: 1 + dice.int(3),
    isBad: false,
    isPaused: false,
    edges: drawEdges(dice, role),
  };
}

const OTHER_GATES = ["rolled-out", "rolled-out", "exists", "range"] as const;

function drawEdges(dice: Random, { index }: Role): readonly SimEdge[] {
  const edges: SimEdge[] = [];
  for (let target = 0; target < index; target += 1) {
    const isNear = target === index - 1;
    if (!dice.chance(isNear ? 0.92 : 0.4)) continue;
    const from = drawVersion(dice);
    const gate = dice.chance(0.6) ? "lockstep" : dice.pick(OTHER_GATES);
    edges.push({ target, gate, from, to: from + dice.int(3) });
  }
  return edges;
}

/**
 * Limits the version to that of the targets, and sometimes raises it to theirs. Otherwise all
 * objects would sink to the lowest version.
 */
function satisfiable(
  dice: Random,
  wish: DesiredSpec,
  { edits: wishes, asked }: SpecOptions,
): DesiredSpec {
  const limits = limitsOf(wish, wishes);
  const isRaised = limits.length > 0 && dice.chance(0.4);
  const raised = isRaised ? { ...wish, version: Math.min(VERSION_MAX, ...limits) } : wish;
  return lowered(raised, wishes, asked);
}

/** Limits the version to that of the targets, and drops edges to missing objects. */
function lowered(
  wish: DesiredSpec,
  earlier: readonly (DesiredSpec | undefined)[],
  { running = [] }: CommitOptions,
): DesiredSpec {
  const known = wish.edges.filter(({ target }) => earlier[target] !== undefined);
  const edges = known.map((edge) => {
    const version = earlier[edge.target]?.version ?? edge.from;
    const to = Math.max(edge.to, version, running[edge.target] ?? version);
    return { ...edge, from: Math.min(edge.from, version), to };
  });
  return { ...wish, version: Math.min(wish.version, ...limitsOf(wish, earlier)), edges };
}

function limitsOf(
  { edges }: DesiredSpec,
  earlier: readonly (DesiredSpec | undefined)[],
): readonly number[] {
  return edges
    .filter(({ gate }) => gate === "lockstep")
    .flatMap(({ target }) => earlier[target]?.version ?? []);
}

/** One shared empty list, because the catalogue is resolved once per list. */
const NO_ASSOCIATIONS: readonly Association[] = [];

function commitOf(roles: readonly Role[], wishes: readonly (DesiredSpec | undefined)[]): Commit {
  const manifests = wishes.flatMap((wish, index) => {
    const role = roles[index];
    return role === undefined || wish === undefined ? [] : [manifestOf(role, wish, roles)];
  });
  const revision = hash("sha1", JSON.stringify(manifests));
  const sorted = manifests.toSorted((a, b) => (objectKey(a.id) < objectKey(b.id) ? -1 : 1));
  const graph = buildGraph({ manifests: sorted, associations: NO_ASSOCIATIONS });
  return { revision, edits: wishes, manifests, desired: { revision, manifests: sorted, graph } };
}

/** Generates a user's edit of a live spec. */
export function drawEdit(dice: Random, role: Role): JsonObject {
  const what = dice.int(10);
  if (what < 6) return editVersion(role, drawVersion(dice));
  if (what < 8) return editConfig(role, `edited-${dice.int(3)}`);
  if (what < 9 && role.kind === "Deployment.apps") return { spec: { paused: true } };
  const replicas = dice.int(3);
  return { spec: isHidden(role) ? { count: replicas } : { replicas } };
}

export function editVersion(role: Role, number: number): JsonObject {
  const version = versionText(number);
  return isHidden(role)
    ? { spec: { version } }
    : { spec: { template: { metadata: { labels: { "app.kubernetes.io/version": version } } } } };
}

function editConfig(role: Role, config: string): JsonObject {
  return isHidden(role)
    ? { spec: { config } }
    : { spec: { template: { metadata: { annotations: { config } } } } };
}
