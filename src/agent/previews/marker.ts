import type { Footprint } from "../../core/manifests/files/footprint.ts";
import type { PostedStatus } from "../../ports/forge-port.ts";

/** What a comment records about its preview, for a restarted agent and the next leader. */
export interface Marker {
  /** A digest of the preview's inputs. Absent if the preview must be retried. */
  readonly fingerprint?: string | undefined;
  /**
   * The repository paths read by children with a new or changed declaration. The fingerprint covers
   * the content of these paths.
   */
  readonly footprint?: Footprint | undefined;
  /** The commit status, if it may have to be posted again for a new GitLab pipeline. */
  readonly watchedStatus?: PostedStatus | undefined;
}

/** The start of every preview comment, whatever its cluster and stack. */
export const MARKER_PREFIX = "<!-- lockstep/";

const MARKER = /^<!-- \S+ (?<fingerprint>\w+)(?: (?<query>\S+))? -->/;
const RETRY = "retry";

/** Renders the first line of a comment. It is an HTML comment, so the forge does not show it. */
export function renderMarker(context: string, marker: Marker): string {
  const { fingerprint, footprint = [], watchedStatus } = marker;
  const parameters = new URLSearchParams(watchedStatus);
  for (const path of footprint) parameters.append("path", path);
  const query = parameters.size === 0 ? "" : ` ${parameters.toString()}`;
  return `<!-- ${context} ${fingerprint ?? RETRY}${query} -->`;
}

export function parseMarker(body: string): Marker {
  const { fingerprint, query } = MARKER.exec(body)?.groups ?? {};
  const parameters = new URLSearchParams(query);
  const { state, description = "" } = Object.fromEntries(parameters);
  return {
    fingerprint: fingerprint === RETRY ? undefined : fingerprint,
    footprint: parameters.getAll("path"),
    watchedStatus: state === "success" || state === "failure" ? { state, description } : undefined,
  };
}
