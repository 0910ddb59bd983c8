import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { type Random, seededRandom } from "../../property/simulation/random.ts";
import { type DroppableFields, FUZZ_KINDS, type FuzzKind } from "./kinds.ts";
import { mergeParts } from "./merge-parts.ts";

/**
 * How an object is created before the first sync. `none` leaves that to Lockstep, `our name` is the
 * field manager `lockstep`, a peer is Argo CD, and `reset` clears `managedFields` afterwards.
 */
const CREATIONS = [
  "none",
  "none",
  "none",
  "kubectl apply",
  "kubectl create",
  "our name, Update",
  "an earlier name",
  "a peer's apply",
  "unnamed client",
  "reset",
  "another version",
] as const;
export type Creation = (typeof CREATIONS)[number];

/**
 * What other managers do to a managed object. A `part` is one `DroppableFields`, `our entry` is
 * Lockstep's in `managedFields`, `legacy` is client-side apply, and `allowed` is a manager that the
 * configuration allows.
 */
const WRITE_KINDS = [
  "co-own a part",
  "co-own a part",
  "co-own all",
  "copy our entry",
  "copy our entry as legacy",
  "copy our entry as ancient-changes",
  "co-own at another version",
  "add by apply",
  "add by update",
  "add at another version",
  "change a part",
  "change a part and change it back",
  "allowed: add by update",
  "allowed: add by apply",
  "allowed: co-own a part",
  "reset",
  "strip our entry",
  "twelve managers",
  "write status",
  "scale",
  "add a finalizer",
  "forge our name",
] as const;
type WriteKind = (typeof WRITE_KINDS)[number];

/** Field manager names of interactive clients. */
const CLIENT_MANAGERS = ["kubectl-edit", "k9s", "Mozilla", "aaa", "zzz", "kubectl-patch"] as const;

/** A write by a client other than Lockstep, with its random parameters. */
export interface ForeignWrite {
  readonly writeKind: WriteKind;
  readonly manager: string;
  readonly part: DroppableFields;
  readonly addition: JsonObject;
}

/** One object's history, determined by its seed. */
export interface FuzzCase {
  readonly seed: number;
  readonly kind: FuzzKind;
  readonly name: string;
  readonly creation: Creation;
  /** The object as it is created before the first sync. */
  readonly preexisting: JsonObject;
  /** The object's manifests in the first and in the last commit. */
  readonly firstManifest: JsonObject;
  readonly lastManifest: JsonObject;
  readonly writes: readonly ForeignWrite[];
}

export function generateCase(seed: number): FuzzCase {
  const random = seededRandom(seed);
  const kind = FUZZ_KINDS[seed % FUZZ_KINDS.length] ?? FUZZ_KINDS[0];
  const name = `o-${seed}`;
  const preexistingParts = kind.droppable.filter(() => random.chance(0.8));
  const firstCommitParts = preexistingParts.filter(() => random.chance(0.9));
  const lastCommitParts = firstCommitParts.filter(() => random.chance(0.4));
  const creation = random.pick(CREATIONS);
  const foreignAddition = pickOne(random, kind.additions) ?? {};
  return {
    seed,
    kind,
    name,
    creation,
    preexisting: mergeParts(bodyOf(kind, name, preexistingParts), foreignAddition),
    firstManifest: bodyOf(kind, name, firstCommitParts),
    lastManifest: bodyOf(kind, name, lastCommitParts),
    writes: Array.from({ length: random.int(5) }, () =>
      generateWrite(random, kind, firstCommitParts),
    ),
  };
}

/** Describes a case on one line. */
export function describeCase({ seed, kind, creation, writes }: FuzzCase): string {
  const writeSummary = writes
    .map(({ writeKind, manager, part }) => `${writeKind} (${manager}, ${part.ownedPath})`)
    .join("; ");
  return `seed ${seed}: ${kind.kind}, start: ${creation}; then: ${writeSummary}`;
}

function generateWrite(
  random: Random,
  kind: FuzzKind,
  parts: readonly DroppableFields[],
): ForeignWrite {
  return {
    writeKind: random.pick(WRITE_KINDS),
    manager: random.pick(CLIENT_MANAGERS),
    part: pickOne(random, parts) ?? { fields: {}, ownedPath: "" },
    addition: pickOne(random, kind.additions) ?? {},
  };
}

function pickOne<Item>(random: Random, items: readonly Item[]): Item | undefined {
  return items[random.int(items.length)];
}

function bodyOf(kind: FuzzKind, name: string, parts: readonly DroppableFields[]): JsonObject {
  const baseManifest = {
    apiVersion: kind.apiVersion,
    kind: kind.kind,
    metadata: { name },
    ...kind.base,
  };
  return parts.map(({ fields }) => fields).reduce(mergeParts, baseManifest);
}
