import type {
  HotfixStatus,
  RollbackStatus,
  WindowHoldStatus,
} from "../../../src/core/state/status/incident-status.ts";
import { ago } from "./status-builder.ts";

/**
 * Commit ids: `GOOD` is the active commit of `stackStatus`, `BAD` is a later commit whose rollout
 * failed, and `FIX` comes after `BAD`.
 */
export const GOOD = "1a2b3c4d5e6f7a8b9c0d1a2b3c4d5e6f7a8b9c0d";
export const BAD = "badbadbadbadbadbadbadbadbadbadbadbadbadb";
export const FIX = "f1f1f1f1f1f1f1f1f1f1f1f1f1f1f1f1f1f1f1f1";

export const ROLLBACK: RollbackStatus = { to: GOOD, from: BAD, since: ago(600), reason: "INC-42" };

/** A deployment window that is closed, and opens in 20 hours. */
export const WINDOW: WindowHoldStatus = { opensAt: ago(-20 * 3600), mayOverride: true };

export const HOTFIX: HotfixStatus = {
  id: "Deployment.apps/shop/web",
  reason: "INC-43",
  since: ago(300),
  until: ago(-7200),
  state: "active",
  pullRequest: { number: 7, url: "https://git.example/pulls/7" },
};
