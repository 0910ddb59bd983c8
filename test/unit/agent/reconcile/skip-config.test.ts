import { expect, test } from "vitest";
import { labelOf } from "../../../../src/core/model/object/live-object.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const KEY = keyFrom("ConfigMap/shop/a");
const SKIP_LABEL = "lockstep.dev/skip-reconciliation";
const CUSTOM_LABEL = "example.org/hands-off";

test.each([
  { config: [], label: SKIP_LABEL, isReverted: false, keepsLabel: true },
  { config: ["allowSkip: false"], label: SKIP_LABEL, isReverted: true, keepsLabel: true },
  { config: [], label: CUSTOM_LABEL, isReverted: true, keepsLabel: false },
  {
    config: [`skipLabels: [${CUSTOM_LABEL}]`],
    label: CUSTOM_LABEL,
    isReverted: false,
    keepsLabel: true,
  },
])(
  "with config $config, an edit that sets $label is reverted: $isReverted",
  async ({ config, label, isReverted, keepsLabel }) => {
    const fake = openFakeStack({ config });
    const { cluster, source, clock } = fake;
    source.commit({ "a.yaml": configMapText("a", "from Git") });
    runFakeStack(fake);
    await clock.advance(10_000);

    const edit = { metadata: { labels: { [label]: "true" } }, data: { x: "edited" } };
    cluster.put(editObject(cluster.objects.get(KEY) ?? {}, "kubectl-edit", edit));
    await clock.advance(10_000);

    const live = cluster.objects.get(KEY) ?? {};
    expect(live["data"]).toEqual({ x: isReverted ? "from Git" : "edited" });
    expect(labelOf(live, label)).toBe(keepsLabel ? "true" : undefined);
  },
);
