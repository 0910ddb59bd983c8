// Source: util/lua/lua.go and gitops-engine/pkg/sync/sync_context.go in github.com/argoproj/argo-cd.

import { matchesGlob } from "../../model/base/glob.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, parseKind } from "../../model/object/object-id.ts";
import { failed, OK, type Verdict, waiting } from "../verdict.ts";

/** A health check of `argocd-cm`. */
export interface HealthScript {
  /** `group/Kind`, a core kind, or a glob for them. */
  readonly pattern: string;
  readonly lua: string;
}

/** What a health script returned, or why it failed. A field that it did not set is empty. */
export type ScriptResult =
  { readonly status: string; readonly message: string } | { readonly error: string };

/** What a rule's scripts say about an object, and what that took. */
export interface ScriptRun {
  readonly verdict: Verdict;
  readonly steps: number;
  /** The run was stopped at its limit on steps or memory. */
  readonly isAtLimit: boolean;
}

/** The limits of the two kinds of run. A short one takes a few milliseconds, and a long one about a hundred. */
export const SHORT_RUN_STEPS = 500_000;
export const LONG_RUN_STEPS = 10_000_000;

export function describeStepLimit(stepsMax: number): string {
  return `takes more than ${stepsMax / 1_000_000} million steps`;
}

export function mayReadClock(script: string): boolean {
  return /\bos\b/.test(script);
}

/** A longer text is left out. Cutting it could leave a part of a secret, which masking would miss. */
const TEXT_LENGTH_MAX = 4096;

/**
 * As in a sync of Argo CD, only `Healthy` lets the next wave start, and only `Degraded` is a failure. So an error
 * in a script holds its object, but does not count as a failure before the progress deadline. With `Suspended`
 * or no status, a sync of one wave succeeds.
 */
export function assessScriptResult(result: ScriptResult, object: JsonObject): Verdict {
  function describe(summary: string, text: string): string {
    // A script can reshape a Secret's data, so that masking would not recognize it.
    const isShown = text !== "" && kindKey(idOf(object)) !== "Secret";
    const detail = text.length > TEXT_LENGTH_MAX ? "(a text that is too long to show)" : text;
    return `the health script ${summary}${isShown ? `: ${detail}` : ""}`;
  }
  if ("error" in result) return waiting("NotReady", describe("failed", result.error));
  const { status, message } = result;
  switch (status) {
    case "Healthy":
      return OK;
    case "Degraded":
      return failed(describe(`reports ${status}`, message));
    case "Progressing":
      return waiting("RollingOut", describe(`reports ${status}`, message));
    case "Suspended":
      return reserved(true, describe(`reports ${status}`, message));
    case "Missing":
    case "Unknown":
      return waiting("NotReady", describe(`reports ${status}`, message));
    case "":
      return reserved(false, describe("reports no status", message));
    default:
      return waiting("NotReady", describe("reports an invalid status", status));
  }
}

function reserved(isSuspended: boolean, message: string): Verdict {
  return { kind: "ok", reservation: { isSuspended, message } };
}

/**
 * The script of `argocd-cm` for a `Kind.group`. An exact key comes first. Argo CD then takes any pattern that
 * matches, and we take the longest.
 */
export function findScript(scripts: readonly HealthScript[], key: string): string | undefined {
  const { kind, group } = parseKind(key);
  const name = group === "" ? kind : `${group}/${kind}`;
  const matches = scripts
    .filter(({ pattern }) => matchesGlob(pattern, name))
    .toSorted((a, b) => b.pattern.length - a.pattern.length);
  return (matches.find(({ pattern }) => pattern === name) ?? matches[0])?.lua;
}
