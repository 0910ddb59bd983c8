import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { paintLine } from "../../../../src/cli/terminal/line.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { objectStatus, stackStatus } from "../../../../test/support/documents/status-builder.ts";
import { changedLines, findVersionSkew, raiseVersions } from "../../../src/demo/rollout-acts.ts";

test("shows each changed line with its old and new version", () => {
  const files = [
    {
      path: "shop/db.yaml",
      before: "a: 1\n  image: r/db:1.4.0\n",
      after: "a: 1\n  image: r/db:1.5.0\n",
    },
    {
      path: "kibana.yaml",
      before: "spec:\n  version: 8.19.2\n",
      after: "spec:\n  version: 8.20.0\n",
    },
    { path: "same.yaml", before: "a: 1\n", after: "a: 1\n" },
  ];
  expect(changedLines(files).map((line) => paintLine(line, PLAIN))).toEqual([
    "shop/db.yaml  image: r/db:1.4.0 → 1.5.0",
    "kibana.yaml   version: 8.19.2 → 8.20.0",
  ]);
});

const EXAMPLE = join(import.meta.dirname, "../../../../manifests-example");

test.each([
  ["shop/db.yaml", "  image: registry.example/db:1.4.2", "  image: registry.example/db:1.5.0"],
  ["shop/db.yaml", "  image: host:5000/db:1.9.0", "  image: host:5000/db:1.10.0"],
  ["shop/db.yaml", "  image: registry.example/db:latest", "  image: registry.example/db:latest"],
  ["elastic/kibana.yaml", "  version: 8.19.2", "  version: 8.20.0"],
  [
    "elastic/kibana.yaml",
    "apiVersion: kibana.k8s.elastic.co/v1",
    "apiVersion: kibana.k8s.elastic.co/v1",
  ],
  [
    "agent/install.yaml",
    "  image: registry.example/agent:0.1.0",
    "  image: registry.example/agent:0.1.0",
  ],
])("raising the versions in %s turns %s into %s", (path, before, after) => {
  expect(raiseVersions(path, before)).toBe(after);
});

test("raises all six versions in the example", () => {
  const changed = ["shop", "elastic"].flatMap((folder) =>
    readdirSync(join(EXAMPLE, folder))
      .map((name) => `${folder}/${name}`)
      .filter((path) => {
        const text = readFileSync(join(EXAMPLE, path), "utf8");
        return raiseVersions(path, text) !== text;
      }),
  );
  expect(changed.toSorted()).toEqual([
    "elastic/apm-server.yaml",
    "elastic/elasticsearch.yaml",
    "elastic/kibana.yaml",
    "shop/api.yaml",
    "shop/db.yaml",
    "shop/web.yaml",
  ]);
});

/** `db` and `api` list running versions. `gate` and `informational` describe api's dependency. */
interface Row {
  readonly db: readonly string[];
  readonly api: readonly string[];
  readonly ahead: boolean;
  readonly gate?: string;
  readonly informational?: boolean;
}

test.each<Row>([
  { db: ["1.4.0"], api: ["1.4.0"], ahead: false },
  { db: ["1.5.0"], api: ["1.4.0"], ahead: false },
  { db: ["1.4.0"], api: ["1.5.0"], ahead: true },
  { db: ["1.4.0", "1.5.0"], api: ["1.5.0"], ahead: true },
  { db: ["1.5.0"], api: ["1.4.0", "1.5.0"], ahead: false },
  { db: ["1.9.0"], api: ["1.10.0"], ahead: true },
  { db: [], api: ["1.5.0"], ahead: false },
  { db: ["1.4.0"], api: ["hotfix"], ahead: false },
  { db: ["1.4.0"], api: ["1.5.0"], ahead: false, gate: "rolled-out" },
  { db: ["1.4.0"], api: ["1.5.0"], ahead: false, informational: true },
])(
  "with db at $db and api at $api, api's version is ahead: $ahead (gate $gate, informational $informational)",
  (row) => {
    const { db, api, ahead, gate = "lockstep", informational = false } = row;
    const objects = [
      objectStatus("Deployment.apps/shop/db", { version: { declared: null, running: db } }),
      objectStatus("Deployment.apps/shop/api", { version: { declared: null, running: api } }),
    ];
    const edge = {
      from: "Deployment.apps/shop/api",
      to: "Deployment.apps/shop/db",
      gate,
      origin: "",
      informational,
      unversioned: false,
    };
    expect(findVersionSkew(stackStatus({ objects }), [edge])).toEqual(
      ahead ? ["Deployment.apps/shop/api"] : [],
    );
  },
);

test("the version check ignores a dependency between objects that are not in the status", () => {
  const edgeFields = { gate: "lockstep", origin: "", informational: false, unversioned: false };
  const edge = { from: "A/a", to: "B/b", ...edgeFields };
  expect(findVersionSkew(stackStatus(), [edge])).toEqual([]);
});
