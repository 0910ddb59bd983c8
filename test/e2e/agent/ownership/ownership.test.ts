import { expect, test } from "vitest";
import { type JsonObject, textAt, valueAt } from "../../../../src/core/model/object/json.ts";
import type { DriftStatus } from "../../../../src/core/state/status/status-document.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import {
  addressIn,
  deployment,
  idIn,
  manifestFiles,
  service,
} from "../../../support/manifests/kube-manifests.ts";
import {
  comparableText,
  entriesOf,
  entryOf,
  ownersOf,
} from "../../../support/ownership/managed-fields.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import {
  openTestStack,
  type TestStack,
  type TestStackOptions,
} from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const WEB = deployment("web", { metadata: { labels: { team: "blue" } } });
const LOGIN = {
  apiVersion: "v1",
  kind: "Secret",
  metadata: { name: "login" },
  data: { user: "YWRh" },
};
const VOLUME_MOUNT_PATH =
  "/spec/template/spec/containers/[name=web]/volumeMounts/[mountPath=~1scratch]";
const VOLUME_PATH = "/spec/template/spec/volumes/[name=scratch]";

/** A stack in sync that has applied these manifests. */
async function openSynced(
  manifests: readonly JsonObject[],
  options: TestStackOptions = {},
): Promise<TestStack> {
  const stack = await openTestStack(options);
  await stack.commit(manifestFiles(...manifests));
  expect((await stack.sync()).inSync).toBe(true);
  return stack;
}

/**
 * Adds a mounted volume with `kubectl patch`, a label with server-side apply, and an annotation
 * with `kubectl edit`.
 */
async function addForeignFields({ namespace, name }: ObjectAddress): Promise<void> {
  const namespaceFlag = [`--namespace=${namespace}`];
  const pod = {
    containers: [{ name: "web", volumeMounts: [{ name: "scratch", mountPath: "/scratch" }] }],
    volumes: [{ name: "scratch", emptyDir: {} }],
  };
  const patch = JSON.stringify({ spec: { template: { spec: pod } } });
  await runKubectl(["patch", "deployment", name, ...namespaceFlag, `--patch=${patch}`]);
  const labelled = {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name, labels: { costs: "4711" } },
  };
  const apply = ["apply", "--server-side", "--field-manager=costs", "--filename=-"];
  await runKubectl([...apply, ...namespaceFlag], { input: JSON.stringify(labelled) });
  const editor = "sed -i 's/^  annotations:$/  annotations:\\n    note: debug/'";
  await runKubectl(["edit", "deployment", name, ...namespaceFlag], { editor });
}

function patchSecretArgs({ namespace, name }: ObjectAddress): readonly string[] {
  return ["patch", "secret", name, `--namespace=${namespace}`];
}

function describeDrift({
  class: kind,
  path,
  live,
  manager,
  operation,
  action,
}: DriftStatus): string {
  return `${kind} ${path} = ${JSON.stringify(live)} by ${manager} ${operation}: ${action}`;
}

describeReal("Foreign field managers", () => {
  test("added volumes, labels, annotations and Secret keys are reported with path, manager, operation and time", async () => {
    const syncedStack = await openSynced([WEB, LOGIN]);
    const web = addressIn(syncedStack.namespace, WEB);
    const login = addressIn(syncedStack.namespace, LOGIN);
    await addForeignFields(web);
    const secret = JSON.stringify({ stringData: { token: "hunter2hunter2" } });
    await runKubectl([...patchSecretArgs(login), `--patch=${secret}`]);
    const stack = await openTestStack({ reuseFrom: syncedStack, config: ["mode: observe"] });
    const mark = await auditMark();

    const { drift } = await stack.pass();

    expect(drift.map(describeDrift)).toEqual([
      'added /metadata/annotations/note = "debug" by kubectl-edit Update: observed',
      'added /metadata/labels/costs = "4711" by costs Apply: observed',
      `added ${VOLUME_MOUNT_PATH} = {"mountPath":"/scratch","name":"scratch"} by kubectl-patch Update: observed`,
      `added ${VOLUME_PATH} = {"emptyDir":{},"name":"scratch"} by kubectl-patch Update: observed`,
      'added /data/token = "(secret)" by kubectl-patch Update: observed',
    ]);
    const [liveWeb, liveLogin] = [await admin().get(web), await admin().get(login)];
    const times = drift.map(({ id, manager, operation }) =>
      textAt(
        entryOf(id.startsWith("Secret") ? liveLogin : liveWeb, `${manager} ${operation}`),
        "time",
      ),
    );
    expect(drift.map(({ at }) => at)).toEqual(times);
    expect(drift.map(({ id }) => id)).toEqual([
      ...Array<string>(4).fill(idIn(stack.namespace, WEB)),
      idIn(stack.namespace, LOGIN),
    ]);
    expect(await writesSince(stack, mark)).toEqual([]);
    const allOutput = JSON.stringify([stack.reconciler.status, stack.logLines]);
    expect(allOutput).not.toContain("hunter2");
    expect(allOutput).not.toContain(Buffer.from("hunter2hunter2").toString("base64"));
  });

  test("one sync removes the additions of three managers and changes nothing else", async () => {
    const stack = await openSynced([WEB], {
      config: ["ownership: { allow: [{ manager: tuner }, { manager: tuner-update }] }"],
    });
    const web = addressIn(stack.namespace, WEB);
    const tuned = { metadata: { annotations: { tuned: "yes" } } };
    await admin().patch(web, { merge: tuned }, { fieldManager: "tuner-update" });
    const { apiVersion, kind, ...metadata } = web;
    await admin().apply(
      { apiVersion, kind, metadata: { ...metadata, labels: { tuned: "yes" } } },
      { fieldManager: "tuner" },
    );
    const before = await admin().get(web);
    await addForeignFields(web);
    expect(comparableText(await admin().get(web))).not.toBe(comparableText(before));
    await untilWatchDelivers(stack, web);

    const status = await stack.sync();

    const after = await admin().get(web);
    expect(comparableText(after)).toBe(comparableText(before));
    expect(valueAt(entryOf(after, "lockstep Apply"), "fieldsV1")).toEqual(
      valueAt(entryOf(before, "lockstep Apply"), "fieldsV1"),
    );
    for (const name of ["tuner Apply", "tuner-update Update"]) {
      expect(entryOf(after, name)).toEqual(entryOf(before, name));
    }
    expect(entriesOf(after).toSorted()).toEqual(entriesOf(before).toSorted());
    expect(status.drift.map(describeDrift)).toEqual([
      'added /metadata/annotations/note = "debug" by kubectl-edit Update: reverted',
      'added /metadata/labels/costs = "4711" by costs Apply: reverted',
      `added ${VOLUME_MOUNT_PATH} = {"mountPath":"/scratch","name":"scratch"} by kubectl-patch Update: reverted`,
      `added ${VOLUME_PATH} = {"emptyDir":{},"name":"scratch"} by kubectl-patch Update: reverted`,
    ]);
    await untilWatchDelivers(stack, web);
    const mark = await auditMark();
    await runPasses(stack, 3);
    expect(await writesSince(stack, mark)).toEqual([]);
  });

  test.each(
    sampleRows(
      [
        {
          how: "an update",
          manager: "kubectl-set Update",
          change: async ({ namespace }: ObjectAddress) =>
            runKubectl([
              "set",
              "image",
              "deployment/web",
              "web=web:6.6.6",
              `--namespace=${namespace}`,
            ]),
        },
        {
          how: "a forced apply",
          manager: "pusher Apply",
          change: async ({ namespace }: ObjectAddress) =>
            runKubectl(
              [
                "apply",
                "--server-side",
                "--force-conflicts",
                "--field-manager=pusher",
                "--filename=-",
                `--namespace=${namespace}`,
              ],
              {
                input: JSON.stringify(
                  deployment("web", { pod: { containers: [{ name: "web", image: "web:6.6.6" }] } }),
                ),
              },
            ),
        },
      ],
      ({ how }) => how === "a forced apply",
    ),
  )(
    "a value changed by $how is reverted, and the other manager loses ownership",
    async ({ manager, change }) => {
      const stack = await openSynced([WEB]);
      const web = addressIn(stack.namespace, WEB);
      const image = 'spec.template.spec.containers[{"name":"web"}].image';
      const before = await admin().get(web);
      await change(web);
      expect(ownersOf(await admin().get(web), image)).toEqual([manager]);
      await untilWatchDelivers(stack, web);

      const status = await stack.sync();

      const after = await admin().get(web);
      expect(comparableText(after)).toBe(comparableText(before));
      expect(ownersOf(after, image)).toEqual(["lockstep Apply"]);
      expect(status.drift.filter((each) => each.class === "changed").map(describeDrift)).toEqual([
        `changed /spec/template/spec/containers/[name=web]/image = "web:6.6.6" by ${manager}: reverted`,
      ]);
    },
  );

  test("on take-over, manual additions are drift, but server defaults are not", async () => {
    const stack = await openTestStack();
    const web = service("web");
    const target = addressIn(stack.namespace, web);
    const byHand = service("web", { sessionAffinity: "ClientIP" }, { labels: { made: "by-hand" } });
    const namespaceFlag = `--namespace=${stack.namespace}`;
    await runKubectl(["create", "--filename=-", namespaceFlag], { input: JSON.stringify(byHand) });
    await stack.commit(manifestFiles(web));

    const status = await stack.sync();

    expect(status.drift.filter((each) => each.class === "added").map(describeDrift)).toEqual([
      'added /metadata/labels/made = "by-hand" by kubectl-create Update: reverted',
      'added /spec/sessionAffinity = "ClientIP" by kubectl-create Update: reverted',
      'added /spec/sessionAffinityConfig = {"clientIP":{"timeoutSeconds":10800}} by kubectl-create Update: reverted',
    ]);
    expect((await admin().get(target))["spec"]).toMatchObject({ sessionAffinity: "None" });
    expect(status.inSync).toBe(true);
  });
});
