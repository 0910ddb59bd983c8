import { expect, test } from "vitest";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../../src/core/model/object/live-object.ts";
import { auditMark, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import {
  addressIn,
  configMapManifest,
  idIn,
  manifestFiles,
  service,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { passUntil, writesSince } from "../../../support/stack/stack-helpers.ts";
import {
  openTestStack,
  type TestStack,
  type TestStackOptions,
} from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const SHARED = configMapManifest("shared", { from: "one", only: "one" });
const SHARED_IN_SECOND_STACK = configMapManifest("shared", { from: "two" });

/** The ways in which two stacks can be related. `secondStackOptions` configures the second one. */
const PAIRS: readonly {
  readonly who: string;
  readonly secondStackOptions: (first: TestStack) => TestStackOptions;
}[] = [
  {
    who: "two stacks of one agent",
    secondStackOptions: ({ agentNamespace, namespace }) => ({ agentNamespace, namespace }),
  },
  {
    who: "two agents with a stack of the same name",
    secondStackOptions: ({ namespace, name }) => ({ namespace, name }),
  },
];

/** The second stack's manifest, annotated to take the object over from `stack`. */
function takeOverManifest(stack: TestStack): ReturnType<typeof withMetadata> {
  return withMetadata(SHARED_IN_SECOND_STACK, {
    annotations: { "lockstep.dev/take-over": stack.name },
  });
}

/** Alternates passes of the stacks, as if their agents ran side by side. */
async function alternatePasses(...stacks: readonly TestStack[]): Promise<void> {
  for (let round = 0; round < 4; round += 1) {
    for (const stack of stacks) {
      await stack.pass();
    }
  }
}

function blockersOfShared(stack: TestStack): readonly string[] {
  const { blockers = [] } = stack.object(idIn(stack.namespace, SHARED)) ?? {};
  return blockers.map(({ reason, have }) => `${reason} ${have}`);
}

describeReal("An object has only one owning stack", () => {
  test.each(sampleRows(PAIRS, ({ who }) => who.startsWith("two agents")))(
    "$who declare the same object: the second is held for that object only, and ownership does not flip",
    async ({ secondStackOptions }) => {
      const first = await openTestStack();
      const target = addressIn(first.namespace, SHARED);
      await first.commit(manifestFiles(SHARED));
      await first.sync();
      const before = await admin().get(target);
      const mark = await auditMark();

      const secondStack = await openTestStack(secondStackOptions(first));
      await secondStack.commit(
        manifestFiles(SHARED_IN_SECOND_STACK, configMapManifest("own", { from: "two" })),
      );
      const status = await secondStack.sync();
      await alternatePasses(first, secondStack);

      expect(status.inSync).toBe(false);
      expect(blockersOfShared(secondStack)).toEqual([`OwnedByOther ${first.name}`]);
      expect(blockersOfShared(first)).toEqual([]);
      expect(resourceVersionOf(await admin().get(target))).toBe(resourceVersionOf(before));
      expect((await writesSince(secondStack, mark)).map(summarizeEntry)).toEqual([
        "patch configmaps/own 201",
      ]);
      expect(await writesSince(first, mark)).toEqual([]);
    },
  );

  test.each(sampleRows(PAIRS, ({ who }) => who.startsWith("two stacks")))(
    "$who: a take-over in Git moves the object once, with all its fields",
    async ({ secondStackOptions }) => {
      const first = await openTestStack();
      const target = addressIn(first.namespace, SHARED);
      await first.commit(manifestFiles(SHARED));
      await first.sync();
      const secondStack = await openTestStack(secondStackOptions(first));
      await secondStack.commit(manifestFiles(takeOverManifest(first)));
      const mark = await auditMark();
      expect((await secondStack.sync()).inSync).toBe(true);
      await alternatePasses(first, secondStack);

      const after = await admin().get(target);
      expect(after["data"]).toEqual({ from: "two" });
      expect(textAt(after, "metadata", "labels", "lockstep.dev/stack")).toBe(secondStack.name);
      expect((await writesSince(secondStack, mark)).map(summarizeEntry)).toEqual([
        "patch configmaps/shared 200",
      ]);
      expect(await writesSince(first, mark)).toEqual([]);
      expect(blockersOfShared(first)).toEqual([`OwnedByOther ${secondStack.name}`]);
      expect(blockersOfShared(secondStack)).toEqual([]);
      expect([first.reconciler.status.orphans, secondStack.reconciler.status.orphans]).toEqual([
        [],
        [],
      ]);
    },
  );

  test("if two agents share a repository whose manifest has a take-over annotation, the object moves only once", async () => {
    const first = await openTestStack();
    await first.commit(manifestFiles(SHARED));
    await first.sync();
    const { namespace, name, repository } = first;
    const secondStack = await openTestStack({ namespace, name, repository });
    await first.commit(manifestFiles(takeOverManifest(first)));
    await secondStack.sync();
    const mark = await auditMark();
    await passUntil(first, "the first stack is blocked", () => blockersOfShared(first).length > 0);
    await alternatePasses(first, secondStack);
    const restarted = await openTestStack({ reuseFrom: secondStack });
    await alternatePasses(first, restarted);

    expect((await writesSince(first, mark)).map(summarizeEntry)).toEqual([]);
    expect((await writesSince(secondStack, mark)).map(summarizeEntry)).toEqual([]);
  });

  test("if two stacks each have a take-over annotation that names the other, the object moves only once", async () => {
    const first = await openTestStack();
    const { namespace, agentNamespace, name } = first;
    const secondStack = await openTestStack({ namespace, agentNamespace, name: `${name}-later` });
    const reverseTakeOverManifest = withMetadata(SHARED, {
      annotations: { "lockstep.dev/take-over": secondStack.name },
    });
    await first.commit(manifestFiles(reverseTakeOverManifest));
    await first.sync();
    await secondStack.commit(manifestFiles(takeOverManifest(first)));
    await secondStack.sync();
    const mark = await auditMark();
    await passUntil(first, "the first stack is blocked", () => blockersOfShared(first).length > 0);
    await alternatePasses(first, secondStack);
    const restarted = await openTestStack({ reuseFrom: first });
    await alternatePasses(restarted, secondStack);
    expect([await writesSince(first, mark), await writesSince(secondStack, mark)]).toEqual([
      [],
      [],
    ]);
    const { data } = await admin().get(addressIn(namespace, SHARED));
    expect(data).toEqual({ from: "two" });
  });

  test("copied objects, and Endpoints and EndpointSlices that mirror labels, are not orphans", async () => {
    const stack = await openTestStack();
    const { namespace } = stack;
    const slice = {
      apiVersion: "discovery.k8s.io/v1",
      kind: "EndpointSlice",
      metadata: { name: "own", labels: { "kubernetes.io/service-name": "elsewhere" } },
      addressType: "IPv4",
      endpoints: [],
      ports: [],
    };
    const endpoints = { apiVersion: "v1", kind: "Endpoints", metadata: { name: "own" } };
    const droppedConfigMap = configMapManifest("gone", { a: "1" });
    await stack.commit(manifestFiles(SHARED, service("web"), slice, endpoints, droppedConfigMap));
    await stack.sync();
    const namespaceFlag = `--namespace=${namespace}`;
    const originalYaml = await runKubectl([
      "get",
      "configmap",
      "shared",
      "--output=yaml",
      namespaceFlag,
    ]);
    const copy = originalYaml.replace("name: shared", "name: copy").replace(/\n {2}uid: .*/, "");
    await runKubectl(["create", "--filename=-", namespaceFlag], {
      input: copy.replace(/\n {2}resourceVersion: .*/, ""),
    });
    const mirrored = await admin().list(
      { apiVersion: "discovery.k8s.io/v1", kind: "EndpointSlice", namespace },
      `lockstep.dev/stack=${stack.name}`,
    );
    // The slice from Git, and the one that Kubernetes creates with the labels of the Service `web`.
    expect(mirrored.length).toBe(2);
    await untilWatchDelivers(stack, {
      apiVersion: "v1",
      kind: "ConfigMap",
      namespace,
      name: "copy",
    });

    await stack.pass();
    expect(stack.reconciler.status.orphans).toEqual([]);
    await stack.commit({ "configmap-gone.yaml": "# nothing\n" });
    await stack.pass();
    expect(stack.reconciler.status.orphans.map(({ id }) => id)).toEqual([
      idIn(namespace, droppedConfigMap),
    ]);
  });
});
