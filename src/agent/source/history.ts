import { SourceError } from "../../core/base/errors.ts";
import type { SourceConfig } from "../../core/config/agent-config.ts";
import type { SourcePort } from "../../ports/source-port.ts";

/** Why a tip does not descend from the revision before it. */
export const REWRITES = {
  reset: "the branch was reset to an earlier commit",
  replaced: "the branch's history was rewritten",
  older: "it is not newer, so the branch was reset or its history was rewritten",
  lost: "the previous revision is not in the repository; the history was rewritten or this is a different repository",
};

type Rewrite = keyof typeof REWRITES;

/** `undefined` if nothing suggests a rewrite. @throws {SourceError} */
export async function findRewrite(
  source: SourcePort,
  before: string,
  tip: string,
): Promise<Rewrite | undefined> {
  const relation = await source.relate(before, tip).catch((error: unknown) => {
    if (!(error instanceof SourceError)) throw error;
    return "unknown";
  });
  if (relation === "ancestor") return undefined;
  if (relation === "descendant") return "reset";
  try {
    // Dates decide only where the history cannot: it has diverged, or the clone is too shallow.
    const { committedAtMs: beforeMs = -Infinity } = await source.readCommit(before);
    const { committedAtMs: tipMs = Infinity } = await source.readCommit(tip);
    if (tipMs <= beforeMs) return "older";
    return relation === "diverged" ? "replaced" : undefined;
  } catch (error) {
    if (!(error instanceof SourceError) || error.code !== "lost-commit") throw error;
    return "lost";
  }
}

/** Whether a mirror that lags would look the same. A tag or commit in the configuration may go back on purpose. */
export function mayBeLag(rewrite: Rewrite, { mirror, tag, commit }: SourceConfig): boolean {
  if (mirror !== true || commit !== undefined) return false;
  return tag === undefined ? rewrite !== "replaced" : rewrite === "lost";
}
