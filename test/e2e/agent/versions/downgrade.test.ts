import { expect, test } from "vitest";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { denyDowngrades } from "../../../support/cluster/admission-policies.ts";
import { type AuditEntry, auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import type { Files } from "../../../support/git/git-repository.ts";
import {
  deployment,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { elasticId } from "../../../support/rollout/elastic-objects.ts";
import { rollOut, rollOutAll } from "../../../support/rollout/elastic-operator.ts";
import {
  elasticFiles,
  NEW,
  OLD,
  wrapElasticStack,
} from "../../../support/rollout/elastic-stack.ts";
import { rolloutEvents } from "../../../support/rollout/events.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import {
  blockersOf,
  passUntil,
  runPasses,
  writesSince,
} from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { movableClock } from "../../../support/time/movable-clock.ts";

describeReal("Downgrades", () => {
  test("a commit that downgrades everything rolls out dependents first, one at a time", async () => {
    const stack = await openTestStack();
    const fixture = wrapElasticStack(stack);
    const { es, kibana, apm } = fixture;
    await stack.commit(elasticFiles(NEW));
    await rollOutAll(stack, [es, kibana, apm]);

    const mark = await auditMark();
    await stack.commit(elasticFiles(OLD));
    await runPasses(stack, 5);
    expect(await versionWrites(stack, mark)).toEqual([`traces ${OLD}`]);
    const esId = elasticId("Elasticsearch", stack.namespace, "logs");
    // A blocker reads `<target> <reason> wants <required> has <observed>`.
    expect(blockersOf(stack, elasticId("Kibana", stack.namespace, "ui"))).toEqual([
      expect.stringMatching(/^ApmServer\/traces (VersionAhead|RollingOut) wants 8.19.2 has /),
    ]);
    expect(blockersOf(stack, esId).map((line) => line.split(" ")[0])).toEqual([
      "ApmServer/traces",
      "Kibana/ui",
    ]);
    // The status reports the lower version, but the rollout is incomplete.
    await rollOut(apm, { count: 2, availableNodes: 1 });
    await runPasses(stack, 5);
    expect(await versionWrites(stack, mark)).toEqual([`traces ${OLD}`]);

    await rollOut(apm);
    await passUntil(stack, "Kibana is written", () => fixture.isApplied("Kibana"));
    await runPasses(stack, 5);
    expect(await versionWrites(stack, mark)).toEqual([`traces ${OLD}`, `ui ${OLD}`]);
    await rollOut(kibana);
    await passUntil(stack, "Elasticsearch is written", () => fixture.isApplied("Elasticsearch"));
    expect(await versionWrites(stack, mark)).toEqual([`traces ${OLD}`, `ui ${OLD}`, `logs ${OLD}`]);
    await rollOutAll(stack, [es, kibana, apm]);
  });

  test("a workload is downgraded after its dependent's last higher-version pod is gone", async () => {
    const stack = await openTestStack();
    await stack.commit(workloads("2.0.0"));
    stack.start();
    await stack.until("db and api are ready", ({ inSync }) => inSync);
    const mark = await auditMark();
    const downgradeCommit = await stack.commit(workloads("1.0.0"));
    await stack.until(
      "both run the lower version",
      (status) => status.inSync && status.revision === downgradeCommit,
    );
    expect((await rolloutEvents(stack, mark)).slice(0, 4)).toEqual([
      "api written",
      "a pod of api gone",
      "a pod of api gone",
      "db written",
    ]);
  });

  test.each(
    sampleRows(
      [
        [
          "found by a dry run before anything is downgraded",
          { preflight: true, downgradeWrites: [] },
        ],
        [
          "found by the write itself, without preflight",
          { preflight: false, downgradeWrites: [`traces ${OLD}`, `ui ${OLD}`] },
        ],
      ],
      ([, { preflight }]) => preflight,
    ),
  )(
    "a rejected downgrade, %s, is reported once and retried with backoff",
    async (_, { preflight, downgradeWrites }) => {
      const clock = movableClock();
      const config = [`apply: { preflight: ${preflight} }`];
      const stack = await openTestStack({ clock, config });
      const fixture = wrapElasticStack(stack);
      const { es, kibana, apm } = fixture;
      await stack.commit(elasticFiles(NEW));
      await rollOutAll(stack, [es, kibana, apm]);
      await denyDowngrades(es);
      const mark = await auditMark();
      await stack.commit(elasticFiles(OLD));
      await eventually("the downgrade is rejected", async () => {
        // `refusals` is the status field that lists failed requests.
        if ((await stack.pass()).refusals.length > 0) return true;
        await rollOut(apm);
        await rollOut(kibana);
        return false;
      });
      const attempts: number[] = [];
      // The backoff starts at 30 s and doubles, up to 10 minutes. Each step advances the clock by
      // `seconds`, and records the number of attempts so far.
      for (const seconds of [0, 10, 10, 11, 50, 11, 125, 245]) {
        clock.move(seconds * 1000);
        await runPasses(stack, 4);
        attempts.push((await rejectedRequests(stack, mark)).length);
      }
      expect(attempts).toEqual([1, 1, 1, 2, 2, 3, 4, 5]);
      const attempted = await rejectedRequests(stack, mark);
      expect(attempted.every(({ isDryRun }) => isDryRun === preflight)).toBe(true);
      const dependentWrites = (await versionWrites(stack, mark)).filter(
        (line) => !line.startsWith("logs"),
      );
      expect(dependentWrites).toEqual(downgradeWrites);

      const { refusals } = stack.reconciler.status;
      const id = elasticId("Elasticsearch", stack.namespace, "logs");
      expect(refusals.map((each) => [each.id, each.code])).toEqual([[id, "invalid"]]);
      expect(refusals[0]?.message).toContain("failed expression");
      expect(await countWarnings(stack)).toBe(1);
      expect(textAt(await admin().get(es), "spec", "version")).toBe(NEW);
    },
  );
});

/** The Deployments `db` and its dependent `api`, each with two pods that take 1.2 s to stop. */
function workloads(version: string): Files {
  const [db, api] = ["db", "api"].map((name) =>
    deployment(name, {
      spec: {
        replicas: 2,
        template: {
          metadata: {
            labels: { app: name },
            annotations: { "test.lockstep.dev/stops-after": "1200ms" },
          },
          spec: { containers: [{ name, image: `${name}:${version}` }] },
        },
      },
    }),
  );
  // `@lockstep` waits until the target runs at least the dependent's version.
  const annotations = { "lockstep.dev/after": "Deployment.apps/db@lockstep" };
  return manifestFiles(db ?? {}, withMetadata(api ?? {}, { annotations }));
}

/** The agent's writes since the mark, each as name and version: `ui 9.1.0`. */
async function versionWrites(stack: TestStack, mark: number): Promise<readonly string[]> {
  const written = await writesSince(stack, mark);
  return written.map(({ name, body }) => `${name} ${textAt(body, "spec", "version") ?? ""}`);
}

/** The agent's rejected downgrade requests, including dry runs. */
async function rejectedRequests(stack: TestStack, mark: number): Promise<readonly AuditEntry[]> {
  const { namespace, user } = stack;
  const filter = { namespace, user: user.name, resource: "elasticsearches" };
  const requests = await auditSince(mark, filter);
  return requests.filter((each) => each.verb === "patch" && each.code === 422);
}

/** The number of Warning Events about Elasticsearch. */
async function countWarnings({ namespace }: TestStack): Promise<number> {
  const events = await admin().list({ apiVersion: "events.k8s.io/v1", kind: "Event", namespace });
  return events.filter(
    (each) =>
      textAt(each, "type") === "Warning" && textAt(each, "regarding", "kind") === "Elasticsearch",
  ).length;
}
