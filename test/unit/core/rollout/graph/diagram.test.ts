import { describe, expect, test } from "vitest";
import { pathFromKeys } from "../../../../../src/core/catalogue/expression/expression.ts";
import type { VersionRule } from "../../../../../src/core/rollout/graph/declared-version.ts";
import { renderGraph } from "../../../../../src/core/rollout/graph/diagram.ts";
import { describeGraph } from "../../../../../src/core/rollout/graph/document.ts";
import { graphOf, manifest } from "../../../../support/plan/graph-builders.ts";
import { keyFrom } from "../../../../support/plan/snapshot-builder.ts";

const GRAPH = graphOf([
  manifest("Namespace/shop"),
  manifest("Deployment.apps/shop/db"),
  manifest("Deployment.apps/shop/web", {
    after: "Deployment.apps/db@>=9 <10, Deployment.apps/old",
  }),
  manifest("Elasticsearch/shop/es", {
    spec: "{monitoring: {logs: {elasticsearchRefs: [{name: mon}]}}}",
  }),
]);
const CYCLE = graphOf([
  manifest("ConfigMap/n/a", { after: "ConfigMap/b" }),
  manifest("ConfigMap/n/b", { after: "ConfigMap/a" }),
]);

describe("renderGraph", () => {
  test("shows the modes of objects that are not enforced", () => {
    const id = "ConfigMap/n/a";
    const graph = graphOf([manifest(id), manifest("ConfigMap/n/b")]);
    const modes = new Map([[keyFrom(id), "observe"] as const]);
    expect(renderGraph(graph, "text", modes)).toBe(
      "step 1\n  ConfigMap/n/a (mode observe)\n  ConfigMap/n/b\n",
    );
    // Mermaid writes punctuation as `#<character code>;`.
    expect(renderGraph(graph, "mermaid", modes)).toContain('n0["ConfigMap/n/a#44; mode observe"]');
    expect(describeGraph(graph, modes).nodes).toEqual([
      { id, tier: 0, mode: "observe" },
      { id: "ConfigMap/n/b", tier: 0 },
    ]);
  });

  test("text is grouped by tier", () => {
    expect(renderGraph(GRAPH, "text")).toBe(
      [
        "step 1",
        "  Namespace/shop",
        "step 2",
        "  Deployment.apps/shop/db",
        "    after Namespace/shop (exists; built-in Namespace rule)",
        "  Elasticsearch.elasticsearch.k8s.elastic.co/shop/es",
        "    refers to Elasticsearch.elasticsearch.k8s.elastic.co/shop/mon (not waited for; from spec.monitoring.logs.elasticsearchRefs[]; not in Git)",
        "    after Namespace/shop (exists; built-in Namespace rule)",
        "step 3",
        "  Deployment.apps/shop/web",
        "    after Deployment.apps/shop/db (>=9 <10: no version is declared; from lockstep.dev/after)",
        "    after Deployment.apps/shop/old (rolled-out; from lockstep.dev/after; not in Git)",
        "    after Namespace/shop (exists; built-in Namespace rule)",
        "",
      ].join("\n"),
    );
  });

  test("text lists cycles", () => {
    expect(renderGraph(CYCLE, "text")).toContain(
      "cycle: ConfigMap/n/a → ConfigMap/n/b (from lockstep.dev/after) → ConfigMap/n/a (from lockstep.dev/after)\n",
    );
  });

  test("Mermaid puts targets to the left of their dependents", () => {
    expect(renderGraph(GRAPH, "mermaid")).toBe(
      [
        "flowchart LR",
        '  subgraph tier0["step 1"]',
        '    n0["Namespace/shop"]',
        "  end",
        '  subgraph tier1["step 2"]',
        '    n1["Deployment.apps/shop/db"]',
        '    n2["Elasticsearch.elasticsearch.k8s.elastic.co/shop/es"]',
        "  end",
        '  subgraph tier2["step 3"]',
        '    n3["Deployment.apps/shop/web"]',
        "  end",
        '  subgraph outside["not in Git"]',
        '    n4["Deployment.apps/shop/old"]',
        '    n5["Elasticsearch.elasticsearch.k8s.elastic.co/shop/mon"]',
        "  end",
        '  n0 -->|"exists"| n1',
        '  n1 -->|"#62;#61;9 #60;10#58; no version is declared"| n3',
        '  n4 -->|"rolled-out"| n3',
        '  n0 -->|"exists"| n3',
        "  n5 -.-> n2",
        '  n0 -->|"exists"| n2',
        "",
      ].join("\n"),
    );
  });

  test("Mermaid highlights the objects in a cycle", () => {
    expect(renderGraph(CYCLE, "mermaid")).toContain("  class n0,n1 cycle\n");
  });

  test("renders an empty graph", () => {
    expect([renderGraph(graphOf([]), "text"), renderGraph(graphOf([]), "mermaid")]).toEqual([
      "",
      "flowchart LR\n",
    ]);
  });

  const hostileName = 'x"]\n  click n0 "javascript:alert(1)"\u001b[2J`<img>`#35;';
  const configMap = manifest("ConfigMap/n/a");
  const graph = graphOf([{ ...configMap, id: { ...configMap.id, name: hostileName } }]);

  test("a hostile name cannot break out of its Mermaid label", () => {
    const lines = renderGraph(graph, "mermaid").split("\n");
    expect(lines).toHaveLength(5);
    expect(lines[2]).toMatch(/^ {4}n0\["[^"<>`[\]\p{C}]*"\]$/u);
    // Mermaid writes a character as `#<code>;`. A control character (`#27;` is escape) would make
    // the SVG ill-formed.
    expect(lines[2]).not.toContain("#27;");
  });

  test("a hostile name cannot add lines or terminal escapes to text", () => {
    const text = renderGraph(graph, "text");
    expect(text.split("\n")).toHaveLength(3);
    expect(text).not.toContain("\u001b");
  });
});

describe("describeGraph", () => {
  test("sorts nodes by tier, and points edges from dependent to target", () => {
    const { nodes, edges, cycles } = describeGraph(GRAPH);
    expect(nodes).toEqual([
      { id: "Namespace/shop", tier: 0 },
      { id: "Deployment.apps/shop/db", tier: 1 },
      { id: "Elasticsearch.elasticsearch.k8s.elastic.co/shop/es", tier: 1 },
      { id: "Deployment.apps/shop/web", tier: 2 },
    ]);
    expect(edges).toContainEqual({
      from: "Deployment.apps/shop/web",
      to: "Deployment.apps/shop/db",
      gate: ">=9 <10",
      origin: "annotation:lockstep.dev/after",
      informational: false,
      unversioned: true,
    });
    expect([edges.length, cycles]).toEqual([6, []]);
  });

  test("lists each cycle as ids", () => {
    expect(describeGraph(CYCLE).cycles).toEqual([["ConfigMap/n/a", "ConfigMap/n/b"]]);
  });
});

describe("a gate on a target without a declared version", () => {
  const db = "Deployment.apps/n/db";
  const taggedSpec = "{template: {spec: {containers: [{name: db, image: 'db:1.0.0'}]}}}";
  const untaggedSpec = "{template: {spec: {containers: [{name: db, image: db}]}}}";
  const readyLabel = "rolled-out: no version is declared, ready is enough";

  test.each([
    { target: manifest(db, { spec: taggedSpec }), gate: "", gateLabel: "rolled-out" },
    { target: manifest(db, { spec: untaggedSpec }), gate: "", gateLabel: readyLabel },
    { target: manifest(db, { spec: untaggedSpec }), gate: "@ready", gateLabel: "ready" },
    { target: manifest(db, { spec: untaggedSpec }), gate: "@exists", gateLabel: "exists" },
    {
      target: manifest(db, { spec: untaggedSpec }),
      gate: "@lockstep",
      gateLabel: "never newer: no version is declared",
    },
    { target: manifest("ConfigMap/n/db"), gate: "", gateLabel: readyLabel },
    {
      target: manifest("Database.x.io/n/db", { spec: "{version: '2'}" }),
      gate: "",
      gateLabel: "rolled-out",
    },
    {
      target: manifest("Database.x.io/n/db", { spec: "{release: '2'}" }),
      gate: "",
      gateLabel: readyLabel,
    },
  ])(
    "the edge label for a $target.id.kind with the spec $target.body.spec and the gate $gate",
    ({ target, gate, gateLabel }) => {
      const { kind, group } = target.id;
      const after = `${group === "" ? kind : `${kind}.${group}`}/db${gate}`;
      const graph = graphOf([target, manifest("ConfigMap/n/a", { after })]);
      const line = `    after ${after.replace(/\/db.*/, "/n/db")} (${gateLabel}; from lockstep.dev/after)`;
      expect(renderGraph(graph, "text").split("\n")).toContain(line);
      expect(renderGraph(graph, "mermaid")).toContain(
        `-->|"${gateLabel.replace(":", "#58;").replace(",", "#44;")}"|`,
      );
      expect(describeGraph(graph).edges[0]?.unversioned).toBe(gateLabel.includes("no version"));
    },
  );

  test("a configured version path counts as a declared version", () => {
    const input = { versionPaths: new Map([["Database.x.io", databaseVersionRule()]]) };
    const target = manifest("Database.x.io/n/db", { spec: "{release: '2'}" });
    const graph = graphOf(
      [target, manifest("ConfigMap/n/a", { after: "Database.x.io/db" })],
      input,
    );
    expect(describeGraph(graph).edges[0]?.unversioned).toBe(false);
  });
});

function databaseVersionRule(): VersionRule {
  const declared = pathFromKeys(["spec", "release"]);
  return { declared, running: pathFromKeys(["status", "release"]) };
}
