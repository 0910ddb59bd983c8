import { type Json, valueAt } from "../object/json.ts";
import { workloadFamilyOfKind } from "../object/kind-family.ts";
import { type EntryFault, type EntryPlace, findKindFaults } from "./find-kind-faults.ts";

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
  const isSaid = ["ready", "failed", "version"].some((key) => valueAt(entry, key) !== undefined);
  if (!isSaid) {
    return [
      { path, what: `${name} defines no health check`, expected: "ready, failed or version" },
    ];
  }
  const hasVersion = valueAt(entry, "version") !== undefined;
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
