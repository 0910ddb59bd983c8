import { describe, expect, test } from "vitest";
import { previewStack } from "../../../../../src/agent/operations/preview.ts";
import { ClusterError } from "../../../../../src/core/model/base/errors.ts";
import type { ExternalResult } from "../../../../../src/core/rollout/versions/external.ts";
import { type FakeStack, openFakeStack } from "../../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../../support/agent/run-fake-stack.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";

const POLL_MS = 30_000;

// An external target is a server outside the stack, here an Elasticsearch, that a Secret points to.
describe("polling of external targets", () => {
  test("a target that holds a write is polled once per interval, and its gate opens at the next poll", async () => {
    const fake = openHeld(["cloud"]);
    runFakeStack(fake);
    await fake.clock.advance(10 * POLL_MS + 1_000);
    expect(fake.external.queriedSecrets).toHaveLength(11);
    expect(kibanaNames(fake)).toEqual([]);
    fake.external.setVersion("9.1.0");
    await fake.clock.advance(POLL_MS);
    expect(kibanaNames(fake)).toEqual(["kb-cloud"]);
  });

  test("a pass runs only when a result changes", async () => {
    const fake = openHeld(["cloud"]);
    const running = runFakeStack(fake);
    await fake.clock.advance(1_000);
    const before = running.passCount();
    await fake.clock.advance(5 * POLL_MS);
    expect(running.passCount()).toBe(before);
    fake.external.setVersion("8.19.2");
    await fake.clock.advance(POLL_MS);
    expect(running.passCount()).toBeGreaterThan(before);
  });

  test("a target is no longer polled once no write waits for it", async () => {
    const fake = openHeld(["cloud"]);
    runFakeStack(fake);
    fake.external.setVersion("9.1.0");
    await fake.clock.advance(10_000);
    const secretReadCount = fake.cluster.requests.filter((line) =>
      line.endsWith("Secret/shop/cloud"),
    ).length;
    await fake.clock.advance(100 * POLL_MS);
    expect(fake.external.queriedSecrets).toHaveLength(1);
    expect(fake.cluster.requests.filter((line) => line.endsWith("Secret/shop/cloud"))).toHaveLength(
      secretReadCount,
    );
  });

  test("nothing is polled if external.allow is empty", async () => {
    const fake = openHeld(["cloud"], []);
    runFakeStack(fake);
    await fake.clock.advance(10_000);
    const before = fake.external.queriedSecrets.length;
    await fake.clock.advance(10 * POLL_MS);
    expect(fake.external.queriedSecrets).toHaveLength(before);
  });

  test("a polled result opens the gate without a second request", async () => {
    const fake = openHeld(["cloud"]);
    fake.external.respond = respondWithVersions(["8.19.2", "9.1.0", "8.19.2"]);
    runFakeStack(fake);
    await fake.clock.advance(1_000);
    expect(fake.external.queriedSecrets).toHaveLength(1);
    await fake.clock.advance(POLL_MS);
    expect([fake.external.queriedSecrets.length, kibanaNames(fake)]).toEqual([2, ["kb-cloud"]]);
  });

  test("polls at most 100 targets, 16 at a time, and reports the others as too many", async () => {
    const secretNames = Array.from({ length: 103 }, (_, index) => `cloud-${index}`);
    const fake = openHeld(secretNames);
    let runningPolls = 0;
    let maxRunningPolls = 0;
    fake.external.respond = async () => {
      runningPolls += 1;
      maxRunningPolls = Math.max(maxRunningPolls, runningPolls);
      await new Promise(setImmediate);
      runningPolls -= 1;
      return versionResult("8.19.2");
    };
    const { objects } = await previewStack(fake.reconciler);
    expect([new Set(fake.external.queriedSecrets).size, maxRunningPolls]).toEqual([100, 16]);
    // A blocker's `have` is the target's current state.
    const tooMany = objects.filter(({ blockers }) => blockers[0]?.have.includes("more than 100"));
    expect(tooMany).toHaveLength(3);
  });

  test("a target is not polled while its Secret is unreadable, and is polled at the next interval afterwards", async () => {
    const fake = openHeld(["cloud"]);
    fake.external.setVersion("9.1.0");
    fake.cluster.onRequest = (line) => {
      if (line === "read Secret/shop/cloud") throw new ClusterError("forbidden", "no");
    };
    runFakeStack(fake);
    await fake.clock.advance(10_000);
    expect([fake.external.queriedSecrets, kibanaNames(fake)]).toEqual([[], []]);
    fake.cluster.onRequest = () => undefined;
    await fake.clock.advance(POLL_MS);
    expect(kibanaNames(fake)).toEqual(["kb-cloud"]);
  });

  test("the last result stays valid while a poll is running", async () => {
    const fake = openHeld(["cloud"]);
    fake.external.setVersion("8.19.2");
    const running = runFakeStack(fake);
    await fake.clock.advance(1_000);
    const resolvers: ((result: ExternalResult) => void)[] = [];
    fake.external.respond = async () =>
      new Promise((resolve) => {
        resolvers.push(resolve);
      });
    await fake.clock.advance(POLL_MS);
    const before = running.passCount();
    running.fireSchedule();
    await fake.clock.advance(1_000);
    expect(running.passCount()).toBeGreaterThan(before);
    expect(running.statuses.at(-1)?.objects[0]?.blockers[0]?.have).toBe("8.19.2");
    for (const resolvePoll of resolvers) resolvePoll(versionResult("9.1.0"));
    await fake.clock.advance(1_000);
    expect(kibanaNames(fake)).toEqual(["kb-cloud"]);
  });

  test("stopping the agent aborts a running poll", async () => {
    const fake = openHeld(["cloud"]);
    const running = runFakeStack(fake);
    await fake.clock.advance(1_000);
    fake.external.respond = async ({ signal }) =>
      new Promise((resolve) => {
        signal?.addEventListener("abort", () => {
          resolve({ kind: "unreachable", error: "timed-out" });
        });
      });
    await fake.clock.advance(POLL_MS);
    const queryCount = fake.external.queriedSecrets.length;
    await running.stop();
    expect([queryCount, fake.external.queriedSecrets.length]).toEqual([2, 2]);
  });
});

/**
 * A stack with one Kibana at 9.1.0 for each named Secret, held by external targets that are still
 * unreachable.
 */
function openHeld(
  secretNames: readonly string[],
  allowedHosts: readonly string[] = ["es.example"],
): FakeStack {
  const fake = openFakeStack({
    config: [`external: { allow: [${allowedHosts.join(", ")}], poll: 30s }`],
  });
  for (const [index, name] of secretNames.entries()) {
    const metadata = `{name: ${name}, namespace: shop, uid: u-${index}, resourceVersion: "${index + 1}"}`;
    fake.cluster.put(yaml(`{apiVersion: v1, kind: Secret, metadata: ${metadata}}`));
  }
  fake.source.commit(
    Object.fromEntries(secretNames.map((name) => [`${name}.yaml`, kibanaText(name)])),
  );
  return fake;
}

function kibanaText(secretName: string): string {
  return `apiVersion: kibana.k8s.elastic.co/v1
kind: Kibana
metadata: { name: kb-${secretName} }
spec: { version: 9.1.0, elasticsearchRef: { secretName: ${secretName} } }
`;
}

/** The names of the Kibanas in the cluster. */
function kibanaNames({ cluster }: FakeStack): readonly string[] {
  return [...cluster.objects.keys()]
    .filter((key) => key.startsWith("Kibana."))
    .map((key) => key.split("/").at(-1) ?? "");
}

function versionResult(text: string): ExternalResult {
  return { kind: "version", version: text };
}

/** Returns the versions in turn, and then repeats the last one. */
function respondWithVersions(versions: readonly string[]): () => ExternalResult {
  let next = 0;
  return () => {
    const text = versions[Math.min(next, versions.length - 1)] ?? "";
    next += 1;
    return versionResult(text);
  };
}
