import { randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import { StackRegistry } from "../../../../src/agent/stacks/registry.ts";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import {
  openTestStack,
  type TestStack,
  type TestStackOptions,
} from "../../../support/stack/test-stack.ts";

const CREATE_NAMESPACE = "createNamespace: true";
/** `problems` are errors in the commit, and `refusals` are failed requests. */
const IN_SYNC = { inSync: true, problems: [], refusals: [], drift: [] };
const SETTINGS = configMapManifest("settings", { url: "git" });
const HOOK = configMapManifest(
  "hook",
  { a: "b" },
  { annotations: { "helm.sh/hook": "pre-install,pre-upgrade" } },
);

function randomName(): string {
  return `new-${randomBytes(4).toString("hex")}`;
}

async function openWithoutNamespace(options: TestStackOptions = {}): Promise<TestStack> {
  return openTestStack({
    namespace: randomName(),
    asAdminBecause: "roles cannot be put into a namespace that does not exist",
    config: [CREATE_NAMESPACE],
    ...options,
  });
}

async function findNamespace({ namespace }: TestStack): Promise<JsonObject | undefined> {
  return admin().find({ apiVersion: "v1", kind: "Namespace", name: namespace });
}

/** Syncs the stack, and returns its writes as `<resource>/<name>`. */
async function syncWrites(stack: TestStack): Promise<readonly string[]> {
  const mark = await auditMark();
  expect(await stack.sync()).toMatchObject(IN_SYNC);
  return (await writesSince(stack, mark)).map(({ resource, name }) => `${resource}/${name}`);
}

describeReal("createNamespace", () => {
  test("creates the namespace before other objects, and lets another stack's Namespace manifest take it over", async () => {
    const [name, ownerName] = [randomName(), randomName()];
    const agentStacks = { names: [name, ownerName], registry: new StackRegistry() };
    const stack = await openWithoutNamespace({ name, agentStacks });
    const { namespace, agentNamespace } = stack;
    await stack.commit(manifestFiles(SETTINGS, HOOK));
    const { objects } = await stack.preview();
    expect(objects.find(({ id }) => id === `Namespace/${namespace}`)?.action).toBe("apply");
    expect(await syncWrites(stack)).toEqual([
      `namespaces/${namespace}`,
      "configmaps/hook",
      "configmaps/settings",
    ]);
    expect(objectAt(await findNamespace(stack), "metadata", "labels")).toEqual({
      "kubernetes.io/metadata.name": namespace,
    });

    const owner = await openWithoutNamespace({
      name: ownerName,
      namespace,
      agentNamespace,
      agentStacks,
    });
    const metadata = { name: namespace, labels: { team: "red" } };
    await owner.commit(manifestFiles({ apiVersion: "v1", kind: "Namespace", metadata }));
    expect(await syncWrites(owner)).toEqual([`namespaces/${namespace}`]);
    expect(await syncWrites(stack)).toEqual([]);
    expect(textAt(await findNamespace(stack), "metadata", "labels", "team")).toBe("red");
  });

  test("does not overwrite a namespace that another stack creates at the same moment", async () => {
    const namespace = randomName();
    const metadata = { name: namespace, labels: { team: "red" } };
    const stack = await openWithoutNamespace({
      namespace,
      wrapCluster(cluster) {
        const apply = cluster.apply.bind(cluster);
        cluster.apply = async (request) => {
          if (request.ref.id.name === namespace && !request.isDryRun) {
            await apply({ ...request, body: { apiVersion: "v1", kind: "Namespace", metadata } });
          }
          return apply(request);
        };
        return cluster;
      },
    });
    await stack.commit(manifestFiles(SETTINGS));
    expect(await stack.sync()).toMatchObject(IN_SYNC);
    expect(textAt(await findNamespace(stack), "metadata", "labels", "team")).toBe("red");
  });

  test("writes nothing in mode observe", async () => {
    const stack = await openWithoutNamespace({ config: [CREATE_NAMESPACE, "mode: observe"] });
    await stack.commit(manifestFiles(SETTINGS));
    expect(await stack.pass()).toMatchObject({ inSync: false, problems: [] });
    expect(await findNamespace(stack)).toBeUndefined();
  });

  test("switching it on and off runs no hook and keeps the Helm revision", async () => {
    const first = await openTestStack();
    await first.commit({
      "Chart.yaml": "apiVersion: v2\nname: words\nversion: 1.0.0",
      "templates/map.json": JSON.stringify(
        configMapManifest("revision", { value: "{{ .Release.Revision }}" }),
      ),
      "templates/hook.json": JSON.stringify(HOOK),
    });
    expect(await syncWrites(first)).toHaveLength(2);
    const second = await openTestStack({ reuseFrom: first, config: [CREATE_NAMESPACE] });
    expect(await syncWrites(second)).toEqual([]);
    await runPasses(second, 2);
    const mark = await auditMark();
    await runPasses(second, 2);
    const requests = await auditSince(mark, { user: second.user.name });
    expect(requests.filter(({ resource }) => resource === "namespaces")).toEqual([]);
    expect(await syncWrites(await openTestStack({ reuseFrom: first }))).toEqual([]);
  });

  test("is rejected if allow.kinds does not include Namespace", async () => {
    const stack = await openTestStack({
      config: [CREATE_NAMESPACE, "allow: { kinds: [ConfigMap] }"],
    });
    await stack.commit(manifestFiles(SETTINGS));
    expect(JSON.stringify((await stack.pass()).problems)).toMatch(/createNamespace.*allow\.kinds/);
  });
});

/**
 * Kustomize patches that set the ConfigMap's URL. A non-zero `minReadySeconds` also adds a replica
 * to the Deployment, so that its rollout does not finish during the test.
 */
function kustomizePatchConfig(url: string, minReadySeconds: number): readonly string[] {
  const patches = [
    ["ConfigMap", "/data/url", url],
    ["Deployment", "/spec/minReadySeconds", minReadySeconds],
    ["Deployment", "/spec/replicas", minReadySeconds === 0 ? 1 : 2],
  ].map(([kind, path, value]) => ({
    target: { kind },
    patch: JSON.stringify([{ op: "add", path, value }]),
  }));
  return [`kustomize: ${JSON.stringify({ patches })}`];
}

describeReal("kustomize settings", () => {
  test("a changed patch waits for its gate, drift is meanwhile reverted to the old patch's value, and removing the patches rolls out", async () => {
    const first = await openTestStack({ config: kustomizePatchConfig("old", 0) });
    const after = { annotations: { "lockstep.dev/after": "Deployment.apps/db@rolled-out" } };
    await first.commit(
      manifestFiles(deployment("db"), configMapManifest("settings", { url: "git" }, after)),
    );
    expect(await first.sync()).toMatchObject(IN_SYNC);
    const { namespace } = first;
    async function readUrl(): Promise<string | undefined> {
      return textAt(await admin().get(addressIn(namespace, SETTINGS)), "data", "url");
    }

    const stack = await openTestStack({
      reuseFrom: first,
      config: kustomizePatchConfig("new", 500),
    });
    expect(await stack.pass()).toMatchObject({ inSync: false, drift: [] });
    expect(stack.object(idIn(namespace, SETTINGS))?.action).toBe("hold");
    await admin().patch(addressIn(namespace, SETTINGS), { merge: { data: { url: "edited" } } });
    stack.start();
    await stack.until("the edit is reverted", ({ drift }) => drift[0]?.action === "reverted");
    expect(await readUrl()).toBe("old");
    await stack.stop();

    expect(await (await openTestStack({ reuseFrom: first })).sync()).toMatchObject({
      inSync: true,
    });
    expect(await readUrl()).toBe("git");
  });
});
