import { createHash } from "node:crypto";
import { describe, expect, inject, test } from "vitest";
import type { KubeAddress } from "../../../../test/support/cluster/kube-client.ts";
import { normalizeTranscript } from "./normalize-transcript.ts";
import { type Exchange, RecordingClient } from "./recording-client.ts";
import type { Scenario } from "./scenario.ts";

/**
 * The addresses of a real API server and an embedded one. Neither has controllers, and all tests share
 * them.
 */
interface BothServers {
  readonly real: KubeAddress;
  readonly embedded: KubeAddress;
}

/** The responses of both servers to one scenario. */
interface BothTranscripts {
  readonly real: readonly Exchange[];
  readonly embedded: readonly Exchange[];
}

/** A `describe` with a real API server and an embedded one. */
export function describeBoth(title: string, body: (servers: () => BothServers) => void): void {
  // oxlint-disable-next-line vitest/valid-title -- the caller passes the title
  describe(title, () => {
    body(() => ({ real: inject("bareCluster"), embedded: inject("bareEmbedded") }));
  });
}

/**
 * Defines one test per scenario, which expects equal responses from both servers. The tests run
 * concurrently, each in its own namespace.
 */
export function compareScenarios(suite: string, scenarios: readonly Scenario[]): void {
  describeBoth(suite, (servers) => {
    test.concurrent.each(scenarios)(
      "responds like the real server: $title",
      async ({ title, run }) => {
        const { real, embedded } = await runOnBoth({ title: `${suite}: ${title}`, run }, servers());
        expect(embedded).toEqual(real);
      },
    );
  });
}

/** Runs the scenario on both servers at the same time, in a new namespace named after its title. */
export async function runOnBoth(
  scenario: Scenario,
  servers: BothServers,
): Promise<BothTranscripts> {
  const [real, embedded] = await Promise.all([
    runScenario(scenario, servers.real),
    runScenario(scenario, servers.embedded),
  ]);
  return { real, embedded };
}

async function runScenario(
  { title, run }: Scenario,
  address: KubeAddress,
): Promise<readonly Exchange[]> {
  const name = `d-${createHash("sha256").update(title).digest("hex").slice(0, 12)}`;
  await prepareNamespace(address, name);
  const client = new RecordingClient(address, name);
  await run(client);
  const transcript = normalizeTranscript(client.exchanges);
  // Delete the scenario's Services to free their cluster IPs, because all scenarios share about two
  // hundred addresses.
  await client.send({ method: "DELETE", path: "/api/v1/namespaces/$ns/services" });
  return transcript;
}

/** Creates the namespace, and the service account that a controller would add. */
async function prepareNamespace(address: KubeAddress, name: string): Promise<void> {
  const client = new RecordingClient(address, name);
  await client.create({ apiVersion: "v1", kind: "Namespace", metadata: { name } });
  await client.create({ apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "default" } });
  const failed = client.exchanges.find((each) => each.status !== 201);
  if (failed !== undefined) throw new Error(`${failed.request}: ${JSON.stringify(failed.body)}`);
}
