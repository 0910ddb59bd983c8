import { splitList } from "../records/state-codecs.ts";

/** Who deploys a stack: Lockstep, or Flux or Argo CD. */
export type Runner = "lockstep" | "tool";

/**
 * What `lockstep switch` has decided for a top-level stack and its descendants, by stack name. An entry
 * also covers the descendants that have none, including those that are added later.
 */
export type SwitchRecord = ReadonlyMap<string, Runner>;

/** Reads `prod=tool,web=lockstep`. A damaged value leaves its stack with the tool. */
export function parseSwitchRecord(text: string | undefined): SwitchRecord {
  return new Map(
    splitList(text).map((entry): [string, Runner] => {
      const [name = "", runner] = entry.split("=");
      return [name, runner === "lockstep" ? runner : "tool"];
    }),
  );
}

export function formatSwitchRecord(record: SwitchRecord): string {
  return [...record].map((entry) => entry.join("=")).join(",");
}

/** Whether the stack must only be observed, whatever its mode and whether or not the tool can be seen. */
export function isLeftToTool(
  record: SwitchRecord,
  {
    name,
    parent,
  }: { readonly name: string; readonly parent?: { readonly lineage: readonly string[] } },
): boolean {
  const nearest = [...(parent?.lineage ?? []), name].findLast((each) => record.has(each));
  return record.get(nearest ?? "") === "tool";
}
