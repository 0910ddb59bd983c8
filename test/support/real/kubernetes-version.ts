import { ENVIRONMENT } from "./environment.ts";

const DEFAULT_VERSION = "1.34";

/**
 * The release that `kubernetes/go.mod` pins. It is built with Go, because conda-forge lacks it.
 */
export const BUILT_RELEASE = "1.37.3";

/**
 * The releases that tests can run. All except `BUILT_RELEASE` are conda-forge packages. Lockstep
 * rejects 1.21 as too old.
 */
const RELEASES = [
  "1.21.2",
  "1.22.4",
  "1.23.6",
  "1.24.3",
  "1.25.3",
  "1.29.4",
  "1.30.3",
  "1.31.4",
  "1.32.3",
  "1.33.4",
  "1.34.3",
  BUILT_RELEASE,
];

/** The release of the test control plane, such as `1.34.3`. */
export const KUBERNETES_RELEASE = selectRelease(ENVIRONMENT.kubernetes ?? DEFAULT_VERSION);

export function minorOf(release: string): number {
  return Number(release.split(".")[1]);
}

function selectRelease(version: string): string {
  const versions = RELEASES.map((release) => `1.${minorOf(release)}`);
  const release = RELEASES[versions.indexOf(version)];
  if (release !== undefined) return release;
  throw new Error(`LOCKSTEP_TEST_KUBERNETES is "${version}". Use one of: ${versions.join(", ")}`);
}
