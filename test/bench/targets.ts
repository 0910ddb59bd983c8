import type { ApplicationRow, Figure, PlatformRow, SmallRow } from "./rows.ts";

/** The limit for a figure, or for its ratio to that of the last release, which `npm run test:setup` builds. */
export type Target = { readonly max: number } | { readonly ratioMax: number };

const NO_WORSE = { ratioMax: 1.1 };

export const PLATFORM_TARGETS: Partial<Record<PlatformRow, Target>> = {
  sync: NO_WORSE,
  "sync-cpu": NO_WORSE,
  unreadable: { max: 0 },
  block: { max: 250 },
  "revert-busy": { max: 1_000 },
  anonymous: NO_WORSE,
  rest: NO_WORSE,
  commit: NO_WORSE,
  "commit-cpu": NO_WORSE,
  "after-commit": NO_WORSE,
  "restart-revert": NO_WORSE,
  "restart-cpu": NO_WORSE,
  "restart-helm": { max: 0 },
  "new-api-revert": NO_WORSE,
  "new-api-cpu": NO_WORSE,
  "upgrade-writes": { max: 0 },
  "half-core-leases": { max: 0 },
};

export const SMALL_TARGETS: Record<SmallRow, Target> = {
  sync: NO_WORSE,
  "sync-cpu": NO_WORSE,
  idle: NO_WORSE,
  "idle-requests": NO_WORSE,
  "status-writes": NO_WORSE,
  revert: NO_WORSE,
  commit: NO_WORSE,
  "commit-cpu": NO_WORSE,
  memory: NO_WORSE,
  anonymous: NO_WORSE,
  "restart-revert": NO_WORSE,
  "standby-memory": { max: 0.6 },
  "former-leader-memory": { max: 1.2 },
  "stop-revert": { max: 10_000 },
  "kill-revert": { max: 25_000 },
};

export const APPLICATION_TARGETS: Partial<Record<ApplicationRow, Target>> = {
  tree: NO_WORSE,
  block: { max: 250 },
  "revert-busy": { max: 1_000 },
};

/** Three cells: the ratio to the baseline, the target and whether it is met. Each is empty if unknown. */
export function compare(
  figure: Figure | undefined,
  baseline: Figure | undefined,
  target: Target | undefined,
): readonly string[] {
  if (figure === undefined) return ["", "", ""];
  const ratio = baseline?.value ? figure.value / baseline.value : undefined;
  const ratioText = ratio?.toFixed(2) ?? "";
  if (target === undefined) return [ratioText, "", ""];
  if ("max" in target) return [ratioText, String(target.max), verdictOf(figure.value, target.max)];
  return [ratioText, `${target.ratioMax} x`, verdictOf(ratio, target.ratioMax)];
}

function verdictOf(value: number | undefined, max: number): string {
  if (value === undefined) return "";
  return value <= max ? "met" : "MISSED";
}
