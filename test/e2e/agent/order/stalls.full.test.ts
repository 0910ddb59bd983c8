import { expect, test } from "vitest";
import { type JsonObject } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { elasticId } from "../../../support/rollout/elastic-objects.ts";
import { rollOut } from "../../../support/rollout/elastic-operator.ts";
import { elasticFiles, OLD, wrapElasticStack } from "../../../support/rollout/elastic-stack.ts";
import { setElasticStatus } from "../../../support/rollout/elastic-status.ts";
import {
  blockersOf,
  passUntil,
  runPasses,
  writesSince,
} from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";
import { movableClock } from "../../../support/time/movable-clock.ts";

const DEADLINE_MS = 60_000;
const CONFIG = ["gates: { progressDeadline: 60s }"];

describeReal("A stalled upgrade", () => {
  test("the object stalls with the root cause, its dependents are held without stalling, and other objects proceed", async () => {
    const clock = movableClock();
    const stack = await openTestStack({ config: CONFIG, clock });
    const { namespace } = stack;
    await stack.commit(files("1.0.0", "1.0.0"));
    await passUntil(stack, "the stack is in sync", (status) => status.inSync);
    const mark = await auditMark();
    const revision = await stack.commit(files("broken-2.0.0", "2.0.0"));
    const db = idOf(stack, "db");
    const api = idOf(stack, "api");
    const web = idOf(stack, "web");
    await passUntil(stack, "the independent objects run the new version", () =>
      ["other", "on-other"].every((name) => {
        const object = stack.object(idOf(stack, name));
        return object?.phase === "Ready" && object.appliedRevision === revision;
      }),
    );
    const phases = new Set<string>();
    for (let deadlines = 0; deadlines < 4; deadlines += 1) {
      clock.move(DEADLINE_MS);
      await runPasses(stack, 2);
      for (const id of [api, web]) phases.add(String(stack.object(id)?.phase));
    }
    // `DelayingChanges` is the phase of a held object.
    expect([...phases]).toEqual(["DelayingChanges"]);
    expect(stack.object(db)?.phase).toBe("Stalled");
    expect(stack.object(db)?.cause?.reason).toBe("ImagePullBackOff");
    // A blocker reads `<target> <reason> wants <required state> has <current state>`.
    expect(blockersOf(stack, api)).toEqual([
      expect.stringMatching(/^Deployment\/db Stalled wants .*ImagePullBackOff/),
    ]);
    expect(blockersOf(stack, web)).toEqual([
      expect.stringMatching(/^Deployment\/api \S+ wants 2.0.0 has 1.0.0/),
    ]);
    // A stalled object is rechecked, but not written again.
    const written = (await writesSince(stack, mark)).map(({ name }) => name);
    expect(written.toSorted()).toEqual(["db", "notes", "on-other", "other"]);

    // Drift in other objects is still reverted.
    const notes = addressIn(namespace, configMapManifest("notes", {}));
    await admin().patch(
      notes,
      { merge: { data: { extra: "x" } } },
      { fieldManager: "kubectl-edit" },
    );
    await untilWatchDelivers(stack, notes);
    await runPasses(stack, 2);
    expect((await admin().get(notes))["data"]).toEqual({ version: "2.0.0" });

    // A fix in Git resumes the rollout.
    await stack.commit(files("2.0.1", "2.0.0"));
    await passUntil(stack, "the stack is in sync", (status) => status.inSync);
  });

  test("a stalled rollout that resumes completes without another write", async () => {
    const clock = movableClock();
    const stack = await openTestStack({ config: CONFIG, clock });
    await stack.commit(elasticFiles(OLD));
    const fixture = wrapElasticStack(stack);
    const es = elasticId("Elasticsearch", stack.namespace, "logs");
    await fixture.untilApplied("Elasticsearch");
    const mark = await auditMark();
    await setElasticStatus(admin(), fixture.es, {
      observedGeneration: 1,
      phase: "ApplyingChanges",
    });
    await untilWatchDelivers(stack, fixture.es);
    await runPasses(stack, 2);
    expect(stack.object(es)?.phase).toBe("ApplyingChanges");
    clock.move(DEADLINE_MS);
    await runPasses(stack, 2);
    expect(stack.object(es)).toMatchObject({
      phase: "Stalled",
      cause: { pod: "", reason: "ProgressDeadlineExceeded", message: "phase ApplyingChanges" },
    });
    expect(blockersOf(stack, elasticId("Kibana", stack.namespace, "ui"))).toEqual([
      `Elasticsearch/logs Stalled wants ${OLD} has status reports no version; phase ApplyingChanges`,
    ]);
    await rollOut(fixture.es);
    await fixture.untilApplied("Kibana");
    expect(stack.object(es)?.phase).toBe("Ready");
    expect((await writesSince(stack, mark)).map(({ name }) => name)).toEqual(["ui"]);
  });
});

/** `db`, `api` and `web` form a dependency chain. `other`, `on-other` and `notes` do not depend on it. */
function files(dbTag: string, version: string): ReturnType<typeof manifestFiles> {
  return manifestFiles(
    workload("db", dbTag),
    withDependency(workload("api", version), "Deployment.apps/db"),
    withDependency(workload("web", version), "Deployment.apps/api@lockstep"),
    workload("other", version),
    withDependency(workload("on-other", version), "Deployment.apps/other@lockstep"),
    configMapManifest("notes", { version }),
  );
}

/**
 * A Deployment whose old pod stops only after a new one is ready. The tests move only the agent's
 * clock, so Kubernetes' own progress deadline is never reached.
 */
function workload(name: string, tag: string): JsonObject {
  return deployment(name, {
    spec: {
      strategy: { rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } },
      template: {
        metadata: { labels: { app: name } },
        spec: { containers: [{ name, image: `${name}:${tag}` }] },
      },
    },
  });
}

function withDependency(object: JsonObject, target: string): JsonObject {
  return withMetadata(object, { annotations: { "lockstep.dev/after": target } });
}

function idOf(stack: TestStack, name: string): string {
  return idIn(stack.namespace, deployment(name));
}
