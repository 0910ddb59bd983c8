import { expect, test } from "vitest";
import { findAdoptableDrifts } from "../../../../src/agent/operations/preview.ts";
import { planAdoption } from "../../../../src/core/drift/adopt/plan.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { kubectl } from "../../../support/kubectl/kubectl.ts";
import { suiteSize } from "../../../support/runner/soak.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const FILE = "shop/all.yaml";
/** Four rounds cover every entry of `KUBECTL_EDITS`. */
const ROUNDS = suiteSize({ sample: 4, soak: 6 });

/** Manifests with comments, anchors, block and flow style, and several documents. */
const MANIFESTS = `# The shop.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  labels: &labels {app: web, tier: "1"} # both read this
spec:
  replicas: 1 # small
  selector: {matchLabels: {app: web}}
  template:
    metadata:
      labels: *labels
    spec:
      containers:
        # the one
        - name: web
          image: "web:1.0.0" # pinned
          env:
            - name: MODE
              value: 'quiet'
            - {name: LEVEL, value: "3"}
          args: [serve, --port=80]
--- # its settings
apiVersion: v1
kind: ConfigMap
metadata: {name: web}
data:
  # said twice
  colour: &colour blue
  sky: *colour
  motd: |
    hello
    world
  flag: "yes"
---
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  selector: {app: web}
  ports:
    - port: 80
      name: http # the port
`;

/** The kubectl arguments of each edit. `n` makes each value unique. */
const KUBECTL_EDITS: readonly ((n: number) => readonly string[])[] = [
  (n) => ["set", "image", "deployment/web", `web=web:1.0.${n}`],
  (n) => ["scale", "deployment/web", `--replicas=${2 + (n % 3)}`],
  (n) => ["set", "env", "deployment/web", `MODE=loud-${n}`],
  (n) => ["set", "env", "deployment/web", `ADDED_${n}=yes`],
  () => ["set", "env", "deployment/web", "LEVEL-"],
  (n) => ["label", "service/web", `seen=v${n}`, "--overwrite"],
  (n) => ["annotate", "service/web", `note/by=a: b #${n}`, "--overwrite"],
  (n) => ["patch", "configmap/web", "-p", `{"data":{"sky":"0${n}"}}`],
  (n) => ["patch", "configmap/web", "-p", `{"data":{"motd":"hello\\nworld ${n}\\n"}}`],
  (n) => ["patch", "configmap/web", "-p", `{"data":{"new ${n}":"on"}}`.replace(" ", ".")],
  () => ["patch", "configmap/web", "-p", '{"data":{"flag":null}}'],
  (n) => ["patch", "service/web", "-p", `{"spec":{"ports":[{"port":80,"name":"web${n % 9}"}]}}`],
  (n) => ["patch", "deployment/web", "--type=json", "-p", argsPatch(n)],
  (n) => ["set", "resources", "deployment/web", `--limits=memory=${100 + n}Mi`],
];

function argsPatch(n: number): string {
  const path = "/spec/template/spec/containers/0/args";
  return JSON.stringify([{ op: "replace", path, value: ["serve", `--port=${8000 + n}`, "-v"] }]);
}

/** Picks an edit by seed. Consecutive seeds visit all edits in a shuffled order. */
function pickEdit(seed: number): readonly string[] {
  const editArgs = KUBECTL_EDITS[(seed * 5) % KUBECTL_EDITS.length];
  return editArgs?.(seed) ?? [];
}

async function edit(stack: TestStack, args: readonly string[]): Promise<void> {
  const { code, stderr } = await kubectl(["-n", stack.namespace, ...args]);
  expect([code, stderr, args]).toEqual([0, expect.any(String), args]);
}

/** Adopts all drift and commits it. Returns the new text and the adopted paths. */
async function adopt(stack: TestStack, text: string): Promise<AdoptionResult> {
  const { drifts, manifests } = await findAdoptableDrifts(stack.reconciler);
  const plan = planAdoption({ manifests, files: new Map([[FILE, text]]), drifts });
  expect(plan.unadopted.map(({ drift, reason }) => [drift.path, reason])).toEqual([]);
  const edited = plan.files.get(FILE) ?? text;
  if (edited !== text) await stack.commit({ [FILE]: edited });
  return { text: edited, paths: plan.edited.map(({ drift }) => drift.path) };
}

interface AdoptionResult {
  readonly text: string;
  readonly paths: readonly string[];
}

function managedObjects({ namespace }: TestStack): readonly ObjectAddress[] {
  return [
    { apiVersion: "apps/v1", kind: "Deployment", namespace, name: "web" },
    { apiVersion: "v1", kind: "ConfigMap", namespace, name: "web" },
    { apiVersion: "v1", kind: "Service", namespace, name: "web" },
  ];
}

/** The objects' specs and data. */
async function readLiveValues(stack: TestStack): Promise<readonly unknown[]> {
  const objects = await Promise.all(
    managedObjects(stack).map(async (target) => admin().get(target)),
  );
  return objects.map(({ spec, data }) => ({ spec, data }));
}

function describeDrift({ drift }: StackStatus): readonly string[] {
  return drift.map((each) => `${each.class} ${each.path} ${each.action}`);
}

/** Makes edits under `observe`, and commits their adoption. */
async function editAndAdopt(
  stack: TestStack,
  text: string,
  edits: readonly (readonly string[])[],
): Promise<AdoptionResult> {
  // `reuseFrom` keeps the stack's repository and objects in a new agent.
  const observer = await openTestStack({ reuseFrom: stack, config: ["mode: observe"] });
  await observer.pass();
  for (const editArgs of edits) await edit(observer, editArgs);
  // A pass cannot compute drift while the Deployment controller keeps writing.
  await edit(observer, ["rollout", "status", "deployment/web", "--timeout=60s"]);
  await untilWatchDelivers(observer, ...managedObjects(stack));
  const adopted = await adopt(observer, text);
  expect((await adopt(observer, adopted.text)).paths).toEqual([]);
  expect(describeDrift(await observer.sync())).toEqual([]);
  return adopted;
}

/**
 * Syncs under `enforce`, and checks that no value changes and that each object is applied at most
 * once.
 */
async function expectAppliedOnce(stack: TestStack): Promise<void> {
  const before = await readLiveValues(stack);
  const enforcer = await openTestStack({ reuseFrom: stack });
  const mark = await auditMark();
  const status = await enforcer.sync();
  expect([status.inSync, describeDrift(status)]).toEqual([true, []]);
  await runPasses(enforcer, 2);
  const applies = (await writesSince(enforcer, mark)).filter(({ uri }) =>
    uri.includes("force=true"),
  );
  const resources = applies.map(({ resource }) => resource);
  expect(resources).toEqual([...new Set(resources)]);
  expect(await readLiveValues(stack)).toEqual(before);
}

describeReal("Adopting drift into plain manifests", () => {
  test("kubectl edits are adopted without remaining drift, and enforce applies each object at most once", {
    timeout: 240_000,
  }, async () => {
    const stack = await openTestStack();
    await stack.commit({ [FILE]: MANIFESTS });
    expect((await stack.sync()).inSync).toBe(true);
    let text = MANIFESTS;
    const paths: string[] = [];
    for (let round = 0; round < ROUNDS; round += 1) {
      const edits = [0, 1, 2, 3].map((step) => pickEdit(round * 4 + step));
      const adopted = await editAndAdopt(stack, text, edits);
      text = adopted.text;
      paths.push(...adopted.paths);
      await expectAppliedOnce(stack);
    }
    expect(paths.length).toBeGreaterThan(ROUNDS);
    const comments = MANIFESTS.match(/# [a-z].*/g) ?? [];
    expect(comments.filter((comment) => !text.includes(comment))).toEqual([]);
  });
});
