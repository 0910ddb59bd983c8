import type { VersionPaths } from "../rollout/graph/declared-version.ts";
import { type HealthRules, indexHealthRules } from "../rollout/health-rule.ts";
import type { HealthConfig } from "./agent-config.ts";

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
