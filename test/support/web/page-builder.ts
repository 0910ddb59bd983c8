import type { Inspection, PodSummary } from "../../../src/core/report/inspection.ts";
import type {
  PageDocument,
  PageStack,
  PassRecord,
} from "../../../src/core/report/page-document.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import { ago } from "../documents/status-builder.ts";

/** A page with these stacks, for the cluster `demo`. */
export function pageOf(...stacks: readonly PageStack[]): PageDocument {
  return { cluster: "demo", stacks };
}

/** A stack whose last pass was four seconds ago. */
export function pageStack(status: StackStatus, overrides: Partial<PageStack> = {}): PageStack {
  return {
    status,
    namespace: status.name,
    mode: "enforce",
    source: { url: "https://git.example/team/stack", branch: "main", path: "." },
    lastPassAt: ago(4),
    edges: [],
    passes: [],
    ...overrides,
  };
}

/** An object with one pod for each condition. */
export function inspectPods(
  name: string,
  ...conditions: readonly PodSummary["condition"][]
): Inspection {
  const pods = conditions.map((condition, index) => ({
    name: `${name}-${index}`,
    namespace: "shop",
    createdAt: ago(600),
    condition,
    state: condition,
    containers: [],
  }));
  return {
    groups: [{ owners: [], isOld: false, pods }],
    readWarnings: async () => [],
    readManifests: () => ({ git: undefined, live: undefined }),
    readTerminationMessage: () => "",
    readLog() {
      throw new Error("these pods have no containers");
    },
  };
}

export function passRecord(overrides: Partial<PassRecord> = {}): PassRecord {
  return {
    at: ago(30),
    durationMs: 84,
    revision: "1a2b3c4d5e6f7a8b9c0d1a2b3c4d5e6f7a8b9c0d",
    inSync: true,
    steps: [],
    counts: { applied: 0, reverted: 0, refused: 0, held: 0 },
    // The number of later passes that wrote nothing and found nothing new.
    quietPasses: 0,
    ...overrides,
  };
}

/** A dependency edge: `from` depends on `to`. */
export function pageEdge(
  ...[from, to, gate, origin]: readonly [string, string, string, string]
): PageStack["edges"][number] {
  return { from, to, gate, origin, informational: false, unversioned: false };
}
