import type { PostedStatus } from "../../ports/forge-port.ts";

/** What a comment records about its preview, for a restarted agent and the next leader. */
export interface Marker {
  /** A digest of the inputs of the preview. Absent if it must be retried. */
  readonly fingerprint?: string | undefined;
  /** The commit status, if a later pipeline may lack it. */
  readonly watchedStatus?: PostedStatus | undefined;
}

/** The start of every preview comment, whatever its cluster and stack. */
export const MARKER_PREFIX = "<!-- lockstep/";

const MARKER = /^<!-- \S+ (?<fingerprint>\w+)(?: (?<query>\S+))? -->/;
const RETRY = "retry";

/** The first line of a comment, which the forge does not show. */
export function renderMarker(context: string, { fingerprint, watchedStatus }: Marker): string {
  const query =
    watchedStatus === undefined ? "" : ` ${new URLSearchParams(watchedStatus).toString()}`;
  return `<!-- ${context} ${fingerprint ?? RETRY}${query} -->`;
}

export function parseMarker(body: string): Marker {
  const { fingerprint, query } = MARKER.exec(body)?.groups ?? {};
  const { state, description = "" } = Object.fromEntries(new URLSearchParams(query));
  return {
    fingerprint: fingerprint === RETRY ? undefined : fingerprint,
    watchedStatus: state === "success" || state === "failure" ? { state, description } : undefined,
  };
}
