import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import {
  elasticId,
  elasticObject,
  elasticTarget,
} from "../../../support/rollout/elastic-objects.ts";
import { setElasticStatus } from "../../../support/rollout/set-elastic-status.ts";
import { parseTable } from "../../../support/runner/parse-table.ts";
import { blockersOf, passes } from "../../../support/stack/follow-stack.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const MINOR =
  "{ kind: Kibana.kibana.k8s.elastic.co, field: spec.elasticsearchRef, target: Elasticsearch.elasticsearch.k8s.elastic.co, compare: minor }";

/** Kibana's desired version, Elasticsearch's running version, and the expected result. */
const FULL = `
  8.1.0          | 8.1.0          | applied
  8.1.0          | 8.1.1          | applied
  8.1.1          | 8.1.0          | VersionBehind wants 8.1.1 has 8.1.0
  8.19.9         | 9.0.0          | applied
  9.0.0          | 8.19.9         | VersionBehind wants 9.0.0 has 8.19.9
  8.1.0          | 8.1.0-SNAPSHOT | VersionBehind wants 8.1.0 has 8.1.0-SNAPSHOT
  8.1.0-SNAPSHOT | 8.1.0          | applied
  8.10.0         | 8.9.0          | VersionBehind wants 8.10.0 has 8.9.0
  8.1            | 8.1.0          | applied
  8.1.0          | 8.1            | applied
  v8.1.0         | 8.1.0          | applied
  8.1.0          | v8.1.0         | applied
  8.1.0          | none           | VersionUnknown wants 8.1.0 has status reports no version
  8.1.0          | empty          | VersionUnknown wants 8.1.0 has status reports no version
  8.1.0          | latest         | VersionUnknown wants 8.1.0 has latest is not a valid version
  8.1.0          | 8              | VersionUnknown wants 8.1.0 has 8 may be above or below 8.1.0; use a more specific version
`;

/** The same table for Elastic's own rule, which compares only major and minor. */
const BY_MINOR = `
  8.1.1          | 8.1.0          | applied
  8.1.0          | 8.1.0-SNAPSHOT | applied
  8.2.0          | 8.1.9          | VersionBehind wants 8.2.0 has 8.1.9
  9.0.0          | 8.19.9         | VersionBehind wants 9.0.0 has 8.19.9
  8.1.0          | latest         | VersionUnknown wants 8.1.0 has latest is not a valid version
`;

describeReal("Version comparison on the real server", () => {
  test.each([
    ["full semver", { config: [], table: FULL }],
    ["compare: minor", { config: [`associations: [${MINOR}]`], table: BY_MINOR }],
  ])("with %s, each pair gives the documented result", async (_, { config, table }) => {
    const rows = parseTable(table);
    const stack = await openTestStack({ config });
    const { namespace } = stack;
    // Each Elasticsearch is outside Git and has finished rolling out.
    await Promise.all(
      rows.map(async ([, runs = ""], index) => {
        const name = `es-${index}`;
        const metadata = { name, namespace };
        const isSaid = !["none", "empty"].includes(runs);
        await admin().create(
          elasticObject("Elasticsearch", metadata, { version: isSaid ? runs : "8.1.0" }),
        );
        const said = { none: {}, empty: { version: "" } }[runs] ?? { version: runs };
        const rolledOut = { health: "green", phase: "Ready", observedGeneration: 1 } as const;
        const target = elasticTarget("Elasticsearch", namespace, name);
        await setElasticStatus(admin(), target, { ...rolledOut, ...said });
      }),
    );
    const kibanas = rows.map(([wants = ""], index): JsonObject => {
      const spec = { version: wants, elasticsearchRef: { name: `es-${index}` } };
      return elasticObject("Kibana", { name: `kb-${index}` }, spec);
    });
    await stack.commit(manifestFiles(...kibanas));
    await passes(stack, 5);
    const seen = await Promise.all(
      rows.map(async ([wants = "", runs = ""], index) => {
        const there = await admin().find(elasticTarget("Kibana", namespace, `kb-${index}`));
        const shut = blockersOf(stack, elasticId("Kibana", namespace, `kb-${index}`));
        const outcome =
          there === undefined
            ? shut.map((line) => line.replace(`Elasticsearch/es-${index} `, "")).join("; ")
            : "applied";
        return [wants, runs, outcome];
      }),
    );
    expect(seen).toEqual(rows);
  });
});
