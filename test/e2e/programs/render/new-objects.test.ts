import { expect, test } from "vitest";
import { planStackEdits } from "../../../../src/agent/publish/pull-request/stack-edits.ts";
import type { ProposedDrift } from "../../../../src/core/edits/proposals/proposal.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { pass } from "../../../support/agent/proposal-fixture.ts";
import { proposedDrift } from "../../../support/documents/proposal-builder.ts";
import { chart, type Files, openRenderStack } from "../../../support/stack/render-stack.ts";

const A = configMapText("a", "1");
const PLAIN = { "app/a.yaml": A };
const BASE = { "base/kustomization.yaml": "resources: [a.yaml]\n", "base/a.yaml": A };
const EXTRA = created("extra");

function created(name: string, fields: JsonObject = { data: { x: "1" } }): ProposedDrift {
  const metadata = { name, namespace: "shop" };
  const live = { apiVersion: "v1", kind: "ConfigMap", metadata, ...fields };
  return {
    id: idOf(live),
    class: "created",
    path: "",
    desired: undefined,
    live,
    manager: "kubectl",
  };
}

function overlay(lines = ""): Files {
  return { ...BASE, "app/kustomization.yaml": `resources:\n  - ../base # shared\n${lines}` };
}

interface Case {
  readonly files?: Files;
  readonly drifts?: readonly ProposedDrift[];
  readonly config?: readonly string[];
  readonly source?: object;
}

async function plan({ files = PLAIN, drifts = [EXTRA], config = [], source }: Case) {
  const { renderers } = await openRenderStack();
  const stack = openFakeStack({ config }).reconciler.setup;
  const settings = { ...stack.config, source: { ...stack.config.source, path: "app", ...source } };
  const managed = { config: settings, stacks: stack.stacks, sourceOf: () => repository };
  const { source: repository, ...ports } = openFakeStack();
  const fake = openFakeStack({ renderers, managed, reuseFrom: { ...ports, source: repository } });
  const revision = repository.commit(files);
  await pass(fake);
  const { desired } = fake.reconciler.source;
  if (desired === undefined) throw new Error("the commit is invalid");
  const { setup, source: tracker } = fake.reconciler;
  return planStackEdits(
    { setup, source: tracker, desired, revision, budget: { remaining: Infinity } },
    drifts.map((drift) => [drift]),
  );
}

test("new objects and the edit of a field share the stack's own kustomization", async () => {
  const field = proposedDrift("x", { live: "2" });
  const { files, edited } = await plan({ files: overlay(), drifts: [EXTRA, field, created("b")] });

  expect(edited.map(({ file }) => file)).toEqual([
    "app/extra-configmap.yaml",
    "app/kustomization.yaml",
    "app/b-configmap.yaml",
  ]);
  expect(files.get("app/extra-configmap.yaml")).toBe(
    'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: extra\n  namespace: shop\ndata:\n  x: "1"\n',
  );
  const text = files.get("app/kustomization.yaml");
  expect(text).toMatch(/# shared\n {2}- extra-configmap.yaml\n {2}- b-configmap.yaml\npatches:/);
  expect(text?.split("\n")[(edited[1]?.line ?? 0) - 1]).toBe("patches:");
});

const ROLE = { apiVersion: "rbac.authorization.k8s.io/v1", kind: "Role" };
const ELSEWHERE = A.replace("name: a", "name: extra, namespace: other");

// Columns: title, input, and the changed files or the reason.
test.each<[string, Case, string]>([
  [
    "goes beside its namespace",
    { files: { "app/other/a.yaml": ELSEWHERE, "app/shop/a.yml": A } },
    "app/shop/extra-configmap.yml",
  ],
  [
    "overwrites no file",
    { files: { "app/Extra-ConfigMap.yaml": A } },
    "app/extra-configmap-2.yaml",
  ],
  [
    "needs no line in a generated kustomization",
    { config: ["kustomize: { namespace: shop }"] },
    "app/extra-configmap.yaml",
  ],
  [
    "is in Git",
    { drifts: [{ ...created("a"), live: undefined, withheld: "withheld" }] },
    "already",
  ],
  [
    "is withheld",
    { drifts: [{ ...EXTRA, live: undefined, withheld: "withheld" }] },
    "withheld-object",
  ],
  ["is a Secret", { drifts: [created("extra", { kind: "Secret" })] }, "secret"],
  ["is a Role", { drifts: [created("extra", ROLE)] }, "rights"],
  ["has a password", { drifts: [created("b", { data: { password: "hunter22" } })] }, "credential"],
  ["belongs to a chart", { files: chart("app", "web") }, "chart"],
  ["would be ignored", { files: { ...PLAIN, "app/.lockstepignore": "extra*" } }, "not-selected"],
  [
    "is not included",
    { source: { directory: { recurse: true, include: "a.yaml" } } },
    "not-selected",
  ],
  ["would get a prefix", { files: overlay("namePrefix: p-\n") }, "transformed"],
  ["would get a label", { files: overlay("labels: [{ pairs: { a: b } }]\n") }, "transformed"],
  [
    "would lose a variable",
    {
      config: ["substitute: { vars: { HOME: elsewhere } }"],
      drifts: [created("extra", { data: { x: `cd \${HOME}` } })],
    },
    "transformed",
  ],
  [
    "would reach another overlay",
    { files: { ...overlay(), "eu/kustomization.yaml": "resources: [../app]\n" } },
    "shared-base",
  ],
])("a new object that %s", async (_, input, expected) => {
  const { files, unadopted } = await plan(input);
  expect([...files.keys(), ...unadopted.map(({ reason }) => reason)].join()).toBe(expected);
});
