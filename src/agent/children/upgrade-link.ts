import type { StackConfig } from "../../core/config/agent-config.ts";
import type { FamilyLink } from "../target/holds/context.ts";
import type { ParentRecord } from "./parent-record.ts";

/** What a stack's upgrade hold reads from the records of its ancestors. */
export function createUpgradeLink(
  { name, parent }: StackConfig,
  recordOf: (name: string) => ParentRecord,
): Pick<FamilyLink, "compareDeclarations" | "isHeldByParent"> {
  const { lineage = [] } = parent ?? {};
  return {
    compareDeclarations() {
      const results = lineage.map((ancestor, index) => {
        const { changedSinceUpgrade: changed = [] } = recordOf(ancestor);
        if (changed === "unknown") return changed;
        return changed.includes(lineage[index + 1] ?? name) ? "changed" : "same";
      });
      return (["changed", "unknown"] as const).find((each) => results.includes(each)) ?? "same";
    },
    isHeldByParent() {
      const exempt = parent && recordOf(parent.name).exemptFromUpgradeHold;
      return exempt === undefined ? undefined : exempt !== "all" && !exempt.includes(name);
    },
  };
}
