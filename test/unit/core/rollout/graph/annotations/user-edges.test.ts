import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../../src/core/manifests/manifest.ts";
import type { Json } from "../../../../../../src/core/model/object/json.ts";
import type { Graph } from "../../../../../../src/core/rollout/graph/model/edge.ts";
import { formatEdge, graphOf, manifest } from "../../../../../support/plan/graph-builders.ts";
import { parseTable } from "../../../../../support/runner/parse-table.ts";

const DEPENDS_ON = "config.kubernetes.io/depends-on";
const WAVE = "argocd.argoproj.io/sync-wave";
const GROUP = "kapp.k14s.io/change-group";
const RULE = "kapp.k14s.io/change-rule";

/** Formats each dependent as `<name> → <targets>`, and each rejected object as `! <name>`. */
function formatGraph(graph: Graph): string {
  const targets = new Map<string, string[]>();
  for (const { dependent, target } of graph.edges) {
    targets.set(dependent.name, [...(targets.get(dependent.name) ?? []), target.name]);
  }
  return [
    ...[...targets].map(([name, names]) => `${name} → ${names.join(" ")}`),
    ...[...graph.refused.keys()].map((key) => `! ${key.split("/").at(-1)}`),
  ].join(", ");
}

function formatErrors(graph: Graph): string {
  return [...graph.refused.values()]
    .flat()
    .map(({ what }) => what)
    .join(", ");
}

function configMap(name: string, annotations: Readonly<Record<string, Json>> = {}): Manifest {
  return manifest(`ConfigMap/n/${name}`, { annotations });
}

describe("config.kubernetes.io/depends-on, on ConfigMap/n/a", () => {
  // Columns: the annotation's value, and the result: edges as `<target> [<gate>]`, and errors as
  // `! <message>`.
  const rows = parseTable(`
    apps/namespaces/shop/Deployment/db               | Deployment.apps/shop/db [rolled-out]
    /namespaces/n/ConfigMap/b                        | ConfigMap/n/b [rolled-out]
    rbac.authorization.k8s.io/ClusterRole/r          | ClusterRole.rbac.authorization.k8s.io/r [rolled-out]
    /Namespace/n                                     | Namespace/n [rolled-out]
    /Namespace/n , apps/namespaces/shop/Deployment/db | Deployment.apps/shop/db [rolled-out], Namespace/n [rolled-out]
    /namespaces/n/ConfigMap/a                        |
    /Namespace/n,/Namespace/n                        | Namespace/n [rolled-out], ! lists Namespace/n twice
    Deployment/db                                    | ! has the item "Deployment/db", which is not a valid reference
    apps/namespace/shop/Deployment/db                | ! has the item "apps/namespace/shop/Deployment/db", which is not a valid reference
    apps/namespaces//Deployment/db                   | ! has the item "apps/namespaces//Deployment/db", which is not a valid reference
    apps/namespaces/shop/Deployment/                 | ! has the item "apps/namespaces/shop/Deployment/", which is not a valid reference
    /Namespace/n,                                    | Namespace/n [rolled-out], ! has the item "", which is not a valid reference
  `);
  test.each(rows)("%s → %s", (value, expected) => {
    const graph = graphOf([configMap("a", { [DEPENDS_ON]: value ?? "" })]);
    const edges = graph.edges.map((edge) =>
      formatEdge(edge).replace(/^.* → | annotation:.*$/g, ""),
    );
    const errors = [...graph.refused.values()]
      .flat()
      .map(({ what }) => `! ${what.split('"] ')[1]}`);
    expect([...edges, ...errors].join(", ")).toBe(expected);
  });

  test("the annotation overrides a built-in edge in the opposite direction", () => {
    const kibana = manifest("Kibana/n/kb", { spec: "{elasticsearchRef: {name: es}}" });
    const annotations = { [DEPENDS_ON]: "kibana.k8s.elastic.co/namespaces/n/Kibana/kb" };
    expect(formatGraph(graphOf([kibana, manifest("Elasticsearch/n/es", { annotations })]))).toBe(
      "es → kb",
    );
  });

  test("an empty value and a number are errors", () => {
    const graph = graphOf([
      configMap("a", { [DEPENDS_ON]: "" }),
      configMap("b", { [DEPENDS_ON]: 1 }),
    ]);
    expect(formatGraph(graph)).toBe("! a, ! b");
  });
});

describe("argocd.argoproj.io/sync-wave", () => {
  function wave(name: string, value: Json): Manifest {
    return configMap(name, { [WAVE]: value });
  }
  test.each<[string, Manifest[], string]>([
    [
      "each wave waits for the previous one",
      [wave("a", "-1"), configMap("b"), wave("c", "5"), wave("d", "5")],
      "b → a, c → b, d → b",
    ],
    [
      "a wave waits for every object of the previous one",
      [wave("a", "-1"), wave("b", "-1"), configMap("c")],
      "c → a b",
    ],
    ["objects without the annotation get no edge", [configMap("a"), configMap("b")], ""],
    ["objects in a single wave get no edge", [wave("a", "0"), configMap("b")], ""],
    ["a non-numeric wave rejects its object", [wave("a", "first"), configMap("b")], "! a"],
    ["an unquoted number is rejected", [wave("a", 1), configMap("b")], "! a"],
    [
      "a Namespace moves to the earliest wave of its objects",
      [manifest("Namespace/n"), wave("a", "-1"), configMap("b")],
      "a → n, b → a n",
    ],
  ])("%s", (_, manifests, expected) => {
    expect(formatGraph(graphOf(manifests))).toBe(expected);
  });

  test("the edges wait for a rollout and name the annotation", () => {
    expect(graphOf([wave("a", "-1"), configMap("b")]).edges.map(formatEdge)).toEqual([
      `ConfigMap/n/b → ConfigMap/n/a [rolled-out] annotation:${WAVE}`,
    ]);
  });

  test("a CRD moves to the earliest wave of its objects", () => {
    const crd = manifest("CustomResourceDefinition.apiextensions.k8s.io/widgets", {
      spec: "{group: example.org, names: {kind: Widget}}",
    });
    const early = manifest("Widget.example.org/n/w", { annotations: { [WAVE]: "-2" } });
    expect(formatGraph(graphOf([crd, early, configMap("b")]))).toBe("b → widgets w, w → widgets");
  });

  test("waves override an opposite built-in edge, even with another wave in between", () => {
    const kibana = manifest("Kibana/n/kb", { spec: "{elasticsearchRef: {name: es}}" });
    const es = manifest("Elasticsearch/n/es", { annotations: { [WAVE]: "2" } });
    expect(formatGraph(graphOf([kibana, es, wave("m", "1")]))).toBe("m → kb, es → m");
  });

  test("a reference keeps its version gate if the waves give the same order", () => {
    const kibana = manifest("Kibana/n/kb", {
      spec: "{elasticsearchRef: {name: es}}",
      annotations: { [WAVE]: "1" },
    });
    expect(graphOf([kibana, manifest("Elasticsearch/n/es")]).edges.map(formatEdge)).toEqual([
      "Kibana/n/kb → Elasticsearch/n/es [lockstep] association:spec.elasticsearchRef",
    ]);
  });

  test("a wave without effect is a warning", () => {
    expect(graphOf([wave("a", "3")]).warnings).toEqual([
      {
        where: "stack.yaml:1:1",
        what: `ConfigMap/n/a: ${WAVE} has no effect: all objects are in one sync wave`,
      },
    ]);
  });

  test("with too many wave edges, all objects after the first wave are rejected", () => {
    // Two waves of 320 objects would need 102,400 edges.
    const first = Array.from({ length: 320 }, (_, index) => configMap(`f${index}`));
    const second = Array.from({ length: 320 }, (_, index) => wave(`s${index}`, "1"));
    const graph = graphOf([...first, ...second]);
    expect([graph.edges.length, graph.refused.size]).toEqual([0, 320]);
    expect(formatErrors(graph)).toContain(
      `metadata.annotations["${WAVE}"] creates more than 100000 dependencies in this stack`,
    );
  });
});

describe("kapp.k14s.io/change-group and change-rule", () => {
  const database = configMap("db", { [GROUP]: "apps.example.org/db", [`${GROUP}.more`]: "data" });
  // Columns: the change rule of the ConfigMap `a`, and the formatted graph.
  const rows = parseTable(`
    upsert after upserting apps.example.org/db  | a → db
    upsert after upserting data                 | a → db
    upsert before upserting data                | db → a
    upsert after upserting self-{name}          |
    upsert before deleting data                 |
    upsert after deleting data                  |
    delete after deleting data                  |
    delete before upserting data                |
    upsert after upserting                      | ! a
    upsert after upserting data now             | ! a
    upsert  after upserting data                | ! a
    upsert while upserting data                 | ! a
    upsert after upserting {}                   | ! a
  `);
  test.each(rows)("%s → %s", (rule, expected) => {
    const graph = graphOf([
      database,
      configMap("a", { [RULE]: rule ?? "", [GROUP]: "self-{name}" }),
    ]);
    expect(formatGraph(graph)).toBe(expected);
  });

  test("a rule may have a suffix, which appears in the edge's origin", () => {
    const rules = {
      [`${RULE}.x`]: "upsert after upserting data",
      [`${RULE}.y`]: "upsert after upserting none",
    };
    const graph = graphOf([database, configMap("a", rules)]);
    expect(graph.edges.map(formatEdge)).toEqual([
      `ConfigMap/n/a → ConfigMap/n/db [rolled-out] annotation:${RULE}.x`,
    ]);
    expect(graph.warnings.map(({ what }) => what)).toEqual([
      `ConfigMap/n/a: ${RULE}.y refers to the group none, which contains no other object`,
    ]);
  });

  test("an invalid group name rejects its object", () => {
    expect(formatGraph(graphOf([configMap("a", { [GROUP]: "my group" })]))).toBe("! a");
  });

  test("rules that contradict each other are a cycle", () => {
    const rule = "upsert after upserting data";
    const graph = graphOf([
      configMap("a", { [GROUP]: "data", [RULE]: rule }),
      configMap("b", { [GROUP]: "data", [RULE]: rule }),
    ]);
    expect(formatGraph(graph)).toBe("a → b, b → a, ! a, ! b");
  });
});

describe("lockstep.dev/after combined with other tools' annotations", () => {
  const dependsOnB = { [DEPENDS_ON]: "/namespaces/n/ConfigMap/b" };
  test.each<[string, Manifest[], string]>([
    [
      "lockstep.dev/after replaces the other tool's edge",
      [
        manifest("ConfigMap/n/a", { after: "ConfigMap/b@ready", annotations: dependsOnB }),
        manifest("ConfigMap/n/b", {}),
      ],
      "ConfigMap/n/a → ConfigMap/n/b [ready] annotation:lockstep.dev/after",
    ],
    [
      "@none disables the other tool's edge",
      [
        manifest("ConfigMap/n/a", { after: "ConfigMap/b@none", annotations: dependsOnB }),
        manifest("ConfigMap/n/b", {}),
      ],
      "",
    ],
  ])("%s", (_, manifests, expected) => {
    expect(graphOf(manifests).edges.map(formatEdge).join()).toBe(expected);
  });

  test("contradicting annotations form a cycle", () => {
    const graph = graphOf([
      manifest("ConfigMap/n/a", { annotations: dependsOnB }),
      manifest("ConfigMap/n/b", { after: "ConfigMap/a" }),
    ]);
    expect(graph.cycles.map(({ text }) => text)).toEqual([
      "ConfigMap/n/a → ConfigMap/n/b (from config.kubernetes.io/depends-on) → ConfigMap/n/a (from lockstep.dev/after)",
    ]);
  });
});
