import * as fc from "fast-check";
import { beforeAll, expect, test } from "vitest";
import type { KubeAddress } from "../../../../test/support/cluster/kube-client.ts";
import { suiteSize } from "../../../../test/support/runner/soak.ts";
import { describeBoth, runOnBoth } from "../harness/compare-servers.ts";
import { runHistory } from "../harness/history.ts";
import { historyOf } from "../harness/random-history.ts";
import { type Exchange, RecordingClient } from "../harness/recording-client.ts";
import { scenario } from "../harness/scenario.ts";
import type { KindContent } from "../objects/kind-content.ts";
import { widgetCrd } from "../objects/objects.ts";
import { CONFIG_MAPS, SERVICES, WIDGETS } from "../objects/other-content.ts";
import { objectOf, RICH_SPEC, STRING } from "../objects/widget-schema.ts";
import { DEPLOYMENTS, PODS, STATEFUL_SETS } from "../objects/workload-content.ts";

/** The random seed. It is fixed, so that only a code change can cause a failure. */
const SEED = 20;

const HISTORIES = await Promise.all([
  historiesOf(CONFIG_MAPS, 70),
  historiesOf(DEPLOYMENTS, 140),
  historiesOf(SERVICES, 80),
  historiesOf(WIDGETS, 110),
  historiesOf(STATEFUL_SETS, 60),
  historiesOf(PODS, 40),
]);

describeBoth("random histories of 20 writes by four managers", (servers) => {
  // oxlint-disable-next-line vitest/no-hooks -- all histories share one CRD
  beforeAll(async () => {
    const { real, embedded } = servers();
    await Promise.all([defineWidgets(real), defineWidgets(embedded)]);
  });

  test.concurrent.each(HISTORIES.flat())(
    "responds like the real server: $title",
    async ({ title, writes }) => {
      const history = scenario(title, async (client) => runHistory(client, writes));
      const { real, embedded } = await runOnBoth(history, servers());
      const end = lengthToFirstDifference(real, embedded);
      expect(embedded.slice(0, end).map(withoutWarnings)).toEqual(
        real.slice(0, end).map(withoutWarnings),
      );
      expect(unexpectedWarnings(real.slice(0, end), embedded)).toEqual([]);
    },
  );
});

/**
 * Generates sequences of random writes ("histories") to one object of this kind: `count` of them in
 * a soak run, and a tenth of that otherwise.
 */
async function historiesOf(kind: KindContent, count: number) {
  const numRuns = suiteSize({ sample: Math.ceil(count / 10), soak: count });
  const histories = await fc.sample(historyOf(kind), { numRuns, seed: SEED });
  return histories.map((writes, index) => ({
    title: `history ${index + 1} of ${kind.title}`,
    writes,
  }));
}

/**
 * The number of responses up to and including the first that differs. Only these are compared, because
 * later differences would follow from that one.
 */
function lengthToFirstDifference(real: readonly Exchange[], embedded: readonly Exchange[]): number {
  const serializedExchanges = embedded.map((each) => JSON.stringify(withoutWarnings(each)));
  const first = real.findIndex(
    (each, index) => JSON.stringify(withoutWarnings(each)) !== serializedExchanges[index],
  );
  return first === -1 ? real.length : first + 1;
}

/**
 * Warnings that only the embedded server gave. Extra warnings of the real server are allowed, because it
 * may compute them from a stale object in its cache.
 */
function unexpectedWarnings(
  real: readonly Exchange[],
  embedded: readonly Exchange[],
): readonly string[] {
  return real.flatMap(({ warnings }, index) =>
    (embedded[index]?.warnings ?? []).filter((text) => !warnings.includes(text)),
  );
}

function withoutWarnings(exchange: Exchange): Exchange {
  return { ...exchange, warnings: [] };
}

/** Creates the CRD that the random writes use, in the group `histories.example.com`. */
async function defineWidgets(address: KubeAddress): Promise<void> {
  const client = new RecordingClient(address, "histories");
  const status = objectOf({ a: STRING, b: STRING });
  await client.create(widgetCrd(RICH_SPEC, { status, version: { subresources: { status: {} } } }));
  await client.untilServed("/apis/histories.example.com/v1/widgets");
}
