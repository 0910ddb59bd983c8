import { preciseTime } from "../../model/base/period.ts";
import type { StackStatus } from "../status/status-document.ts";
import { mapStatus, type StateData } from "./state-data.ts";

/** Lockstep 0.4.0 runs Helm's tests, tells copies from orphans, and keeps a log for promotion. */
export function toVersion5(data: StateData): StateData {
  return {
    ...mapStatus(data, (status) => ({
      ...status,
      // The others may be copies from a backup, which the next pass examines.
      orphans: status.orphans.filter(({ hook }) => hook),
      ...toPromotionLog(status),
    })),
    ...(data["revision"] && { untested: "true" }),
  };
}

function toPromotionLog({ promotion }: StackStatus): Pick<StackStatus, "promotionLog"> {
  if (promotion?.state !== "promoted" && promotion?.state !== "proposed") return {};
  const { branch, commit, state } = promotion;
  const promoted = state === "promoted" && { promoted: { commit, healthyAt: preciseTime(0) } };
  return { promotionLog: { tips: [], passed: { branch, commit, number: 0 }, ...promoted } };
}
