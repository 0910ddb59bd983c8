import { basename } from "node:path";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { BUDGET_VARIABLE, type Shortage } from "./memory-budget.ts";

/** A program was stopped at a limit on its time, memory or output. Other arguments would not help. */
export class LimitError extends RenderError {}

interface Subject {
  readonly path: string;
  readonly where: string;
}

export function outputError({ path, where }: Subject, mib: number): LimitError {
  const what = `${basename(path)} printed more than ${mib} MiB`;
  return new LimitError({ where, what, expected: "several smaller builds" });
}

/** It is transient, because a sound build can time out on a busy machine. */
export function slowBuildError({ path, where }: Subject, timeoutMs: number): LimitError {
  const what = `${basename(path)} timed out after ${timeoutMs / 1000}s`;
  const expected =
    "a chart or kustomization that renders faster; look for a long loop in a template";
  return new LimitError({ where, what, expected }, { isTransient: true });
}

export function memoryError(
  { path, where }: Subject,
  { kind, bytes }: Exclude<Shortage, { kind: "displaced" }>,
): LimitError {
  const isTransient = kind === "no-room";
  const limit = isTransient ? "that the agent has free" : "that renders may use";
  const what = `${basename(path)} needs more than the ${Math.floor(bytes / 2 ** 20)} MiB of memory ${limit}`;
  const expected = `a smaller build, or a higher memory limit for the container${isTransient ? "" : ` or in ${BUDGET_VARIABLE}`}`;
  return new LimitError({ where, what, expected }, { isTransient });
}
