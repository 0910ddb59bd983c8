import type { RecordingClient } from "./recording-client.ts";

/**
 * A test case: requests that are sent to both the real API server and the embedded one. Each scenario
 * has its own namespace, for which `$ns` stands in paths and bodies.
 */
export interface Scenario {
  readonly title: string;
  readonly run: (client: RecordingClient) => Promise<void>;
}

export function scenario(title: string, run: Scenario["run"]): Scenario {
  return { title, run };
}
