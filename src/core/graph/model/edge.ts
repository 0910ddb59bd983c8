import semver from "semver";
import type { Problem } from "../../base/problem.ts";
import { compareUtf16 } from "../../base/text.ts";
import type { Hook } from "../../manifest/hook-annotations.ts";
import type { Lint } from "../../manifest/manifest.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../object/object-id.ts";

/** What an edge waits for. `range` is a valid semver range. */
export type Gate =
  | { readonly kind: "exists" }
  | { readonly kind: "ready" }
  | { readonly kind: "rolled-out" }
  | { readonly kind: "range"; readonly range: string }
  | { readonly kind: "lockstep" };

/** "The dependent comes after the target." */
export interface Edge {
  readonly dependent: ObjectId;
  readonly target: ObjectId;
  readonly gate: Gate;
  /** `association:spec.elasticsearchRef`, `annotation:lockstep.dev/after`, `structure:Namespace`. */
  readonly origin: string;
  /** Shown, never waited for. */
  readonly informational: boolean;
  /** How versions of a `lockstep` edge compare: full semver, or major and minor only. */
  readonly compare: "full" | "minor";
  /** What an unknown version of the target does: hold (default), or let through and say so. */
  readonly unknownVersion: "hold" | "allow";
  /** `pods`: trust the visible pods when `status.version` lags behind them. */
  readonly trust: "status" | "pods";
  /** The kind (`Kibana.kibana.k8s.elastic.co`) of what is outside the cluster, when the target is the Secret that describes it (`secretName`); else empty. */
  readonly external: string;
  /** Dropped if it is part of a dependency cycle. */
  readonly isOptional?: boolean;
}

/** The edges of a set of objects, ordered. */
export interface Graph {
  /** Absent without sync waves. `overridden`: the pairs (`pairOf`) for which `lockstep.dev/after` decides. */
  readonly waves?: {
    readonly byObject: ReadonlyMap<ObjectKey, number>;
    readonly overridden: ReadonlySet<string>;
  };
  /** Sorted by dependent, then target, then origin; one per (dependent, target). */
  readonly edges: readonly Edge[];
  /** Longest path over gated edges from an object that waits for nothing in the set; targets outside the set count as no step. */
  readonly tiers: ReadonlyMap<ObjectKey, number>;
  /** Each a list `A, B, …` in which each waits for the next and the last for the first. */
  readonly cycles: readonly Cycle[];
  /** Objects of the set that an edge asks for their version, and that declare none. */
  readonly unversioned: ReadonlySet<ObjectKey>;
  /** Objects that may not be written: malformed references and annotations, members of a cycle. With their own problems only; the planner holds what depends on them. */
  readonly refused: ReadonlyMap<ObjectKey, readonly Problem[]>;
  readonly lints: readonly Lint[];
  /** Present if the set has hooks. */
  readonly hooks?: HookOrder;
}

export interface Cycle {
  readonly ids: readonly ObjectId[];
  /** `A → B (annotation:…) → A (association:…)`, for people. */
  readonly text: string;
}

/** An edge that is waited for, with the strict choice wherever the caller names none. */
export function makeEdge(
  essence: Pick<Edge, "dependent" | "target" | "gate" | "origin">,
  choices: Partial<Edge> = {},
): Edge {
  return {
    informational: false,
    compare: "full",
    unknownVersion: "hold",
    trust: "status",
    external: "",
    ...choices,
    ...essence,
  };
}

/** A gate as people write and read it: `lockstep`, `rolled-out`, `ready`, `exists`, or the semver range. */
export function gateText(gate: Gate): string {
  return gate.kind === "range" ? gate.range : gate.kind;
}

/**
 * Reads what `gateText` writes.
 *
 * @returns `undefined` for text that is neither a gate's name nor a semver range. Empty text is
 * none either, although semver would take it for "any version".
 */
export function parseGate(text: string): Gate | undefined {
  const trimmed = text.trim();
  switch (trimmed) {
    case "":
      return undefined;
    case "exists":
    case "ready":
    case "rolled-out":
    case "lockstep":
      return { kind: trimmed };
    default:
      // `satisfies` answers false for a broken range, without a word: it is asked about here.
      return semver.validRange(trimmed) === null ? undefined : { kind: "range", range: trimmed };
  }
}

/** The two objects of an edge. */
export type Ends = Pick<Edge, "dependent" | "target">;

/** Them as a map key. */
type Pair = `${ObjectKey} after ${ObjectKey}`;

export function pairOf({ dependent, target }: Ends): Pair {
  return `${objectKey(dependent)} after ${objectKey(target)}`;
}

/**
 * One edge for each dependent and target, sorted by dependent, target and origin: the strictest gate wins, a gate wins
 * over none. Origins of equally strict edges are joined with `, `; of their other choices each stricter one counts.
 */
export function mergeEdges(edges: readonly Edge[]): readonly Edge[] {
  const merged = new Map<Pair, Edge>();
  for (const { edge, pair } of edges.map(keyed).toSorted(compareKeyed)) {
    const earlier = merged.get(pair);
    merged.set(pair, earlier === undefined ? edge : stricterOf(earlier, edge));
  }
  return [...merged.values()];
}

function stricterOf(a: Edge, b: Edge): Edge {
  const difference = strictness(a) - strictness(b);
  const isRequired = a.isOptional !== b.isOptional;
  const required = isRequired ? { isOptional: false } : {};
  if (difference !== 0) return { ...(difference > 0 ? a : b), ...required };
  const origins = new Set([...a.origin.split(ORIGIN_SEPARATOR), b.origin]);
  return {
    ...a,
    ...required,
    origin: [...origins].join(ORIGIN_SEPARATOR),
    compare: a.compare === b.compare ? a.compare : "full",
    unknownVersion: a.unknownVersion === b.unknownVersion ? a.unknownVersion : "hold",
    trust: a.trust === b.trust ? a.trust : "status",
    external: a.external === "" ? b.external : a.external,
  };
}

const ORIGIN_SEPARATOR = ", ";

const STRICTNESS: Readonly<Record<Gate["kind"], number>> = {
  exists: 1,
  ready: 2,
  "rolled-out": 3,
  range: 4,
  lockstep: 5,
};

function strictness({ informational, gate }: Edge): number {
  return informational ? STRICTNESS[gate.kind] - 10 : STRICTNESS[gate.kind];
}

/** An edge with what it is sorted by, made once: a sort asks for it many times. */
interface Keyed {
  readonly edge: Edge;
  readonly pair: Pair;
  readonly dependent: ObjectKey;
  readonly target: ObjectKey;
}

function keyed(edge: Edge): Keyed {
  const dependent = objectKey(edge.dependent);
  const target = objectKey(edge.target);
  return { edge, pair: `${dependent} after ${target}`, dependent, target };
}

function compareKeyed(a: Keyed, b: Keyed): number {
  return (
    compareUtf16(a.dependent, b.dependent) ||
    compareUtf16(a.target, b.target) ||
    compareUtf16(a.edge.origin, b.edge.origin) ||
    compareUtf16(gateText(a.edge.gate), gateText(b.edge.gate))
  );
}

/** An object's position in a rollout. A stage is one weight or wave of one phase. */
export interface Slot {
  readonly key: ObjectKey;
  readonly id: ObjectId;
  readonly hook: Hook | undefined;
  readonly stage: number;
}

export interface HookOrder {
  /** Every object of the stack, by stage. Within a stage, targets come before their dependents. */
  readonly stages: readonly (readonly Slot[])[];
  /** Main objects that are applied early because a hook needs them. */
  readonly early: ReadonlySet<ObjectKey>;
  /** The edges of the graph without those of `findHookEdges`. */
  readonly edges: readonly Edge[];
}
