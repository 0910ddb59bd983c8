import { homedir } from "node:os";
import { join } from "node:path";

/** The environment variables that the test servers use. */
export const ENVIRONMENT = {
  /** The folder for binaries that are built once per machine. */
  cacheDir: join(variable("XDG_CACHE_HOME") ?? join(homedir(), ".cache"), "lockstep-test"),
  /** The search path for programs. */
  path: variable("PATH") ?? "/usr/local/bin:/usr/bin:/bin",
  /** The minor version of the control plane, such as `1.34`. */
  kubernetes: variable("LOCKSTEP_TEST_KUBERNETES"),
  /** A built image for `npm run test:image`, which otherwise builds one. */
  image: variable("LOCKSTEP_TEST_IMAGE"),
} as const;

function variable(name: string): string | undefined {
  // oxlint-disable-next-line node/no-process-env -- the test servers are configured by the environment
  const value = process.env[name];
  return value === "" ? undefined : value;
}
