import type { HealthConfig } from "../../config/agent-config.ts";
import type { VersionPaths } from "../graph/declared-version.ts";
import { type HealthRules, indexHealthRules } from "../health-rule.ts";

/** Indexes the configured `health` entries. Validation has already rejected duplicate kinds. */
export function compileHealth(entries: readonly HealthConfig[]): {
  readonly health: HealthRules;
  readonly versionPaths: VersionPaths;
} {
  return {
    health: indexHealthRules(entries),
    versionPaths: new Map(
      entries.flatMap(({ kind, version }) => (version === undefined ? [] : [[kind, version]])),
    ),
  };
}
