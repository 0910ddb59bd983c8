import type { ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { generateCharts, LARGEST_CHART } from "../../../support/helm/generated-charts.ts";
import { crdText } from "../../../support/helm/generated-crds.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

/** The test cluster's node has no labels, and no operator writes a status. */
const UNSUPPORTED = / *(?:nodeSelector|subresources):\n.*\n/g;

/** Returns the arguments of each `helm template` since the last call. */
function watchHelm(): () => readonly (readonly string[])[] {
  const children: ChildProcess[] = [];
  function record({ process }: { process: ChildProcess }): void {
    children.push(process);
  }
  subscribe("child_process", record);
  onTestFinished(() => void unsubscribe("child_process", record));
  return () =>
    children
      .splice(0)
      .map(({ spawnargs }) => spawnargs)
      .filter(([, command]) => command === "template");
}

function parsedLengthOf({ reconciler }: TestStack): number {
  return reconciler.source.renderOptions.cache.documents.parsedLength;
}

describeReal("the cost of a chart with CRDs, subcharts and a generated password", () => {
  test("it is rendered once for each change of what it reads, and a commit costs what it changes", async () => {
    const group = `g${randomBytes(4).toString("hex")}.example.org`;
    const files = Object.entries(generateCharts(0.05).get(LARGEST_CHART))
      .filter(([path]) => !/^templates\/(?:servers|rules\/\d\d|dashboards\/\d\d)/.test(path))
      .map(([path, text]) => [
        path,
        text.replaceAll("monitoring.coreos.com", group).replace(UNSUPPORTED, ""),
      ]);
    const takeRuns = watchHelm();
    const stack = await openTestStack({ asAdminBecause: "the chart has ClusterRoles" });
    const earlierLength = parsedLengthOf(stack);
    await stack.commit(Object.fromEntries(files));
    expect(await stack.sync()).toMatchObject({ inSync: true });
    // The plain render and two pinned ones, although the chart's own APIs have arrived meanwhile.
    // The last one leaves out the CRDs, because its output is only compared.
    const runs = takeRuns();
    expect([runs.length, runs.filter((args) => args.includes("--include-crds")).length]).toEqual([
      3, 2,
    ]);
    const installedLength = parsedLengthOf(stack);
    const chartLength = files.reduce((sum, [, text]) => sum + text.length, 0);
    expect((installedLength - earlierLength) / chartLength).toBeLessThan(1.2);

    async function annotate(value: string): Promise<void> {
      const values = `prometheusOperator: { podAnnotations: { a: ${value} } }`;
      await stack.commit({ "values.yaml": values });
      expect(await stack.sync()).toMatchObject({ inSync: true });
    }
    // As with Helm, the first upgrade also changes the checksum of the password.
    await annotate("first");
    takeRuns();
    const mark = await auditMark();
    await annotate("second");
    // `lookup` finds the password, so one pinned render is enough.
    expect(takeRuns()).toHaveLength(1);
    expect((parsedLengthOf(stack) - installedLength) / chartLength).toBeLessThan(0.03);
    const patched = (await auditSince(mark, { user: stack.user.name }))
      .filter(({ verb, namespace }) => verb === "patch" && namespace !== stack.agentNamespace)
      .map(({ resource, name }) => `${resource}/${name}`);
    expect([...new Set(patched)]).toEqual([`deployments/${stack.name}-operator`]);

    await admin().create(parse(crdText({ group: `other.${group}`, kind: "Other", bytes: 0 })));
    const restarted = await openTestStack({ reuseFrom: stack });
    expect(await restarted.sync()).toMatchObject({ inSync: true });
    expect(takeRuns()).toEqual([]);
  });
});
