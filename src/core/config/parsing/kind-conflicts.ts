import { type Json, listAt, type Step, textAt, valueAt } from "../../object/json.ts";
import { workloadFamilyOfKind } from "../../object/kind-family.ts";

interface EntryFault {
  readonly path: readonly Step[];
  readonly what: string;
  readonly expected: string;
}

/** Where an entry stands, and how a problem names it: `stacks[0].health[1]`. */
interface EntryPlace {
  readonly path: readonly Step[];
  readonly name: string;
}

/** An entry of a list in which each kind stands at most once, with what is wrong with its kind. */
interface KindEntry {
  readonly entry: Json;
  readonly kind: string;
  readonly place: EntryPlace;
  readonly faults: readonly EntryFault[];
}

/** Kinds of the core group. Any other name without a group is a slip, and the entry would be for nothing. */
const CORE_KINDS: ReadonlySet<string> = new Set([
  "ConfigMap",
  "Endpoints",
  "LimitRange",
  "Namespace",
  "Node",
  "PersistentVolume",
  "PersistentVolumeClaim",
  "Pod",
  "ReplicationController",
  "ResourceQuota",
  "Secret",
  "Service",
  "ServiceAccount",
]);

/** The entries of one of a stack's lists by kind. No entry overrides an earlier one: the same kind twice is a fault. */
export function findKindFaults(
  stack: Json,
  index: number,
  list: "health" | "modes" | "secrets.templates",
): readonly KindEntry[] {
  const steps = list.split(".");
  const entries = listAt(stack, ...steps);
  const kinds = entries.map((entry) => textAt(entry, "kind"));
  return entries.flatMap((entry, at) => {
    const kind = kinds[at];
    if (kind === undefined) return [];
    const place = {
      path: ["stacks", index, ...steps, at],
      name: `stacks[${index}].${list}[${at}]`,
    };
    const earlier = kinds.indexOf(kind);
    const twice = earlier < at ? [sameKind(place, `${list}[${earlier}]`)] : [];
    return [{ entry, kind, place, faults: [...twice, ...findGroupFaults(kind, place)] }];
  });
}

function sameKind({ path, name }: EntryPlace, earlier: string): EntryFault {
  return {
    path: [...path, "kind"],
    what: `${name}.kind is already used by ${earlier}`,
    expected: "one entry for each kind",
  };
}

function findGroupFaults(kind: string, { path, name }: EntryPlace): readonly EntryFault[] {
  if (!/^[A-Z]\w*$/.test(kind) || CORE_KINDS.has(kind)) return [];
  return [
    {
      path: [...path, "kind"],
      what: `${name}.kind has no API group and is not a core kind`,
      expected: "Kind.group, such as Deployment.apps",
    },
  ];
}

/** What is wrong with entries of a stack's `health` that are right each by itself. */
export function findHealthFaults(stack: Json, index: number): readonly EntryFault[] {
  return findKindFaults(stack, index, "health").flatMap(({ kind, place, entry, faults }) => [
    ...faults,
    ...findEntryFaults(entry, kind, place),
  ]);
}

function findEntryFaults(
  entry: Json,
  kind: string,
  { path, name }: EntryPlace,
): readonly EntryFault[] {
  const isSaid = ["ready", "progressing", "failed", "observedGeneration", "version"].some(
    (key) => valueAt(entry, key) !== undefined,
  );
  if (!isSaid) {
    return [
      { path, what: `${name} defines no health check`, expected: "ready, failed or version" },
    ];
  }
  const hasVersion = valueAt(entry, "version") !== undefined;
  if (hasVersion && kind.includes("*")) {
    const what = `${name}.version cannot be used with a kind pattern`;
    return [{ path: [...path, "version"], what, expected: "one entry for each kind" }];
  }
  const isIdle = hasVersion && workloadFamilyOfKind(kind) !== undefined;
  if (!isIdle) return [];
  return [
    {
      path: [...path, "version"],
      what: `${name}.version has no effect: the version of this kind comes from its pod template`,
      expected: "the key to be removed",
    },
  ];
}
