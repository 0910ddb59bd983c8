import { PROFILES } from "../../catalogue/profiles/profiles.ts";

/** Defaults that the schema shares with the conflict checks, which read the file before defaults are filled in. */
export const DEFAULTS = {
  /** The listen address of the status page. */
  page: { host: "127.0.0.1", port: 8080 },
  probes: { host: "::", port: 8081 },
  webhooks: { host: "::", port: 8082 },
  sourceBranch: PROFILES.Lockstep.defaultRef,
  sourcePath: ".",
  reportBranch: "lockstep/{cluster}/{stack}",
  reportPath: "drift-reports",
} as const;
