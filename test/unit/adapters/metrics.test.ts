import perfHooks from "node:perf_hooks";
import { expect, onTestFinished, test, vi } from "vitest";
import { createMetrics } from "../../../src/adapters/metrics/metrics.ts";

/** The `lockstep_*` samples in the text format, without histogram buckets. */
async function lockstepSamples(
  metrics: ReturnType<typeof createMetrics>,
): Promise<readonly string[]> {
  const text = await metrics.text();
  return text
    .split("\n")
    .filter((line) => line.startsWith("lockstep_") && !line.includes("_bucket"));
}

test("the event loop's lag is reported as if it were sampled every 10 ms", async () => {
  const monitor = vi
    .spyOn(perfHooks, "monitorEventLoopDelay")
    .mockImplementation(({ resolution }) => {
      // Each sample is the sampling interval plus a lag of 5 ms, so 15 ms should be reported.
      const sampleNs = (resolution + 5) * 1e6;
      const statistics = { min: sampleNs, max: sampleNs, mean: sampleNs, stddev: 0 };
      return {
        ...statistics,
        percentile: () => sampleNs,
        enable: () => true,
        reset: () => undefined,
      };
    });
  onTestFinished(() => monitor.mockRestore());
  const metrics = createMetrics();
  metrics.observeProcess();
  await metrics.text();

  const samples = (await metrics.text()).matchAll(
    /^nodejs_eventloop_lag_(?:m\w+|p\d+)_seconds (.*)$/gm,
  );
  expect([...samples].map(([, value]) => Number(value).toFixed(3))).toEqual(Array(6).fill("0.015"));
});

test("a stack that no longer runs leaves no series", async () => {
  const metrics = createMetrics();
  for (const stack of ["shop", "gone"]) {
    metrics.passEnded({ stack, outcome: "in-sync", durationMs: 1500 });
    metrics.passStarted(stack);
    metrics.written({ stack, verb: "apply", count: 3 });
    metrics.driftFound({ stack, class: "added", action: "reverted" });
    metrics.phases(stack, new Map([["Ready", 2]]));
    metrics.contested(stack, [{ object: "a", path: "/x", manager: "b", count: 1 }]);
    metrics.notified({ stack, outcome: "sent" });
  }
  const shop = { name: "shop", isInSync: true, isSuspended: false, holdsLease: true };
  metrics.observeStacks(() => [shop]);
  const text = await metrics.text();
  expect(text).not.toContain('stack="gone"');
  expect(text).toContain('lockstep_writes_total{stack="shop",verb="apply"} 3');
});

test("records each metric with its labels", async () => {
  const metrics = createMetrics();
  metrics.passEnded({ stack: "shop", outcome: "in-sync", durationMs: 1500 });
  metrics.written({ stack: "shop", verb: "apply", count: 3 });
  metrics.driftFound({ stack: "shop", class: "added", action: "reverted" });
  metrics.phases("shop", new Map([["Ready", 2]]));
  expect(await lockstepSamples(metrics)).toEqual([
    'lockstep_passes_total{stack="shop",outcome="in-sync"} 1',
    'lockstep_pass_duration_seconds_sum{stack="shop"} 1.5',
    'lockstep_pass_duration_seconds_count{stack="shop"} 1',
    'lockstep_writes_total{stack="shop",verb="apply"} 3',
    'lockstep_drift_found_total{stack="shop",class="added",action="reverted"} 1',
    'lockstep_objects{stack="shop",phase="Ready"} 2',
    'lockstep_pass_age_seconds{stack="shop"} 0',
  ]);
});

test("resets the gauge of a phase that has become empty", async () => {
  const metrics = createMetrics();
  metrics.phases("shop", new Map([["Pending", 2]]));
  metrics.phases("shop", new Map([["Ready", 2]]));
  metrics.phases("shop", new Map([["Ready", 1]]));
  expect(
    (await lockstepSamples(metrics)).filter((line) => line.startsWith("lockstep_objects")),
  ).toEqual([
    'lockstep_objects{stack="shop",phase="Pending"} 0',
    'lockstep_objects{stack="shop",phase="Ready"} 1',
  ]);
});

test("a fight has a gauge until it ends", async () => {
  const metrics = createMetrics();
  const field = { object: "ConfigMap/shop/a", path: "/data/x", manager: "k9s" };
  // `contested` sets the fields that are in a fight; `count` is the number of reverts.
  metrics.contested("shop", [{ ...field, count: 5 }]);
  metrics.contested("other", [{ ...field, count: 9 }]);
  metrics.contested("shop", [{ ...field, count: 6 }]);
  const labels = 'object="ConfigMap/shop/a",path="/data/x",manager="k9s"';
  expect((await lockstepSamples(metrics)).toSorted()).toEqual([
    `lockstep_contested_reverts{stack="other",${labels}} 9`,
    `lockstep_contested_reverts{stack="shop",${labels}} 6`,
  ]);
  metrics.contested("shop", []);
  expect(await lockstepSamples(metrics)).toEqual([
    `lockstep_contested_reverts{stack="other",${labels}} 9`,
  ]);
});

test("includes process metrics, and keeps two registries separate", async () => {
  const [one, other] = [createMetrics(), createMetrics()];
  one.observeProcess();
  one.written({ stack: "shop", verb: "apply", count: 1 });
  expect(await one.text()).toContain("process_resident_memory_bytes");
  expect((await lockstepSamples(other)).filter((line) => line.includes("writes"))).toEqual([]);
  expect(one.contentType).toMatch(/^text\/plain/);
});

test("an internal error is counted, and ends the stack's pass", async () => {
  const metrics = createMetrics();
  metrics.passStarted("shop");
  metrics.internalErrorCaught("shop");
  const text = await metrics.text();
  expect(text).toContain('lockstep_internal_errors_total{stack="shop"} 1\n');
  expect(text).toContain('lockstep_pass_age_seconds{stack="shop"} 0\n');
});
