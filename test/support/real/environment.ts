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
  /** A built image for `npm run test:cluster`, which otherwise builds one. */
  image: variable("LOCKSTEP_TEST_IMAGE"),
  /** The kubeconfig of a disposable cluster for `npm run test:cluster`, which otherwise starts a node. */
  cluster: variable("LOCKSTEP_TEST_CLUSTER"),
  /** The shell command that loads an image archive, its last argument, into that cluster. */
  loadImage: variable("LOCKSTEP_TEST_LOAD_IMAGE"),
} as const;

function variable(name: string): string | undefined {
  // oxlint-disable-next-line node/no-process-env -- the test servers are configured by the environment
  const value = process.env[name];
  return value === "" ? undefined : value;
}
